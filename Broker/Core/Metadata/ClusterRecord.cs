using System.Collections.Immutable;

namespace Broker.Core.Metadata;

/// <summary>
/// A record of the metadata log: a change that was made to the cluster. A closed hierarchy. Existing record types never change, so that old logs can be
/// read.
/// </summary>
public abstract record ClusterRecord
{
    private ClusterRecord()
    {
    }

    /// <summary>The first record of all.</summary>
    public sealed record ClusterFormed(string ClusterId) : ClusterRecord;

    /// <summary>The only broker of a cluster has started: it leads every partition again, in the next leader epoch.</summary>
    public sealed record BrokerStarted(int BrokerEpoch) : ClusterRecord;

    /// <summary>A topic was created on the cluster's only broker. Read from older logs; new logs have <see cref="TopicPlaced"/> instead.</summary>
    public sealed record TopicCreated(Guid Id, string Name, int PartitionCount, IReadOnlyList<KeyValuePair<string, string>> Configs, MirrorOrigin? Mirror, int FirstLeaderEpoch) : ClusterRecord;

    /// <summary>A topic was deleted, with its partitions and settings.</summary>
    public sealed record TopicDeleted(Guid Id) : ClusterRecord;

    /// <summary>A topic got more partitions on the cluster's only broker. Read from older logs; new logs have <see cref="PartitionsPlaced"/> instead.</summary>
    public sealed record PartitionsAdded(Guid Id, int PartitionCount) : ClusterRecord;

    /// <summary>A setting was changed, or reset to its default (null).</summary>
    public sealed record ConfigChanged(ConfigResource Resource, string Name, string? Value) : ClusterRecord;

    /// <summary>A mirrored topic refuses appends of lower fencing epochs.</summary>
    public sealed record MirrorFenced(Guid TopicId, long FencingEpoch) : ClusterRecord;

    /// <summary>A mirrored topic's home is another region now.</summary>
    public sealed record MirrorMoved(Guid TopicId, string Region, long FencingEpoch) : ClusterRecord;

    /// <summary>A federated topic's home is now this cluster (region null) or another region, under this fencing epoch.</summary>
    public sealed record HomeAltered(Guid TopicId, string? Region, long FencingEpoch) : ClusterRecord;

    /// <summary>Brokers have got all producer ids below <paramref name="NextProducerId"/>, to give them to producers.</summary>
    public sealed record ProducerIdsAllocated(long NextProducerId) : ClusterRecord;

    /// <summary>A feature has another finalized level.</summary>
    public sealed record FeatureChanged(string Name, short Level) : ClusterRecord;

    /// <summary>A broker has registered, or registered again.</summary>
    public sealed record BrokerRegistered(BrokerImage Broker) : ClusterRecord;

    /// <summary>A registered broker was fenced, unfenced, or has begun to shut down.</summary>
    public sealed record BrokerChanged(int NodeId, long BrokerEpoch, bool IsFenced, bool IsShuttingDown) : ClusterRecord;

    /// <summary>A broker has stored this stamp.</summary>
    public sealed record BrokerStamped(int NodeId, BrokerStamp Stamp) : ClusterRecord;

    /// <summary>A broker was removed from the cluster.</summary>
    public sealed record BrokerRemoved(int NodeId, long BrokerEpoch) : ClusterRecord;

    /// <summary>A topic was created, with these replicas for its partitions.</summary>
    public sealed record TopicPlaced(
        Guid Id,
        string Name,
        ImmutableArray<PartitionImage> Partitions,
        IReadOnlyList<KeyValuePair<string, string>> Configs,
        MirrorOrigin? Mirror,
        int FirstLeaderEpoch) : ClusterRecord;

    /// <summary>A topic got more partitions, from index <paramref name="First"/> on.</summary>
    public sealed record PartitionsPlaced(Guid TopicId, int First, ImmutableArray<PartitionImage> Partitions) : ClusterRecord;

    /// <summary>A partition's replicas, ISR or leader changed.</summary>
    public sealed record PartitionChanged(Guid TopicId, int Index, PartitionImage State) : ClusterRecord;
}
