using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Reply = Federation.Gateway.Connections.UpstreamReply<Protocol.Wire.Messages.FetchResponse>;

namespace Federation.Gateway.Apis;

/// <summary>
/// Sends fetches to a broker. A fetch by name does not notice that an old disk has put a deleted topic in the place of its successor.
/// That takes a restart of the broker, so the gateway asks for the topic's id once on each connection.
/// </summary>
internal static class CheckedFetches
{
    private const short FirstWithIds = 13;

    /// <summary>Like <see cref="RequestRoutes.AskAsync"/>. The partitions of such another topic have no leader in the answer.</summary>
    public static ValueTask<Reply?> FetchAsync(this GatewayRequest r, UpstreamBroker broker, FetchRequest request)
    {
        var answer = r.AskAsync<FetchResponse>(broker, request, Math.Clamp(request.MaxBytes, 0, Limits.MaxFetchBytes));
        return r.UpstreamVersion >= FirstWithIds ? answer : CheckAsync(r, broker, answer);
    }

    private static async ValueTask<Reply?> CheckAsync(GatewayRequest r, UpstreamBroker broker, ValueTask<Reply?> answer)
    {
        var reply = await answer.ConfigureAwait(false);
        var topics = reply?.Message.Responses.Select(topic => ToCheck(r, topic.Topic)).OfType<FederatedTopic>().ToList();
        if (topics is not [_, ..])
        {
            return reply;
        }

        try
        {
            var hidden = await FindHiddenAsync(r, broker, topics).ConfigureAwait(false);
            foreach (var topic in reply!.Message.Responses.Where(topic => hidden.Contains(topic.Topic)))
            {
                topic.Partitions = topic.Partitions.ConvertAll(static partition => new FetchResponse.FetchableTopicResponse.PartitionData
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = (short)ErrorCode.NotLeaderOrFollower,
                    HighWatermark = -1,
                    Records = WireRecords.Empty,
                });
            }

            return reply;
        }
        catch
        {
            reply!.Dispose();
            throw;
        }
    }

    private static FederatedTopic? ToCheck(GatewayRequest r, string name) =>
        r.Connection.Image is { } image && image.Topics.GetValueOrDefault(name) is { } topic && image.MayHide(topic, r.Tenant.View.Region)
        && r.Attached.ByClusterName(name) is null ? topic : null;

    private static async ValueTask<List<string>> FindHiddenAsync(GatewayRequest r, UpstreamBroker broker, List<FederatedTopic> topics)
    {
        var (region, seen) = (r.Tenant.View.Region, r.Connection.Link(broker).SeenTopics);
        var due = topics.FindAll(topic => !seen.ContainsKey(topic.IdIn(region)!.Value));
        if (due.Count == 0)
        {
            return [];
        }

        var question = MetadataLookUp.Of(due.Select(static topic => topic.ClusterName).Distinct());
        using var reply = await r.AskFirstAsync<MetadataResponse>(broker, question, RequestRoutes.MetadataVersion).ConfigureAwait(false);
        var found = (reply?.Message.Topics ?? []).ToLookup(static topic => topic.Name, static topic => topic.TopicId);
        var hidden = new List<string>();
        foreach (var topic in due)
        {
            var id = found[topic.ClusterName].FirstOrDefault();
            if (reply is null || r.Connection.Image!.Hides(topic, region, id))
            {
                hidden.Add(topic.ClusterName);
            }
            else if (id != Guid.Empty)
            {
                seen[id] = true;
            }
        }

        return hidden;
    }
}
