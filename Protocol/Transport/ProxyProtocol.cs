using System.Net;

namespace Protocol.Transport;

/// <summary>
/// How a listener accepts the PROXY protocol, versions 1 and 2, with which a load balancer names the client of a connection. A connection without a header keeps its own
/// address, so that the federation's processes can also connect directly. That adds no risk: a client that may omit the header could also send a false one.
/// </summary>
public sealed record ProxyProtocol
{
    /// <summary>The networks from which a header is accepted; empty for all.</summary>
    public IReadOnlyList<IPNetwork> Networks { get; init; } = [];

    /// <summary>How long a connection from these networks may take to send its header, or its first byte if it has none.</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How many connections may wait for their header. A further one closes the one that has waited longest.</summary>
    public int MaxWaiting { get; init; } = 4096;

    /// <summary>Whether a connection from this address may name another client.</summary>
    internal bool Trusts(IPAddress address) => Networks.Count == 0 || Networks.Any(network => network.Contains(address));
}
