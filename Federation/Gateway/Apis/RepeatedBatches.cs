using Federation.Core.ApacheKafka;
using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.ProduceRequest.TopicProduceData;
using Written = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// Acknowledges the batches that a topic had before it moved to Apache Kafka, which would store them again (<see cref="FormerSequences"/>).
/// Requests have the tenant's names.
/// </summary>
internal static class RepeatedBatches
{
    // The first version with topic ids.
    private const short MetadataVersion = 10;

    /// <summary>Whether any topic has moved lately. Then the names of a request's topics are needed.</summary>
    public static bool MayExist(GatewayRequest r) => r.Connection.Image is { FormerSequences.Topics.IsEmpty: false };

    /// <summary>Whether <see cref="Take"/> needs no <see cref="LookUpAsync"/>.</summary>
    public static bool Knows(GatewayRequest r, ProduceRequest request) => !MayExist(r) || !WithUnknownIds(r, request).Any();

    /// <summary>
    /// Asks for the ids of local topics. One that was created again has other records, and librdkafka begins at sequence 0 in it, with the
    /// same producer id.
    /// </summary>
    public static async ValueTask LookUpAsync(GatewayRequest r, ProduceRequest request)
    {
        if (Knows(r, request))
        {
            return;
        }

        var question = new MetadataRequest { Topics = [], AllowAutoTopicCreation = false };
        WithUnknownIds(r, request).Distinct().ToList().ForEach(name => question.Topics.Add(new() { Name = name }));
        using var reply = r.Connection.AnyBroker() is { } broker
            ? await r.AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false)
            : null;
        r.PresentTopicIds = reply?.Message.Topics.ConvertAll(static topic => topic.TopicId);
    }

    /// <summary>Removes these batches, and returns their answers, which have no offsets. Null if there are none.</summary>
    public static List<Written>? Take(GatewayRequest r, ProduceRequest request)
    {
        if (!MayExist(r) || request.Acks == 0)
        {
            return null;
        }

        // librdkafka counts the records' offsets up from this one, so -1 would give them wrong ones.
        var noOffset = r.Connection.Software.IsLibrdkafka() ? int.MinValue : -1;
        var answers = new List<Written>();
        foreach (var topic in request.TopicData.ToList())
        {
            var former = Find(r, topic);
            var isSame = former is null ? false : IsSameTopic(r, topic, former);
            if (isSame == false)
            {
                continue;
            }

            // If the id is still unknown, the client tries again.
            var error = isSame is null ? ErrorCode.NotLeaderOrFollower : ErrorCode.None;
            var answer = new Written { Name = topic.Name, TopicId = topic.TopicId };
            foreach (var partition in topic.PartitionData.FindAll(one => former!.Has(one.Index, one.Records.Memory.Span)))
            {
                topic.PartitionData.Remove(partition);
                answer.PartitionResponses.Add(new() { Index = partition.Index, ErrorCode = (short)error, BaseOffset = noOffset });
            }

            answers.Add(answer);
            if (topic.PartitionData.Count == 0)
            {
                request.TopicData.Remove(topic);
            }
        }

        return answers.Count > 0 ? answers : null;
    }

    /// <summary>The sequences that show one of a topic's batches as stored; null if there are none.</summary>
    private static TopicSequences? Find(GatewayRequest r, Topic topic) => TopicPolicies.NameOf(r, topic) is { } name
        && r.Connection.Image!.FormerSequences.Of(r.Connection.View.Names.TopicToCluster(name), r.Connection.Clock.WallMs) is { } former
        && topic.PartitionData.Exists(partition => former.Has(partition.Index, partition.Records.Memory.Span)) ? former : null;

    /// <summary>Whether the batches go to the topic on Apache Kafka that the sequences are about; null if that is not known.</summary>
    private static bool? IsSameTopic(GatewayRequest r, Topic topic, TopicSequences former)
    {
        if (r.Connection.Image!.Topics.GetValueOrDefault(former.Topic) is { } federated)
        {
            return former.HoldsFor(federated);
        }

        return topic.TopicId != Guid.Empty ? r.Translation.IdToCluster(topic.TopicId) == former.KafkaId
            : r.PresentTopicIds?.Contains(former.KafkaId);
    }

    private static IEnumerable<string> WithUnknownIds(GatewayRequest r, ProduceRequest request) =>
        from topic in request.TopicData
        let former = Find(r, topic)
        where former is not null && IsSameTopic(r, topic, former) is null
        select former.Topic;
}
