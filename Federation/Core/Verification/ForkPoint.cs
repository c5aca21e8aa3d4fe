using Federation.Core.Homes;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Verification;

/// <summary>
/// Finds the first offset at which a replica of a partition differs from the home's log, by digests. The logs are equal up to some offset
/// and differ from there on. Usually, that is where the ledger expects it, and two probes decide. Otherwise this is a binary search. Pure.
/// </summary>
/// <param name="expected">The offset from which the logs probably differ.</param>
/// <param name="end">The replica's end offset.</param>
/// <param name="isCompacted">Either log may lack batches, or records in them.</param>
/// <param name="byRecords">
/// The logs may have the same records in other batches. Then the search never goes beyond the expected offset: a producer may have sent
/// the same record to both logs there.
/// </param>
internal sealed class ForkPoint(long expected, long end, bool isCompacted, bool byRecords = false)
{
    public const int PartitionsAtOnce = 8;

    // How many offsets to try, going back from one whose record shows nothing, such as a marker.
    private const int MaxSteps = 32;

    private readonly long _expected = Math.Min(expected, end);
    private readonly long _end = end;
    private long _equalTo;
    private int _stepsBack;

    // Compaction has removed the batches of this range from one of the logs, so the next batch that both have decides about them.
    private (long From, long To)? _gap;

    // The same from here up to the expected offset. No later batch can decide about them, so the earlier ones do.
    private long? _lastGap;

    /// <summary>The logs differ from this offset on at the latest. It is the result once <see cref="Next"/> is null.</summary>
    public long DiffersFrom { get; private set; } = byRecords ? Math.Min(expected, end) : end;

    /// <summary>The offset to probe next; null when the search has ended.</summary>
    public long? Next => _equalTo >= DiffersFrom ? null : (_gap?.To ?? Pivot()) - _stepsBack;

    /// <summary>The procedure that searches all partitions. Its only effect is <see cref="ProbeLog"/>.</summary>
    public static IEnumerable<RegionCall> Find(Compare compare, Action<ReplicaCut> result)
    {
        var (topic, cut, ends) = compare;
        var byRecords = !topic.HasEqualBytes(cut.Region);
        var searches = ends.Select((end, partition) => new ForkPoint(cut.At(partition), end, topic.IsCompacted(), byRecords)).ToList();
        yield return new All(searches.Select(Search), PartitionsAtOnce);
        result(cut with { Offsets = [.. searches.Select(static search => search.DiffersFrom)] });

        IEnumerable<RegionCall> Search(ForkPoint search, int partition)
        {
            while (search.Next is { } next)
            {
                var own = new ProbeLog(cut.Region, topic, partition, next, byRecords);
                var home = own with { Region = topic.Home };
                yield return All.Calls([own, home]);
                search.Take(own.Result, home.Result);
            }
        }
    }

    /// <summary>Takes what both logs have at <see cref="Next"/>. Throws <see cref="IOException"/> if the replica lacks a batch.</summary>
    public void Take(LogProbe own, LogProbe home)
    {
        if (byRecords)
        {
            TakeRecords(own, home);
            return;
        }

        TakeBatches(own, home);
        if (_equalTo >= _lastGap && DiffersFrom >= _expected)
        {
            (_equalTo, _lastGap) = (Math.Max(_equalTo, _expected), null);
        }
    }

    /// <summary>Leader epochs never go back within a log.</summary>
    private static bool MayShareLog(BatchDigest one, BatchDigest other) =>
        one.BaseOffset.CompareTo(other.BaseOffset) * one.Origin.LeaderEpoch.CompareTo(other.Origin.LeaderEpoch) >= 0;

    private long Pivot()
    {
        if (_equalTo < _expected && DiffersFrom >= _expected)
        {
            return (_equalTo + ((_lastGap - _equalTo) / 2)) ?? (_expected - 1);
        }

        return _equalTo == _expected ? _expected : _equalTo + ((DiffersFrom - _equalTo) / 2);
    }

    private void TakeRecords(LogProbe own, LogProbe home)
    {
        var next = Next!.Value;
        var isDeleted = Math.Max(own.From, home.From) > next;
        var isEqual = isDeleted || home.Batch is null ? isDeleted : own.HasRecordOf(home, isCompacted);
        if (isEqual == false && own.Batch is null && home.Batch is not null)
        {
            // The offset is below the replica's end, so its batch is not committed yet.
            throw new IOException($"there are no records at offset {next}");
        }

        if (isEqual == false)
        {
            (DiffersFrom, _stepsBack) = (next, 0);
        }
        else if (isEqual is null && next > _equalTo && _stepsBack + 1 < MaxSteps)
        {
            _stepsBack++;
        }
        else
        {
            (_equalTo, _stepsBack) = (Pivot() + 1, 0);
        }
    }

    private void TakeBatches(LogProbe own, LogProbe home)
    {
        var (next, theirs) = (Next!.Value, home.Batch);
        var from = _gap?.From ?? next;
        _gap = null;

        // The replica has deleted all its records. But a batch of the home that spans its end shows that they were other ones,
        // and could never be appended.
        if (own.From >= _end && theirs is { } spanning && spanning.BaseOffset < _end && spanning.NextOffset > _end
            && spanning.BaseOffset < DiffersFrom)
        {
            DiffersFrom = spanning.BaseOffset;
            return;
        }

        if (Math.Max(own.From, home.From) is var start && start > next)
        {
            Skip(next, start);
            return;
        }

        var ours = own.Batch ?? throw new IOException($"there are no records at offset {next}");
        if (theirs is { } other && ours.Matches(other, isCompacted))
        {
            _equalTo = Math.Min(ours.NextOffset, DiffersFrom);
        }
        else if (isCompacted && theirs is { } later && Math.Max(ours.BaseOffset, later.BaseOffset) is var first && first > next
            && MayShareLog(ours, later))
        {
            PassGap(Math.Min(from, ours.BaseOffset), next, first);
        }
        else
        {
            // After compaction, the offset may have no batch, and both are later ones.
            DiffersFrom = Math.Max(_equalTo, Math.Min(from, Math.Min(ours.BaseOffset, theirs?.BaseOffset ?? next)));
        }
    }

    /// <summary>
    /// One log has no batch from <paramref name="next"/> up to <paramref name="to"/>. It may have had other records there, if its home
    /// has had an old disk.
    /// </summary>
    private void PassGap(long from, long next, long to)
    {
        if (to < Math.Min(_lastGap ?? _expected, DiffersFrom))
        {
            _gap = (from, to);
        }
        else if (DiffersFrom < _expected)
        {
            DiffersFrom = Math.Max(_equalTo, from);
        }
        else if (next < _expected)
        {
            _lastGap = from;
        }
        else
        {
            Skip(next, to);
        }
    }

    /// <summary>
    /// Deleted records cannot be compared. Before the expected offset, they were the same. From there on, the home may never have had
    /// them, so they are kept.
    /// </summary>
    private void Skip(long from, long to)
    {
        if (from < _expected)
        {
            _equalTo = Math.Min(Math.Min(to, _expected), DiffersFrom);
        }
        else
        {
            DiffersFrom = _equalTo;
        }
    }
}
