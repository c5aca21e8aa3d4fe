using Federation.Core.Importing;
using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Apis;

/// <summary>
/// An API of one group or transaction. The request goes to the coordinator. If the coordinator is unknown or unreachable, the answer is NOT_COORDINATOR: every
/// client then sends FindCoordinator. Some older clients do not retry all of these calls after COORDINATOR_NOT_AVAILABLE.
/// </summary>
internal abstract class CoordinatorApi<TRequest, TResponse> : GatewayApi<TRequest, TResponse>
    where TRequest : class, IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    protected virtual bool IsTransaction => false;

    /// <summary>Whether the gateway itself repeats the request at a new coordinator, see <see cref="CoordinatorCalls.AskAsync"/>.</summary>
    protected virtual bool FollowsCoordinator => IsTransaction;

    /// <summary>The group or transactional id of a request, by the cluster's name; null when any broker can answer.</summary>
    protected abstract string? CoordinatorKey(TRequest request);

    /// <summary>The answer when the coordinator is unreachable. Names are the cluster's, as in the request.</summary>
    protected abstract TResponse Refused(GatewayRequest r, TRequest request, ErrorCode error);

    protected sealed override TResponse Refused(GatewayRequest r, TRequest request, ErrorCode error, string? reason) => Refused(r, request, error);

    /// <summary>The error of an answer. If a coordinator refuses a request for all of its parts, the error of any part.</summary>
    protected abstract short ErrorOf(TResponse response);

    /// <summary>The protocol type of the group in a request, which has the tenant's names; null if unknown.</summary>
    protected virtual string? ProtocolType(GatewayRequest r, TRequest request) => null;

    /// <summary>Changes an answer before its names are translated. The request and the answer have the cluster's names.</summary>
    protected virtual void Change(GatewayRequest r, TRequest request, TResponse response)
    {
    }

    /// <summary>Like <see cref="Change"/>, for an answer that needs a further request.</summary>
    protected virtual ValueTask CompleteAsync(GatewayRequest r, TRequest request, TResponse response) => default;

    protected sealed override bool Knows(GatewayRequest r, TRequest request) => base.Knows(r, request) && CoordinatorCalls.Knows(r, IsTransaction, ClusterKey(r, request));

    protected sealed override async ValueTask LookUpAsync(GatewayRequest r, TRequest request)
    {
        await base.LookUpAsync(r, request).ConfigureAwait(false);
        if (ClusterKey(r, request) is { } key && !CoordinatorCalls.Knows(r, IsTransaction, key))
        {
            await CoordinatorCalls.LookUpAsync(r, IsTransaction, [key]).ConfigureAwait(false);
        }
    }

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, TRequest request) => ForwardAsync(r, request, confirm: null);

    /// <param name="confirm">Delays the coordinator's success, and returns the error that replaces it, or none.</param>
    protected async ValueTask<Answer> ForwardAsync(GatewayRequest r, TRequest request, Func<Task<ErrorCode>>? confirm)
    {
        if (HeldGroups.Refuses(r, request))
        {
            return r.Write(Refused(r, request, ErrorCode.NotCoordinator));
        }

        var protocolType = ProtocolType(r, request);
        r.ToCluster(request, protocolType: protocolType);
        var key = CoordinatorKey(request);
        var homeIds = BundleTopicIds.Of(r, key);
        r.ToHome(request, homeIds);
        var asked = key is not null && FollowsCoordinator
            ? CoordinatorCalls.AskAsync(r, IsTransaction, key, broker => r.AskAsync<TResponse>(broker, request), ErrorOf)
            : AskOnceAsync(r, key, request);
        using var reply = await asked.ConfigureAwait(false);
        if (reply is null && key is null)
        {
            return Answer.Close;
        }

        var response = reply?.Message ?? Refused(r, request, ErrorCode.NotCoordinator);
        if (key is not null && CoordinatorTable.IsElsewhere(ErrorOf(response)))
        {
            CoordinatorCalls.Forget(r, IsTransaction, key);
        }

        var tenant = r.Tenant.Names.Tenant.Name;
        if (r.Connection.Image is { Clusters.IsEmpty: false } image && ImportRules.OriginOf(image, tenant) is not null
            && ErrorOf(response) == 0)
        {
            r.Connection.Traffic.CountClient(tenant, request, response);
        }

        if (confirm is not null && ErrorOf(response) == 0 && await confirm().ConfigureAwait(false) is not ErrorCode.None and var error)
        {
            response = Refused(r, request, error);
        }

        r.FromHome(response, homeIds);
        await CompleteAsync(r, request, response).ConfigureAwait(false);
        Change(r, request, response);
        r.ToTenant(response, protocolType);
        return r.Write(response);
    }

    private ValueTask<UpstreamReply<TResponse>?> AskOnceAsync(GatewayRequest r, string? key, TRequest request)
    {
        var broker = key is null ? r.Connection.AnyBroker() : CoordinatorCalls.Find(r, IsTransaction, key);
        var asked = broker is null ? default : r.AskAsync<TResponse>(broker, request);

        // Thousands of members may wait for the end of a rebalance. Their requests are in the queue to the broker, so their frames can be used again.
        r.ReleaseFrame();
        return asked;
    }

    /// <summary>The cluster's name of the group or transaction in a request that has the tenant's names; null if there is none.</summary>
    private string? ClusterKey(GatewayRequest r, TRequest request) =>
        CoordinatorKey(request) is not { } key ? null
        : IsTransaction ? r.Tenant.Names.TransactionalIdToCluster(key)
        : ToClusterVisitor.GroupId(r.Tenant.Names, Key, key);
}
