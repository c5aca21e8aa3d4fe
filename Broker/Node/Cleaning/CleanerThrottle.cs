using Hosting;
using Kernel.Machines;

namespace Broker.Node.Cleaning;

/// <summary>Keeps one pass of the cleaner below log.cleaner.io.max.bytes.per.second, and ends it when the broker stops.</summary>
internal sealed class CleanerThrottle(double bytesPerSecond, Clock clock, CancellationToken stop)
{
    // Shorter waits are not exact enough.
    private const double StepSeconds = 0.05;
    private const double MaxWaitSeconds = 3600;

    private readonly double _rate = bytesPerSecond >= 1 ? bytesPerSecond : 1;
    private Instant _since = clock.Monotonic;
    private long _bytes;

    /// <summary>Counts bytes, and waits if they came too fast. Throws <see cref="OperationCanceledException"/>.</summary>
    public void Spend(int bytes)
    {
        _bytes += bytes;
        if (_bytes >= _rate * StepSeconds)
        {
            var seconds = (_bytes / _rate) - (clock.Monotonic - _since).TotalSeconds;
            stop.WaitHandle.WaitOne(TimeSpan.FromSeconds(Math.Clamp(seconds, 0, MaxWaitSeconds)));
            (_since, _bytes) = (clock.Monotonic, 0);
        }

        stop.ThrowIfCancellationRequested();
    }
}
