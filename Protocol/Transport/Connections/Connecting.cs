using System.Net;
using System.Net.Sockets;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;
using Protocol.Transport.Sockets.Tls;

namespace Protocol.Transport.Connections;

/// <summary>
/// One attempt to connect, on a loop. A caller on the loop's thread continues there. Other callers continue on the thread pool, because they might block the loop.
/// </summary>
/// <param name="secure">Begins the client's side of TLS on a connected socket; null: the connection is not encrypted.</param>
internal sealed class Connecting(EventLoop loop, IPEndPoint remote, Action<StreamSocket> connected, Func<StreamSocket, TlsSocket>? secure = null) : IReadySink
{
    private readonly TaskCompletionSource _done = new(
        loop.IsCurrent ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);

    private StreamSocket? _socket;
    private TlsHandshake? _handshake;
    private bool _isDone;

    /// <summary>The tenant whose work has asked for the connection.</summary>
    public string Tenant { get; } = EventLoop.Current?.Tenant ?? LoopTenants.Own;

    /// <summary>The name or the address by which the caller knows the server.</summary>
    public required string Host { get; init; }

    /// <summary>The result of <see cref="InnerClients.CheckAsync"/>.</summary>
    public TlsIdentity? Identity { get; init; }

    /// <summary>The local port, when connected.</summary>
    public int LocalPort { get; private set; }

    /// <summary>
    /// Connects and hands the socket over on the loop's thread. Throws <see cref="SocketException"/>, <see cref="OperationCanceledException"/>, or
    /// <see cref="IOException"/> when the TLS handshake fails.
    /// </summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        await using var registration = cancel.Register(() => loop.Post(() => End(new OperationCanceledException(cancel)), Tenant));
        ObjectDisposedException.ThrowIf(!loop.Post(Begin, Tenant), typeof(EventLoops));
        await _done.Task.ConfigureAwait(false);
    }

    public void OnReady(Interest ready)
    {
        var socket = _socket!;
        try
        {
            if (socket.ConnectFailure() is { } failure)
            {
                End(failure);
                return;
            }

            LocalPort = socket.LocalEnd?.Port ?? 0;
            _handshake = secure is null ? null : new(loop, secure(socket), Tenant, origin: Tenant, Complete, End);
        }
        catch (Exception e)
        {
            End(e);
            return;
        }

        _socket = null;
        loop.Poller.Remove(socket.Polled);
        if (_handshake is null)
        {
            Complete(socket);
        }
        else
        {
            _handshake.OnReady(ready);
        }
    }

    private void Complete(StreamSocket socket)
    {
        _isDone = true;
        connected(socket);
        _done.TrySetResult();
    }

    private void Begin()
    {
        if (_isDone)
        {
            return;
        }

        if ((secure is null || Identity is not null) && InnerClients.TryConnectInMemory(loop, Host, remote, Identity) is { } memory)
        {
            Complete(memory);
            return;
        }

        try
        {
            _socket = InnerClients.BeginConnect(loop, remote);
            _socket.Sink = this;
            loop.Poller.Add(_socket, Interest.Write);
        }
        catch (Exception e)
        {
            End(e);
        }
    }

    private void End(Exception failure)
    {
        if (_isDone)
        {
            return;
        }

        _isDone = true;
        _handshake?.Cancel();
        if (_socket is { } socket)
        {
            loop.Poller.Remove(socket.Polled);
            socket.Close();
        }

        _done.TrySetException(failure);
    }
}
