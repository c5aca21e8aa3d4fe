using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Apis;

/// <summary>Asks all brokers that may coordinate a tenant's groups or transactions: in this region, and in its bundles' homes.</summary>
internal static class CoordinatorLists
{
    /// <summary>This region's cluster and those of the tenant's bundles. Null is the home of a bundle that moves, or is unknown.</summary>
    public static List<UpstreamCluster?> ClustersOf(GatewayRequest r)
    {
        var bundles = r.Connection.Image?.Bundles.TryGetValue(r.Tenant.Names.Tenant.Name, out var own) == true ? own : [];
        return [.. bundles.Select(bundle => BundleRoutes.ClusterOf(r, bundle)).Prepend(r.Cluster).Distinct()];
    }

    /// <summary>The answers of all brokers of a cluster. Null if one is missing, because a list without it would look complete.</summary>
    /// <param name="ask">Sends the request to one broker. The answer must not refer to its frame.</param>
    public static async Task<List<TResponse>?> AskAllAsync<TResponse>(
        GatewayRequest r, UpstreamCluster? cluster, Func<UpstreamBroker, ValueTask<UpstreamReply<TResponse>?>> ask)
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        if (cluster is null || await BundleRoutes.ReachAsync(r, cluster).ConfigureAwait(false) is null
            || cluster.Apis?.Serves((short)r.Key, r.Version) != true)
        {
            return null;
        }

        var answers = await Task.WhenAll(cluster.Routes.Brokers.Keys.Select(async node =>
        {
            try
            {
                using var reply = cluster.Broker(node) is { } broker ? await ask(broker).ConfigureAwait(false) : null;
                return reply?.Message;
            }
            catch (IOException) when (cluster != r.Cluster)
            {
                return null;
            }
        })).ConfigureAwait(false);
        return Array.Exists(answers, static answer => answer is null) ? null : [.. answers.OfType<TResponse>()];
    }
}
