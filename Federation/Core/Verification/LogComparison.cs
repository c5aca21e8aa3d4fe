namespace Federation.Core.Verification;

/// <summary>
/// Compares one partition of a mirror with its home, and finds the first offset that differs. The host sends <see cref="Request"/> to one of the two regions and passes
/// the answer to <see cref="Take"/>, until there is no request. The search goes from the start to the end, one range at a time, because logs that differ at one offset
/// can be equal again after it. Only for a range whose digests differ do the regions list their batches. In a compacted topic, they
/// list their records too, for a <see cref="KeyComparison"/>.
/// </summary>
/// <param name="topic">The topic's name on the clusters.</param>
/// <param name="from">The first offset to compare, if both logs still have it.</param>
/// <param name="to">The comparison ends here, or where the mirror ended when it began.</param>
/// <param name="rangeBytes">The size of the first range. See <see cref="MaxRangeBytes"/> for the others.</param>
public sealed class LogComparison(string topic, int partition, long from = 0, long to = long.MaxValue, int rangeBytes = DigestRequest.MaxBytesLimit)
{
    // A pause would lose the keys whose values differ so far. They are given up after this many ranges, or if there are more of them than this.
    private const int MaxRangesForKeys = 64;
    private const int MaxOpenKeys = 500_000;

    private readonly KeyComparison _keys = new();
    private Step _step;
    private LogDigest? _home;
    private LogDigest? _mirrorBounds;
    private long _commonEnd;
    private long _homeFrom;
    private bool _listsBatches;
    private bool _listsRecords;
    private long _laterFrom;
    private int _grownBytes;

    // Since there are open keys: the number of batches that differ, and the bytes that had been read before.
    private (long Batches, long ReadBefore) _open;

    private enum Step
    {
        // The mirror is asked first. Its home only grows meanwhile, so a mirror that ends later has records that the home lacks.
        MirrorBounds,
        HomeBounds,
        HomeRange,
        MirrorRange,

        // Records after the compared ones may have replaced those that one log lacks.
        HomeLater,
        MirrorLater,
        Done,
    }

    /// <summary>The logs may have the same records in other batches, because one is on Apache Kafka or has been. So only records are compared.</summary>
    public bool ComparesRecords { get; init => field = _listsBatches = _listsRecords = value; }

    /// <summary>What to ask next; null when the comparison has ended.</summary>
    public DigestRequest? Request => _step switch
    {
        Step.Done => null,
        Step.HomeRange => new(topic, partition, Next, _commonEnd, RangeBytes, _listsBatches)
            { ListsRecords = _listsRecords, WithHeaders = ComparesRecords },
        Step.MirrorRange => new(topic, partition, Next, _home!.Next, RangeBytes, _listsBatches)
            { ListsRecords = _listsRecords, WithHeaders = ComparesRecords },
        Step.HomeLater or Step.MirrorLater => new(topic, partition, _laterFrom, long.MaxValue, rangeBytes) { ListsRecords = true },
        _ => new(topic, partition, 0, 0, rangeBytes),
    };

    /// <summary>Whether <see cref="Request"/> is for the home, and not for the mirror.</summary>
    public bool AsksHome => _step is Step.HomeBounds or Step.HomeRange or Step.HomeLater;

    /// <summary>Whether a host that stops now wastes nothing that was read. Another comparison can then continue from <see cref="Next"/> to <see cref="To"/>.</summary>
    public bool MayPause { get; private set; } = true;

    /// <summary>The first offset that is compared.</summary>
    public long From { get; private set; } = from;

    /// <summary>The logs are equal from <see cref="From"/> up to this offset.</summary>
    public long Next { get; private set; } = from;

    /// <summary>Where the comparison ends.</summary>
    public long To { get; private set; } = to;

    /// <summary>How many offsets the mirror had not copied yet. That is no difference.</summary>
    public long Behind { get; private set; }

    /// <summary>The number of batches that compaction has removed or rewritten in one of the logs, and that could not be compared by their keys either.</summary>
    public long Skipped { get; private set; }

