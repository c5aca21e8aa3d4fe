using System.Net;
using Microsoft.Extensions.Logging;

namespace Protocol.Transport;

/// <summary>What a server is told of a connection that it accepts.</summary>
/// <param name="Remote">The client's address.</param>
/// <param name="Id">A number that no other connection of the process has.</param>
public readonly record struct AcceptedConnection(IPEndPoint Remote, long Id)
{
    /// <inheritdoc cref="MemoryClient.Pass"/>
    public string? Pass { get; init; }
}

/// <summary>How a frame server listens.</summary>
public sealed record FrameServerOptions
{
    /// <summary>Where to listen; port 0 takes a free one.</summary>
    public required IPEndPoint Bind { get; init; }

    /// <summary>The server's certificates; null: connections are not encrypted.</summary>
    public TlsServer? Tls { get; init; }

    /// <summary>How load balancers name their clients, before TLS; null: they cannot. <see cref="AcceptedConnection.Remote"/> and all limits then have the client's address.</summary>
    public ProxyProtocol? Proxy { get; init; }

    /// <summary>
    /// Whether a <see cref="FrameClient"/> in this process gets a connection in memory instead of a socket. Both ends work as with a socket, but
    /// <see cref="NewConnections"/> does not apply. A server with <see cref="Proxy"/> always uses sockets.
    /// </summary>
    public bool AcceptsInMemory { get; init; }

    /// <summary>
    /// For <see cref="AcceptsInMemory"/>, if the server listens on all addresses: the name or address that, with the server's port, leads only to this server. Null: only
    /// loopback addresses are known to do that.
    /// </summary>
    public string? OwnHost { get; init; }

    /// <summary>Makes the handler of an accepted connection. It must not block.</summary>
    public required Func<AcceptedConnection, IConnectionHandler> Accept { get; init; }

    /// <summary>A longer frame, or one whose length is negative or zero, closes the connection before its body is read.</summary>
    public int MaxFrameBytes { get; init; } = Kernel.Limits.MaxFrameBytes;

    /// <summary>Connections at once; more are closed on arrival with one log line.</summary>
    public int MaxConnections { get; init; } = Kernel.Limits.MaxConnectionsPerListener;

    /// <summary>
    /// Returns the limit instead of <see cref="MaxConnections"/>, if it can change while the server runs. The server asks at each new connection. A lower limit closes no
    /// open connection.
    /// </summary>
    public Func<int>? PresentMaxConnections { get; init; }

    /// <summary>How fast new connections are served; null: as they come. The server closes new connections if its queue would take more than a minute to serve.</summary>
    public ConnectionRates? NewConnections { get; init; }

    /// <summary>
    /// Whether clients may flood the server. It then leaves the last file descriptors to the rest of the process, and limits the TLS connections that have not signed in.
    /// Near these limits, it refuses only IP addresses with many connections. <see cref="NewConnections"/> implies this.
    /// </summary>
    public bool ExpectsFloods { get; init; }

    /// <summary>
    /// How long a connection may be idle, because its client may have disappeared with its machine. The server closes it after this time or up to an eighth
    /// later, unless the handler still has a request. Negative: never.
    /// </summary>
    public TimeSpan MaxIdle { get; init; } = TimeSpan.FromMilliseconds(Kernel.Limits.ConnectionMaxIdleMs);

    /// <summary>How long a client may take for the TLS handshake. The server closes the connection after this time, or up to twice as long.</summary>
    public TimeSpan MaxHandshake { get; init; } = TimeSpan.FromMilliseconds(Kernel.Limits.TlsHandshakeMs);

    /// <summary>One line for each connection that is closed for what it sent; nothing for ordinary ends.</summary>
    public required ILogger Logger { get; init; }

    /// <summary>The threads on which the connections live; null: those that the process shares.</summary>
    public EventLoops? Loops { get; init; }

    /// <summary>See <see cref="Kernel.Limits.MaxTlsConnectionsBeforeSignIn"/>.</summary>
    internal int MaxTlsBeforeSignIn { get; init; } = Kernel.Limits.MaxTlsConnectionsBeforeSignIn;
}
