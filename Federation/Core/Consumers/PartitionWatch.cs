using Kernel.Machines;

namespace Federation.Core.Consumers;

/// <summary>Follows one group in one partition, and decides its lag and status. <see cref="GroupWatch"/> owns it.</summary>
/// <param name="arrivals">Those of the partition, which all its groups share.</param>
internal sealed class PartitionWatch(ArrivalTimes arrivals)
{
    /// <summary>An offset may stay the same this long although records wait. Clients commit every 5 s by default, and some applications less often.</summary>
    private const double StallSeconds = 30;

    /// <summary>Records that wait for less than this are not read to find their timestamps: a healthy group commits them first.</summary>
    private const double ReadAfterSeconds = 6;

    /// <summary>Rates are averages over once to twice this time.</summary>
    private static readonly TimeSpan RateWindow = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RewindShown = TimeSpan.FromMinutes(10);

    private Point? _older;
    private Point? _newer;
    private (long From, Instant At)? _rewind;
    private (long Committed, FirstUnread Record)? _first;
    private Instant? _movedAloneAt;
    private Instant? _blockedAt;
    private bool _hasMembers;
    private bool _isNew = true;

    /// <summary>Its offset is -1 while the group has committed none.</summary>
    public SampledOffset Committed { get; private set; } = new(-1);

    /// <summary>When the offset was first seen with its present value.</summary>
    public Instant ChangedAt { get; private set; }

    /// <summary>When the offset was last seen to rise; null if it never was.</summary>
    public Instant? AdvancedAt { get; private set; }

    /// <summary>Null while the partition's leader does not answer.</summary>
    public LogSample? Log { get; private set; }

    /// <summary>When the first unread record was last looked for; null if it never was.</summary>
    public Instant? ReadAt { get; private set; }

    /// <summary>The lowest offset that may have an unread record.</summary>
    public long Next => Math.Max(Math.Max(Committed.Offset, Log?.Start ?? 0), _first is var (committed, first) && committed == Committed.Offset ? first.Offset : 0);

    /// <summary>The offsets from <see cref="Next"/> to the end; 0 if the end is unknown.</summary>
    public long Unread => Log is null ? 0 : Math.Max(0, Log.End - Next);

    /// <summary>The open transaction that begins at <see cref="Next"/>; null if none was found.</summary>
    public BlockingTransaction? Transaction => _first?.Record is { } first && first.Offset == Next ? first.Transaction : null;

    /// <summary>The record at <see cref="Next"/>; null if it was not read.</summary>
    private FirstUnread? Record => _first?.Record is { TimestampMs: not null } first && first.Offset == Next ? first : null;

    public void Observe(SampledOffset committed, LogSample? log, bool hasMembers, Instant now)
    {
        if (_isNew || committed.Offset != Committed.Offset)
        {
            NoteChange(committed.Offset, isAlone: !hasMembers && !_hasMembers, now);
        }

        if (log is not null && (log.End < _newer?.End || log.End < _first?.Record.Offset))
        {
            (_older, _newer, _first) = (null, null, null);
        }

        (Committed, Log, _hasMembers, _isNew) = (committed, log, hasMembers, false);
        _blockedAt = Transaction is null ? _blockedAt : now;
        if (log is not null && committed.Offset >= 0 && (_newer is not { } newer || now - newer.At >= RateWindow))
        {
            var point = new Point(now, committed.Offset, log.End);
            (_older, _newer) = (_newer ?? point, point);
        }
    }

    /// <summary>Whether the first unread record should be read, for its timestamp or to see that there is none.</summary>
    public bool NeedsRecord(Instant now) =>
        Unread > 0 && Record is null && arrivals.AgeOf(Next, now) is { Least: >= ReadAfterSeconds } or { Most: double.PositiveInfinity };

    /// <param name="first">Null if the partition could not be read.</param>
    public void NoteRecord(FirstUnread? first, Instant now) =>
        (_first, ReadAt) = (first is null || Log is null ? _first : (Committed.Offset, first with { Offset = Math.Min(first.Offset, Log.End) }), now);

