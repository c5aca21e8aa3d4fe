using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Apis;

/// <summary>
/// An API whose partitions are handled by their leaders. With one broker, the request is forwarded whole. With several, it is split by leader, the parts are
/// sent in parallel, and their answers are merged. Partitions without a known leader go to any broker, which answers as Kafka answers a client with old
/// metadata.
/// </summary>
internal abstract class LeaderApi<TRequest, TResponse, TTopic, TPartition, TTopicAnswer> : GatewayApi<TRequest, TResponse>
    where TRequest : class, IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    protected abstract List<TTopic> Topics(TRequest request);

    /// <summary>A copy of the request with other topics.</summary>
    protected abstract TRequest With(TRequest request, List<TTopic> topics);

    protected abstract string Name(TTopic topic);

    protected virtual Guid Id(TTopic topic) => Guid.Empty;

    protected abstract List<TPartition> Partitions(TTopic topic);

    protected abstract TTopic With(TTopic topic, List<TPartition> partitions);

    protected abstract int Index(TPartition partition);

    protected abstract List<TTopicAnswer> Answers(TResponse response);

    /// <summary>The topic's answer with the same error for all its partitions.</summary>
    protected abstract TTopicAnswer Refused(TTopic topic, ErrorCode error);

    /// <summary>The name and the id of an answer's topic.</summary>
    protected abstract (string Name, Guid Id) TopicOf(TTopicAnswer answer);

    /// <summary>Whether one of an answer's partitions has an error for which <see cref="IsElsewhere"/> is true.</summary>
    protected abstract bool HasMoved(TTopicAnswer answer);

    /// <summary>Adds the partitions of another answer for the same topic.</summary>
    protected abstract void AddPartitions(TTopicAnswer into, TTopicAnswer more);

    /// <summary>Merges another part's answer into the first, except for the topics.</summary>
    protected abstract void Merge(TResponse into, TResponse part);

    /// <summary>Kafka's error for the cluster's internal topics; None forwards the request.</summary>
    protected virtual ErrorCode InternalTopicError => ErrorCode.None;

    /// <summary>Whether the request changes its topics' records. Then topics whose home is another region are handled by that region's cluster.</summary>
    protected virtual bool GoesToHome => false;

    /// <summary>Whether a topic whose home is another region is handled there. It has the cluster's name.</summary>
    protected virtual bool IsForHome(GatewayRequest r, TTopic topic) => GoesToHome;

    /// <summary>Called for each part just before it is sent; it has the cluster's names. False: nothing of the part is left to send.</summary>
    /// <param name="broker">Null if no broker can be reached.</param>
    protected virtual bool Sends(GatewayRequest r, UpstreamBroker? broker, TRequest part) => true;

    /// <summary>The part as it is sent, with the topic ids and leader epochs of the broker's cluster.</summary>
    protected virtual TRequest WithIdsOf(GatewayRequest r, UpstreamBroker broker, TRequest part) => part;

    /// <summary>Sends a part, and returns the broker's answer.</summary>
    protected virtual ValueTask<UpstreamReply<TResponse>?> AskLeaderAsync(GatewayRequest r, UpstreamBroker broker, TRequest part) =>
        r.AskAsync<TResponse>(broker, part);

    /// <summary>Delays a merged answer, which has the cluster's names, and may change it. Must not throw.</summary>
    protected virtual Task HoldAsync(GatewayRequest r, TResponse response) => Task.CompletedTask;

    /// <summary>Removes the addresses of real brokers from a merged answer, which has the cluster's names.</summary>
    protected virtual void Clean(GatewayRequest r, TResponse response)
    {
    }

    /// <summary>
    /// Removes the topics that another region's cluster has to handle. The request has the cluster's names. Returns the removed topics as parts by broker; the
    /// broker is null if none can be reached now. Null: there are no such topics.
    /// </summary>
    protected List<(UpstreamBroker? Broker, TRequest Request)>? TakeElsewhere(GatewayRequest r, TRequest request)
    {
        var homes = r.Connection.Homes;
        if (homes.Topics is not { IsEmpty: false } remote || !(GoesToHome || BundleRoutes.Exist(r)))
        {
            return null;
        }

        List<(UpstreamBroker? Broker, TRequest Request)>? parts = null;
        foreach (var topics in Topics(request).GroupBy(topic => IsForHome(r, topic) ? remote.HomeOf(Name(topic), Id(topic)) : null).Where(topics => topics.Key is not null).ToList())
        {
            var part = With(request, [.. topics]);
            Topics(request).RemoveAll(Topics(part).Contains);
            parts ??= [];
            r.ForwardedTo = remote;
            parts.AddRange(SplitForHome(r, homes.Find(topics.Key!.Value, r.Connection.TenantName), part, r.Version));
        }

        return parts;
    }

    protected override bool Knows(GatewayRequest r, TRequest request) =>
        (r.Access is null && r.Cluster.Routes.IsSingle) || Topics(request).TrueForAll(topic => Knows(r, topic));

    protected override ValueTask LookUpAsync(GatewayRequest r, TRequest request) =>
        r.LookUpTopicsAsync([.. Topics(request).Where(topic => !Knows(r, topic)).Select(topic => (Name(topic), Id(topic)))]);

    /// <summary>Asks the homes for the leaders of topics. Not all admin clients repeat a request until the gateway knows them.</summary>
    protected static async ValueTask LookUpInHomesAsync(GatewayRequest r, IEnumerable<FederatedTopic> remote)
    {
        foreach (var topics in remote.GroupBy(static topic => topic.Home, static topic => topic.ClusterName).ToList())
        {
            if (r.Connection.Homes.Find(topics.Key, r.Connection.TenantName) is { } home)
            {
                await r.LookUpLeadersAsync(home, topics.Distinct()).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Whether an error of a partition says that the broker does not lead it, or does not know it yet.</summary>
    protected static bool IsElsewhere(short error) => (ErrorCode)error
        is ErrorCode.NotLeaderOrFollower or ErrorCode.LeaderNotAvailable or ErrorCode.FencedLeaderEpoch or ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId;

    /// <summary>
    /// Forgets the leaders of a topic if a broker has answered that it does not lead one of the partitions. The next request looks up the new leaders. The answer
    /// has the cluster's names.
    /// </summary>
    protected void ForgetOldLeaders(GatewayRequest r, TResponse response)
    {
        if (r.Cluster.Routes.IsSingle)
        {
            return;
        }

        foreach (var answer in Answers(response))
        {
            if (HasMoved(answer))
            {
                var (name, id) = TopicOf(answer);
                r.Cluster.Forget(name, id);
            }
        }
    }

    /// <summary>Leaves one entry for each topic in an answer that was put together from parts, as Kafka has.</summary>
    protected void JoinTopics(TResponse response)
    {
        if (Answers(response).Count > 1)
        {
            LeaderSplit.Join(Answers(response), TopicOf, AddPartitions);
        }
    }

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, TRequest request)
    {
        var refused = TakeRefused(r, request);
        r.ToCluster(request);
        if (TakeElsewhere(r, request) is { } elsewhere)
        {
            return ServePartsAsync(r, Topics(request).Count == 0 ? elsewhere : [.. elsewhere, .. Split(r, request)], refused);
        }

        return r.Cluster.Routes.IsSingle || (refused is not null && Topics(request).Count == 0)
            ? ServeWholeAsync(r, request, refused)
            : ServePartsAsync(r, Split(r, request), refused);
    }

    /// <summary>The error with which a topic, by the tenant's name, is refused; None forwards it to the cluster.</summary>
    protected virtual ErrorCode Refusal(GatewayRequest r, string name) =>
        Core.Tenancy.TenantNames.IsInternalTopic(name) ? InternalTopicError : ErrorCode.None;

    /// <summary>Removes refused topics from the request and returns their answers; null when there are none.</summary>
    protected virtual List<TTopicAnswer>? TakeRefused(GatewayRequest r, TRequest request)
    {
        if (InternalTopicError == ErrorCode.None)
        {
            return null;
        }

        List<TTopicAnswer>? refused = null;
        foreach (var topic in Topics(request))
        {
            if (Refusal(r, Name(topic)) is var error and not ErrorCode.None)
            {
                (refused ??= []).Add(Refused(topic, error));
            }
        }

        if (refused is not null)
        {
            Topics(request).RemoveAll(topic => Refusal(r, Name(topic)) != ErrorCode.None);
        }

        return refused;
    }

    /// <summary>Splits a request by broker. It has the cluster's names. The broker is null if it is no longer known.</summary>
    protected List<(UpstreamBroker? Broker, TRequest Request)> Split(GatewayRequest r, TRequest request) =>
        Split(r.Cluster, r.Connection.AnyBroker(), request);

    /// <summary>Splits a request by the brokers of a cluster.</summary>
    /// <param name="any">The broker for partitions without a known leader.</param>
    /// <param name="homes">Given if the cluster is another region's, which may have other topic ids.</param>
    protected List<(UpstreamBroker? Broker, TRequest Request)> Split(UpstreamCluster cluster, UpstreamBroker? any, TRequest request, HomeClusters? homes = null)
    {
        var routes = cluster.Routes;
        var parts = LeaderSplit.ByLeader(
            Topics(request), Partitions, (topic, partition) => Leader(Name(topic), homes?.IdAtHome(Id(topic)) ?? Id(topic), Index(partition)), With);
        if (parts.Count == 0)
        {
            return [(any, request)];
        }

        return [.. parts.Select(part => (cluster.Broker(part.NodeId), With(request, part.Topics)))];

        int Leader(string name, Guid id, int partition)
        {
            var isKnown = id == Guid.Empty ? routes.TryLeader(name, partition, out var node) : routes.TryLeader(id, partition, out node);
            return isKnown ? node : any?.NodeId ?? -1;
        }
    }

    protected override TResponse Refused(GatewayRequest r, TRequest request, ErrorCode error, string? reason) => Refused(request, error);

    /// <summary>The answer for a part that did not reach its broker. The client then sends Metadata and tries again.</summary>
    protected TResponse Unreached(TRequest request) => Refused(request, ErrorCode.NotLeaderOrFollower);

    private bool Knows(GatewayRequest r, TTopic topic) => (r.Access is null || r.KnowsName(Id(topic))) && r.KnowsLeaders(Name(topic), Id(topic));

    /// <summary>Splits a request by the brokers of another region. If no broker can be reached, clients get NOT_LEADER_OR_FOLLOWER and try again.</summary>
    private List<(UpstreamBroker? Broker, TRequest Request)> SplitForHome(GatewayRequest r, UpstreamCluster? cluster, TRequest request, short version)
    {
        if (cluster?.Apis?.Serves((short)Key, version) != true || cluster.AnyBroker(null) is not { } any)
        {
            return [(null, request)];
        }

        Topics(request).ForEach(topic => _ = cluster.Follow(Name(topic), r.Connection.Homes.IdAtHome(Id(topic))));
        return Split(cluster, any, request, r.Connection.Homes);
    }

    private TResponse Refused(TRequest request, ErrorCode error)
    {
        var response = new TResponse();
        Answers(response).AddRange(Topics(request).Select(topic => Refused(topic, error)));
        return response;
    }

    private async ValueTask<Answer> ServeWholeAsync(GatewayRequest r, TRequest request, List<TTopicAnswer>? refused)
    {
        var isEmpty = refused is not null && Topics(request).Count == 0;
        var reply = isEmpty ? null : await SendAsync(r, r.Connection.AnyBroker(), request).ConfigureAwait(false);
        var response = reply?.Message ?? Unreached(request);
        await HoldAsync(r, response).ConfigureAwait(false);
        return Finish(r, response, refused, isSplit: false, reply is null ? [] : [reply]);
    }

    private ValueTask<UpstreamReply<TResponse>?> SendAsync(GatewayRequest r, UpstreamBroker? broker, TRequest part) =>
        Sends(r, broker, part) && broker is not null ? AskLeaderAsync(r, broker, WithIdsOf(r, broker, part)) : default;

    private async ValueTask<Answer> ServePartsAsync(GatewayRequest r, List<(UpstreamBroker? Broker, TRequest Request)> parts, List<TTopicAnswer>? refused)
    {
        // Send all requests before waiting for the first answer.
        var asked = parts.ConvertAll(part => SendAsync(r, part.Broker, part.Request).AsTask());
        var replies = await Task.WhenAll(asked).ConfigureAwait(false);
        TResponse? merged = null;
        for (var i = 0; i < replies.Length; i++)
        {
            var response = replies[i]?.Message ?? Unreached(parts[i].Request);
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

        await HoldAsync(r, merged!).ConfigureAwait(false);
        return Finish(r, merged!, refused, isSplit: parts.Count > 1, [.. replies.OfType<IDisposable>()]);
    }

    private Answer Finish(GatewayRequest r, TResponse response, List<TTopicAnswer>? refused, bool isSplit, params ReadOnlySpan<IDisposable> replies)
    {
        var answered = Answers(response).Count;
        ForgetOldLeaders(r, response);
        Clean(r, response);
        r.ToTenant(response);
        if (refused is not null)
        {
            Answers(response).AddRange(refused);
        }

        if (isSplit || Answers(response).Count > answered)
        {
            JoinTopics(response);
        }

        return r.Write(response, replies);
    }
}
