using Kernel.Machines;

namespace Federation.Core.Consumers;

/// <summary>
/// When the records of one partition have arrived, as far as samples of its end show that. It keeps a fixed number of intervals, which are short for new records and
/// longer for old ones. <see cref="GroupWatch"/> owns it.
/// </summary>
internal sealed class ArrivalTimes
{
    internal const int MaxIntervals = 48;

    // The records below End, and not below the End before, have arrived between From and To. The first interval has those that were there at the first sample.
    private readonly List<(long End, Instant From, Instant To)> _intervals = [];
    private Instant _sampledAt;

    public int Count => _intervals.Count;

    public void Add(long end, Instant now)
    {
        // The log was truncated, or the topic was created again.
        if (_intervals is [.., var last] && end < last.End)
        {
            _intervals.Clear();
        }

        if (_intervals.Count == 0 || end > _intervals[^1].End)
        {
            _intervals.Add((end, _sampledAt, now));
        }

        _sampledAt = now;
        if (_intervals.Count > MaxIntervals)
        {
            var at = Enumerable.Range(1, _intervals.Count - 2).MinBy(i => (_intervals[i + 1].To - _intervals[i].From) / (now - _intervals[i + 1].To + TimeSpan.FromSeconds(1)));
            _intervals[at + 1] = _intervals[at + 1] with { From = _intervals[at].From };
            _intervals.RemoveAt(at);
        }
    }

    /// <summary>The least and the most seconds that a record has been in the log. The most is infinite if it was there at the first sample.</summary>
    public (double Least, double Most) AgeOf(long offset, Instant now) => _intervals.FindIndex(interval => interval.End > offset) switch
    {
        < 0 => (0, 0),
        var at => ((now - _intervals[at].To).TotalSeconds, at == 0 ? double.PositiveInfinity : (now - _intervals[at].From).TotalSeconds),
    };
}