    /// <summary>Null if the end of the log is unknown.</summary>
    public Lag? Judge(LagLimits limits, Now now)
    {
        if (Log is not { } log)
        {
            return null;
        }

        var deleted = Committed.Offset < 0 ? 0 : Math.Max(0, log.Start - Committed.Offset);

        // A share group completes records in any order, so only its broker can count the others.
        var records = Committed.Lag >= 0 ? Math.Min(Committed.Lag, Unread) : Unread;
        if (records == 0)
        {
            return Lag.None with { DeletedRecords = deleted };
        }

        // Producers choose the timestamps, so one counts only as far as the samples allow.
        var (least, most) = arrivals.AgeOf(Next, now.Monotonic);
        double? stamped = Record?.TimestampMs is >= 0 and var ms ? (now.WallMs - ms) / 1000.0 : null;
        var seconds = Math.Clamp(stamped ?? least, least, most);
        var (read, written) = _older is { } older && (now.Monotonic - older.At).TotalSeconds is > 0 and var span
            ? ((Committed.Offset - older.Offset) / span, (log.End - older.End) / span)
            : (0.0, 0.0);
        return new(
            StatusOf(limits, seconds, isLosing: written > read, now.Monotonic), records, seconds, read > written ? records / (read - written) : null,
            UntilDeleted(log, stamped ?? seconds, written), deleted);
    }

    private void NoteChange(long offset, bool isAlone, Instant now)
    {
        ChangedAt = now;
        if (offset > Committed.Offset && !_isNew)
        {
            (AdvancedAt, _movedAloneAt, _rewind) = (now, isAlone ? now : null, offset >= _rewind?.From ? null : _rewind);
        }
        else if (offset < Committed.Offset)
        {
            (_older, _newer, _movedAloneAt) = (null, null, null);
            _rewind = offset < 0 ? null : (Math.Max(Committed.Offset, _rewind?.From ?? 0), now);
        }
    }

    private LagStatus StatusOf(LagLimits limits, double seconds, bool isLosing, Instant now)
    {
        var allowed = limits.Seconds ?? LagLimits.DefaultSeconds;
        var stall = Math.Max(StallSeconds, allowed);

        // Clients that assign partitions themselves commit without being members. So does the link, for a group that consumes in another region.
        var isConsumed = _hasMembers || (_movedAloneAt is { } moved && (now - moved).TotalSeconds < stall);
        if (_rewind is { } rewind && now - rewind.At < RewindShown)
        {
            return LagStatus.Rewound;
        }

        if (!isConsumed)
        {
            return LagStatus.Stopped;
        }

        if (Transaction is not null)
        {
            return seconds > allowed ? LagStatus.Blocked : LagStatus.Ok;
        }

        var readableSince = _blockedAt > ChangedAt ? _blockedAt.Value : ChangedAt;
        if (Math.Min(seconds, (now - readableSince).TotalSeconds) >= stall)
        {
            return LagStatus.Stalled;
        }

        return isLosing && seconds > allowed ? LagStatus.FallingBehind : LagStatus.Ok;
    }

    /// <summary>Brokers delete whole segments, and only now and then, so a record may stay longer.</summary>
    /// <param name="age">By the record's timestamp, as retention counts it.</param>
    /// <param name="written">Records per second.</param>
    private double? UntilDeleted(LogSample log, double age, double written)
    {
        double? byAge = log.RetentionMs < 0 ? null : (log.RetentionMs / 1000.0) - age;
        double? room = log.RetentionBytes >= 0 && _first?.Record.BytesPerRecord is > 0 and var bytes ? (log.RetentionBytes / bytes) - Unread : null;
        double? bySize = room <= 0 ? 0 : written > 0 ? room / written : null;
        return (byAge is null || bySize < byAge ? bySize : byAge) is { } left ? Math.Max(0, left) : null;
    }

    private readonly record struct Point(Instant At, long Offset, long End);
}
