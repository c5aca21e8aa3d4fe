using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;

namespace Federation.Gateway.Apis;

/// <summary>Finds the cluster that serves a bundle's groups and transactions, and creates its topics. Names are the tenant's. A tenant without bundles costs one look-up.</summary>
internal static class BundleRoutes
{
    /// <summary>Whether the client's tenant has a bundle.</summary>
    public static bool Exist(GatewayRequest r) => r.Connection.Image?.Bundles.ContainsKey(r.Tenant.Names.Tenant.Name) == true;

    /// <summary>The bundle of a group or a transactional id; null if there is none.</summary>
    public static FederatedBundle? OfId(GatewayRequest r, string? id) => id is null ? null : r.Connection.Image?.BundleOfId(r.Tenant.Names.Tenant.Name, id);

    /// <summary>The bundle of a topic, which need not exist; null if there is none.</summary>
    public static FederatedBundle? OfTopic(GatewayRequest r, string? topic) => topic is null ? null : r.Connection.Image?.BundleOfTopic(r.Tenant.Names.Tenant.Name, topic);

    /// <summary>Whether a group belongs to a bundle whose home is on Federation's brokers in another region.</summary>
    public static bool ReadsMirrorOfBrokers(GatewayRequest r, string group) => OfId(r, group) is { } bundle
        && r.Connection.Image!.Topics.GetValueOrDefault(bundle.LogClusterName) is { } log
        && log.Home != r.Tenant.View.Region && !log.IsOnKafka(log.Home);

    /// <summary>The cluster of a bundle's home, or this region's without a bundle. Null while the bundle moves, or the home's address is unknown.</summary>
    public static UpstreamCluster? ClusterOf(GatewayRequest r, FederatedBundle? bundle) =>
        bundle is null || r.Connection.Image?.Topics.GetValueOrDefault(bundle.LogClusterName) is not { } log ? r.Cluster
        : log.Move is { IsCancelled: false } ? null
        : HomeOf(r, log);

    /// <summary>The same for groups and transactions. In a planned move, the old home serves them until its transactions end.</summary>
    public static UpstreamCluster? CoordinatorsOf(GatewayRequest r, FederatedBundle? bundle)
    {
        if (bundle is not null && r.Connection.Image is { } image
            && image.Topics.GetValueOrDefault(bundle.LogClusterName) is { Move.Phase: MovePhase.Fencing } log
            && image.MembersOf(bundle).Skip(1).Any(static member => member.Move is { Phase: MovePhase.Fencing }))
        {
            return HomeOf(r, log);
        }

        return ClusterOf(r, bundle);
    }

    /// <summary>A broker of a cluster for requests that any broker answers; null if none is known.</summary>
    public static UpstreamBroker? AnyBroker(GatewayRequest r, UpstreamCluster? cluster) => cluster == r.Cluster ? r.Connection.AnyBroker() : cluster?.AnyBroker(null);

    /// <summary>As <see cref="AnyBroker"/>, but waits for the first connection to another region's cluster, with a limit.</summary>
    public static async ValueTask<UpstreamBroker?> ReachAsync(GatewayRequest r, UpstreamCluster? cluster)
    {
        if (cluster is not null && cluster != r.Cluster)
        {
            await cluster.ReachAsync(r.Closed).ConfigureAwait(false);
        }

        return AnyBroker(r, cluster);
    }

    private static UpstreamCluster? HomeOf(GatewayRequest r, FederatedTopic log) =>
        log.Home == r.Tenant.View.Region ? r.Cluster : r.Connection.Homes.Find(log.Home, r.Connection.TenantName);
}
