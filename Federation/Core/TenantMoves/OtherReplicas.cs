using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>The procedure that waits for the replicas in other regions that need all records before a tenant's switch. Pure.</summary>
/// <param name="hasTransactions">Whether the tenant has transactional ids on the source.</param>
internal sealed class OtherReplicas(MoveRun run, bool hasTransactions)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    public IEnumerable<RegionCall> Await(ClusterTopics source)
    {
        var awaited =
            from topic in run.Machine.Image.TopicsOf(run.Tenant)
            where topic.HomeId is not null && source.Topics.ContainsKey(topic.ClusterName)
            from region in RegionsOf(topic, source.Topics[topic.ClusterName])
            group topic by region;
        foreach (var topics in awaited.ToList())
        {
            var byId = topics.ToDictionary(static topic => topic.HomeId!.Value, topic => source.Topics[topic.ClusterName]);
            while (true)
            {
                var read = new ReadReplicas(topics.Key, [.. byId.Keys]);
                yield return read;
                if (read.Result?.FirstOrDefault(replica => IsBehind(replica, byId[replica.TopicId])) is not { } behind)
                {
                    break;
                }

                var role = topics.Any(topic => topic.HomeId == behind.TopicId && topic.Home == topics.Key) ? "home" : "mirror";
                run.Awaited = $"the {role} of {byId[behind.TopicId].Name} in {topics.Key} does not have the last records";
                yield return run.Wait(Poll);
            }
        }
    }

    private static bool IsBehind(ReplicaState replica, SampledTopic own) =>
        own.Logs.Where((log, i) => replica.Ends.ElementAtOrDefault(i) < log.End).Any();

    private IEnumerable<RegionId> RegionsOf(FederatedTopic topic, SampledTopic own)
    {
        if (topic.Home == run.Machine.Region)
        {
            return topic.Mirrors.Where(mirror => IsAwaited(topic, mirror));
        }

        // Apache Kafka gets nothing from a mirror's first open transaction on. Without the home, this may be the last copy (rule N7).
        var leavesRecords = run.IsToKafka && Array.Exists(own.Logs, static log => log.Stable < log.End);

        // The target gets the offsets that a bundle's groups have committed outside transactions only from the home (rule N9).
        var leavesOffsets = topic.IsCommitLog && topic.HasCut();
        return (leavesRecords || leavesOffsets) && topic.IsIn(run.Machine.Region) ? [topic.Home] : [];
    }

    private bool IsAwaited(FederatedTopic home, RegionId mirror)
    {
        // Apache Kafka gets no markers, so a mirror that has the beginning of a transaction would wait for its end for ever.
        var needsMarkers = run.IsToKafka && !home.IsOnKafka(mirror);

        // Gateways answer a repeated commit themselves after the switch, without waiting for mirrors.
        var hasRpo = RpoRules.Applies(home.Configs) && home.CutOf(mirror) is null;

        // The new cluster sends the offsets of a bundle's groups like all others, so they must not be ahead of their transactions.
        return (hasTransactions && (needsMarkers || hasRpo)) || run.Machine.Image.CutBundleOf(home) is not null;
    }
}
