using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Apis;

/// <summary>What the steps of <see cref="Pipeline.RequestPipeline"/> need to know about one API. Stateless; one instance for all connections.</summary>
internal interface IGatewayApi
{
    ApiKey Key { get; }

    /// <summary>Sets <see cref="GatewayRequest.Message"/>, which the following members need. Throws <see cref="WireFormatException"/>.</summary>
    void Decode(GatewayRequest r);

    /// <summary>Whether the gateway knows what it needs to check and forward the request.</summary>
    bool Knows(GatewayRequest r);

    /// <summary>Looks up what the gateway does not know.</summary>
    ValueTask LookUpAsync(GatewayRequest r);

    /// <summary>Answers a request from which everything was removed.</summary>
    Answer AnswerEmpty(GatewayRequest r);

    /// <summary>The answer if the operator forbids the whole request; otherwise null.</summary>
    Answer? RefuseByPolicy(GatewayRequest r);

    /// <summary>
    /// Serves a request. When the call returns, the requests that brokers must receive in order are in their queues. Throws <see cref="WireFormatException"/>
    /// for a malformed request, <see cref="Federation.Core.Tenancy.ForeignNameException"/> for an answer that must not be sent, and <see cref="IOException"/>
    /// when a broker closed the connection without answering. Each of them closes the client's connection.
    /// </summary>
    ValueTask<Answer> ServeAsync(GatewayRequest r);

    /// <summary>Answers a request with an error for each resource in it, and forwards nothing. Throws <see cref="WireFormatException"/>.</summary>
    /// <param name="reason">For the client's log, where the answer has a field for it.</param>
    Answer Refuse(GatewayRequest r, ErrorCode error, string? reason);
}

/// <summary>The typed side of <see cref="IGatewayApi"/>.</summary>
internal abstract class GatewayApi<TRequest, TResponse> : IGatewayApi
    where TRequest : class, IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    public ApiKey Key => TRequest.Key!.Value;

    public void Decode(GatewayRequest r) => r.Read<TRequest>();

    bool IGatewayApi.Knows(GatewayRequest r) => Knows(r, (TRequest)r.Message!);

    ValueTask IGatewayApi.LookUpAsync(GatewayRequest r) => LookUpAsync(r, (TRequest)r.Message!);

    ValueTask<Answer> IGatewayApi.ServeAsync(GatewayRequest r) => ServeAsync(r, (TRequest)r.Message!);

    public Answer AnswerEmpty(GatewayRequest r) => r.Write(Refused(r, (TRequest)r.Message!, ErrorCode.None, reason: null));

    public virtual Answer? RefuseByPolicy(GatewayRequest r) => null;

    public virtual Answer Refuse(GatewayRequest r, ErrorCode error, string? reason) => r.Write(Refused(r, r.Read<TRequest>(), error, reason));

    /// <summary>The ids of topics that the request has instead of their names.</summary>
    protected virtual IEnumerable<Guid> TopicIds(TRequest request) => [];

    /// <summary>
    /// Whether the gateway knows what it needs to check and forward the request, which has the tenant's names. If not, <see cref="LookUpAsync"/> asks a broker:
    /// the client may have got its metadata from another gateway, or before this one started.
    /// </summary>
    protected virtual bool Knows(GatewayRequest r, TRequest request) => r.Access is null || TopicIds(request).All(r.KnowsName);

    /// <summary>Looks up what <see cref="Knows"/> needs and the gateway does not know. The request is then served, even if a look-up found nothing.</summary>
    protected virtual ValueTask LookUpAsync(GatewayRequest r, TRequest request) =>
        r.LookUpTopicsAsync([.. TopicIds(request).Where(id => !r.KnowsName(id)).Select(static id => ("", id))]);

    /// <summary>An answer with the error for each resource in the request. Its names are the tenant's or the cluster's, as in the request.</summary>
    protected abstract TResponse Refused(GatewayRequest r, TRequest request, ErrorCode error, string? reason);

    /// <summary>Serves a request that has the tenant's names.</summary>
    protected abstract ValueTask<Answer> ServeAsync(GatewayRequest r, TRequest request);

    /// <summary>Translates the request to the cluster's names and sends it to the broker. Null: the request was not sent.</summary>
    protected static ValueTask<UpstreamReply<TResponse>?> AskAsync(GatewayRequest r, UpstreamBroker? broker, TRequest request)
    {
        if (broker is null)
        {
            return default;
        }

        r.ToCluster(request, broker.NodeId);
        return r.AskAsync<TResponse>(broker, request);
    }

    /// <summary>
    /// The broker to which changes of topics are sent. With KRaft, any broker accepts them. Then it is the broker that also answers the client's other
    /// requests: it knows of the change before the other brokers do, and the client's next request must see the change.
    /// </summary>
    protected static UpstreamBroker? Controller(GatewayRequest r)
    {
        var any = r.Connection.AnyBroker();
        return any is { TakesChanges: false } && r.Cluster.Broker(r.Cluster.Routes.ControllerId) is { IsDown: false } controller ? controller : any;
    }

    /// <summary>The greater of two throttle times, because the answer has room for one only.</summary>
    protected static int Throttle(int a, int b) => Math.Max(a, b);
}
