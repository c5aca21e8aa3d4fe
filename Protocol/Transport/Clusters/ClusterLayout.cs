using System.Net;
using Kernel.Ids;
using Protocol.Wire.Messages;

namespace Protocol.Transport.Clusters;

/// <summary>A cluster's brokers, and the leaders of some topics' partitions, as one broker has described them.</summary>
/// <param name="Brokers">The brokers that run.</param>
/// <param name="Leaders">The leader of each partition that has one.</param>
public sealed record ClusterLayout(IReadOnlyList<DnsEndPoint> Brokers, IReadOnlyDictionary<(string Topic, int Partition), DnsEndPoint> Leaders)
{
    /// <summary>The controller, or a broker that forwards requests to it; null while there is none.</summary>
    public DnsEndPoint? Controller { get; init; }

    /// <summary>The topics that were asked for. Those that do not exist have an error code.</summary>
    public IReadOnlyList<MetadataResponse.MetadataResponseTopic> Topics { get; init; } = [];

    /// <summary>All partitions of the topics, also those without a leader.</summary>
    public IReadOnlySet<TopicPartition> Partitions { get; init; } = new HashSet<TopicPartition>();

    internal static ClusterLayout Of(MetadataResponse answer)
    {
        var brokers = answer.Brokers.ToDictionary(static broker => broker.NodeId, static broker => new DnsEndPoint(broker.Host, broker.Port));
        var partitions = answer.Topics.SelectMany(static topic => topic.Partitions.Select(p => (Topic: topic.Name!, Index: p.PartitionIndex, p.LeaderId))).ToList();
        return new([.. brokers.Values], partitions.Where(p => brokers.ContainsKey(p.LeaderId)).ToDictionary(static p => (p.Topic, p.Index), p => brokers[p.LeaderId]))
        {
            Controller = brokers.GetValueOrDefault(answer.ControllerId),
            Topics = answer.Topics,
            Partitions = partitions.Select(static p => new TopicPartition(p.Topic, p.Index)).ToHashSet(),
        };
    }
}
