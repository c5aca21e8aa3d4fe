using Protocol.Wire;

namespace Broker.Core.Replication;

/// <summary>When a replica refuses records because it could not commit them. <see cref="PartitionReplica"/> decides how far the log is committed.</summary>
public static class CommitRule
{
    /// <summary>How many replicas must have a record: min.insync.replicas, but not more than there are.</summary>
    public static int MinInSync(int setting, int replicas) => Math.Min(setting, Math.Max(1, replicas));

    /// <summary>The error for new records; None if they are accepted.</summary>
    /// <param name="replica">Null if this broker has the only replica.</param>
    public static ErrorCode RefusalOfAppend(ReplicaRole role, PartitionReplica? replica, bool acksAll) =>
        role != ReplicaRole.Leader || (acksAll && replica is { IsIsolated: true }) ? ErrorCode.NotLeaderOrFollower
        : acksAll && replica is { HasEnoughInSync: false } ? ErrorCode.NotEnoughReplicas
        : ErrorCode.None;

    /// <summary>The error for those who wait for the commit of appended records; None if they go on waiting.</summary>
    public static ErrorCode RefusalOfWaiters(PartitionReplica replica) =>
        replica.Role != ReplicaRole.Leader || replica.IsIsolated ? ErrorCode.NotLeaderOrFollower
        : replica.HasEnoughInSync ? ErrorCode.None
        : ErrorCode.NotEnoughReplicasAfterAppend;
}
