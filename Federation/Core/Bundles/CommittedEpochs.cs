using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire.Messages;

namespace Federation.Core.Bundles;

/// <summary>
/// Removes the leader epochs from the offsets of a bundle's group whose client reads a mirror on Apache Kafka. Records have other epochs
/// there than in the home, which stores the offsets. The home would refuse such a transaction for ever, and a Java consumer would wait for
/// a leader with the home's epoch. Pure.
/// </summary>
internal static class CommittedEpochs
{
    /// <summary>Whether the epochs that clients see in a region mean nothing in the home of a bundle's commit log.</summary>
    public static bool Differ(FederatedTopic? log, RegionId region) => log is not null && log.Home != region && log.IsOnKafka(region);

    /// <summary>
    /// For a region in which the tenant has moved: records that came from Apache Kafka keep its low epochs. Until the region has truncated
    /// its replica after a failover, the home still gets them, and refuses the transaction.
    /// </summary>
    public static void RemoveCopied(TxnOffsetCommitRequest commit, FederatedTopic? log, RegionId region)
    {
        if (log is { IsRebuilt: true } && log.Home != region && !log.IsCutDue(region))
        {
            commit.Topics.SelectMany(static topic => topic.Partitions)
                .Where(static partition => partition.CommittedLeaderEpoch < HomeEpochs.FirstLeaderEpochOf(1))
                .ToList().ForEach(static partition => partition.CommittedLeaderEpoch = -1);
        }
    }

    public static void Remove(OffsetCommitRequest commit) =>
        commit.Topics.ForEach(static topic => topic.Partitions.ForEach(static partition => partition.CommittedLeaderEpoch = -1));

    public static void Remove(TxnOffsetCommitRequest commit) =>
        commit.Topics.ForEach(static topic => topic.Partitions.ForEach(static partition => partition.CommittedLeaderEpoch = -1));

    /// <param name="differs">Takes the answer's name of a group, or null for the only group of an answer before version 8.</param>
    public static void Remove(OffsetFetchResponse answer, Func<string?, bool> differs)
    {
        if (answer.Topics.Count > 0 && differs(null))
        {
            answer.Topics.ForEach(static topic => topic.Partitions.ForEach(static partition => partition.CommittedLeaderEpoch = -1));
        }

        foreach (var group in answer.Groups.Where(group => differs(group.GroupId)))
        {
            group.Topics.ForEach(static topic => topic.Partitions.ForEach(static partition => partition.CommittedLeaderEpoch = -1));
        }
    }
}
