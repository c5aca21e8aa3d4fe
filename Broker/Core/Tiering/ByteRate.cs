using Kernel.Machines;

namespace Broker.Core.Tiering;

/// <summary>Keeps transfers below a number of bytes per second (KIP-956). A transfer begins when the earlier ones are paid for, with a credit of one second. Has one owner.</summary>
public sealed class ByteRate
{
    private double _owedBytes;
    private Instant _at;

    /// <summary>Counts a transfer and returns zero if it may begin now. Otherwise returns how long to wait before asking again.</summary>
    public TimeSpan TryTake(long bytes, long bytesPerSecond, Instant now)
    {
        _owedBytes = Math.Max(0, _owedBytes - ((now - _at).TotalSeconds * bytesPerSecond));
        _at = now;
        if (_owedBytes > bytesPerSecond)
        {
            // The limit may be raised meanwhile.
            return TimeSpan.FromSeconds(Math.Clamp((_owedBytes / bytesPerSecond) - 1, 0.001, 1));
        }

        _owedBytes += bytes;
        return TimeSpan.Zero;
    }
}
