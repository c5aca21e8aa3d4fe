using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Gateway.Upstream;
using Federation.Gateway.Zones;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>Finds the brokers for a request, and sends it to them.</summary>
internal static class RequestRoutes
{
    // Every cluster that a region may use supports this version.
    public const short MetadataVersion = 12;

    /// <summary>
    /// Sends a request, which has the cluster's names, to a broker. Null: the broker cannot be reached, and nothing was sent. Throws <see cref="IOException"/>
    /// when the broker closed the connection without answering. When the call returns, the request is in the queue to the broker.
    /// </summary>
    /// <param name="reservedBytes">The largest possible size of the answer, if that is much; else 0.</param>
    public static ValueTask<UpstreamReply<TResponse>?> AskAsync<TResponse>(this GatewayRequest r, UpstreamBroker broker, IWireMessage request, long reservedBytes = 0)
        where TResponse : class, IWireMessage<TResponse>, new() =>
        SendAsync<TResponse>(
            r, r.Connection.Link(broker), new(r.Key, r.UpstreamVersion, r.Header.ClientId, request, r.Frame, reservedBytes));

    /// <summary>Like <see cref="AskAsync"/>, for information that the gateway itself needs before it can forward the client's request.</summary>
    public static ValueTask<UpstreamReply<TResponse>?> AskFirstAsync<TResponse>(this GatewayRequest r, UpstreamBroker broker, IWireMessage question, short version)
        where TResponse : class, IWireMessage<TResponse>, new() =>
        SendAsync<TResponse>(r, r.Connection.Link(broker), new(TResponse.Key!.Value, version, r.Header.ClientId, question));

    /// <summary>Sends a request that has no answer. Returns true when the broker has received it, false when the broker cannot be reached.</summary>
    public static async ValueTask<bool> TellAsync(this GatewayRequest r, UpstreamBroker broker, IWireMessage request)
    {
        var link = r.Connection.Link(broker);
        using var behind = await link.SendAsync(new(r.Key, r.Version, r.Header.ClientId, request, r.Frame, OneWay: true)).ConfigureAwait(false);
        if (behind is null)
        {
            return false;
        }

        link.Answered(throttleMs: 0);
        RecordPaths.Count(r, link, request, answer: null);
        return true;
    }

    /// <summary>Whether the gateway knows the leaders of a topic, found by the tenant's id or, if that is empty, by the tenant's name. With one broker, it needs none.</summary>
    public static bool KnowsLeaders(this GatewayRequest r, string name, Guid id) => r.Cluster.Routes is var routes
        && (routes.IsSingle
            || (id == Guid.Empty ? routes.Knows(r.Names.TopicToCluster(name), id) : routes.Knows("", r.Translation.IdToCluster(id))));

    /// <summary>Asks a broker for the names and leaders of topics. Topics that have an id are looked up by id, other topics by name.</summary>
    public static async ValueTask LookUpTopicsAsync(this GatewayRequest r, List<(string Name, Guid Id)> topics)
    {
        if (topics.Count == 0 || r.Connection.AnyBroker() is not { } broker)
        {
            return;
        }

        var asked = topics.Select(topic => new MetadataRequest.MetadataRequestTopic
        {
            Name = topic.Id == Guid.Empty ? r.Names.TopicToCluster(topic.Name) : null,
            TopicId = r.Translation.IdToCluster(topic.Id),
        });
        try
        {
            foreach (var question in TopicLookUp.Requests(asked))
            {
                using var reply = await r.AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false);
                if (reply is not null)
                {
                    r.Cluster.Learn(reply.Message);
                    r.Translation.Filter.Metadata(reply.Message);
                    AttachedAnswers.Clean(r.Names, reply.Message);
                    reply.Message.Visit(new ToTenantVisitor(r.Translation.View, r.Translation.IdToTenant), MetadataVersion);
                    r.Tenant.TopicIds.Learn(reply.Message);
                }
            }
        }
        catch (IOException)
        {
            // The broker is gone. The request finds another one, or reports it.
        }
    }

    /// <summary>
    /// Reads the present brokers of topics, so that all gateways agree on who leads a partition. Returns them by the tenant's names.
    /// </summary>
    public static async ValueTask<Func<string, int, PartitionRoute>> RefreshRoutesAsync(this GatewayRequest r, IEnumerable<string> topics)
    {
        await r.LookUpTopicsAsync(r.Brokers.IsAlone ? [] : [.. topics.Select(static name => (name, Guid.Empty))]).ConfigureAwait(false);
        var routes = r.Cluster.Routes;
        return (topic, partition) => routes.Find(r.Tenant.Names.TopicToCluster(topic), Guid.Empty, partition);
    }

    /// <summary>Asks another region's cluster for the leaders of topics, by the cluster's names. Waits for the first connection to it, with a limit.</summary>
    public static async ValueTask LookUpLeadersAsync(this GatewayRequest r, UpstreamCluster home, IEnumerable<string> topics)
    {
        await home.ReachAsync(r.Closed).ConfigureAwait(false);
        if (home.Routes.IsSingle || home.AnyBroker(null) is not { } broker)
        {
            return;
        }

        try
        {
            using var reply = await r.AskFirstAsync<MetadataResponse>(broker, MetadataLookUp.Of(topics), MetadataVersion).ConfigureAwait(false);
            if (reply is not null)
            {
                home.Learn(reply.Message);
            }
        }
        catch (IOException)
        {
            // The broker is gone. The request finds another one, or reports it.
        }
    }

    /// <summary>Notes that the gateway itself refuses a record batch, so that later ones do not overtake it. The topic has the tenant's name or id.</summary>
    public static void NoteRefused(this GatewayRequest r, ProduceRequest.TopicProduceData topic, ProduceRequest.TopicProduceData.PartitionProduceData partition, ErrorCode error)
    {
        var (name, id) = (r.Names.TopicToCluster(topic.Name), r.Translation.IdToCluster(topic.TopicId));
        lock (r.Connection.Writes)
        {
            r.Connection.Writes.Refuse(r.Written!, name, id, partition, error);
        }
    }

    private static async ValueTask<UpstreamReply<TResponse>?> SendAsync<TResponse>(
        GatewayRequest r, UpstreamLink link, UpstreamRequest asked)
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        ReceivedFrame? received = null;
        try
        {
            received = await link.SendAsync(asked).ConfigureAwait(false);
            link.Budget.Take(received?.Length ?? 0);
        }
        finally
        {
            // Count the answer before releasing the reservation for it, so that the budget never seems larger than it is.
            link.Budget.Give(asked.TakeReservation());
        }

        if (received is null)
        {
            return null;
        }

        if (asked.Key is not (ApiKey.Fetch or ApiKey.ShareFetch or ApiKey.Produce) && received.Length >= TenantConnection.LargeBytes)
        {
            // The answer may have all topics of the cluster or all members of a group, and other clients would wait for the thread of the event loop.
            await Task.Yield();
        }

        var reply = new UpstreamReply<TResponse>(new TResponse(), received, link.Budget);
        try
        {
            var reader = received.CreateReader();
            ResponseHeader.ReadCorrelationId(ref reader, asked.Key, asked.Version);
            reply.Message.Read(ref reader, asked.Version);
            link.Broker.Names?.ToFederation(reply.Message, asked.Body, asked.Version);
            link.Answered(reply.Message is IThrottledResponse throttled ? throttled.ThrottleTimeMs : 0);
            RecordPaths.Count(r, link, asked.Body, reply.Message);
            return reply;
        }
        catch
        {
            reply.Dispose();
            throw;
        }
    }
}
