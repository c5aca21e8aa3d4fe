using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Apis;

/// <summary>Finds and calls the coordinator of a group or a transaction. Keys are the cluster's names.</summary>
internal static class CoordinatorCalls
{
    /// <summary>The coordinator, or null if it is unknown. In a cluster with one broker, that broker. Any broker refuses the empty key.</summary>
    public static UpstreamBroker? Find(GatewayRequest r, bool isTransaction, string key) =>
        r.Cluster.Routes.IsSingle || key.Length == 0 ? r.Connection.AnyBroker()
        : r.Cluster.Coordinators.TryFind(isTransaction, key, out var node) ? r.Cluster.Broker(node)
        : null;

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
        if (r.Cluster.Routes.IsSingle || (reply is not null && !CoordinatorTable.IsElsewhere(errorOf(reply.Message))))
        {
            return reply;
        }

        reply?.Dispose();
        r.Cluster.Coordinators.Forget(isTransaction, key);
        await r.LookUpCoordinatorsAsync(isTransaction, [key]).ConfigureAwait(false);
        return Find(r, isTransaction, key) is { } second && second != first ? await ask(second).ConfigureAwait(false) : null;
    }
}
