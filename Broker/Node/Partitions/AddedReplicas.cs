using Broker.Core.Metadata;

namespace Broker.Node.Partitions;

/// <summary>
/// Cleaners keep tombstones and markers only for the present replicas. A broker that has missed the removal of its replica still has the
/// log. If it continued that when it gets the replica again, it would keep the values of keys that were deleted meanwhile.
/// </summary>
internal static class AddedReplicas
{
    /// <summary>Whether a broker must delete what it has of a compacted partition, and copy it from its start.</summary>
    /// <param name="before">What the broker has read last; null if it has read nothing since its registration.</param>
    public static bool MustBeginEmpty(int nodeId, PartitionImage? before, PartitionImage now)
    {
        if (!now.Adding.Contains(nodeId) || now.InSync.Contains(nodeId) || now.Eligible.Contains(nodeId))
        {
            return false;
        }

        if (before is not null && !before.Adding.Contains(nodeId))
        {
            return true;
        }

        // A removal raises the leader epoch. The log may also be from this reassignment, so it stays if the leader may lack its records.
        var mayHaveMissedRemoval = before is null
            || (now.LeaderChanges > before.LeaderChanges && now.PartitionEpoch > before.PartitionEpoch + 1);
        return mayHaveMissedRemoval && now is { Leader: not PartitionImage.NoLeader, IsUnconfirmed: false };
    }
}