    /// <summary>How much both regions have read.</summary>
    public long ReadBytes { get; private set; }

    public LogDifference? Difference { get; private set; }

    /// <summary>Why the comparison has ended without a result; null if it has not.</summary>
    public string? Failure { get; private set; }

    /// <summary>Whether the comparison has reached its end without finding a difference.</summary>
    public bool IsEqual => _step == Step.Done && Difference is null && Failure is null;

    /// <summary>The mirror's log start, if the last answer has shown that the home has records before it; otherwise null.</summary>
    internal long? LaterMirrorStart { get; private set; }

    /// <summary>
    /// Each range is twice as long as the one before, up to this size, so that round trips hardly count. A host may change it at any time.
    /// </summary>
    internal long MaxRangeBytes { get; set; }

    internal long RequestedFrom { get; } = from;

    /// <summary>Where the mirror ended when the comparison began; null if it has not answered.</summary>
    internal long? MirrorEnd => _mirrorBounds?.End;

    /// <summary>The last <see cref="Next"/> at which no key was open. After a failure, another comparison can continue there.</summary>
    internal long Settled { get; private set; } = from;

    private int RangeBytes => Math.Max(rangeBytes, _grownBytes);

    /// <summary>Retention does not explain <see cref="LaterMirrorStart"/>.</summary>
    internal void LacksStart() => End(new(DifferenceKind.MissingInMirror, From = _homeFrom));

    /// <summary>Takes the answer to <see cref="Request"/>.</summary>
    public void Take(LogDigest answer)
    {
        var request = Request ?? throw new InvalidOperationException("the comparison has ended");
        ReadBytes += answer.ReadBytes;
        LaterMirrorStart = null;
        MayPause = false;
        if (_step == Step.MirrorBounds)
        {
            (_mirrorBounds, _step) = (answer, Step.HomeBounds);
        }
        else if (_step == Step.HomeBounds)
        {
            TakeBounds(answer, _mirrorBounds!);
        }
        else if (_step is Step.HomeLater or Step.MirrorLater)
        {
            TakeLater(answer);
        }
        else if (answer.Start > Next)
        {
            // Retention has deleted records since the comparison began.
            GiveUpKeys();
            Advance(answer.Start);
        }
        else if (answer.End < request.To || answer.Next <= request.From || answer.Next > request.To)
        {
            Fail($"the log of the {(AsksHome ? "home" : "mirror")} has changed during the comparison");
        }
        else if (_step == Step.HomeRange)
        {
            (_home, _step) = (answer, Step.MirrorRange);
        }
        else if (RangeBytes > rangeBytes && !Decides(_home!, answer))
        {
            // A short range has few batches to list, or to skip.
            (_grownBytes, _step) = (0, Step.HomeRange);
        }
        else
        {
            TakeRange(_home!, answer);
            var limit = Next > request.From ? Math.Clamp(MaxRangeBytes, 0, DigestRequest.LongRangeBytes) : 0;
            _grownBytes = (int)Math.Min(2L * RangeBytes, limit);
        }
    }

    /// <summary>Ends the comparison without a result, for example because a region does not answer.</summary>
    public void Fail(string why) => (Failure, Difference, _step) = (why, null, Step.Done);

    private static bool HaveEqualHashes(LogDigest home, LogDigest mirror) =>
        home.Next == mirror.Next && !home.Hash.IsEmpty && home.Hash.Span.SequenceEqual(mirror.Hash.Span);

    private bool Decides(LogDigest home, LogDigest mirror) =>
        _listsRecords ? home.Records is not null && mirror.Records is not null : HaveEqualHashes(home, mirror);

    private void TakeBounds(LogDigest home, LogDigest mirror)
    {
        _homeFrom = Math.Max(From, home.Start);
        LaterMirrorStart = mirror.Start > _homeFrom ? mirror.Start : null;
        From = Math.Max(_homeFrom, mirror.Start);
        To = Math.Max(From, Math.Min(To, mirror.End));
        Behind = Math.Max(0, home.End - Math.Max(mirror.End, home.Start));
        _commonEnd = Math.Min(To, home.End);
        Advance(From);

        // Without a range, a host with a small limit would only ever ask for the bounds.
        MayPause = false;
    }

