using Federation.Core.Bundles;
using Protocol.Wire.Messages;

namespace Federation.Core.Cuts;

/// <summary>How many records a region has of a bundle's topics. Pure.</summary>
/// <param name="ends">The end offsets of the partitions, by the ids of all members; empty for a topic that the region lacks.</param>
internal sealed class BundleReplica(FederatedBundle bundle, IReadOnlyDictionary<Guid, IReadOnlyList<long>> ends)
{
    public CutBug Bug { get; init; }

    /// <summary>The leader epochs of the partitions. Without them, only the end offsets are compared.</summary>
    public ILookup<(Guid TopicId, int Index), DescribeRangesResponse.PartitionEpoch>? Epochs { get; init; }

    /// <summary>The end offset of a partition; 0 if the region lacks it.</summary>
    public long EndOf(Guid topicId, int index) => ends.GetValueOrDefault(topicId)?.ElementAtOrDefault(index) ?? 0;

    /// <summary>Whether the region has all records that a record of the commit log needs.</summary>
    /// <param name="checkpoint">Tells topics that were deleted from those that a client has just created: the ledger has neither.</param>
    public bool Has(CommitLogValue value, CommitLogValue checkpoint) => value.Ranges.TrueForAll(range =>
        ends.ContainsKey(range.TopicId)
            ? Has(range) || (value.ProducerId >= 0 && Bug == (range.First < 0 ? CutBug.InputIgnored : CutBug.OutputIgnored))
            : value.ProducerId < 0 || !bundle.CoversOnCluster(range.Topic) || checkpoint.Ranges.Exists(known => known.TopicId == range.TopicId));

    private bool Has(CommitLogValue.PartitionRange range) => range.End <= EndOf(range.TopicId, range.Index)
        && (range.LeaderEpoch < 0
            || (Epochs?[(range.TopicId, range.Index)].LastOrDefault(epoch => epoch.StartOffset < range.End)?.LeaderEpoch ?? range.LeaderEpoch) == range.LeaderEpoch);
}
