using System.Net;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Network;

/// <summary>
/// One end of a connection. Its packets arrive in order. While their path is cut, they wait, also after their sender's end.
/// </summary>
internal sealed class TcpEnd
{
    private const int RetransmitMs = 400;

    private readonly VirtualNetwork _network;
    private readonly bool _isClient;
    private readonly Queue<(long AtMs, Action Arrive)> _sent = new();
    private readonly Queue<byte[]> _received = new();
    private VirtualProcess? _owner;
    private TcpEnd _peer;
    private int _readBytes;
    private bool _isClosed;

    private TcpEnd(VirtualNetwork network, IPEndPoint local, bool isClient) =>
        (_network, Local, _isClient, _peer) = (network, local, isClient, this);

    public IPEndPoint Local { get; }

    public IPEndPoint Remote => _peer.Local;

    public bool IsConnected { get; private set; }

    /// <summary>Whether the peer has closed or refused the connection.</summary>
    public bool HasEnded { get; private set; }

    public bool HasInput => _received.Count > 0;

    /// <summary>Runs in the owner's process after a packet has arrived.</summary>
    public Action? Changed { get; set; }

    public static TcpEnd Connect(VirtualNetwork network, VirtualProcess process, IPEndPoint local, IPEndPoint remote)
    {
        var (client, server) = (new TcpEnd(network, local, isClient: true), new TcpEnd(network, remote, isClient: false));
        (client._peer, server._peer) = (server, client);
        client.BelongTo(process);
        client.Transmit(0, server.Accept);
        return client;
    }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        if (!_isClosed && !bytes.IsEmpty)
        {
            var packet = bytes.ToArray();
            Transmit(packet.Length, () => _peer._received.Enqueue(packet), _network.ExtraMs?.Invoke(Remote, packet) ?? 0);
        }
    }

    public int Receive(Span<byte> into)
    {
        var total = 0;
        while (total < into.Length && _received.TryPeek(out var packet))
        {
            var count = Math.Min(packet.Length - _readBytes, into.Length - total);
            packet.AsSpan(_readBytes, count).CopyTo(into[total..]);
            (total, _readBytes) = (total + count, (_readBytes + count) % packet.Length);
            if (_readBytes == 0)
            {
                _received.Dequeue();
            }
        }

        return total;
    }

    public void Close()
    {
        if (!_isClosed)
        {
            (_isClosed, Changed) = (true, null);
            Transmit(0, () => _peer.HasEnded = true);
        }
    }

    private void BelongTo(VirtualProcess process) => (_owner = process).Killed += Close;

    private void Accept()
    {
        if (_peer._isClosed || _network.ListenerAt(Local) is not var (owner, accept))
        {
            Close();
            return;
        }

        IsConnected = true;
        BelongTo(owner);
        Transmit(0, () => _peer.IsConnected = true);
        Scheduler.Current.Post(owner, () => accept(this));
    }

    private void Transmit(int bytes, Action arrive, int extraMs = 0)
    {
        var delayMs = _network.DelayMs(Local, Remote, bytes) + extraMs;
        _sent.Enqueue((Scheduler.Current.NowMs + delayMs, arrive));
        if (_sent.Count == 1)
        {
            Scheduler.Current.Post(_network.Carrier, Deliver, delayMs);
        }
    }

    private void Deliver()
    {
        var scheduler = Scheduler.Current;
        if (_isClient ? _network.IsCut(Local, Remote) : _network.IsCut(Remote, Local))
        {
            scheduler.Post(Deliver, RetransmitMs);
            return;
        }

        while (_sent.TryPeek(out var packet) && packet.AtMs <= scheduler.NowMs)
        {
            _sent.Dequeue().Arrive();
        }

        if (_peer._owner is { } receiver)
        {
            scheduler.Post(receiver, () => _peer.Changed?.Invoke());
        }

        if (_sent.TryPeek(out var next))
        {
            scheduler.Post(Deliver, next.AtMs - scheduler.NowMs);
        }
    }
}
