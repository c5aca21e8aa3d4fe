using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ClusterCalls;

/// <summary>The brokers of a cluster as they were last found, for requests that go to all of them. Pure; not thread-safe.</summary>
internal sealed class ClusterBrokers
{
    private const short MetadataVersion = 12;

    // Producers may wait meanwhile. By the next attempt, the cluster has fenced a broker that does not answer.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<Guid, int> _partitions = [];

    public IReadOnlyList<DnsEndPoint> Addresses { get; private set; } = [];

    /// <summary>How many partitions a topic had; 0 if the broker that was asked did not know it.</summary>
    public int PartitionsOf(Guid topicId) => _partitions.GetValueOrDefault(topicId);

    /// <summary>Finds the brokers, and counts the partitions of some topics.</summary>
    public IEnumerable<RegionCall> Find(IEnumerable<Guid> topics)
    {
        var question = MetadataLookUp.OfIds([.. topics.Distinct()]);
        var ask = new KafkaCall<MetadataRequest, MetadataResponse>(null, question, MetadataVersion) { Timeout = AnswerTimeout };
        yield return ask;
        Addresses = ask.Answer.Brokers.ConvertAll(static broker => new DnsEndPoint(broker.Host, broker.Port));
        ask.Answer.Topics.ForEach(topic => _partitions[topic.TopicId] = topic.Partitions.Count);
        if (Addresses.Count == 0)
        {
            yield return new Fail("the cluster has no broker yet");
        }
    }

    /// <summary>Sends one of Federation's private requests to every broker. Fails if a broker does not answer.</summary>
    /// <param name="result">Gets all answers, or null if a broker is Apache Kafka.</param>
    public IEnumerable<RegionCall> AskAll<TRequest, TResponse>(TRequest request, Action<List<TResponse>?> result, short version = 0)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        var asked = Addresses
            .Select(broker => new KafkaCall<TRequest, TResponse>(broker, request, version) { Timeout = AnswerTimeout, MayBeUnknown = true })
            .ToList();
        yield return All.Calls(asked);
        result(asked.Exists(static ask => ask.Result is null) ? null : asked.ConvertAll(static ask => ask.Answer));
    }
}
