using Broker.Node.Listening;
using Protocol.Transport;

namespace Broker.Node.Apis;

/// <summary>What the node knows of one connection. Written by requests of that connection, in arrival order.</summary>
/// <param name="clientHost">The client's address without port, as shown in group descriptions.</param>
/// <param name="listener">The listener that accepted the connection. Responses have the brokers' addresses for this listener.</param>
public sealed class ConnectionState(string clientHost, Listener listener)
{
    public string ClientHost { get; } = clientHost;

    public Listener Listener { get; } = listener;

    /// <summary>The tenant that a gateway has named for the connection. It decides only whose share of the broker's time the connection uses.</summary>
    public string Tenant { get; set; } = LoopTenants.Own;
}
