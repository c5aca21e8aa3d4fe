using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>Finds and calls the coordinator of a group or a transaction, in this region's cluster or in the home of its bundle. Keys are the cluster's names.</summary>
internal static class CoordinatorCalls
{
    // Every cluster that a region may use supports this version.
    public const short FindCoordinatorVersion = 4;
    private const sbyte TransactionKey = 1;

    /// <summary>The coordinator, or null if it is unknown. In a cluster with one broker, that broker. Any broker refuses the empty key.</summary>
    public static UpstreamBroker? Find(GatewayRequest r, bool isTransaction, string key) =>
        ClusterOf(r, key) is not { } cluster ? null
        : cluster.Routes.IsSingle || key.Length == 0 ? BundleRoutes.AnyBroker(r, cluster)
        : cluster.Coordinators.TryFind(isTransaction, key, out var node) ? cluster.Broker(node)
        : null;

    /// <summary>Whether <see cref="LookUpAsync"/> would find out nothing new about a key.</summary>
    public static bool Knows(GatewayRequest r, bool isTransaction, string? key) =>
        string.IsNullOrEmpty(key) || ClusterOf(r, key) is not { } cluster || IsFixed(r, key)
        || ((cluster == r.Cluster || cluster.Apis is not null) && cluster.Coordinators.TryFind(isTransaction, key, out _));

    /// <summary>Whether a key's cluster is this region's and has one broker, so that there is no other coordinator to find.</summary>
    public static bool IsFixed(GatewayRequest r, string key) => r.Cluster.Routes.IsSingle && ClusterOf(r, key) == r.Cluster;

    /// <summary>Forgets a coordinator. The next request looks up the new one.</summary>
    public static void Forget(GatewayRequest r, bool isTransaction, string key) => ClusterOf(r, key)?.Coordinators.Forget(isTransaction, key);

    /// <summary>Asks a broker of each key's cluster for the coordinators.</summary>
    public static async ValueTask LookUpAsync(GatewayRequest r, bool isTransaction, List<string> keys)
    {
        foreach (var part in keys.GroupBy(key => ClusterOf(r, key)))
        {
            // Ask also the only broker of another region. Apache Kafka starts its coordinators at the first such request.
            if (await BundleRoutes.ReachAsync(r, part.Key).ConfigureAwait(false) is not { } broker || IsFixed(r, part.First()))
            {
                continue;
            }

            try
            {
                var question = new FindCoordinatorRequest { KeyType = isTransaction ? TransactionKey : (sbyte)0, CoordinatorKeys = [.. part] };
                using var reply = await r.AskFirstAsync<FindCoordinatorResponse>(broker, question, FindCoordinatorVersion).ConfigureAwait(false);
                foreach (var coordinator in reply?.Message.Coordinators.Where(static c => c.ErrorCode == 0) ?? [])
                {
                    part.Key!.Coordinators.Learn(isTransaction, coordinator.Key, coordinator.NodeId);
                }
            }
            catch (IOException)
            {
                // The broker is gone. If the coordinators stay unknown, the client gets NOT_COORDINATOR and tries again.
            }
        }
    }

    /// <summary>
    /// Calls the coordinator. If the broker that the gateway remembers is unreachable or no longer the coordinator, looks up the new one and calls that, once. The
    /// client may have just asked another gateway for the coordinator, and some clients give up their transaction if that answer turns out to be wrong. Use this only
    /// for requests that no later request of the connection can overtake. Null: the request was not sent.
    /// </summary>
    public static async ValueTask<UpstreamReply<TResponse>?> AskAsync<TResponse>(
        GatewayRequest r, bool isTransaction, string key, Func<UpstreamBroker, ValueTask<UpstreamReply<TResponse>?>> ask, Func<TResponse, short> errorOf)
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        var first = Find(r, isTransaction, key);
        var reply = first is null ? null : await ask(first).ConfigureAwait(false);
        if (IsFixed(r, key) || (reply is not null && !CoordinatorTable.IsElsewhere(errorOf(reply.Message))))
        {
            return reply;
        }

        reply?.Dispose();
        Forget(r, isTransaction, key);
        await LookUpAsync(r, isTransaction, [key]).ConfigureAwait(false);
        return Find(r, isTransaction, key) is { } second && second != first ? await ask(second).ConfigureAwait(false) : null;
    }

    /// <summary>Asks the coordinator for the state of a transaction; null if it is unreachable.</summary>
    public static async Task<DescribeTransactionsResponse.DescribedTransaction?> DescribeTransactionAsync(GatewayRequest r, string id)
    {
        var question = new DescribeTransactionsRequest { TransactionalIds = [id] };
        using var reply = await AskAsync(
            r,
            isTransaction: true,
            id,
            broker => r.AskFirstAsync<DescribeTransactionsResponse>(broker, question, 0),
            static answer => answer.TransactionStates.FirstOrDefault()?.ErrorCode ?? 0).ConfigureAwait(false);
        return reply?.Message.TransactionStates.FirstOrDefault();
    }

    /// <summary>The cluster that coordinates a key. Null while its bundle moves, or the home's address is unknown.</summary>
    public static UpstreamCluster? ClusterOf(GatewayRequest r, string key) =>
        BundleRoutes.Exist(r) && r.Tenant.Names.Owns(key)
            ? BundleRoutes.CoordinatorsOf(r, BundleRoutes.OfId(r, r.Tenant.Names.ToTenant(key)))
            : r.Cluster;
}
