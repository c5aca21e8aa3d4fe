using System.Net;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Connections;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;

namespace Protocol.Transport;

/// <summary>
/// Accepts connections and turns their bytes into frames of the Kafka protocol (a four-byte length, then the body). Owned by the host that
/// opened it. Frames of one connection reach its <see cref="IConnectionHandler"/> in order; answers leave in the order of the requests.
/// Between calls it holds its port and its connections, which are spread over the loops in turn. If a client is in the same process, its
/// connection runs on the client's loop.
/// </summary>
public sealed class FrameServer : IAsyncDisposable
{
    private const int RefusalLineIntervalMs = 10_000;

    private static long _lastConnectionId;

    private readonly FrameServerOptions _options;
    private readonly EventLoops _loops;
    private readonly EventLoop _acceptLoop;
    private readonly Acceptor _acceptor;
    private readonly LoopTimer _sweep;
    private readonly InnerClients _innerClients;
    private readonly Lock _lock = new();
    private readonly HashSet<ServerConnection> _connections = [];
    private readonly AddressCounts _open = new();
    private readonly AddressCounts _awaitingSignIn = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isAccepting = true;
    private bool _isStopping;
    private bool _isCutShort;
    private long _nextRefusalLineMs;

    private FrameServer(FrameServerOptions options)
    {
        _options = options;
        _loops = options.Loops ?? EventLoops.Shared;
        _acceptLoop = _loops.Next();
        var socket = _acceptLoop.Platform.Listen(options.Bind);
        EndPoint = socket.EndPoint;
        _acceptor = new Acceptor(this, _acceptLoop, socket, options.NewConnections, options.Proxy);
        _innerClients = new InnerClients(this, options);
        _sweep = new LoopTimer(Sweep);
        Handshakes = new HandshakeLog(options.Logger);
    }

    /// <summary>Where it listens.</summary>
    public IPEndPoint EndPoint { get; }

    /// <summary>Connections that are open now.</summary>
    public int ConnectionCount
    {
        get
        {
            lock (_lock)
            {
                return _connections.Count;
            }
        }
    }

    /// <summary>Where connections log failed TLS handshakes.</summary>
    internal HandshakeLog Handshakes { get; }

    /// <summary>Opens the port; connections are accepted when it returns. Throws <see cref="System.Net.Sockets.SocketException"/> when the port is taken.</summary>
    public static FrameServer Start(FrameServerOptions options)
    {
        var server = new FrameServer(options);
        server._innerClients.Open(server.EndPoint);
        ObjectDisposedException.ThrowIf(!server._acceptLoop.Post(server._acceptor.Open), typeof(EventLoops));
        server._acceptLoop.Post(server.ScheduleSweep);
        return server;
    }

    /// <summary>
    /// Stops accepting and reading, lets what is under way be answered for at most the drain time (zero: not at all), then closes everything.
    /// Completed when the last connection is closed. May be called again; a shorter drain time then cuts a longer one short.
    /// </summary>
    public async Task StopAsync(TimeSpan drain)
    {
        Stop(cutShort: drain <= TimeSpan.Zero);
        if (drain > TimeSpan.Zero)
        {
            await Task.WhenAny(_stopped.Task, Task.Delay(drain)).ConfigureAwait(false);
            Stop(cutShort: true);
        }

        await _stopped.Task.ConfigureAwait(false);
    }

    /// <summary>
    /// Closes all connections whose handler meets the condition. That uses the time of their tenants. Reads nothing more from them, but still answers the
    /// requests under way if that does not take long. Thread-safe.
    /// </summary>
    public void CloseWhere(Func<IConnectionHandler, bool> condition)
    {
        foreach (var connection in CopyConnections().Where(connection => condition(connection.Handler)))
        {
            connection.Loop.Post(connection.CloseSoon, connection.Tenant);
        }
    }

    /// <summary>Connects a client in this process, without a socket and without TLS. Throws <see cref="IOException"/> if the server has stopped. Thread-safe.</summary>
    public MemoryConnection ConnectInMemory(MemoryClient client)
    {
        var loop = _loops.Next();
        var (clientEnd, serverEnd) = MemorySocket.CreatePair(loop);
        var near = new ClientConnection(loop, Kernel.Limits.MaxResponseFrameBytes, isInline: false);
        var far = new ServerConnection(this, loop, new(new(client.Address, 0), Interlocked.Increment(ref _lastConnectionId)) { Pass = client.Pass }, _options);
        near.WorksFor = () => far.Tenant;
        if (client.Certificate is { } certificate)
        {
            far.Handler.OnEncrypted(certificate);
        }

        return TryOpen(far, Open) ? new(new FrameClient(near, client.ClientId), far.Handler) : throw new IOException("the server has stopped");

        void Open()
        {
            near.Open(clientEnd);
            far.Open(serverEnd);
        }
    }

