using System.Diagnostics;

namespace Protocol.Transport;

/// <summary>
/// Limits how often something begins, such as a new connection. Each caller gets a turn. A few turns begin at once, and further ones at a fixed rate.
/// Nothing is refused. Thread-safe.
/// </summary>
/// <param name="perSecond">Turns in a second; at least 1.</param>
/// <param name="burst">Turns that begin at once after a quiet time; at least 1. Timers may be some milliseconds late, so it should cover the turns of that time.</param>
public sealed class Pace(int perSecond, int burst)
{
    private readonly long _interval = Stopwatch.Frequency / perSecond;
    private readonly Lock _gate = new();

    // When all turns so far will have passed at the fixed rate. It begins far in the past, with room to subtract a burst.
    private long _busyUntil = long.MinValue / 2;

    /// <summary>The timestamp from which the next turn would begin without a wait.</summary>
    internal long NextTurn => Volatile.Read(ref _busyUntil) - ((burst - 1) * _interval);

    /// <summary>Whether a whole burst could begin at this timestamp.</summary>
    internal bool IsQuiet(long now) => Volatile.Read(ref _busyUntil) <= now;

    /// <summary>Takes the next turn. Returns how long the caller has to wait for it; zero if it begins now.</summary>
    /// <param name="now">A timestamp of <see cref="Stopwatch"/>.</param>
    public TimeSpan TakeTurn(long now)
    {
        lock (_gate)
        {
            _busyUntil = Math.Max(_busyUntil, now) + _interval;
            return Stopwatch.GetElapsedTime(now, Math.Max(now, _busyUntil - (burst * _interval)));
        }
    }
}
