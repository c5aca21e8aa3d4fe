using System.Collections.Immutable;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>
/// Up to which offsets a region may compact its replica of a topic: only below what all regions have. So no mirror misses a tombstone, and no failover removes a record
/// that has replaced an older one. Pure.
/// </summary>
public static class CleaningRules
{
    /// <summary>The limit for all partitions, if it follows from the ledger alone: 0 or long.MaxValue. Null if it depends on <see cref="CommonEnds"/>.</summary>
    /// <param name="topic">The ledger's topic with the replica's name; null if there is none.</param>
    public static long? FixedEnd(Guid topicId, FederatedTopic? topic) =>
        topic is null ? long.MaxValue
        : topic.HomeId != topicId || topic.Move is not null || !topic.Cuts.IsEmpty ? 0

        // The fork may have the commit marker of records that the failover has aborted. The topic has their only copy.
        : topic.Forks.Any(static fork => fork.Waiting().Count > 0) ? 0
        : topic.Replicas().IsEmpty ? long.MaxValue
        : null;

    /// <summary>The regions whose end offsets count. A removed mirror counts until it is deleted, because it can be added again.</summary>
    public static IEnumerable<RegionId> RegionsOf(FederatedTopic topic) => topic.Replicas().Prepend(topic.Home);

    /// <summary>For each partition, the lowest end offset of all regions. Empty if a region has not answered, lacks the topic, or knows of a later home.</summary>
    /// <param name="answers">
    /// The replicas by topic id, for each region that has answered. Null for a cluster that cannot tell. That can only be a home.
    /// </param>
    public static ImmutableArray<long> CommonEnds(FederatedTopic topic, IReadOnlyDictionary<RegionId, IReadOnlyDictionary<Guid, ReplicaState>?> answers)
    {
        var replicas = new List<ReplicaState>();
        foreach (var region in RegionsOf(topic))
        {
            if (answers.TryGetValue(region, out var answer) && answer is null && region == topic.Home)
            {
                continue;
            }

            if (answer?.GetValueOrDefault(topic.HomeId ?? Guid.Empty) is not { } replica || replica.FencingEpoch > topic.FencingEpoch)
            {
                return [];
            }

            replicas.Add(replica);
        }

        return [.. Enumerable.Range(0, topic.Partitions).Select(partition => Math.Max(0, replicas.Min(replica => replica.UsableEnd(cut: null, partition))))];
    }

    /// <summary>Whether end offsets that were read for a topic still apply: it has the same home and the same mirrors.</summary>
    public static bool IsSame(FederatedTopic then, FederatedTopic now) =>
        (then.HomeId, then.Home, then.FencingEpoch) == (now.HomeId, now.Home, now.FencingEpoch) && then.Mirrors.SequenceEqual(now.Mirrors)
        && then.FormerMirrors.Select(static former => (former.Region, former.Since, former.State))
            .SequenceEqual(now.FormerMirrors.Select(static former => (former.Region, former.Since, former.State)));
}
