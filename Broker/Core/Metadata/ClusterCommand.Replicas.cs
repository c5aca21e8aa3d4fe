using System.Collections.Immutable;
using Protocol.Wire;

namespace Broker.Core.Metadata;

// Commands of clusters with several brokers.
public abstract partial record ClusterCommand
{
    /// <summary>
    /// Registers a broker whose process has started. The broker is fenced at first: other brokers lead its partitions until it is unfenced. Reply:
    /// <see cref="ClusterReply.Registered"/>.
    /// </summary>
    /// <param name="KeptRecords">
    /// The broker's logs have every record that it acknowledged: its last shutdown was clean, or it syncs appends to disk before it acknowledges them.
    /// </param>
    /// <param name="IsOtherAlive">The controller has heard from the registered incarnation within the session timeout.</param>
    /// <param name="Replaces">
    /// The broker epoch of the newest registration that the process knows; -1: none. It does not replace a newer one of another process.
    /// Null replaces any.
    /// </param>
    public sealed record RegisterBroker(BrokerRegistration Broker, bool KeptRecords, bool IsOtherAlive, long? Replaces = null) : ClusterCommand;

    /// <summary>Fences or unfences a broker, or begins its controlled shutdown. Reply: <see cref="ClusterReply.Done"/>.</summary>
    public sealed record ChangeBroker(int NodeId, long BrokerEpoch, BrokerChange Change) : ClusterCommand;

    /// <summary>Removes a fenced broker that has no replicas. Reply: <see cref="ClusterReply.Done"/>.</summary>
    public sealed record RemoveBroker(int NodeId) : ClusterCommand;

    /// <summary>A leader asks for ISR changes (KIP-497). Reply: <see cref="ClusterReply.Partitions"/>, with one result for each partition, in order.</summary>
    public sealed record AlterPartitions(int BrokerId, long BrokerEpoch, IReadOnlyList<PartitionChange> Partitions) : ClusterCommand;

    /// <summary>
    /// Removes a broker from the ISRs of partitions whose logs have failed there, and elects other leaders. Changes nothing where no replica with all committed
    /// records runs. Reply: <see cref="ClusterReply.Partitions"/>.
    /// </summary>
    public sealed record LeavePartitions(int BrokerId, long BrokerEpoch, IReadOnlyList<PartitionReference> Partitions) : ClusterCommand;

    /// <summary>A broker has stored its next stamp. Reply: <see cref="ClusterReply.Done"/>.</summary>
    public sealed record StampBroker(int NodeId, BrokerStamp Stamp) : ClusterCommand;

    /// <summary>See <see cref="LongestLogs"/>. The controller adds the other reports. Reply: <see cref="ClusterReply.Done"/>.</summary>
    public sealed record ElectLongestLogs(IReadOnlyList<BrokerLogs> Reports) : ClusterCommand;

    /// <summary>
    /// Raises the leader epochs of mirrored partitions: their batches keep the source's epochs, which can be higher than the local leader's. Reply:
    /// <see cref="ClusterReply.Partitions"/>.
    /// </summary>
    public sealed record RaiseLeaderEpochs(int BrokerId, long BrokerEpoch, IReadOnlyList<LeaderEpochFloor> Partitions) : ClusterCommand;

    /// <summary>Changes the levels of features, for an operator. Reply: <see cref="ClusterReply.Done"/>.</summary>
    public sealed record UpdateFeatures(IReadOnlyList<FeatureUpdate> Updates, bool ValidateOnly) : ClusterCommand;

    /// <summary>All nodes support the features of this version: gives a level to those without one. Reply: <see cref="ClusterReply.Done"/>.</summary>
    public sealed record FinalizeFeatures : ClusterCommand;
}

/// <summary>What a broker sends when it registers.</summary>
/// <param name="ClusterId">The cluster id in the broker's data directory; it must be this cluster's.</param>
public sealed record BrokerRegistration(
    string ClusterId, int NodeId, Guid IncarnationId, Guid DirectoryId, ImmutableArray<BrokerEndPoint> EndPoints, string? Rack)
{
    /// <summary>The stamp that the process has found on its disk.</summary>
    public BrokerStamp Stamp { get; init; }
}

/// <summary>A change of a registered broker's state.</summary>
public enum BrokerChange
{
    /// <summary>The broker's heartbeats have stopped: it leaves every ISR and leads nothing.</summary>
    Fence,

    /// <summary>The broker has caught up with the metadata, and may lead partitions and join ISRs.</summary>
    Unfence,

    /// <summary>The broker wants to stop: other brokers take over its leaderships first.</summary>
    ShutDown,
}

/// <summary>A partition, identified by topic id and index.</summary>
public readonly record struct PartitionReference(Guid TopicId, int Partition);

/// <summary>The lowest leader epoch that the partition's next leader may have.</summary>
public readonly record struct LeaderEpochFloor(Guid TopicId, int Partition, int AtLeast);

/// <summary>The ISR that a leader asks for.</summary>
/// <param name="LeaderEpoch">The leader's current epoch.</param>
/// <param name="PartitionEpoch">The partition epoch on which the leader based this request.</param>
/// <param name="IsRecovering">
/// The leader was elected uncleanly and has not finished its recovery. The leader of a mirror also sets this before it removes committed records, which the
/// home does not have. Then the partition gets a new leader epoch.
/// </param>
public sealed record PartitionChange(
    Guid TopicId, int Partition, int LeaderEpoch, int PartitionEpoch, IReadOnlyList<InSyncReplica> InSync, bool IsRecovering = false);

/// <summary>A member of the requested ISR.</summary>
/// <param name="BrokerEpoch">The broker epoch of the follower's last fetch; -1: not checked (KIP-903).</param>
public readonly record struct InSyncReplica(int NodeId, long BrokerEpoch);

// Replies of clusters with several brokers.
public abstract partial record ClusterReply
{
    /// <summary>The broker epoch of the new registration.</summary>
    public sealed record Registered(ErrorCode Error, string? Message, long BrokerEpoch) : ClusterReply;

    /// <summary>Success, or the reason for the refusal.</summary>
    public sealed record Done(ErrorCode Error, string? Message = null) : ClusterReply;

    /// <summary>Results in the order of the command; none if the whole request failed.</summary>
    public sealed record Partitions(ErrorCode Error, IReadOnlyList<PartitionResult> Results) : ClusterReply;
}

/// <summary>The result for one partition.</summary>
/// <param name="State">The partition's new state; null if there is an error.</param>
public sealed record PartitionResult(Guid TopicId, int Partition, ErrorCode Error, PartitionImage? State = null, int LeaderEpoch = -1);
