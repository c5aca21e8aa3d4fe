using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.MetadataRequest.MetadataRequestTopic;
using TopicAnswer = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic;

namespace Federation.Gateway.Apis;

/// <summary>
/// Metadata: the tenant's topics, and the region's gateways as the brokers that lead them. The gateway also learns the real leaders from the answer: clients send
/// Metadata when a leader has moved.
/// </summary>
internal sealed class MetadataApi : GatewayApi<MetadataRequest, MetadataResponse>
{
    /// <summary>The memory to reserve for a request for all topics. The request is short, but the broker may answer with the topics of all tenants.</summary>
    private const int AllTopicsBytes = 8 * 1024 * 1024;

    /// <summary>The first version in which a request can say that the cluster must not create topics.</summary>
    private const short FirstWithoutCreation = 4;

    /// <summary>The first version whose answer has the ids of topics.</summary>
    private const short FirstWithIds = 10;

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, MetadataRequest request)
    {
        var isAll = request.Topics is null || (r.Version == 0 && request.Topics.Count == 0);
        if (isAll && !await r.ReserveAsync(AllTopicsBytes).ConfigureAwait(false))
        {
            return Answer.Close;
        }

        // A prefix that the client has sent is never passed on.
        request.TopicPrefix = isAll ? r.Tenant.Names.Prefix : null;
        var kept = NewTopics.RulesOf(r);
        request.AllowAutoTopicCreation &= !TopicPolicies.LimitNewTopics(r) && !r.Connection.Moves.IsHeld && kept?.IsAutomatic != false;
        request.AllowAutoTopicCreation &= request.Topics?.Exists(topic => TopicPolicies.WhyMisplaced(r, topic.Name) is not null) != true;

        // A topic that has stayed in the client's own region must not get an empty twin here.
        request.AllowAutoTopicCreation &= r.Connection.Route.Place is not { IsGuest: true };
        var internals = TakeInternal(request);

        // If no topic is left, a request of version 0 asks for all topics.
        var isNone = internals is not null && request.Topics!.Count == 0;
        var federated = isAll ? AskForAttached(r, request) : await TakeFederatedAsync(r, request).ConfigureAwait(false);
        var createsHere = kept is not null && request.AllowAutoTopicCreation;
        request.AllowAutoTopicCreation &= !createsHere;
        using var reply = await AskClusterAsync(r, request, isAll).ConfigureAwait(false);
        using var others = federated is null ? null : await AskClusterAsync(r, federated, isAll: false).ConfigureAwait(false);
        if (reply is null || (federated is not null && others is null))
        {
            return Answer.Close;
        }

        var answer = reply.Message;
        if (createsHere)
        {
            await NewTopics.CreateAsync(r, Controller(r), answer, kept!.Partitions).ConfigureAwait(false);
        }

        if (isAll && others is not null)
        {
            // Apache Kafka ignores the prefix, so both answers have the attached topics.
            answer.Topics.RemoveAll(topic => r.Attached.ByClusterName(topic.Name ?? "") is not null);
            others.Message.Topics.RemoveAll(topic => topic.Partitions.Count == 0 || r.Attached.IsOther(topic.Name, topic.TopicId));
        }

        answer.Topics.AddRange(others?.Message.Topics ?? []);
        r.Cluster.Learn(answer);
        if (isNone)
        {
            answer.Topics.Clear();
        }

        if (isAll)
        {
            r.Translation.Filter.MetadataOfAll(answer);
        }
        else
        {
            r.Translation.Filter.Metadata(answer);
        }

        HideTopics(r, answer);
        r.ToTenant(answer);
        AddStandbys(r, answer);
        if (internals is not null)
        {
            answer.Topics.AddRange(internals);
        }

        return r.Write(answer);
    }

    protected override MetadataResponse Refused(GatewayRequest r, MetadataRequest request, ErrorCode error, string? reason)
    {
        var answer = new MetadataResponse
        {
            ErrorCode = (short)error,
            ClusterId = r.Tenant.View.ClusterId,
            ControllerId = r.Tenant.View.NodeId,
            Brokers = [new() { NodeId = r.Tenant.View.NodeId, Host = r.Tenant.View.Host, Port = r.Tenant.View.Port, Rack = r.Tenant.View.Region.Name }],
            Topics = (request.Topics ?? []).ConvertAll(topic => new TopicAnswer { Name = topic.Name, TopicId = topic.TopicId, ErrorCode = (short)error }),
        };
        r.Brokers.Spread(answer, r.ListedBrokers);
        AddStandbys(r, answer);
        return answer;
    }

    /// <summary>The gateways of a standby region lead nothing. The client asks them when its own region does not answer.</summary>
    private static void AddStandbys(GatewayRequest r, MetadataResponse answer)
    {
        if (r.Connection.Route.Place is { Spare: { } spare } place && place.Region == r.Tenant.View.Region.Name && answer.Brokers.Count > 0
            && Steering.AwayStep.IsRouted(r.Connection, r.Header))
        {
            answer.Brokers.AddRange(r.Tenant.StandbysIn(spare, place.HasLeftSpare).Select(one =>
                new MetadataResponse.MetadataResponseBroker { NodeId = one.NodeId, Host = one.Host, Port = one.Port, Rack = spare }));
        }
    }

    /// <summary>An attached topic may be a copy with its own id, which <see cref="AttachedTopics.IsOther"/> checks.</summary>
    private static void HideTopics(GatewayRequest r, MetadataResponse answer)
    {
        foreach (var topic in answer.Topics)
        {
            if (r.Connection.Image is { } image && image.Topics.GetValueOrDefault(topic.Name ?? "") is { } known
                && image.Hides(known, r.Tenant.View.Region, r.Attached.ByClusterName(topic.Name!) is null ? topic.TopicId : Guid.Empty))
            {
                (topic.ErrorCode, topic.TopicId, topic.Partitions) = ((short)ErrorCode.LeaderNotAvailable, Guid.Empty, []);
            }
        }
    }

    private static ValueTask<UpstreamReply<MetadataResponse>?> AskClusterAsync(GatewayRequest r, MetadataRequest request, bool isAll) =>
        r.Version < FirstWithIds && NeedsIds(r, request, isAll) ? AskInVersionAsync(r, request, isAll, FirstWithIds)
        : r.Version < FirstWithoutCreation && !request.AllowAutoTopicCreation ? AskInVersionAsync(r, request, isAll, FirstWithoutCreation)
        : AskAsync(r, r.Connection.AnyBroker(), request);

    private static bool NeedsIds(GatewayRequest r, MetadataRequest request, bool isAll)
    {
        var (image, region) = (r.Connection.Image ?? FederationImage.Empty, r.Tenant.View.Region);
        var topics = isAll ? image.TopicsOf(r.Tenant.Names.Tenant)
            : request.Topics!.Select(topic => image.Topics.GetValueOrDefault(r.Names.TopicToCluster(topic.Name ?? "")));
        return topics.Any(topic => topic is not null && image.MayHide(topic, region));
    }

    /// <summary>
    /// The cluster must not create topics that the federation has, or that belong in the home of a bundle. If the request also has other topics, which it may create, the
    /// former are moved to another request, which is returned.
    /// </summary>
    private static async ValueTask<MetadataRequest?> TakeFederatedAsync(GatewayRequest r, MetadataRequest request)
    {
        var topics = request.Topics!;
        var federated = request.AllowAutoTopicCreation ? topics.FindAll(topic => r.WhyTaken(topic.Name) is not null || BundleTopics.IsElsewhere(r, topic.Name)) : [];
        if (federated.Count > 0 && BundleRoutes.Exist(r))
        {
            await BundleTopics.AutoCreateAsync(r, [.. federated.Select(static topic => topic.Name!).Where(name => r.WhyTaken(name) is null)]).ConfigureAwait(false);
        }

        if (federated.Count == 0 || federated.Count == topics.Count)
        {
            request.AllowAutoTopicCreation &= federated.Count == 0;
            return null;
        }

        topics.RemoveAll(federated.ToHashSet().Contains);
        return new()
        {
            Topics = federated, AllowAutoTopicCreation = false, IncludeTopicAuthorizedOperations = request.IncludeTopicAuthorizedOperations,
        };
    }

    /// <summary>The request for the attached topics, which lack the tenant's prefix; null if there are none.</summary>
    private static MetadataRequest? AskForAttached(GatewayRequest r, MetadataRequest all) => r.Attached.Served.Count == 0 ? null : new()
    {
        Topics = [.. r.Attached.Served.Select(static topic => new Topic { Name = topic.Alias })],
        AllowAutoTopicCreation = false,
        IncludeTopicAuthorizedOperations = all.IncludeTopicAuthorizedOperations,
    };

    /// <summary>Sends a request of an old client in a newer version.</summary>
    private static ValueTask<UpstreamReply<MetadataResponse>?> AskInVersionAsync(
        GatewayRequest r, MetadataRequest request, bool isAll, short version)
    {
        if (r.Connection.AnyBroker() is not { } broker)
        {
            return default;
        }

        r.ToCluster(request, broker.NodeId);
        request.Topics = isAll ? null : request.Topics;
        return r.AskFirstAsync<MetadataResponse>(broker, request, version);
    }

    // A tenant sees none of the cluster's internal topics. A request for one must not create a topic of that name with the tenant's prefix.
    private static List<TopicAnswer>? TakeInternal(MetadataRequest request)
    {
        List<TopicAnswer>? taken = null;
        request.Topics?.RemoveAll(topic =>
        {
            if (!IsInternal(topic))
            {
                return false;
            }

            (taken ??= []).Add(new() { Name = topic.Name, ErrorCode = (short)ErrorCode.UnknownTopicOrPartition });
            return true;
        });
        return taken;
    }

    private static bool IsInternal(Topic topic) =>
        topic.TopicId == Guid.Empty && topic.Name is { } name && (TenantNames.IsInternalTopic(name) || name == TenantNames.MetadataTopic);
}
