using Broker.Core.Metadata;

namespace Broker.Core.Replication;

/// <summary>The current role of a partition's replica.</summary>
public enum ReplicaRole
{
    /// <summary>This broker has no replica of the partition, or has not read of it in the metadata yet.</summary>
    None,

    /// <summary>Takes appends, answers fetches, moves the high watermark.</summary>
    Leader,

    /// <summary>Copies the leader's log; idle while the partition has no leader.</summary>
    Follower,
}

/// <summary>A partition's state in the cluster's metadata, as far as its replicas need it.</summary>
/// <param name="Leader">The broker that leads; -1 for none.</param>
/// <param name="LeaderEpoch">Rises with every change of the leader, and never falls.</param>
/// <param name="PartitionEpoch">
/// Rises with every change of the partition. The controller accepts an ISR change only if it is based on the current partition epoch.
/// </param>
/// <param name="Replicas">All brokers with a replica.</param>
/// <param name="InSync">The ISR, as the controller committed it.</param>
/// <param name="IsRecovering">
/// Followers may have to delete committed records: the leader was elected uncleanly, or removes records of a mirror that the home does not have.
/// </param>
/// <param name="HasEligible">Some replicas outside the ISR also have every committed record (KIP-966).</param>
public readonly record struct ReplicaAssignment(
    int Leader, int LeaderEpoch, int PartitionEpoch, NodeList Replicas, NodeList InSync, bool IsRecovering = false, bool HasEligible = false)
{
    /// <inheritdoc cref="PartitionImage.IsUnconfirmed"/>
    public bool IsUnconfirmed { get; init; }

    /// <summary>Reads a partition's state from the metadata.</summary>
    /// <param name="leaderEpoch">From <see cref="ClusterImage.LeaderEpochOf(TopicImage, int)"/>.</param>
    /// <param name="allowsUnclean">unclean.leader.election.enable. If it is set, a follower may have missed that its leader was elected uncleanly.</param>
    public static ReplicaAssignment Of(PartitionImage partition, int leaderEpoch, bool allowsUnclean) => new(
        partition.Leader,
        leaderEpoch,
        partition.PartitionEpoch,
        partition.Replicas,
        partition.InSync,
        partition.IsRecovering || allowsUnclean,
        HasEligible: !partition.Eligible.IsEmpty)
    {
        IsUnconfirmed = partition.IsUnconfirmed,
    };
}

/// <summary>An ISR that a leader asks the controller for (AlterPartition). The controller accepts it only if both epochs are the partition's current ones.</summary>
/// <param name="InSync">The whole requested ISR, including the leader.</param>
public sealed record IsrChange(int LeaderEpoch, int PartitionEpoch, IReadOnlyList<InSyncReplica> InSync);

/// <summary>The controller's answer to an <see cref="IsrChange"/>.</summary>
public enum IsrAnswer
{
    /// <summary>The controller refused the change for good: the leader keeps the current ISR, and may ask again later.</summary>
    Refused,

    /// <summary>The partition has changed since: the leader reads its new state from the metadata.</summary>
    Outdated,

    /// <summary>No answer came. The controller may have accepted the change, so the leader must respect both ISRs, and asks again.</summary>
    Unknown,
}

/// <summary>Whether the leader accepts a follower's fetch. Decided before any record is read.</summary>
public enum FollowerFetch
{
    /// <summary>The leader has noted the follower's position.</summary>
    Taken,

    /// <summary>This broker does not lead, or the fetching broker has no replica, or the fetch has an older broker epoch.</summary>
    NotFollower,
}
