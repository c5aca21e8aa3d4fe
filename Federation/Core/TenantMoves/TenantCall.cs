using System.Collections.Immutable;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.TenantMoves;

/// <summary>The calls of a tenant's move. Except for the first two, each goes to the cluster that <see cref="RegionCall.Cluster"/> names. All names are qualified.</summary>
public static class TenantCall
{
    /// <summary>The cluster to which a call of a move goes; null if it is about the ledger, the region or another region.</summary>
    public static string? ClusterOf(RegionCall request) =>
        request is RegionCall.Execute or RegionCall.Log or RegionCall.AwaitLedger or RegionCall.AwaitGateways or RegionCall.ReadReplicas { Region: not null } ? null : request.Cluster;

    /// <summary>Mirrors these topics and their groups' offsets between two clusters from now on, and no others. The result is the progress of each partition.</summary>
    /// <param name="Name">The same for all calls about one move.</param>
    /// <param name="Topics">Their settings count where the source's topic has none of its own.</param>
    public sealed record CopyTopics(string Name, string From, string To, IReadOnlyList<FederatedTopic> Topics)
        : RegionCall.Of<IReadOnlyList<PartitionMirrorStatus>>
    {
        /// <summary>The tenant that moves. Null for copies of shared topics, which get no groups, and only the source's settings.</summary>
        internal TenantId? Tenant { get; init; }

        /// <summary>Topics of others that both clusters have. Only the offsets of the tenant's groups are mirrored for them.</summary>
        internal IReadOnlyList<FederatedTopic> Attached { get; init; } = [];
    }

    /// <summary>Ends <see cref="CopyTopics"/>. Requests that were sent may still take effect.</summary>
    public sealed record StopCopying(string Name) : RegionCall.Of<object?>;

    /// <summary>Reads all groups of a tenant, with their members and offsets. Fails if some may be missing.</summary>
    public sealed record ReadGroups(TenantId Tenant) : RegionCall.Of<IReadOnlyList<GroupSample>>;

    /// <summary>Like <see cref="ReadGroups"/>, for the groups with certain names.</summary>
    internal sealed record ReadNamedGroups(Func<string, bool> IsWanted) : RegionCall.Of<IReadOnlyList<GroupSample>>;

    /// <summary>Removes a group's members. Those that still run join again.</summary>
    internal sealed record RemoveMembers(GroupSample Group) : RegionCall.Of<object?>;

    /// <summary>Sets offsets of a group that has no members, or does not exist.</summary>
    public sealed record SetOffsets(string Group, bool IsShare, IReadOnlyDictionary<TopicPartition, SampledOffset> Offsets) : RegionCall.Of<object?>;

    /// <summary>Removes a group's members, and deletes it.</summary>
    public sealed record DeleteGroup(GroupSample Group) : RegionCall.Of<object?>;

    /// <summary>Reads the settings that a tenant's groups have of their own, by group.</summary>
    public sealed record ReadGroupSettings(TenantId Tenant) : RegionCall.Of<IReadOnlyDictionary<string, ImmutableSortedDictionary<string, string>>>;

    /// <summary>Reads all transactional ids of a tenant. Fails if some may be missing.</summary>
    public sealed record ReadTransactions(TenantId Tenant) : RegionCall.Of<IReadOnlyList<TransactionSample>>;

    /// <summary>Acts as a new instance of a transactional producer. That aborts the transaction of the present one, and fences it.</summary>
    public sealed record InitProducer(string TransactionalId, int TimeoutMs) : RegionCall.Of<(long ProducerId, short Epoch)>;

    /// <summary>Reads the idempotent producers that topics remember, without transactional ones.</summary>
    public sealed record ReadProducers(IReadOnlyList<string> Topics) : RegionCall.Of<IReadOnlyList<ProducerSample>>;

    /// <summary>Asks whether the cluster would create topics. It changes nothing.</summary>
    public sealed record TryTopics(IReadOnlyList<TriedTopic> Topics) : RegionCall.Of<IReadOnlyList<TopicTrial>>;

    /// <summary>Reads how much the cluster stores for a tenant, and has free. Fails if the cluster does not say.</summary>
    public sealed record ReadDisks(TenantId Tenant) : RegionCall.Of<DiskSample>;
}

/// <summary>A transactional id as its coordinator describes it.</summary>
/// <param name="StartedMs">When its last transaction began, in milliseconds since the Unix epoch; -1 if it had none.</param>
public sealed record TransactionSample(string Id, string State, long ProducerId, short Epoch, int TimeoutMs, long StartedMs)
{
    /// <summary>Its producer has not ended the transaction.</summary>
    public bool IsOngoing => State == "Ongoing";

    /// <summary>The transaction has ended, but not all its markers are written.</summary>
    public bool IsEnding => State.StartsWith("Prepare", StringComparison.Ordinal);

    /// <inheritdoc cref="FormerProducer.HasCommitted"/>
    public bool? HasCommitted => State switch { "CompleteCommit" => true, "CompleteAbort" => false, _ => null };
}

/// <param name="LastMs">The timestamp of its last record.</param>
public sealed record ProducerSample(string Topic, long ProducerId, long LastMs)
{
    /// <summary>Its last record in one of the topic's partitions; null if that is not known.</summary>
    public ApacheKafka.LastSequence? Last { get; init; }
}

/// <summary>A topic that <see cref="TenantCall.TryTopics"/> asks about.</summary>
public sealed record TriedTopic(string Name, int Partitions, IReadOnlyDictionary<string, string> Settings);

/// <summary>What a cluster says about a <see cref="TriedTopic"/>.</summary>
/// <param name="Replicas">How many replicas it would get; -1 if the cluster does not say.</param>
/// <param name="Settings">All settings that it would have; empty if the cluster does not say.</param>
public sealed record TopicTrial(string Name, Protocol.Wire.ErrorCode Error, string? Message, int Replicas, IReadOnlyDictionary<string, string> Settings);

/// <param name="TenantBytes">The size of the tenant's partitions, with one replica each.</param>
/// <param name="FreeBytes">Of all brokers together; null if they do not say.</param>
public sealed record DiskSample(long TenantBytes, long? FreeBytes);
