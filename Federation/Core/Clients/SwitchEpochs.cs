using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>
/// The leader epochs that a topic's partitions had in a region when a switch brought clients. The region had all that they had read by
/// then. So these epochs end before a consumer's position only if the log was truncated since, however late it asks. Pure and immutable.
/// </summary>
/// <param name="TopicId">The id on the region's cluster. A replica that replaces this one on Apache Kafka counts from 0 again.</param>
/// <param name="LastFailover">See <see cref="FederatedTopic.LastFailover"/>.</param>
internal sealed record SwitchEpochs(Guid TopicId, long LastFailover, IReadOnlyList<int> Epochs)
{
    /// <summary>For each region. One record of the ledger has all of them.</summary>
    public const int MaxTopics = 500;

    /// <inheritdoc cref="MaxTopics"/>
    public const int MaxPartitions = 10_000;

    /// <summary>The epochs of the first topics that need them; null if none does.</summary>
    public static List<SwitchEpochs>? Of(IEnumerable<FederatedTopic> topics, RegionId region, TenantFacts facts)
    {
        var (kept, room) = (new List<SwitchEpochs>(), MaxPartitions);
        foreach (var topic in topics.Where(topic => ClientEpochs.HasForeignEpochs(topic) && !topic.IsCutDue(region)))
        {
            var epochs = facts.PartitionEpochs?.GetValueOrDefault(topic.ClusterName) ?? [];
            if (topic.IdIn(region) is { } id && epochs.Any(static epoch => epoch > 0) && epochs.Length <= room && kept.Count < MaxTopics)
            {
                kept.Add(new(id, topic.LastFailover, epochs));
                room -= epochs.Length;
            }
        }

        return kept.Count > 0 ? kept : null;
    }

    /// <summary>The epochs of a topic's partitions at the last switch to a region; none if it has had a failover since.</summary>
    public static IReadOnlyList<int> In(ClientRouting routing, FederatedTopic topic, RegionId region)
    {
        var wanted = (topic.IdIn(region), topic.LastFailover);
        return routing.Shifts.FirstOrDefault(shift => shift.Region == region.Name)?.Topics
            ?.FirstOrDefault(one => (one.TopicId, one.LastFailover) == wanted)?.Epochs ?? [];
    }

    /// <summary>Leaves out the topics whose consumers may have read records that the region lacks.</summary>
    public static RegionShift AfterLoss(RegionShift shift) =>
        shift with { Topics = shift.Topics?.Where(static topic => topic.LastFailover == 0).ToList() };
}
