using Broker.Core.Metadata;
using Federation.Core.Health;

namespace Federation.Standalone.Parts;

/// <summary>Finds the topics that a cluster has from the time when it had one broker: more brokers do not give them more replicas. Pure.</summary>
internal static class SingleReplicas
{
    /// <summary>A warning for the operator; null if all topics have several replicas, or if new topics get only one too.</summary>
    /// <param name="replicas">The cluster's default.replication.factor.</param>
    /// <param name="minInSync">The min.insync.replicas in the broker's properties.</param>
    public static string? Describe(IEnumerable<TopicImage> topics, long replicas, long minInSync) =>
        replicas > 1 && topics.Where(static topic => topic.Partitions.Any(static partition => partition.Replicas.Count == 1)).ToList() is [var first, ..] single
            ? $"{(single.Count == 1 ? $"topic {first.Name} has" : $"{single.Count} topics, such as {first.Name}, have")} only one replica, which is unavailable while its broker is down. "
                + $"New topics get {replicas}. Run `{CommandFor(replicas, minInSync)}` with this region's --url to add the others"
            : null;

    /// <summary>A finding for a cluster that still has the min.insync.replicas of its single broker; else null.</summary>
    /// <param name="configured">The value in the broker's properties.</param>
    /// <param name="present">The value in the cluster's metadata, which takes precedence.</param>
    public static Finding? Examine(long replicas, long configured, long present) => present == 1 && configured > 1 && configured <= replicas
        ? FindingKind.ClusterNotGrown.About(
            FindingSubject.OwnRegion,
            $"min.insync.replicas is 1 as with a single broker, and not {configured}, so the loss of one broker can lose acknowledged records",
            $"Run `{CommandFor(replicas, configured)}` with this region's --url.")
        : null;

    private static string CommandFor(long replicas, long minInSync) => $"fed cluster balance --replicas {replicas} --min-insync-replicas {Math.Min(minInSync, replicas)}";
}
