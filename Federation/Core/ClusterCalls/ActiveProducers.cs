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

    /// <param name="needsAll">Fails if a partition has no leader or an error. Otherwise it is left out.</param>
    public static All Read(IEnumerable<string> topics, List<ProducerSample> found, bool needsAll = false) => new(
        topics.Select(static name => new KafkaTopic(name)).Chunk(TopicsPerRequest).Select(some => ReadSome(some, found, needsAll)),
        AtOnce: 1);

    private static IEnumerable<RegionCall> ReadSome(KafkaTopic[] topics, List<ProducerSample> found, bool needsAll)
    {
        yield return All.One(KafkaTopic.Find(topics));
        if (needsAll && Array.Find(topics, static topic => topic.Leaders.Count == 0 || topic.Leaders.Contains(null)) is { } leaderless)
        {
            yield return new Fail($"a partition of {leaderless.Name} has no leader");
        }

        var leaders = topics.SelectMany(static topic => topic.Leaders).OfType<DnsEndPoint>().Distinct();
        yield return new All(leaders.Select(leader => ReadFrom(leader, topics, found, needsAll)));
    }

    private static IEnumerable<RegionCall> ReadFrom(DnsEndPoint leader, KafkaTopic[] topics, List<ProducerSample> found, bool needsAll)
    {
        var request = new DescribeProducersRequest();
        foreach (var topic in topics.Where(topic => topic.Leaders.Contains(leader)))
        {
            var led = Enumerable.Range(0, topic.Leaders.Count).Where(i => leader.Equals(topic.Leaders[i]));
            request.Topics.Add(new() { Name = topic.Name, PartitionIndexes = [.. led] });
        }

        var describe = new KafkaCall<DescribeProducersRequest, DescribeProducersResponse>(leader, request, 0);
        yield return describe;
        if (needsAll
            && describe.Answer.Topics.Find(static topic => topic.Partitions.Exists(static one => one.ErrorCode != 0)) is { } refused)
        {
            yield return new Fail($"a leader of {refused.Name} does not describe its producers");
        }

        found.AddRange(
            from topic in describe.Answer.Topics
            from partition in topic.Partitions
            from producer in partition.ActiveProducers
            where producer is { CoordinatorEpoch: < 0, CurrentTxnStartOffset: < 0 }
            select new ProducerSample(topic.Name, producer.ProducerId, producer.LastTimestamp)
            {
                Last = new(partition.PartitionIndex, producer.ProducerId, (short)producer.ProducerEpoch, producer.LastSequence),
            });
    }
}
