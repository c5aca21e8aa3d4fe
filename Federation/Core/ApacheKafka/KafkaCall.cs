using System.Net;
using Federation.Core.RegionControl;
using Protocol.Wire.Codec;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// One request of the Kafka protocol. It is the only effect that procedures have on a cluster. It may take effect also if it fails, and
/// even later.
/// </summary>
/// <param name="Broker">Null for any broker.</param>
/// <param name="MaxVersion">The highest version that the procedure understands.</param>
public abstract record KafkaCall(DnsEndPoint? Broker, short MaxVersion) : RegionCall.Of<object>
{
    /// <summary>How long each broker that is asked may take; null: the timeout of the host's connections.</summary>
    internal TimeSpan? Timeout { get; init; }

    /// <summary>For a private request to a certain broker: if the broker does not know the request, the result is null.</summary>
    internal bool MayBeUnknown { get; init; }

    /// <summary>Passes the call, with the types of its messages, to a host.</summary>
    public abstract T SendWith<T>(IKafkaSender<T> sender);
}

/// <inheritdoc/>
public sealed record KafkaCall<TRequest, TResponse>(DnsEndPoint? Broker, TRequest Request, short MaxVersion) : KafkaCall(Broker, MaxVersion)
    where TRequest : IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    /// <summary>Valid once the procedure continues without a failure.</summary>
    public TResponse Answer => (TResponse)Result;

    public override T SendWith<T>(IKafkaSender<T> sender) => sender.Send(this);
}

/// <summary>Sends requests to a cluster.</summary>
/// <typeparam name="T">How the host gets an answer.</typeparam>
public interface IKafkaSender<out T>
{
    T Send<TRequest, TResponse>(KafkaCall<TRequest, TResponse> request)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new();
}