    /// <summary>Reads something from the handler of each connection. Thread-safe.</summary>
    public List<T> ReadAll<T>(Func<IConnectionHandler, T> read) => [.. CopyConnections().Select(connection => read(connection.Handler))];

    /// <summary>Stops without waiting for requests under way.</summary>
    public async ValueTask DisposeAsync() => await StopAsync(TimeSpan.Zero).ConfigureAwait(false);

    /// <summary>Whether a new connection is within the limits of <see cref="FrameServerOptions.ExpectsFloods"/>. Logs why not. On the thread that accepts.</summary>
    /// <param name="isAddressWaiting">Whether other clients from its address wait because of <see cref="FrameServerOptions.NewConnections"/>.</param>
    internal bool HasRoomFor(StreamSocket socket, IPEndPoint remote, bool isAddressWaiting)
    {
        if (!_options.ExpectsFloods && _options.NewConnections is null)
        {
            return true;
        }

        var room = socket.Room;
        bool lacksDescriptors, lacksMemory;
        lock (_lock)
        {
            lacksDescriptors = room == DescriptorRoom.OnlyReserve || (room == DescriptorRoom.Little && (isAddressWaiting || _open.HasMany(remote.Address)));
            lacksMemory = _awaitingSignIn.Total >= _options.MaxTlsBeforeSignIn && _awaitingSignIn.HasMany(remote.Address);
        }

        if (lacksDescriptors || lacksMemory)
        {
            LogRefusal(lacksDescriptors ? TransportLog.FewDescriptors : TransportLog.TooManyNotSignedIn, remote);
        }

        return !lacksDescriptors && !lacksMemory;
    }

    /// <summary>Takes over a connection that was accepted.</summary>
    internal void Admit(StreamSocket socket, IPEndPoint remote)
    {
        var loop = _innerClients.TakeLoop(remote) is { } inner && _loops.Has(inner) ? inner : _loops.Next();
        ServerConnection connection;
        try
        {
            var limit = _options.PresentMaxConnections?.Invoke() ?? _options.MaxConnections;
            if (ConnectionCount >= limit)
            {
                TransportLog.TooManyConnections(_options.Logger, remote, limit);
                socket.Close();
                return;
            }

            connection = new ServerConnection(this, loop, new(remote, Interlocked.Increment(ref _lastConnectionId)), _options);
            connection.LimitFrames();
        }
        catch (Exception e)
        {
            TransportLog.AcceptFailed(_options.Logger, remote, e);
            socket.Close();
            return;
        }

        lock (_lock)
        {
            Remember(connection);
        }

        loop.Post(() => connection.Accept(socket));
    }

    /// <summary>
    /// Accepts a client of this process on the client's loop, and returns the client's end. Null if that is not possible. The client then uses a socket, so refusals are
    /// the same as for other clients.
    /// </summary>
    internal MemorySocket? TryAdmitInMemory(EventLoop loop, IPAddress client, TlsIdentity? identity)
    {
        try
        {
            if (!_loops.Has(loop) || ConnectionCount >= (_options.PresentMaxConnections?.Invoke() ?? _options.MaxConnections))
            {
                return null;
            }

            var (clientEnd, serverEnd) = MemorySocket.CreatePair(loop);
            var connection = new ServerConnection(this, loop, new(new(client, 0), Interlocked.Increment(ref _lastConnectionId)), _options);
            if (identity is not null)
            {
                connection.Handler.OnServerName(identity.ServerName);
                connection.Handler.OnEncrypted(identity.Client);
            }

            return TryOpen(connection, () => connection.Open(serverEnd)) ? clientEnd : null;
        }
        catch (Exception e)
        {
            TransportLog.AcceptFailed(_options.Logger, new(client, 0), e);
            return null;
        }
    }

    internal void OnExhausted() => TransportLog.OutOfDescriptors(_options.Logger, EndPoint);

    /// <summary>A new connection is closed because too many others wait. On the thread that accepts.</summary>
    internal void OnTooManyWaiting(IPEndPoint remote) => LogRefusal(TransportLog.TooManyWaiting, remote);

