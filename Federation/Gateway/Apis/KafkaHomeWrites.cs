using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.ProduceRequest.TopicProduceData;
using Written = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse;

namespace Federation.Gateway.Apis;

/// <summary>What the gateway does for writes because a topic is on Apache Kafka, which has its own topic ids, and accepts writes while the home changes.</summary>
internal static class KafkaHomeWrites
{
    private const string Reason = "the topic's home is moving to another region or cluster";

    /// <summary>Whether writes to a topic are refused now. Finds it by the tenant's id or, if that is empty, by the tenant's name.</summary>
    public static bool IsFenced(GatewayRequest r, string name, Guid id) => r.Connection.Homes.Fence is { IsAny: true } fence
        && fence.IsFenced(id == Guid.Empty ? r.Connection.View.Names.TopicToCluster(name) : "", r.Translation.IdToCluster(id));

    /// <summary>Removes the fenced topics from a request with the tenant's names, and returns their answers; null if there are none. Clients try again.</summary>
    public static List<Written>? TakeFenced(GatewayRequest r, ProduceRequest request) => r.Connection.Homes.Fence is { IsAny: true } ? Take(r, request) : null;

    /// <summary>The topics with the ids of their homes; null if these are the same. The originals stay as they are, because the order of batches is kept by them.</summary>
    public static List<Topic>? WithHomeIds(GatewayRequest r, List<Topic> topics)
    {
        List<Topic>? changed = null;
        for (var i = 0; i < topics.Count; i++)
        {
            var own = topics[i].TopicId;
            if (own != Guid.Empty && r.ForwardedTo?.Find("", own) is { } topic && topic.IdIn(topic.Home) is { } id && id != own)
            {
                (changed ??= [.. topics])[i] = new() { TopicId = id, PartitionData = topics[i].PartitionData };
                (r.OwnTopicIds ??= [])[id] = own;
            }
        }

        return changed;
    }

    /// <summary>Undoes <see cref="WithHomeIds"/> in the answer.</summary>
    public static void RestoreIds(GatewayRequest r, ProduceResponse response)
    {
        for (var i = 0; r.OwnTopicIds is { } own && i < response.Responses.Count; i++)
        {
            response.Responses[i].TopicId = own.GetValueOrDefault(response.Responses[i].TopicId, response.Responses[i].TopicId);
        }
    }

    private static List<Written>? Take(GatewayRequest r, ProduceRequest request)
    {
        var fenced = request.TopicData.FindAll(topic => IsFenced(r, topic.Name, topic.TopicId));
        request.TopicData.RemoveAll(fenced.ToHashSet().Contains);
        fenced.ForEach(topic => topic.PartitionData.ForEach(partition => r.NoteRefused(topic, partition, ErrorCode.NotLeaderOrFollower)));
        return fenced.Count == 0 ? null : fenced.ConvertAll(static topic => new Written
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            PartitionResponses = topic.PartitionData.ConvertAll(static partition => TopicPolicies.Refuse(partition, ErrorCode.NotLeaderOrFollower, Reason)),
        });
    }
}
