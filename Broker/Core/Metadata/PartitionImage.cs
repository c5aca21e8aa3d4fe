namespace Broker.Core.Metadata;

/// <summary>
/// A partition's replicas, ISR and leader in the metadata log. Immutable; partitions in the same state may share one object. The leader epoch is
/// <see cref="ClusterImage.LeaderEpochOf(TopicImage, int)"/>.
/// </summary>
public sealed record PartitionImage
{
    /// <summary>The partition has no leader.</summary>
    public const int NoLeader = -1;

    /// <summary>The brokers that have a replica, the preferred leader first. During a reassignment, both old and new replicas.</summary>
    public required NodeList Replicas { get; init; }

    /// <summary>The in-sync replicas: those that have every record below the high watermark.</summary>
    public NodeList InSync { get; init; }

    /// <summary>
    /// Eligible leader replicas (KIP-966): they left the ISR while it was below min.insync.replicas. The high watermark has not moved since then, so each can
    /// still be elected without losing committed records.
    /// </summary>
    public NodeList Eligible { get; init; }

    /// <summary>The last leader, if no in-sync or eligible replica is left (KIP-966).</summary>
    public NodeList LastKnownEligible { get; init; }

    /// <summary>Replicas that a reassignment adds (KIP-455).</summary>
    public NodeList Adding { get; init; }

    /// <summary>Replicas that a reassignment removes once the added ones are in sync.</summary>
    public NodeList Removing { get; init; }

    /// <summary>The leader's node id, or <see cref="NoLeader"/>.</summary>
    public int Leader { get; init; } = NoLeader;

    /// <summary>
    /// How often the leader changed since the partition was created. Part of the leader epoch; see <see cref="ClusterImage.LeaderEpochOf(TopicImage, int)"/>.
    /// </summary>
    public int LeaderChanges { get; init; }

    /// <summary>Rises by one with every change of the partition. A leader that asks for another ISR sends the partition epoch it knows.</summary>
    public int PartitionEpoch { get; init; }

    /// <summary>
    /// The leader was elected uncleanly and has not finished its recovery (KIP-704), or it removes records of a mirror that the home does not have. Followers may
    /// have to remove committed records.
    /// </summary>
    public bool IsRecovering { get; init; }

    /// <summary>
    /// A leader was elected uncleanly, and not all replicas have been in sync since. So a follower may have the only copy of acknowledged
    /// records.
    /// </summary>
    public bool IsUnconfirmed { get; init; }

    /// <summary>A reassignment is under way.</summary>
    public bool IsReassigning => !Adding.IsEmpty || !Removing.IsEmpty;

    /// <summary>A new partition on one broker, which leads it.</summary>
    public static PartitionImage On(int nodeId) => New([nodeId], [nodeId]);

    /// <summary>A new partition, led by the first in-sync replica.</summary>
    public static PartitionImage New(NodeList replicas, NodeList inSync) => new()
    {
        Replicas = replicas,
        InSync = inSync,
        Leader = inSync.IsEmpty ? NoLeader : inSync[0],
    };
}
