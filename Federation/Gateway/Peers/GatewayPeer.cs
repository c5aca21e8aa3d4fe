using System.Net;

namespace Federation.Gateway.Peers;

/// <summary>Another gateway of the same region. Clients see all gateways of their region as the brokers of one cluster.</summary>
/// <param name="NodeId">Its <see cref="GatewayOptions.NodeId"/>.</param>
/// <param name="Check">Where it answers other gateways, with one of the schemes of this type.</param>
/// <param name="Listeners">The advertised addresses of its listeners by name. Clients see the one of the listener that they use.</param>
public sealed record GatewayPeer(int NodeId, Uri Check, IReadOnlyDictionary<string, DnsEndPoint> Listeners)
{
    /// <summary>Kafka's protocol without TLS.</summary>
    public const string Plaintext = "kafka";

    /// <summary>Kafka's protocol over TLS.</summary>
    public const string Tls = "kafka+tls";

    /// <summary>A listener that only accepts clients with a certificate. Other gateways have none, so they only check whether it accepts connections.</summary>
    public const string Closed = "tcp";

    /// <inheritdoc cref="GatewayOptions.Zone"/>
    internal string? Zone { get; init; }

    /// <inheritdoc cref="GatewayOptions.OwnBroker"/>
    internal DnsEndPoint? Broker { get; init; }
}
