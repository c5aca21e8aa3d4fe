using Broker.Core.Metadata;

namespace Broker.Node.Cluster;

/// <summary>Decides whether a broker has caught up after its start. Pure.</summary>
internal static class InSyncCheck
{
    /// <summary>
    /// Whether the broker is in the ISR of all its partitions. Partitions without a leader do not count: they wait for another broker, which an orchestrator may start
    /// only after this one is ready. Neither do replicas that a reassignment adds.
    /// </summary>
    public static bool HasJoined(IEnumerable<PartitionImage> partitions, int nodeId) => partitions.All(partition =>
        partition.Leader == PartitionImage.NoLeader || !partition.Replicas.Contains(nodeId) || partition.Adding.Contains(nodeId) || partition.InSync.Contains(nodeId));
}
