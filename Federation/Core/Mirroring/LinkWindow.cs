using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>
/// Decides how many bytes may be on a stream's lanes at once: somewhat more than the path carries in one round trip. Fewer would leave
/// the path idle. More would wait in queues, where they delay all other traffic between the regions. Pure.
/// </summary>
internal sealed class LinkWindow
{
    private const long FirstBytes = 1024 * 1024;
    private const long MinBytes = 256 * 1024;

    // Until the path is full, the window grows by this factor in each round trip.
    private const double Gain = 1.5;

    // On a short path, busy processors delay receipts by more than the round trip.
    private const double SlackSeconds = 0.01;

    private static readonly TimeSpan DrainInterval = TimeSpan.FromSeconds(30);

    private readonly Queue<(long End, long Received, Instant At)> _pushes = new();
    private readonly RecentBest _bytesPerSecond = new(TimeSpan.FromSeconds(3), Math.Max);
    private readonly RecentBest _roundTripSeconds = new(1.5 * DrainInterval, Math.Min);
    private Instant _nextDrain;
    private long _drainTo;

    /// <summary>All bytes that were put on the lanes.</summary>
    public long Sent { get; private set; }

    /// <summary>The destination has received so many of them, without a gap.</summary>
    public long Received { get; private set; }

    public long InFlight => Sent - Received;

    /// <summary>
    /// The window's own queue lengthens the round trips that it measures, and so does opening the lanes. So backlogs pause after the first
    /// receipt, and then now and again, until the path is empty.
    /// </summary>
    public bool IsDraining => Received < _drainTo;

    /// <summary>Nothing was sent since the pause. The next push should be small, so that its round trip is that of the path.</summary>
    public bool IsMeasuring => Sent > 0 && Sent == _drainTo;

    public long SizeAt(Instant now) => _bytesPerSecond.At(now) is { } rate && _roundTripSeconds.At(now) is { } roundTrip
        ? (long)Math.Clamp(Gain * rate * (roundTrip + SlackSeconds), MinBytes, int.MaxValue)
        : FirstBytes;

    public void Send(int bytes, Instant now) => _pushes.Enqueue((Sent += bytes, Received, now));

    /// <summary>Ignores a receipt for bytes that were not sent.</summary>
    public void Receive(long position, Instant now)
    {
        if (position <= Received || position > Sent)
        {
            return;
        }

        Received = position;
        if (_nextDrain <= now)
        {
            (_drainTo, _nextDrain) = (Sent, now + DrainInterval);
        }

        while (_pushes.TryPeek(out var push) && push.End <= position)
        {
            _pushes.Dequeue();
            var seconds = Math.Max(0.001, (now - push.At).TotalSeconds);
            _bytesPerSecond.Add((position - push.Received) / seconds, now);
            _roundTripSeconds.Add(seconds, now);
        }
    }

    /// <summary>The best sample of the last one or two periods.</summary>
    private sealed class RecentBest(TimeSpan period, Func<double, double, double> better)
    {
        private (long Period, double Value)? _latest;
        private double? _before;

        public double? At(Instant now) => (PeriodOf(now) - _latest?.Period) switch
        {
            0 => better(_latest!.Value.Value, _before ?? _latest.Value.Value),
            1 => _latest!.Value.Value,
            _ => null,
        };

        public void Add(double value, Instant now)
        {
            if (_latest is { } latest && latest.Period == PeriodOf(now))
            {
                _latest = (latest.Period, better(latest.Value, value));
                return;
            }

            (_before, _latest) = (At(now), (PeriodOf(now), value));
        }

        private long PeriodOf(Instant now) => now.Ticks / period.Ticks;
    }
}
