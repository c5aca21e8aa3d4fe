using System.Diagnostics;
using System.Net;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;

namespace Protocol.Transport.Connections;

/// <summary>
/// An open port on a loop. It accepts connections as they come, and hands them to its server. If the server has a maximum rate, clients wait here and not in the
/// kernel's backlog, because the backlog has one queue for all addresses, and drops clients when it is full.
/// </summary>
internal sealed class Acceptor : IReadySink
{
    /// <summary>How many clients are accepted before others get their turn, so that a rush of new clients does not delay those that are connected.</summary>
    private const int MaxAtOnce = 8;

    /// <summary>How long no client is accepted if the process has no free file descriptors. Clients still wait at the port, so without a pause the loop would try again and again.</summary>
    private static readonly TimeSpan ExhaustedPause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A client that has waited this long and has ended its side of the connection has given up. After a shorter wait, it may have sent its only request, and may still
    /// read the answer.
    /// </summary>
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(1);

    private readonly FrameServer _server;
    private readonly EventLoop _loop;
    private readonly ListenSocket _socket;
    private readonly WaitingClients<(StreamSocket Socket, IPEndPoint Remote, long Since)>? _waiting;
    private readonly ProxiedClients? _proxied;
    private readonly LoopTimer _nextTurn;
    private bool _isClosed;

    /// <param name="rates">See <see cref="FrameServerOptions.NewConnections"/>.</param>
    /// <param name="proxy">See <see cref="FrameServerOptions.Proxy"/>.</param>
    public Acceptor(FrameServer server, EventLoop loop, ListenSocket socket, ConnectionRates? rates, ProxyProtocol? proxy)
    {
        (_server, _loop, _socket) = (server, loop, socket);
        _waiting = rates is null ? null : new(rates);
        _proxied = proxy is null ? null : new(proxy, loop, TakeProxied, server.OnProxyHeaderRefused);
        _nextTurn = new LoopTimer(AdmitWaiting);
    }

    public string Tenant => LoopTenants.NotSignedIn;

    /// <summary>Begins, on the loop's thread.</summary>
    public void Open()
    {
        _socket.Sink = this;
        _loop.Poller.Add(_socket, Interest.Read);
    }

    public void OnReady(Interest ready)
    {
        AcceptSome();
        AdmitWaiting();
    }

    /// <summary>Closes the port and the connections that wait. On the loop's thread.</summary>
    public void Close()
    {
        _isClosed = true;
        _loop.Poller.Remove(_socket);
        _socket.Close();
        _loop.Timers.Cancel(_nextTurn);
        _proxied?.Close();
        _waiting?.TakeAll().ForEach(static client => client.Socket.Close());
    }

    private void AcceptSome()
    {
        for (var i = 0; i < MaxAtOnce && !_isClosed; i++)
        {
            switch (_socket.TryAccept(out var accepted, out var remote))
            {
                case AcceptResult.Accepted when _proxied is not null && accepted!.Room != DescriptorRoom.OnlyReserve:
                    _proxied.Add(accepted, remote);
                    break;
                case AcceptResult.Accepted:
                    Take(accepted!, remote);
                    break;
                case AcceptResult.Nobody:
                    return;
                case AcceptResult.Exhausted:
                    _server.OnExhausted();
                    _loop.Poller.Change(_socket, Interest.None);
                    _loop.Timers.Schedule(new LoopTimer(Resume), ExhaustedPause);
                    return;
            }
        }
    }

    /// <summary>The limits for each address apply to the client that the header names, not to the load balancer.</summary>
    private void TakeProxied(StreamSocket socket, IPEndPoint client)
    {
        Take(socket, client);
        AdmitWaiting();
    }

    private void Take(StreamSocket socket, IPEndPoint remote)
    {
        var now = Stopwatch.GetTimestamp();
        if (!_server.HasRoomFor(socket, remote, isAddressWaiting: _waiting?.HasClientFrom(remote.Address) == true))
        {
            socket.Close();
        }
        else if (_waiting is null)
        {
            _server.Admit(socket, remote);
        }
        else if (!_waiting.TryAdd(remote.Address, (socket, remote, now), now))
        {
            _server.OnTooManyWaiting(remote);
            socket.Close();
        }
    }

    private void AdmitWaiting()
    {
        if (_waiting is null)
        {
            return;
        }

        var now = Stopwatch.GetTimestamp();
        var closed = 0;
        while (closed < MaxAtOnce && _waiting.TryPeek(now, out var client))
        {
            var hasGivenUp = Stopwatch.GetElapsedTime(client.Since, now) >= LongWait && client.Socket.HasPeerEnded;
            _waiting.RemoveNext(now, isServed: !hasGivenUp);
            if (hasGivenUp)
            {
                client.Socket.Close();
                closed++;
            }
            else
            {
                _server.Admit(client.Socket, client.Remote);
            }
        }

        if (_waiting.NextTurn is { } turn)
        {
            _loop.Timers.Schedule(_nextTurn, Stopwatch.GetElapsedTime(now, turn));
        }
    }

    private void Resume()
    {
        if (!_isClosed)
        {
            _loop.Poller.Change(_socket, Interest.Read);
        }
    }
}
