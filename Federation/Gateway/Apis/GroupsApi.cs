using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Apis;

/// <summary>
/// An API of several groups or transactions. With one broker, the request is forwarded whole. With several, it is split by coordinator. A group gets NOT_COORDINATOR if its
/// coordinator is unknown or unreachable, unless <see cref="OnCoordinatorLost"/> changes that.
/// </summary>
internal abstract class GroupsApi<TRequest, TResponse, TGroup, TGroupAnswer> : GatewayApi<TRequest, TResponse>
    where TRequest : class, IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    /// <summary>Whether the "groups" are transactional ids.</summary>
    protected virtual bool IsTransaction => false;

    protected abstract List<TGroup> Groups(GatewayRequest r, TRequest request);

    protected abstract string GroupId(TGroup group);

    /// <summary>A copy of the request with other groups.</summary>
    protected abstract TRequest With(TRequest request, List<TGroup> groups);

    protected abstract List<TGroupAnswer> Answers(TResponse response);

    protected abstract TGroupAnswer Refused(TGroup group, ErrorCode error);

    /// <summary>Whether an answer says that its broker does not coordinate one of the groups.</summary>
    protected abstract bool IsElsewhere(TResponse response);

    /// <summary>Changes an answer for which <see cref="IsElsewhere"/> holds, if the client can repeat its request at this gateway.</summary>
    protected virtual void OnCoordinatorLost(TResponse response)
    {
    }

    /// <summary>Sets the error in answers whose version has it outside of the groups.</summary>
    protected virtual void Refuse(GatewayRequest r, TRequest request, TResponse response, ErrorCode error)
    {
    }

    /// <summary>Removes what does not belong to the tenant from an answer that has the cluster's names.</summary>
    protected virtual void Clean(GatewayRequest r, TResponse response)
    {
    }

    /// <summary>Like <see cref="Clean"/>, for topics that the answer has only by id. ACLs know their names afterwards.</summary>
    protected virtual ValueTask CleanIdsAsync(GatewayRequest r, UpstreamBroker? coordinator, TRequest part, TResponse response) => default;

    /// <summary>Merges another part's answer into the first, except for the groups.</summary>
    protected abstract void Merge(TResponse into, TResponse part);

    protected virtual void ToTenant(GatewayRequest r, TResponse response) => r.ToTenant(response);

    protected sealed override bool Knows(GatewayRequest r, TRequest request) => base.Knows(r, request) && (HasOneCoordinator(r) || UnknownGroups(r, request).Count == 0);

    protected sealed override async ValueTask LookUpAsync(GatewayRequest r, TRequest request)
    {
        await base.LookUpAsync(r, request).ConfigureAwait(false);
        await CoordinatorCalls.LookUpAsync(r, IsTransaction, UnknownGroups(r, request)).ConfigureAwait(false);
    }

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, TRequest request)
    {
        r.ToCluster(request);
        var parts = Split(r, request);
        var homeIds = parts.ConvertAll(part => BundleTopicIds.Of(r, Groups(r, part.Request).Select(GroupId).FirstOrDefault()));
        for (var i = 0; i < parts.Count; i++)
        {
            r.ToHome(parts[i].Request, homeIds[i]);
        }

        // Send all requests before waiting for the first answer.
        var asked = parts.ConvertAll(part => part.Broker is null
            ? Task.FromResult<UpstreamReply<TResponse>?>(null)
            : r.AskAsync<TResponse>(part.Broker, part.Request).AsTask());
        var replies = await Task.WhenAll(asked).ConfigureAwait(false);
        TResponse? merged = null;
        for (var i = 0; i < replies.Length; i++)
        {
            var response = replies[i]?.Message ?? Refused(r, parts[i].Request, ErrorCode.NotCoordinator, reason: null);
            if ((replies[i] is null || !HasOneCoordinator(r)) && IsElsewhere(response))
            {
                Groups(r, parts[i].Request).ForEach(group => CoordinatorCalls.Forget(r, IsTransaction, GroupId(group)));
            }

            // A cluster's only broker says so too, while it creates or loads its coordinators.
            if (IsElsewhere(response))
            {
                OnCoordinatorLost(response);
            }

            r.FromHome(response, homeIds[i]);
            await CleanIdsAsync(r, parts[i].Broker, parts[i].Request, response).ConfigureAwait(false);
            Clean(r, response);
            ToTenant(r, response);
            if (merged is null)
            {
                merged = response;
            }
            else
            {
                Answers(merged).AddRange(Answers(response));
                Merge(merged, response);
            }
        }

        return r.Write(merged!, [.. replies.OfType<IDisposable>()]);
    }

    private static bool HasOneCoordinator(GatewayRequest r) => r.Cluster.Routes.IsSingle && !BundleRoutes.Exist(r);

    /// <summary>The groups without a known coordinator, by the cluster's names. The request has the tenant's.</summary>
    private List<string> UnknownGroups(GatewayRequest r, TRequest request) =>
        [.. Groups(r, request).Select(GroupId).Distinct().Select(id => IsTransaction ? r.Tenant.Names.TransactionalIdToCluster(id) : r.Tenant.Names.GroupToCluster(id))
            .Where(key => !CoordinatorCalls.Knows(r, IsTransaction, key))];

    private List<(UpstreamBroker? Broker, TRequest Request)> Split(GatewayRequest r, TRequest request)
    {
        var groups = Groups(r, request);
        if (HasOneCoordinator(r) || groups.Count == 0)
        {
            return [(r.Connection.AnyBroker(), request)];
        }

        if (groups.Count == 1)
        {
            return [(CoordinatorCalls.Find(r, IsTransaction, GroupId(groups[0])), request)];
        }

        return [.. groups
            .GroupBy(group => CoordinatorCalls.Find(r, IsTransaction, GroupId(group)))
            .Select(part => (part.Key, With(request, [.. part])))];
    }

    protected sealed override TResponse Refused(GatewayRequest r, TRequest request, ErrorCode error, string? reason)
    {
        var response = new TResponse();
        Answers(response).AddRange(Groups(r, request).Select(group => Refused(group, error)));
        Refuse(r, request, response, error);
        return response;
    }
}