    private void TakeRange(LogDigest home, LogDigest mirror)
    {
        if (ComparesRecords)
        {
            var isCompacted = home.IsCompacted || mirror.IsCompacted;
            var isListed = home.Records is not null && mirror.Records is not null;
            var difference = BatchComparison.FindDamaged(home.Batches, mirror.Batches)
                ?? (isCompacted ? CompareKeys(home, mirror, differing: 1) : isListed ? KeyComparison.FirstDifference(home.Records!, mirror.Records!, mirror.Next) : null);
            Skipped += isListed || isCompacted ? 0 : 1;
            if (difference is not null)
            {
                End(difference);
            }
            else
            {
                Advance(mirror.Next);
            }
        }
        else if (_listsBatches)
        {
            // The mirror covers less than the home if it has reached its limit earlier.
            var isCompacted = home.IsCompacted || mirror.IsCompacted;
            var (difference, skipped) = BatchComparison.Of(home.Batches, mirror.Batches, Next, mirror.Next, isCompacted);
            if (isCompacted && difference is null && !_listsRecords)
            {
                (_listsRecords, _step) = (true, Step.HomeRange);
                return;
            }

            difference ??= CompareKeys(home, mirror, skipped);

            // The further ranges of a compacted log probably differ too, so they are not read twice.
            _listsBatches = _listsRecords = isCompacted;
            if (difference is not null)
            {
                End(difference);
            }
            else
            {
                Advance(mirror.Next);
            }
        }
        else if (HaveEqualHashes(home, mirror))
        {
            Advance(home.Next);
        }
        else
        {
            (_listsBatches, _step) = (true, Step.HomeRange);
        }
    }

    /// <param name="differing">The number of batches in the range that compaction may have changed.</param>
    private LogDifference? CompareKeys(LogDigest home, LogDigest mirror, int differing)
    {
        _open = _keys.OpenKeys == 0 ? (differing, ReadBytes) : (_open.Batches + differing, _open.ReadBefore);
        var isComplete = false;
        var difference = home.Records is { } ours && mirror.Records is { } theirs ? _keys.Add(ours, theirs, mirror.Next, out isComplete) : null;
        if (!isComplete || AreKeysTooCostly)
        {
            Skipped += _open.Batches;
            _keys.Clear();
        }

        return difference;
    }

    private bool AreKeysTooCostly => _keys.OpenKeys > MaxOpenKeys || (_keys.OpenKeys > 0 && ReadBytes - _open.ReadBefore > (long)MaxRangesForKeys * rangeBytes);

    private void GiveUpKeys()
    {
        Skipped += _keys.OpenKeys > 0 ? _open.Batches : 0;
        _keys.Clear();
    }

    private void TakeLater(LogDigest answer)
    {
        _keys.AddLater(answer.Records ?? []);
        var hasMore = answer.Next < answer.End;
        if (answer.Records is null || answer.Start > _laterFrom || (hasMore && (answer.Next <= _laterFrom || AreKeysTooCostly)))
        {
            GiveUpKeys();
        }

        if (_keys.OpenKeys == 0)
        {
            _step = Step.Done;
        }
        else if (hasMore)
        {
            _laterFrom = answer.Next;
        }
        else if (_step == Step.HomeLater)
        {
            (_laterFrom, _step) = (Next, Step.MirrorLater);
        }
        else
        {
            End(_keys.FirstOpen!);
        }
    }

    private void Advance(long next)
    {
        (Next, MayPause) = (Math.Min(next, To), _keys.OpenKeys == 0);
        Settled = MayPause ? Next : Settled;
        (_laterFrom, _step) = (Next, Next < _commonEnd ? Step.HomeRange : MayPause ? Step.Done : Step.HomeLater);
        if (_step != Step.HomeRange && Next < To)
        {
            End(new(DifferenceKind.MissingInHome, Next));
        }
    }

    private void End(LogDifference difference) => (Difference, Next, _step) = (difference, difference.Offset, Step.Done);
}
