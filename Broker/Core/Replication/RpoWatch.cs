using Broker.Core.Configs;
using Kernel;
using Kernel.Machines;

namespace Broker.Core.Replication;

/// <summary>
/// For one partition of a topic with an <see cref="Rpo"/>: decides whether producers get their acknowledgements, pause, or are refused. This depends on the
/// offsets up to which other regions have copied the log. A new leader does not know these offsets, so it treats all records in its log as not copied until the
/// regions report their offsets.
/// </summary>
public sealed class RpoWatch
{
    private const int MaxMarks = 64;

    // Some clients do not know that they are throttled, and count the pause as part of a request's time.
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly Rpo _rpo;
    private readonly Dictionary<string, long> _copies = new(StringComparer.Ordinal);

    // Since when the records up to an offset are missing, the oldest first.
    private readonly List<Mark> _marks = [];
    private long _refusedUntil;

    /// <param name="logEnd">Where the log ends now.</param>
    public RpoWatch(Rpo rpo, long logEnd, Instant now)
    {
        _rpo = rpo;
        Appended(logEnd, now);
    }

    /// <param name="End">An offset, exclusive.</param>
    /// <param name="Since">When the first of the records below it was appended, as far as known.</param>
    private readonly record struct Mark(long End, Instant Since);

    /// <summary>As many other regions as the topic needs have every record below this offset.</summary>
    public long CopiedEnd { get; private set; }

    /// <summary>
    /// Whether to refuse new records. A producer got an error instead of an acknowledgement, and other regions still lack its records. It would send them again and
    /// again, and without idempotence each attempt would be stored.
    /// </summary>
    public bool IsRefusing => CopiedEnd < _refusedUntil;

    /// <summary>The log has records up to this offset.</summary>
    public void Appended(long end, Instant now)
    {
        if (end <= CopiedEnd || (_marks.Count > 0 && end <= _marks[^1].End))
        {
            return;
        }

        // The marks are at least rpo.max / MaxMarks apart, so MaxMarks of them cover about rpo.max. Producers of later records must wait in any case, so these
        // records need no mark of their own.
        if (_marks.Count == MaxMarks || (_marks.Count > 0 && now - _marks[^1].Since < _rpo.Max / MaxMarks))
        {
            _marks[^1] = _marks[^1] with { End = end };
        }
        else
        {
            _marks.Add(new(end, now));
        }
    }

    /// <summary>A region has every record below this offset. It may be lower than before, if the region had to copy the topic again.</summary>
    public void Copied(string region, long end, Instant now)
    {
        if (_copies.Count == Limits.MaxRegions && !_copies.ContainsKey(region))
        {
            // Some of these regions were removed. Forgetting the one that is furthest behind acknowledges nothing too early.
            _copies.Remove(_copies.MinBy(static copy => copy.Value).Key);
        }

        _copies[region] = end;
        var before = CopiedEnd;
        CopiedEnd = _copies.Values.OrderDescending().ElementAtOrDefault(_rpo.Regions - 1);
        if (CopiedEnd < before && _marks.Count == 0)
        {
            _marks.Add(new(before, now));
        }

        _marks.RemoveAll(mark => mark.End <= CopiedEnd);
    }

    /// <summary>The regions whose copies it remembers.</summary>
    internal IEnumerable<string> Regions => _copies.Keys;

    /// <summary>For how long other regions have lacked a record; zero if they have all.</summary>
    public TimeSpan Age(Instant now) => _marks.Count == 0 ? TimeSpan.Zero : now - _marks[0].Since;

    /// <summary>Producers may now get their acknowledgements for all records below this offset.</summary>
    public long AcknowledgedEnd(Instant now) => Age(now) < _rpo.Max ? long.MaxValue : CopiedEnd;

    /// <summary>How long a producer pauses after its next acknowledgement: longer and longer from half of rpo.max on, so that other regions can catch up.</summary>
    public TimeSpan Pause(Instant now)
    {
        var excess = Age(now) - (_rpo.Max / 2);
        return _rpo.Max == TimeSpan.Zero || excess <= TimeSpan.Zero ? TimeSpan.Zero : excess < LongestPause ? excess : LongestPause;
    }

    /// <summary>A producer did not get its acknowledgement in time. See <see cref="IsRefusing"/>.</summary>
    public void GiveUp() => _refusedUntil = _marks.Count == 0 ? 0 : _marks[^1].End;

    /// <summary>Why producers wait, as a message.</summary>
    public string Explain(Instant now) =>
        $"{(_rpo.Regions == 1 ? "no other region has" : $"fewer than {_rpo.Regions} other regions have")} the newest records. The first of them is "
        + $"{Age(now).TotalSeconds:0.#} s old, and rpo.max is {_rpo.Max.TotalSeconds:0.###} s";
}
