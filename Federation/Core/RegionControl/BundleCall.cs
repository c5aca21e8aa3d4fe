using Federation.Core.Homes;
using Protocol.Wire.Messages;

namespace Federation.Core.RegionControl;

/// <summary>The calls to the region's own cluster that only the transactions of bundles need. They fail if the cluster refuses them.</summary>
public static class BundleCall
{
    /// <summary>Reads whole batches, also those of open transactions. If the records at the offset were deleted, the result has none, and the log start offset.</summary>
    public sealed record ReadRecords(FederatedTopic Topic, int Partition, long Offset) : RegionCall.Of<(byte[] Records, long From)>;

    /// <summary>Reads the last stable offsets, the high watermarks, the leader epochs and the open transactions of all partitions of some topics.</summary>
    public sealed record DescribeRanges(IReadOnlyList<FederatedTopic> Topics) : RegionCall.Of<DescribeRangesResponse>;

    /// <summary>Appends a checkpoint, or a record that has only offsets, to a commit log. The result is its offset.</summary>
    public sealed record AppendCheckpoint(FederatedTopic CommitLog, CommitLogValue Checkpoint) : RegionCall.Of<long>;

    /// <summary>Deletes the records of a commit log before an offset.</summary>
    public sealed record TrimLog(FederatedTopic CommitLog, long Offset) : RegionCall.Of<object?>;

    /// <summary>Stores offsets of groups, whichever they have. See <see cref="ImportOffsetsRequest.Replaces"/>.</summary>
    public sealed record ReplaceOffsets(IReadOnlyList<(CommitLogValue.GroupOffset Offset, long CommittedMs)> Offsets) : RegionCall.Of<object?>;

    /// <summary>Reads what the groups have now for the partitions of these offsets; -1 if they have none. Leaves out those that an open transaction may replace.</summary>
    public sealed record FetchOffsets(IReadOnlyList<CommitLogValue.GroupOffset> Offsets) : RegionCall.Of<List<CommitLogValue.GroupOffset>>;

    /// <summary>Tells all brokers which records they must keep. See <see cref="HoldRecordsRequest"/>.</summary>
    public sealed record HoldRecords(FederatedTopic CommitLog, IReadOnlyList<Guid> Topics, IReadOnlyList<HoldRecordsRequest.PartitionHold> Partitions) : RegionCall.Of<object?>;
}
