using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ClusterCalls;

/// <summary>The procedure that reads the idempotent producers that topics remember, without transactional ones. Pure.</summary>
internal static class ActiveProducers
{
    private const int TopicsPerRequest = 100;

    // The producer ids that gateways give out have one of these bits.
    private const int FirstMarkBit = 60;

    /// <summary>Whether such a producer has got its id from a broker, and not from a gateway.</summary>
    public static bool IsDirect(long producerId) => producerId >>> FirstMarkBit == 0;

    /// <summary>Leaves out the partitions that have no leader.</summary>
    public static All Read(IEnumerable<string> topics, List<ProducerSample> found) =>
        new(topics.Select(static name => new KafkaTopic(name)).Chunk(TopicsPerRequest).Select(some => ReadSome(some, found)), AtOnce: 1);

    private static IEnumerable<RegionCall> ReadSome(KafkaTopic[] topics, List<ProducerSample> found)
    {
        yield return All.One(KafkaTopic.Find(topics));
        var leaders = topics.SelectMany(static topic => topic.Leaders).OfType<DnsEndPoint>().Distinct();
        yield return new All(leaders.Select(leader => ReadFrom(leader, topics, found)));
    }

    private static IEnumerable<RegionCall> ReadFrom(DnsEndPoint leader, KafkaTopic[] topics, List<ProducerSample> found)
    {
        var request = new DescribeProducersRequest();
        foreach (var topic in topics.Where(topic => topic.Leaders.Contains(leader)))
        {
            var led = Enumerable.Range(0, topic.Leaders.Count).Where(i => leader.Equals(topic.Leaders[i]));
            request.Topics.Add(new() { Name = topic.Name, PartitionIndexes = [.. led] });
        }

        var describe = new KafkaCall<DescribeProducersRequest, DescribeProducersResponse>(leader, request, 0);
        yield return describe;
        found.AddRange(
            from topic in describe.Answer.Topics
            from producer in topic.Partitions.SelectMany(static partition => partition.ActiveProducers)
            where producer is { CoordinatorEpoch: < 0, CurrentTxnStartOffset: < 0 }
            select new ProducerSample(topic.Name, producer.ProducerId, producer.LastTimestamp));
    }
}
