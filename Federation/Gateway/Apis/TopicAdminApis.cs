using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Deleted = Protocol.Wire.Messages.DeleteTopicsResponse.DeletableTopicResult;

namespace Federation.Gateway.Apis;

/// <summary>
/// DeleteTopics: by name, or by the tenant's topic id. Federated topics are refused: the ledger would not know of the deletion, the home's records would be
/// gone, and the mirrors would have no home. But applications own the topics that a bundle has by prefix,
/// and those that a policy has mirrored. The ledger deletes these in all regions.
/// </summary>
internal sealed class DeleteTopicsApi : GatewayApi<DeleteTopicsRequest, DeleteTopicsResponse>
{
    // Every cluster that supports topic ids in DeleteTopics supports this version of Metadata.
    private const short MetadataVersion = 12;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(20);

    protected override IEnumerable<Guid> TopicIds(DeleteTopicsRequest request) => request.Topics.Select(static topic => topic.TopicId);

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, DeleteTopicsRequest request)
    {
        var controller = Controller(r);
        Dictionary<Guid, string>? names = null;
        if (controller is not null && request.Topics.Exists(t => t.TopicId != Guid.Empty))
        {
            names = await NamesAsync(r, controller, request).ConfigureAwait(false);
            if (names is null)
            {
                return Answer.Close;
            }
        }

        var named = request.TopicNames.Concat(request.Topics.Select(static topic => topic.Name).OfType<string>()).Select(r.Connection.View.Names.TopicToCluster);
        if (await BundleTopics.FindLeftBehindAsync(r, controller, named.Concat(names?.Values.AsEnumerable() ?? [])).ConfigureAwait(false) is not { } leftBehind)
        {
            return Answer.Close;
        }

        var refused = TakeFederated(r, request, names, leftBehind);
        await DeleteOwnedAsync(
            r, refused, TimeSpan.FromMilliseconds(Math.Clamp(request.TimeoutMs, 0, MaxWait.TotalMilliseconds))).ConfigureAwait(false);
        if (refused.Count > 0 && request.Topics.Count + request.TopicNames.Count == 0)
        {
            return r.Write(new DeleteTopicsResponse { Responses = refused });
        }

        using var reply = await AskAsync(r, controller, request).ConfigureAwait(false);
        if (reply is null)
        {
            return Answer.Close;
        }

        r.ToTenant(reply.Message);
        reply.Message.Responses.AddRange(refused);
        return r.Write(reply.Message);
    }

    protected override DeleteTopicsResponse Refused(GatewayRequest r, DeleteTopicsRequest request, ErrorCode error, string? reason) => new()
    {
        Responses =
        [
            .. request.TopicNames.Select(name => new Deleted { Name = name, ErrorCode = (short)error, ErrorMessage = reason }),
            .. request.Topics.Select(topic => new Deleted { Name = topic.Name, TopicId = topic.TopicId, ErrorCode = (short)error, ErrorMessage = reason }),
        ],
    };

    /// <summary>
    /// The cluster's names of topics that the request has by id. The key is the tenant's id. Ids that the cluster does not know are left out: the cluster
    /// refuses them itself. Asks the broker each time, because a topic may be newer than what the gateway remembers. Null: the broker cannot be reached.
    /// </summary>
    private static async ValueTask<Dictionary<Guid, string>?> NamesAsync(GatewayRequest r, UpstreamBroker broker, DeleteTopicsRequest request)
    {
        var ids = request.Topics.Select(t => t.TopicId).Where(id => id != Guid.Empty).Distinct().ToDictionary(r.Translation.IdToCluster);
        var question = MetadataLookUp.OfIds(ids.Keys);
        using var reply = await r.AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false);
        if (reply is null)
        {
            return null;
        }

        var names = new Dictionary<Guid, string>();
        foreach (var topic in reply.Message.Topics)
        {
            if (topic.Name is { Length: > 0 } name && ids.TryGetValue(topic.TopicId, out var id))
            {
                names[id] = name;
            }
        }

        return names;
    }

    /// <summary>
    /// Deletes those of the federated topics that applications own, and changes their answers.
    /// It waits until the home and this region have removed them: until then, the home
    /// would also remove a topic that the application creates again.
    /// </summary>
    private static async ValueTask DeleteOwnedAsync(GatewayRequest r, List<Deleted> federated, TimeSpan limit)
    {
        var (tenant, clock, deleted) = (r.Tenant.Names.Tenant.Name, r.Connection.Clock, new List<Deleted>());
        foreach (var topic in federated.Where(topic => IsOwned(topic.Name!)))
        {
            var (error, reason) = await r.ExecuteAsync(new FederationCommand.DeleteTopic(tenant, topic.Name!)).ConfigureAwait(false);
            topic.ErrorMessage = reason;
            topic.ErrorCode = (short)(error is ErrorCode.None or ErrorCode.RequestTimedOut ? error : error == ErrorCode.ResourceNotFound ? ErrorCode.UnknownTopicOrPartition : ErrorCode.PolicyViolation);
            deleted.AddRange(error == ErrorCode.None ? [topic] : []);
        }

        var end = clock.Monotonic + limit;
        while (deleted.Exists(IsLeft) && clock.Monotonic < end)
        {
            await Task.Delay(LookAgainAfter, clock.Provider).ConfigureAwait(false);
        }

        foreach (var topic in deleted.Where(IsLeft))
        {
            (topic.ErrorCode, topic.ErrorMessage) = ((short)ErrorCode.RequestTimedOut, $"Topic '{topic.Name}' is deleted, but some regions still have to remove it.");
        }

        bool IsOwned(string name) => r.Connection.Image?.BundleOfTopic(tenant, name) is { } bundle ? !bundle.Topics.Contains(name)
            : r.Connection.Image?.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name)) is { ClientsMayDelete: true } topic
                && topic.IsIn(r.Tenant.View.Region);

        bool IsLeft(Deleted topic) => r.Connection.Image!.Leaving.GetValueOrDefault(QualifiedName.Of(tenant, topic.Name ?? "")) is { } leaving
            && !(leaving.RemovedFrom.Contains(leaving.Home) && leaving.RemovedFrom.Contains(r.Tenant.View.Region));
    }

    private static List<Deleted> TakeFederated(GatewayRequest r, DeleteTopicsRequest request, Dictionary<Guid, string>? byId, HashSet<string> leftBehind)
    {
        var names = r.Connection.View.Names;
        var refused = new Dictionary<(string, Guid), Deleted>();
        request.TopicNames.RemoveAll(name => Takes(names.TopicToCluster(name), Guid.Empty));
        request.Topics.RemoveAll(topic =>
            (topic.Name is { } name && Takes(names.TopicToCluster(name), topic.TopicId))
            || (byId is not null && byId.TryGetValue(topic.TopicId, out var named) && Takes(named, topic.TopicId)));
        return [.. refused.Values];

        bool Takes(string clusterName, Guid id)
        {
            if (!r.Tenant.IsFederated(clusterName) || leftBehind.Contains(clusterName))
            {
                return false;
            }

            var name = names.TopicToTenant(clusterName);
            refused[(name, id)] = new()
            {
                Name = name,
                TopicId = id,
                ErrorCode = (short)ErrorCode.PolicyViolation,
                ErrorMessage = name == FederatedTopic.SchemaLogName ? $"Topic '{name}' is the log of the schema registry: clients cannot delete it."
                    : $"Topic '{name}' is federated: `fed topic delete {name} --tenant {names.Tenant}` deletes it, in all its regions.",
            };
            return true;
        }
    }
}
