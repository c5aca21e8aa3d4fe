using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>About the bytes of the last so many seconds, as a moving average.</summary>
internal sealed class RecentBytes(double seconds)
{
    private double _bytes;
    private Instant _at;

    public double At(Instant now) => _bytes == 0 ? 0 : _bytes * Math.Exp(-(now - _at).TotalSeconds / seconds);

    public void Add(int bytes, Instant now) => (_bytes, _at) = (At(now) + bytes, now);
}
