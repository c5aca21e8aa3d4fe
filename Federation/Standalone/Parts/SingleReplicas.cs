using Broker.Core.Metadata;

namespace Federation.Standalone.Parts;

/// <summary>Finds the topics that a cluster has from the time when it had one broker: more brokers do not give them more replicas. Pure.</summary>
internal static class SingleReplicas
{
    /// <summary>A warning for the operator; null if all topics have several replicas, or if new topics get only one too.</summary>
    /// <param name="replicas">The cluster's default.replication.factor.</param>
    public static string? Describe(IEnumerable<TopicImage> topics, long replicas) =>
        replicas > 1 && topics.Where(static topic => topic.Partitions.Any(static partition => partition.Replicas.Count == 1)).ToList() is [var first, ..] single
            ? $"{(single.Count == 1 ? $"topic {first.Name} has" : $"{single.Count} topics, such as {first.Name}, have")} only one replica, which is unavailable while its broker is down. "
                + $"New topics get {replicas}. Run `fed cluster balance --replicas {replicas}` with this region's --url to add the others, "
                + "and then set min.insync.replicas as docs/installation.md describes"
            : null;
}
