using System.Diagnostics;
using System.Net;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;

namespace Protocol.Transport.Connections;

/// <summary>
/// The connections of one listener whose PROXY header has not arrived yet. Takes the header from each, and no byte behind it. The <see cref="Acceptor"/> owns it, and all
/// calls are on its loop.
/// </summary>
internal sealed class ProxiedClients
{
    private readonly ProxyProtocol _options;
    private readonly EventLoop _loop;
    private readonly Action<StreamSocket, IPEndPoint> _pass;
    private readonly Action<IPEndPoint, string> _report;
    private readonly LoopTimer _expiry;

    // The oldest first.
    private readonly LinkedList<Arrival> _arrivals = [];

    /// <param name="pass">Takes over a connection, with the address of its client.</param>
    /// <param name="report">Learns why a connection from an address was closed.</param>
    public ProxiedClients(ProxyProtocol options, EventLoop loop, Action<StreamSocket, IPEndPoint> pass, Action<IPEndPoint, string> report)
    {
        (_options, _loop, _pass, _report) = (options, loop, pass, report);
        _expiry = new LoopTimer(CloseOverdue);
    }

    /// <summary>Takes over a connection that was just accepted.</summary>
    public void Add(StreamSocket socket, IPEndPoint remote)
    {
        if (!_options.Trusts(remote.Address))
        {
            _pass(socket, remote);
            return;
        }

        var arrival = new Arrival(this, socket, remote);
        socket.Sink = arrival;
        try
        {
            _loop.Poller.Add(socket, Interest.Read);
        }
        catch (IOException e)
        {
            // The machine's limit of watched descriptors.
            socket.Close();
            _report(remote, e.Message);
            return;
        }

        arrival.Place = _arrivals.AddLast(arrival);
        if (_arrivals.Count > _options.MaxWaiting)
        {
            Close(_arrivals.First!.Value, $"more than {_options.MaxWaiting} connections have not sent it yet");
        }

        if (_expiry.DueMs == LoopTimer.Idle)
        {
            _loop.Timers.Schedule(_expiry, _options.MaxWait);
        }
    }

    /// <summary>Closes all connections that wait.</summary>
    public void Close()
    {
        _loop.Timers.Cancel(_expiry);
        while (_arrivals.First is { Value: var first })
        {
            Close(first, problem: null);
        }
    }

    private void Read(Arrival arrival)
    {
        var bytes = _loop.Scratch.AsSpan(0, ProxyHeader.MaxBytes);
        var held = arrival.Bytes.Length;
        arrival.Bytes.CopyTo(bytes);
        var seen = arrival.Socket.Peek(bytes[held..]);
        if (seen == StreamSocket.WouldBlock)
        {
            return;
        }

        if (seen <= 0)
        {
            // A health check may only connect.
            Close(arrival, held == 0 ? null : "the connection ended inside it");
            return;
        }

        var header = ProxyHeader.Read(bytes[..(held + seen)]);
        if (header?.Problem is { } problem)
        {
            Close(arrival, problem);
            return;
        }

        // The bytes of an incomplete header are taken too: otherwise the poller would report them again and again.
        var end = header?.Length ?? held + seen;
        if (end > held && arrival.Socket.Receive(bytes[held..end], default) != end - held)
        {
            Close(arrival, problem: null);
        }
        else if (header is null)
        {
            arrival.Bytes = bytes[..end].ToArray();
        }
        else
        {
            Remove(arrival);
            _pass(arrival.Socket, header.Value.Client ?? arrival.Remote);
        }
    }

    private void CloseOverdue()
    {
        while (_arrivals.First is { Value: var first })
        {
            var left = _options.MaxWait - Stopwatch.GetElapsedTime(first.Since);
            if (left > TimeSpan.Zero)
            {
                _loop.Timers.Schedule(_expiry, left);
                return;
            }

            Close(first, first.Bytes.Length == 0 ? null : $"it was not complete after {_options.MaxWait.TotalSeconds:0.#} s");
        }
    }

    /// <param name="problem">Null for an ordinary end.</param>
    private void Close(Arrival arrival, string? problem)
    {
        if (problem is not null)
        {
            _report(arrival.Remote, problem);
        }

        Remove(arrival);
        arrival.Socket.Close();
    }

    private void Remove(Arrival arrival)
    {
        _arrivals.Remove(arrival.Place!);
        _loop.Poller.Remove(arrival.Socket);
    }

    private sealed class Arrival(ProxiedClients owner, StreamSocket socket, IPEndPoint remote) : IReadySink
    {
        public string Tenant => LoopTenants.NotSignedIn;

        public StreamSocket Socket => socket;

        public IPEndPoint Remote => remote;

        public long Since { get; } = Stopwatch.GetTimestamp();

        /// <summary>The part of the header that has been taken from the socket.</summary>
        public byte[] Bytes { get; set; } = [];

        public LinkedListNode<Arrival>? Place { get; set; }

        public void OnReady(Interest ready) => owner.Read(this);
    }
}