    /// <summary>A new connection is closed because of its PROXY header. On the thread that accepts.</summary>
    internal void OnProxyHeaderRefused(IPEndPoint remote, string problem) => LogRefusal((log, from, at) => TransportLog.ProxyHeaderRefused(log, from, at, problem), remote);

    /// <summary>A connection no longer waits for its client to sign in.</summary>
    internal void NoteSignedIn(ServerConnection connection)
    {
        lock (_lock)
        {
            _awaitingSignIn.Add(connection.Address, connection.AwaitsSignIn ? -1 : 0);
            connection.AwaitsSignIn = false;
        }
    }

    /// <summary>A connection is closed.</summary>
    internal void Forget(ServerConnection connection)
    {
        NoteSignedIn(connection);
        lock (_lock)
        {
            _connections.Remove(connection);
            _open.Add(connection.Address, -1);
            CompleteIfStopped();
        }
    }

    /// <summary>The caller holds the lock.</summary>
    private void Remember(ServerConnection connection)
    {
        _connections.Add(connection);
        _open.Add(connection.Address, 1);
        connection.AwaitsSignIn = _options.Tls is not null && connection.Tenant == LoopTenants.NotSignedIn;
        _awaitingSignIn.Add(connection.Address, connection.AwaitsSignIn ? 1 : 0);
    }

    /// <summary>Opens a connection in memory on its loop, unless the server stops.</summary>
    private bool TryOpen(ServerConnection connection, Action open)
    {
        connection.LimitFrames();
        lock (_lock)
        {
            if (!_isStopping && connection.Loop.Post(open))
            {
                Remember(connection);
                return true;
            }
        }

        connection.Handler.OnClosed();
        return false;
    }

    /// <summary>Thousands of refusals may follow each other, so only some are logged.</summary>
    private void LogRefusal(Action<ILogger, IPEndPoint, IPEndPoint> log, IPEndPoint remote)
    {
        if (Environment.TickCount64 >= _nextRefusalLineMs)
        {
            _nextRefusalLineMs = Environment.TickCount64 + RefusalLineIntervalMs;
            log(_options.Logger, remote, EndPoint);
        }
    }

    private void Stop(bool cutShort)
    {
        lock (_lock)
        {
            if (!_isStopping)
            {
                _isStopping = true;
                _acceptLoop.Post(StopAccepting);
            }

            if (cutShort && !_isCutShort)
            {
                _isCutShort = true;
                // Behind StopAccepting, after which nobody is admitted any more.
                _acceptLoop.Post(CloseAll);
            }
        }
    }

    private void StopAccepting()
    {
        _innerClients.Close(EndPoint);
        _acceptor.Close();
        _acceptLoop.Timers.Cancel(_sweep);
        lock (_lock)
        {
            _isAccepting = false;
        }

        ForEachConnection(c => c.Drain());
    }

    private void ScheduleSweep()
    {
        var interval = _options.MaxIdle / 8;
        if (_options.Tls is not null && (interval < TimeSpan.Zero || interval > _options.MaxHandshake))
        {
            interval = _options.MaxHandshake;
        }

        if (_isAccepting && interval >= TimeSpan.Zero)
        {
            _acceptLoop.Timers.Schedule(_sweep, interval);
        }
    }

    /// <summary>Looks at all connections. A timer for each would outlive its connection, so many short connections would leave many timers.</summary>
    private void Sweep()
    {
        Handshakes.EndInterval();
        foreach (var connection in CopyConnections().Where(static c => c.IsOverdue))
        {
            connection.Loop.Post(connection.CloseIfOverdue, connection.Tenant);
        }

        ScheduleSweep();
    }

    /// <summary>Loops need the lock when connections come and go, so it is held for a copy only.</summary>
    private ServerConnection[] CopyConnections()
    {
        lock (_lock)
        {
            return [.. _connections];
        }
    }

    private void CloseAll() => ForEachConnection(c => c.Close(null));

    private void ForEachConnection(Action<ServerConnection> act)
    {
        lock (_lock)
        {
            foreach (var connection in _connections)
            {
                connection.Loop.Post(() => act(connection));
            }

            CompleteIfStopped();
        }
    }

    private void CompleteIfStopped()
    {
        if (!_isAccepting && _connections.Count == 0)
        {
            _stopped.TrySetResult();
        }
    }
}
