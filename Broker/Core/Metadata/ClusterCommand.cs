using Protocol.Wire;

namespace Broker.Core.Metadata;

/// <summary>A command that changes the cluster's metadata. A closed hierarchy; each command has its reply.</summary>
public abstract partial record ClusterCommand
{
    private ClusterCommand()
    {
    }

    /// <summary>Starts the only broker of a cluster, and forms the cluster if there is none. Reply: <see cref="ClusterReply.Started"/>.</summary>
    /// <param name="Broker">The broker's registration; null: a broker without listeners.</param>
    public sealed record StartBroker(string ClusterId, BrokerRegistration? Broker = null) : ClusterCommand;

    /// <summary>Makes topics. Reply: <see cref="ClusterReply.Topics"/>, one result each, in order.</summary>
    /// <param name="Entropy">Random bits for the topic ids. The ledger is deterministic, so it cannot create them.</param>
    public sealed record CreateTopics(IReadOnlyList<NewTopic> Topics, bool ValidateOnly, ulong Entropy) : ClusterCommand;

    /// <summary>Removes topics. Reply: <see cref="ClusterReply.Topics"/>, one result each, in order.</summary>
    public sealed record DeleteTopics(IReadOnlyList<TopicReference> Topics) : ClusterCommand;

    /// <summary>Adds partitions. Reply: <see cref="ClusterReply.Topics"/>, one result each, in order.</summary>
    public sealed record CreatePartitions(IReadOnlyList<MorePartitions> Topics, bool ValidateOnly) : ClusterCommand;

    /// <summary>Changes settings. Reply: <see cref="ClusterReply.Configs"/>, one result each, in order.</summary>
    public sealed record AlterConfigs(IReadOnlyList<ConfigChanges> Resources, bool ValidateOnly) : ClusterCommand;

    /// <summary>Takes a block of producer ids. Reply: <see cref="ClusterReply.ProducerIds"/>.</summary>
    public sealed record AllocateProducerIds(int Count) : ClusterCommand;

    /// <summary>
    /// Creates the mirror of another region's topic, or updates its home region, fencing epoch, partitions and settings. If one of them is
    /// refused, nothing changes. Reply: <see cref="ClusterReply.MirrorOpened"/>.
    /// </summary>
    /// <param name="TopicId">The source topic's id. The mirror has the same one.</param>
    /// <param name="PartitionCount">The number of partitions in the source. Ignored if the mirror has more.</param>
    /// <param name="Configs">The settings of the source topic. All other settings of the mirror are reset to their defaults.</param>
    public sealed record OpenMirror(
        Guid TopicId, string Name, int PartitionCount, string Region, long FencingEpoch,
        IReadOnlyList<KeyValuePair<string, string?>> Configs) : ClusterCommand
    {
        /// <summary>
        /// The asking broker has the mirror, so it is not created. A broker that has hung would otherwise bring a deleted mirror back with
        /// a request whose sender has long given up.
        /// </summary>
        public bool IsKnown { get; init; }
    }

    /// <summary>
    /// Raises a mirrored topic's fencing epoch; an epoch that is not above the present one changes nothing. Reply: <see cref="ClusterReply.Fenced"/>.
    /// </summary>
    public sealed record FenceMirror(Guid TopicId, long FencingEpoch) : ClusterCommand;
}

/// <summary>A topic to be made.</summary>
/// <param name="PartitionCount">-1: the broker's num.partitions, or as many as there are assignments.</param>
/// <param name="ReplicationFactor">-1: the broker's default.</param>
/// <param name="Assignments">Brokers by partition; empty: placed by the cluster.</param>
/// <param name="Configs">As given by the client, repetitions and nulls included.</param>
/// <param name="Mirror">The topic is a copy of another region's.</param>
public sealed record NewTopic(
    string Name,
    int PartitionCount,
    short ReplicationFactor,
    IReadOnlyList<PartitionAssignment> Assignments,
    IReadOnlyList<KeyValuePair<string, string?>> Configs,
    MirrorOrigin? Mirror = null);

/// <summary>The brokers that get the replicas of a new partition.</summary>
public sealed record PartitionAssignment(int Partition, IReadOnlyList<int> Brokers);

/// <summary>A topic, identified either by name or by id.</summary>
public readonly record struct TopicReference(string? Name, Guid Id);

/// <summary>Partitions to be added.</summary>
/// <param name="Count">How many there shall be altogether.</param>
/// <param name="Assignments">Brokers for each new one; null: placed by the cluster.</param>
public sealed record MorePartitions(string Name, int Count, IReadOnlyList<IReadOnlyList<int>>? Assignments);

/// <summary>Changes of one resource's settings, all or none of which are made.</summary>
/// <param name="Replaces">All other settings are reset to their defaults (AlterConfigs, KIP-133).</param>
public sealed record ConfigChanges(sbyte ResourceType, string ResourceName, IReadOnlyList<ConfigChange> Changes, bool Replaces = false);

/// <summary>One change. Operation 0 sets a value, 1 resets the setting to its default, 2 adds to a list, and 3 removes from a list (KIP-339).</summary>
public readonly record struct ConfigChange(string Name, sbyte Operation, string? Value);

/// <summary>What the ledger answers.</summary>
public abstract partial record ClusterReply
{
    private ClusterReply()
    {
    }

    /// <summary>The cluster's id as it is, and the broker's epoch.</summary>
    public sealed record Started(string ClusterId, int BrokerEpoch) : ClusterReply;

    /// <summary>Results in the order of the command.</summary>
    public sealed record Topics(IReadOnlyList<TopicResult> Results) : ClusterReply;

    /// <summary>Results in the order of the command.</summary>
    public sealed record Configs(IReadOnlyList<ConfigResult> Results) : ClusterReply;

    /// <summary>The block [First, First + Count).</summary>
    public sealed record ProducerIds(long First, int Count) : ClusterReply;

    /// <summary>The mirror after the command; null if there is an error.</summary>
    public sealed record MirrorOpened(ErrorCode Error, string? Message, TopicImage? Topic) : ClusterReply;

    /// <summary>The mirror's current fencing epoch. The error is UNKNOWN_TOPIC_ID if there is no such mirror.</summary>
    public sealed record Fenced(ErrorCode Error, long FencingEpoch) : ClusterReply;

    /// <summary>The topic's current fencing epoch; -1 if there is no such topic.</summary>
    public sealed record HomeAltered(ErrorCode Error, string? Message, long FencingEpoch) : ClusterReply;

    /// <summary>The result of each change, in the order of the command.</summary>
    public sealed record HomesAltered(IReadOnlyList<HomeAltered> Results) : ClusterReply;
}

/// <summary>The result for one topic.</summary>
/// <param name="Topic">The topic as it is (or, validated only, would be) afterwards; null for errors and deletions.</param>
public sealed record TopicResult(string? Name, Guid Id, ErrorCode Error, string? Message = null, TopicImage? Topic = null);

/// <summary>The result for one resource.</summary>
public sealed record ConfigResult(sbyte ResourceType, string ResourceName, ErrorCode Error, string? Message = null);
