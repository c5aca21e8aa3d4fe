using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Federation.Mirror.Source;

/// <summary>Lets only this process use a listener on loopback. Other programs on the machine must not reach a cluster through it. Thread-safe.</summary>
internal sealed class OwnConnections
{
    private readonly ConcurrentDictionary<EndPoint, bool> _own = new();

    /// <summary>Makes a listener close all connections that do not come from <see cref="Connect"/>.</summary>
    public void Admit(ListenOptions listener) =>
        listener.Use(next => connection => connection.RemoteEndPoint is { } client && _own.ContainsKey(client) ? next(connection) : Task.CompletedTask);

    /// <summary>Makes a client's connections known to the listener.</summary>
    public void Connect(SocketsHttpHandler handler) => handler.ConnectCallback = async (connection, cancel) =>
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var address = socket.LocalEndPoint!;
        _own[address] = true;
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, connection.DnsEndPoint.Port, cancel).ConfigureAwait(false);
            return new OwnStream(socket, () => _own.TryRemove(address, out _));
        }
        catch
        {
            _own.TryRemove(address, out _);
            socket.Dispose();
            throw;
        }
    };

    /// <summary>Forgets the address before another program can get its port.</summary>
    private sealed class OwnStream(Socket socket, Action forget) : NetworkStream(socket, ownsSocket: true)
    {
        private Action? _forget = forget;

        protected override void Dispose(bool disposing)
        {
            Interlocked.Exchange(ref _forget, null)?.Invoke();
            base.Dispose(disposing);
        }
    }
}
