using Federation.Core.Fetching;
using Federation.Gateway.Connections;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Zones;

/// <summary>Prepares a fetch for reading in the client's zone.</summary>
internal static class ZoneReads
{
    /// <summary>Followers serve only fetches of this version or later (KIP-392).</summary>
    public const short FirstVersion = 11;

    /// <summary>HTTP and gRPC calls read from leaders, because they must find a record that was acknowledged just before.</summary>
    public static bool UsesFollowers(GatewayRequest r) =>
        r.Connection.Zone is { Own: { } own } zone && own == (r.ClientZone ?? zone.Rack) && !r.Connection.Software.IsOwn();

    /// <param name="request">With the cluster's names.</param>
    public static FetchZones Of(GatewayRequest r, FetchRequest request)
    {
        var (zone, now) = (r.Connection.Zone, r.Connection.Clock.Monotonic);

        // Without state, each fetch would ask a failing follower again.
        if (r.Connection.Fetches.WasDropped)
        {
            return new(now, Zone: null);
        }

        var usesFollowers = UsesFollowers(r);
        var redirects = r.ClientZone is null && zone is { Own: not null, Rack: not null } && zone.Rack != zone.Own;
        if (usesFollowers || redirects)
        {
            Follow(r, request);
        }

        return new(now, usesFollowers ? zone.Own : null, redirects ? NearerGateway(r, zone.Rack!) : null);
    }

    /// <summary>No error tells the gateway that a follower has left or joined the ISR.</summary>
    private static void Follow(GatewayRequest r, FetchRequest request)
    {
        foreach (var topic in request.Topics)
        {
            if (r.Cluster.Routes.Knows(topic.Topic, topic.TopicId))
            {
                _ = r.Cluster.Follow(topic.Topic, topic.TopicId);
            }
        }
    }

    private static Func<PartitionKey, int?> NearerGateway(GatewayRequest r, string rack) => key =>
    {
        var routes = r.Cluster.Routes;
        if ((key.TopicId == Guid.Empty ? key.Topic : routes.NameOf(key.TopicId)) is not { } name || !r.Names.Shows(name))
        {
            return null;
        }

        var route = routes.Find(key.Topic, key.TopicId, key.Index);
        return r.Gateways.ReaderOf(r.Names.TopicToTenant(name), key.Index, route, rack)?.NodeId;
    };
}
