using System.Collections.Immutable;

namespace Broker.Core.Metadata;

/// <summary>
/// The cluster's metadata after a record of the metadata log. Immutable, so any thread may read it. A change creates a new image, which
/// shares all unchanged parts with the old one. So a change is cheap even with many topics.
/// </summary>
public sealed record ClusterImage
{
    /// <summary>Before the first record.</summary>
    public static readonly ClusterImage Empty = new();

    /// <summary>The cluster's id; empty before it was formed.</summary>
    public string ClusterId { get; init; } = "";

    /// <summary>
    /// For a cluster with one broker: how often the broker has started, minus one. The leader epochs of all partitions rise with it, so a start writes one
    /// small record, however many partitions there are. It stops rising when the cluster gets more brokers; their epochs are in <see cref="Brokers"/>.
    /// </summary>
    public int BrokerEpoch { get; init; } = -1;

    /// <summary>All registered brokers, fenced ones included, by node id.</summary>
    public ImmutableSortedDictionary<int, BrokerImage> Brokers { get; init; } = ImmutableSortedDictionary<int, BrokerImage>.Empty;

    /// <summary>The last stamp of each broker, by node id.</summary>
    public ImmutableSortedDictionary<int, BrokerStamp> Stamps { get; init; } = ImmutableSortedDictionary<int, BrokerStamp>.Empty;

    /// <summary>The number of records that led to this image.</summary>
    public long Version { get; init; }

    /// <summary>All topics, in the ordinal order of their names.</summary>
    public ImmutableSortedDictionary<string, TopicImage> Topics { get; init; } = ImmutableSortedDictionary.Create<string, TopicImage>(StringComparer.Ordinal);

    /// <summary>All topics, by id.</summary>
    public ImmutableDictionary<Guid, TopicImage> TopicsById { get; init; } = ImmutableDictionary<Guid, TopicImage>.Empty;

    /// <summary>The ids of the topics that were deleted last, oldest first. They tell a deleted topic from one that the cluster has forgotten.</summary>
    public ImmutableList<Guid> DeletedTopics { get; init; } = [];

    /// <summary>The dynamic settings of everything except topics.</summary>
    public ImmutableSortedDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> Configs { get; init; }
        = ImmutableSortedDictionary<ConfigResource, ImmutableSortedDictionary<string, string>>.Empty;

    /// <summary>The first producer id that has not been handed to anyone.</summary>
    public long NextProducerId { get; init; }

    /// <summary>The finalized levels, by the name of the <see cref="Feature"/>. A feature is never removed.</summary>
    public ImmutableSortedDictionary<string, short> Features { get; init; } = ImmutableSortedDictionary.Create<string, short>(StringComparer.Ordinal);

    /// <summary>The finalized level of transaction.version.</summary>
    public short TransactionVersion => Feature.Transactions.LevelIn(this);

    /// <summary>The topic of that name, or null.</summary>
    public TopicImage? Find(string name) => Topics.GetValueOrDefault(name);

    /// <summary>The topic of that id, or null.</summary>
    public TopicImage? Find(Guid id) => TopicsById.GetValueOrDefault(id);

    /// <summary>Whether a broker may lead partitions and join an ISR.</summary>
    public bool IsActive(int nodeId) => Brokers.GetValueOrDefault(nodeId) is { IsActive: true };

    /// <summary>The lowest leader epoch of the topic's partitions: 0 for a new topic. In a cluster with one broker it rises by one with each start.</summary>
    public int LeaderEpochOf(TopicImage topic) => Math.Max(0, BrokerEpoch) - topic.FirstLeaderEpoch;

    /// <summary>The epoch of the partition's leader, or of its last leader if it has none now. It never decreases.</summary>
    public int LeaderEpochOf(TopicImage topic, int partition) => LeaderEpochOf(topic) + topic.Partitions[partition].LeaderChanges;
}
