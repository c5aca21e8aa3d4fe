using System.Net;
using System.Net.Sockets;

namespace Tests.Unit.Mirroring;

/// <summary>Passes connections on to a port on loopback, and lets a test cut or stall each of them.</summary>
internal sealed class ConnectionProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, Ports.Free());
    private readonly List<Connection> _connections = [];

    public ConnectionProxy(int port)
    {
        _listener.Start();
        _ = AcceptAsync(port);
    }

    public Uri Address => new($"http://{_listener.LocalEndpoint}");

    /// <summary>The connections that pass bytes, the oldest first.</summary>
    public List<Connection> Open
    {
        get
        {
            lock (_connections)
            {
                return _connections.FindAll(static connection => connection is { IsClosed: false, IsStalled: false });
            }
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        lock (_connections)
        {
            _connections.ForEach(static connection => connection.Dispose());
        }
    }

    private async Task AcceptAsync(int port)
    {
        while (true)
        {
            var client = await _listener.AcceptSocketAsync();
            var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = client.NoDelay = true };
            await server.ConnectAsync(IPAddress.Loopback, port);
            lock (_connections)
            {
                _connections.Add(new(client, server));
            }
        }
    }

    internal sealed class Connection : IDisposable
    {
        private readonly Socket[] _sockets;
        private volatile bool _isStalled;
        private volatile bool _isClosed;
        private volatile bool _isLane;
        private volatile bool _isMain;

        public Connection(Socket client, Socket server)
        {
            _sockets = [client, server];
            _ = Task.WhenAll(PassAsync(client, server), PassAsync(server, client));
        }

        /// <summary>Both sides still believe that it is open, but nothing arrives.</summary>
        public bool IsStalled { get => _isStalled; set => _isStalled = value; }

        public bool IsClosed => _isClosed;

        /// <summary>The client has opened a mirror link's stream on it.</summary>
        public bool IsMain => _isMain;

        /// <summary>The client has opened a lane on it.</summary>
        public bool IsLane => _isLane;

        public void Dispose()
        {
            _isClosed = true;
            Array.ForEach(_sockets, static socket => socket.Dispose());
        }

        private async Task PassAsync(Socket from, Socket to)
        {
            var buffer = new byte[64 * 1024];
            try
            {
                await using var stream = new NetworkStream(to);
                while (await from.ReceiveAsync(buffer) is > 0 and var count && !IsStalled)
                {
                    if (from == _sockets[0])
                    {
                        _isMain |= buffer.AsSpan(0, count).IndexOf(".Link/Follow"u8) >= 0;
                        _isLane |= buffer.AsSpan(0, count).IndexOf(".Link/Carry"u8) >= 0;
                    }

                    await stream.WriteAsync(buffer.AsMemory(0, count));
                }
            }
            finally
            {
                if (!IsStalled)
                {
                    Dispose();
                }
            }
        }
    }
}
