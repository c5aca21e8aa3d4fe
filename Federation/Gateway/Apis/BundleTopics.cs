using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Result = Protocol.Wire.Messages.CreateTopicsResponse.CreatableTopicResult;

namespace Federation.Gateway.Apis;

/// <summary>Creates a bundle's new topics in its home, whichever region the client uses. The bundle then adopts them, and they get their mirrors. Names are the tenant's.</summary>
internal static class BundleTopics
{
    // Every cluster that can be the home of a bundle serves this version.
    private const short MetadataVersion = 12;

    /// <summary>Whether this region's cluster must not create a topic, because its bundle has another home or is moving.</summary>
    public static bool IsElsewhere(GatewayRequest r, string? topic) => ClusterOf(r, topic) != r.Cluster;

    /// <summary>Removes the topics that are <see cref="IsElsewhere"/> from a request, sends them to their homes, and returns their answers.</summary>
    /// <param name="said">See <see cref="GatewayRequest.ToTenant"/>.</param>
    public static async ValueTask<List<Result>> TakeAndCreateAsync(GatewayRequest r, CreateTopicsRequest request, Func<string, bool> said)
    {
        var results = new List<Result>();
        foreach (var topics in request.Topics.GroupBy(topic => ClusterOf(r, topic.Name)).Where(topics => topics.Key != r.Cluster).ToList())
        {
            var part = new CreateTopicsRequest { Topics = [.. topics], TimeoutMs = request.TimeoutMs, ValidateOnly = request.ValidateOnly };
            request.Topics.RemoveAll(part.Topics.ToHashSet().Contains);

            // Admin clients and Kafka Streams repeat a request that has timed out.
            var unanswered = part.Topics.ConvertAll(static topic => new Result
            {
                Name = topic.Name,
                ErrorCode = (short)ErrorCode.RequestTimedOut,
                ErrorMessage = $"Topic '{topic.Name}' belongs to a bundle whose home is moving or unreachable.",
            });
            var broker = await BundleRoutes.ReachAsync(r, topics.Key).ConfigureAwait(false);
            r.ToCluster(part);
            using var reply = broker is null ? null : await r.AskAsync<CreateTopicsResponse>(broker, part).ConfigureAwait(false);
            if (reply is not null)
            {
                r.ToTenant(reply.Message, said: said);
            }

            results.AddRange(reply?.Message.Topics ?? unanswered);
        }

        return results;
    }

    /// <summary>Lets the homes create missing topics that a client uses, if their brokers do that. The client sees them when they are mirrored, so the answers do not matter.</summary>
    public static async ValueTask AutoCreateAsync(GatewayRequest r, List<string> missing)
    {
        foreach (var topics in missing.GroupBy(topic => ClusterOf(r, topic)).Where(topics => topics.Key != r.Cluster))
        {
            var request = new MetadataRequest
            {
                Topics = [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = r.Connection.View.Names.TopicToCluster(topic) })],
                AllowAutoTopicCreation = true,
            };
            if (topics.Key?.AnyBroker(null) is { IsAnswering: true } broker)
            {
                (await r.AskFirstAsync<MetadataResponse>(broker, request, MetadataVersion).ConfigureAwait(false))?.Dispose();
            }
        }
    }

    /// <summary>
    /// Finds the topics that a failover has left in this region's cluster before a bundle or a policy mirrored them,
    /// and whose names other topics have got since. Clients
    /// here see the old topic, so they mean that one. Null if the cluster cannot be asked.
    /// </summary>
    /// <param name="topics">The cluster's names, as are those in the result.</param>
    public static async ValueTask<HashSet<string>?> FindLeftBehindAsync(GatewayRequest r, UpstreamBroker? broker, IEnumerable<string> topics)
    {
        var image = r.Connection.Image;
        var members = topics.Distinct().Select(name => image?.Topics.GetValueOrDefault(name)).OfType<FederatedTopic>()
            .Where(topic => topic.HomeId is not null && topic.Home != r.Tenant.View.Region)
            .Where(topic => topic.ClientsMayDelete || image!.BundleOf(topic) is not null).ToDictionary(static topic => topic.ClusterName);
        if (members.Count == 0)
        {
            return [];
        }

        var request = MetadataLookUp.Of(members.Keys);
        using var reply = broker is null ? null : await r.AskFirstAsync<MetadataResponse>(broker, request, MetadataVersion).ConfigureAwait(false);
        return reply?.Message.Topics.Where(found => found.TopicId != Guid.Empty
                && members.TryGetValue(found.Name ?? "", out var member) && !member.Ids.Contains(found.TopicId))
            .Select(static found => found.Name!).ToHashSet();
    }

    private static UpstreamCluster? ClusterOf(GatewayRequest r, string? topic) => BundleRoutes.ClusterOf(r, BundleRoutes.OfTopic(r, topic));
}
