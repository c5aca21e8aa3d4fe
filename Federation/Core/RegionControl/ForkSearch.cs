using Federation.Core.Homes;
using Protocol.Wire.Records;

namespace Federation.Core.RegionControl;

/// <summary>
/// Finds the first offset at which a replica of a partition differs from the home's log, by the checksums of batches. The logs are equal up to some offset and differ from
/// there on. Usually, that is where the ledger expects it, and two batches decide. Otherwise this is a binary search. Pure.
/// </summary>
/// <param name="expected">The offset from which the logs probably differ.</param>
/// <param name="end">The replica's end offset.</param>
/// <param name="isCompacted">Either log may lack batches, or records in them.</param>
public sealed class ForkSearch(long expected, long end, bool isCompacted)
{
    private readonly long _expected = Math.Min(expected, end);
    private readonly long _end = end;
    private long _equalTo;

    // Compaction has removed the batches of this range from one of the logs, so the next batch that both have decides about them.
    private (long From, long To)? _gap;

    // The same from here up to the expected offset. No later batch can decide about them, so the earlier ones do.
    private long? _lastGap;

    /// <summary>The logs differ from this offset on at the latest. It is the result once <see cref="Next"/> is null.</summary>
    public long DiffersFrom { get; private set; } = end;

    /// <summary>The offset whose batches are to be compared next; null when the search has ended.</summary>
    public long? Next => _equalTo >= DiffersFrom ? null
        : _gap is { } gap ? gap.To
        : _equalTo < _expected && DiffersFrom >= _expected ? (_equalTo + ((_lastGap - _equalTo) / 2)) ?? (_expected - 1)
        : _equalTo == _expected ? _expected
        : _equalTo + ((DiffersFrom - _equalTo) / 2);

    /// <summary>Whether the topic's logs are compacted.</summary>
    public static bool IsCompacted(FederatedTopic topic) =>
        (topic.Configs.GetValueOrDefault("cleanup.policy") ?? topic.Defaults?.GetValueOrDefault("cleanup.policy") ?? "")
            .Contains("compact", StringComparison.Ordinal);

    /// <summary>Compares what both logs have at <see cref="Next"/>. Throws <see cref="IOException"/> if the replica has no batch there.</summary>
    /// <param name="own">At least the batch with the offset. If it was deleted: no batches, and the offset at which the log starts.</param>
    /// <param name="home">The same for the home's log. No batches if it ends before.</param>
    public void Take((byte[] Records, long From) own, (byte[] Records, long From) home)
    {
        Compare(own, home);
        if (_equalTo >= _lastGap && DiffersFrom >= _expected)
        {
            (_equalTo, _lastGap) = (Math.Max(_equalTo, _expected), null);
        }
    }

    private void Compare((byte[] Records, long From) own, (byte[] Records, long From) home)
    {
        var (next, theirs) = (Next!.Value, FirstOf(home.Records));
        var from = _gap?.From ?? next;
        _gap = null;

        // The replica has deleted all its records. But a batch of the home that spans its end shows that they were other ones, and could never be appended.
        if (own.From >= _end && theirs is { } spanning && spanning.BaseOffset < _end && spanning.NextOffset > _end && spanning.BaseOffset < DiffersFrom)
        {
            DiffersFrom = spanning.BaseOffset;
            return;
        }

        if (Math.Max(own.From, home.From) is var start && start > next)
        {
            Skip(next, start);
            return;
        }

        var ours = FirstOf(own.Records) ?? throw new IOException($"there are no records at offset {next}");
        if (theirs is { } other && (ours == other || (isCompacted && ours.IsCompactionOrOriginOf(other))))
        {
            _equalTo = Math.Min(ours.NextOffset, DiffersFrom);
        }
        else if (isCompacted && theirs is { } later && Math.Max(ours.BaseOffset, later.BaseOffset) is var first && first > next && ours.MayShareLogWith(later))
        {
            PassGap(Math.Min(from, ours.BaseOffset), next, first);
        }
        else
        {
            // After compaction, the offset may have no batch, and both are later ones.
            DiffersFrom = Math.Max(_equalTo, Math.Min(from, Math.Min(ours.BaseOffset, theirs?.BaseOffset ?? next)));
        }
    }

    private static Batch? FirstOf(byte[] records)
    {
        var walk = new RecordBatchReader(records);
        if (!walk.MoveNext())
        {
            return null;
        }

        var header = walk.Header;
        return new(
            (header.BaseOffset, header.NextOffset, header.PartitionLeaderEpoch, header.ProducerId, header.BaseSequence),
            header.Crc,
            header.RecordCount <= header.LastOffsetDelta || header.HasDeleteHorizon);
    }

    /// <summary>One log has no batch from <paramref name="next"/> up to <paramref name="to"/>. It may have had other records there, if its home has had an old disk.</summary>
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

    /// <summary>Deleted records cannot be compared. Before the expected offset, they were the same. From there on, the home may never have had them, so they are kept.</summary>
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

    /// <param name="Identity">What compaction does not change.</param>
    private readonly record struct Batch((long BaseOffset, long NextOffset, int LeaderEpoch, long ProducerId, int Sequence) Identity, uint Crc, bool IsCleaned)
    {
        public long BaseOffset => Identity.BaseOffset;

        public long NextOffset => Identity.NextOffset;

        public bool IsCompactionOrOriginOf(Batch other) => (IsCleaned || other.IsCleaned) && Identity == other.Identity;

        /// <summary>Leader epochs never go back within a log.</summary>
        public bool MayShareLogWith(Batch other) => BaseOffset.CompareTo(other.BaseOffset) * Identity.LeaderEpoch.CompareTo(other.Identity.LeaderEpoch) >= 0;
    }
}
