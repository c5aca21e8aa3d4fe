using System.Net;
using Kernel.Ids;
using Protocol.Wire.Messages;

namespace Protocol.Transport.Clusters;

/// <summary>A cluster's brokers, and the leaders of some topics' partitions, as one broker has described them. Does not change.</summary>
public sealed class ClusterLayout
{
    internal ClusterLayout(MetadataResponse answer)
    {
        var brokers = answer.Brokers.ToDictionary(static broker => broker.NodeId, static broker => new DnsEndPoint(broker.Host, broker.Port));
        var partitions = answer.Topics.SelectMany(static topic => topic.Partitions.Select(p => (Key: (topic.Name!, p.PartitionIndex), p.LeaderId)));
        Brokers = [.. brokers.Values];
        Controller = brokers.GetValueOrDefault(answer.ControllerId);
        Topics = answer.Topics;
        Leaders = partitions.Where(p => brokers.ContainsKey(p.LeaderId)).ToDictionary(static p => p.Key, p => brokers[p.LeaderId]);
        Partitions = partitions.Select(static p => new TopicPartition(p.Key.Item1, p.Key.PartitionIndex)).ToHashSet();
    }

    /// <summary>The brokers that run.</summary>
    public IReadOnlyList<DnsEndPoint> Brokers { get; }

    /// <summary>The controller, or a broker that forwards requests to it; null while there is none.</summary>
    public DnsEndPoint? Controller { get; }

    /// <summary>The topics that were asked for. Those that do not exist have an error code.</summary>
    public IReadOnlyList<MetadataResponse.MetadataResponseTopic> Topics { get; }

    /// <summary>The leader of each partition that has one.</summary>
    public IReadOnlyDictionary<(string Topic, int Partition), DnsEndPoint> Leaders { get; }

    /// <summary>All partitions of the topics, also those without a leader.</summary>
    public IReadOnlySet<TopicPartition> Partitions { get; }
}
