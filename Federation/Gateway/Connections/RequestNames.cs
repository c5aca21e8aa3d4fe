using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Gateway.Zones;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>Translates the names and ids of a request between the tenant and the cluster.</summary>
internal static class RequestNames
{
    /// <summary>Translates a request to the cluster's names and ids.</summary>
    /// <param name="nodeId">The real broker's id, for requests that name the virtual broker.</param>
    /// <param name="protocolType">The group's protocol type, if the request does not have it.</param>
    public static void ToCluster(this GatewayRequest r, IWireMessage request, int nodeId = ToClusterVisitor.NoBroker, string? protocolType = null)
    {
        var visitor = new ToClusterVisitor(
            r.Translation.View, r.Key, nodeId, r.Translation.IdToCluster, protocolType, r.UnknownBrokers, r.Brokers, r.Cluster.Routes);
        request.Visit(visitor, r.Version);
        r.EpochTranslation.ToCluster(request);
    }

    /// <summary>Translates the cluster's answer to the tenant's names and ids. Resources of other tenants must have been removed before.</summary>
    /// <param name="protocolType">The group's protocol type, if the answer does not have it.</param>
    /// <param name="said">Whether the request has this word. Error messages may then repeat it.</param>
    public static void ToTenant(this GatewayRequest r, IWireMessage answer, string? protocolType = null, Func<string, bool>? said = null)
    {
        r.EpochTranslation.ToTenant(answer);
        r.NamesToTenant(answer, protocolType, said);
    }

    /// <summary>The same for an answer that has the tenant's leader epochs already.</summary>
    public static void NamesToTenant(
        this GatewayRequest r, IWireMessage answer, string? protocolType = null, Func<string, bool>? said = null)
    {
        AttachedAnswers.Clean(r.Names, answer);
        var visitor = new ToTenantVisitor(r.Translation.View, r.Translation.IdToTenant, protocolType, said, r.UnknownBrokers)
        {
            KeepsBrokerIds = answer is ProduceResponse or FetchResponse or MetadataResponse or DescribeTopicPartitionsResponse,
        };
        answer.Visit(visitor, r.Version);
        switch (answer)
        {
            case ProduceResponse produced:
                LeaderHints.Translate(r, produced);
                break;
            case FetchResponse fetched:
                LeaderHints.Translate(r, fetched);
                break;
            case MetadataResponse metadata:
                r.Brokers.Spread(metadata, r.ListedBrokers, r.Gateways);
                break;
            case DescribeTopicPartitionsResponse described:
                VirtualBrokers.Spread(described, r.Gateways);
                break;
        }
    }

    /// <summary>Whether the gateway knows the name of a topic, by the tenant's id. ACLs need it. The id is zero if the request has the name itself.</summary>
    public static bool KnowsName(this GatewayRequest r, Guid id) => id == Guid.Empty || r.Tenant.NameOf(id) is not null;

    /// <summary>Why the cluster must not create a topic, by the tenant's name: the federation has it. Null if the cluster may.</summary>
    public static string? WhyTaken(this GatewayRequest r, string? name)
    {
        if (name is null || r.Connection.Image is not { } image)
        {
            return null;
        }

        return r.Granted.ByAlias(name) is not null ? $"Topic '{name}' already exists."
            : RemoteHomes.WhyTaken(image, r.Tenant.View.Region, r.Tenant.Names.Tenant, name);
    }
}
