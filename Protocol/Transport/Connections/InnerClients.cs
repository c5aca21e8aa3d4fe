using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;

namespace Protocol.Transport.Connections;

/// <summary>
/// The clients of one server that are in the server's own process, such as a gateway beside its broker. They connect in memory if the server allows it. For the others,
/// this says on which loop each of them runs, so that the server can use the same loop. With two loops, each request and each answer would wake another thread, and its
/// bytes would move to the cache of another processor. Thread-safe.
/// </summary>
internal sealed class InnerClients(FrameServer owner, FrameServerOptions options)
{
    private static readonly ConcurrentDictionary<IPEndPoint, InnerClients> Servers = new();

    // By the client's end of the connection, from the attempt to connect until the server accepts it.
    private readonly Dictionary<IPEndPoint, EventLoop> _loops = [];
    private readonly Lock _lock = new();
    private readonly InnerHandshakes? _handshakes = options.Tls is { } tls ? new(tls) : null;

    /// <summary>Lets a client with TLS and a server in this process check each other. Null if the client has to use a socket.</summary>
    public static Task<TlsIdentity?> CheckAsync(TlsClient? client, string host, IPEndPoint remote) =>
        client is not null && Find(remote) is { _handshakes: { } handshakes } server && server.Admits(host, remote.Address)
            ? handshakes.CheckAsync(client, host)
            : Task.FromResult<TlsIdentity?>(null);

    /// <summary>Connects a client on its loop. Returns null if it has to use a socket.</summary>
    /// <param name="host">What the client has resolved to the server's address.</param>
    /// <param name="identity">The result of <see cref="CheckAsync"/>; null for a client without TLS.</param>
    public static MemorySocket? TryConnectInMemory(EventLoop loop, string host, IPEndPoint remote, TlsIdentity? identity) =>
        Find(remote)?.TryAdmit(loop, host, remote.Address, identity);

    /// <summary>Whether a client that connects to a server's port certainly means this server, and not one with the same port on another machine.</summary>
    public static bool IsMeant(FrameServerOptions server, string host, IPAddress address)
    {
        var bind = server.Bind.Address;
        var listensOnAll = bind.Equals(IPAddress.IPv6Any) || (bind.Equals(IPAddress.Any) && address.AddressFamily == bind.AddressFamily);
        return listensOnAll ? IPAddress.IsLoopback(address) || host.Equals(server.OwnHost, StringComparison.OrdinalIgnoreCase) : bind.Equals(address);
    }

    /// <summary>Begins to connect a client on its loop to any server.</summary>
    public static StreamSocket BeginConnect(EventLoop loop, IPEndPoint remote)
    {
        if (Find(remote) is not { } server)
        {
            return loop.Platform.BeginConnect(remote);
        }

        // The server may accept the connection before the client's port is known here. It then waits for the lock.
        lock (server._lock)
        {
            var socket = loop.Platform.BeginConnect(remote);

            // Both ends have the same address, unless the server is on another machine and has the same port as the one here.
            if (socket.LocalEnd is { } client && client.Address.Equals(remote.Address))
            {
                server._loops[client] = loop;
            }

            return socket;
        }
    }

    /// <summary>The server begins to accept connections.</summary>
    public void Open(IPEndPoint server) => Servers[server] = this;

    /// <summary>The server stops accepting connections.</summary>
    public void Close(IPEndPoint server) => Servers.TryRemove(new(server, this));

    /// <summary>The loop of a client that the server accepts; null if the client is in another process.</summary>
    public EventLoop? TakeLoop(IPEndPoint client)
    {
        lock (_lock)
        {
            return _loops.Remove(client, out var loop) ? loop : null;
        }
    }

    private bool Admits(string host, IPAddress address) =>
        options is { AcceptsInMemory: true, Proxy: null } && IsMeant(options, host, address);

    private MemorySocket? TryAdmit(EventLoop loop, string host, IPAddress address, TlsIdentity? identity)
    {
        if (!Admits(host, address) || options.Tls != identity?.Server)
        {
            return null;
        }

        // The server sees the address that the kernel would give the client.
        var isLoopback = address.AddressFamily == AddressFamily.InterNetwork && IPAddress.IsLoopback(address);
        return owner.TryAdmitInMemory(loop, isLoopback ? IPAddress.Loopback : address, identity);
    }

    private static InnerClients? Find(IPEndPoint remote) =>
        Servers.GetValueOrDefault(remote)
        ?? Servers.GetValueOrDefault(new(IPAddress.Any, remote.Port))
        ?? Servers.GetValueOrDefault(new(IPAddress.IPv6Any, remote.Port));
}
