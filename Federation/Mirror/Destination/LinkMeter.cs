using Federation.Core.Links;
using Hosting;
using Kernel.Machines;

namespace Federation.Mirror.Destination;

/// <summary>Counts what the streams of one route receive, and measures their round trip. Thread-safe.</summary>
internal sealed class LinkMeter(Clock clock)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private LinkFigures _figures;
    private Instant? _probedAt;

    public LinkFigures Figures
    {
        get
        {
            lock (_gate)
            {
                return _figures;
            }
        }
    }

    public void Count(int recordBytes, int wireBytes)
    {
        lock (_gate)
        {
            _figures = _figures with { RecordBytes = _figures.RecordBytes + recordBytes, WireBytes = _figures.WireBytes + wireBytes };
        }
    }

    /// <summary>The time to send in a probe; null if none is due.</summary>
    public long? NextProbe()
    {
        lock (_gate)
        {
            return clock.Monotonic - _probedAt < ProbeInterval ? null : (_probedAt = clock.Monotonic).Value.Ticks;
        }
    }

    /// <summary>The source has sent a probe back.</summary>
    public void Answered(long sentTicks)
    {
        lock (_gate)
        {
            if (_probedAt is { } sent && sent.Ticks == sentTicks)
            {
                _figures = _figures with { RoundTripMs = (clock.Monotonic - sent).TotalMilliseconds };
            }
        }
    }

    /// <summary>The stream has ended, so the round trip is unknown.</summary>
    public void Lost()
    {
        lock (_gate)
        {
            (_figures, _probedAt) = (_figures with { RoundTripMs = null }, null);
        }
    }
}
