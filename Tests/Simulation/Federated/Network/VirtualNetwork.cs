using System.Net;
using System.Net.Sockets;
using Kernel.Machines;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Network;

/// <summary>The ports of all machines, and the paths between them. The third byte of an address is its region; 0 is near all.</summary>
internal sealed class VirtualNetwork(ulong seed, int distanceMs)
{
    private const int BytesPerMs = 10_000;

    private readonly Dictionary<IPEndPoint, (VirtualProcess Owner, Action<TcpEnd> Accept)> _listeners = [];
    private int _ports;

    /// <summary>The network of the present run.</summary>
    public static VirtualNetwork Current { get; set; } = null!;

    /// <summary>Moves the packets, also those of killed and frozen processes.</summary>
    public VirtualProcess Carrier { get; } = new("network", IPAddress.None, 0);

    /// <summary>Each says whether connections from a client to a server's port stall, in both directions.</summary>
    public List<Func<IPEndPoint, IPEndPoint, bool>> Cuts { get; } = [];

    /// <summary>How much longer than usual a packet takes to an address.</summary>
    public Func<IPEndPoint, byte[], int>? ExtraMs { get; set; }

    /// <summary>For each second, a hash of when each packet was sent, and where. Equal runs have the same ones.</summary>
    public List<int> Fingerprints { get; } = [];

    /// <summary>Opens a port for the running process. Returns it, and the action that closes it.</summary>
    public (IPEndPoint Bound, Action Close) Listen(IPEndPoint bind, Action<TcpEnd> accept)
    {
        var owner = Scheduler.Current.Process;
        var address = new IPEndPoint(owner.Address, bind.Port == 0 ? NextPort() : bind.Port);
        if (_listeners.TryGetValue(address, out var other) && !other.Owner.IsKilled)
        {
            throw new SocketException((int)SocketError.AddressAlreadyInUse);
        }

        _listeners[address] = (owner, accept);
        return (new(bind.Address, address.Port), () => _listeners.Remove(address));
    }

    /// <summary>Begins to connect the running process, which takes a round trip.</summary>
    public TcpEnd Connect(IPEndPoint remote)
    {
        var process = Scheduler.Current.Process;
        remote = IPAddress.IsLoopback(remote.Address) ? new(process.Address, remote.Port) : remote;
        return TcpEnd.Connect(this, process, new(process.Address, NextPort()), remote);
    }

    public (VirtualProcess Owner, Action<TcpEnd> Accept)? ListenerAt(IPEndPoint address) =>
        _listeners.TryGetValue(address, out var listener) && !listener.Owner.IsKilled ? listener : null;

    public bool IsCut(IPEndPoint client, IPEndPoint server) =>
        !client.Address.Equals(server.Address) && Cuts.Exists(cut => cut(client, server));

    /// <summary>How long a packet travels. That depends on its path and its time, so one more packet delays no other.</summary>
    public int DelayMs(IPEndPoint from, IPEndPoint to, int bytes)
    {
        var nowMs = Scheduler.Current.NowMs;
        while (Fingerprints.Count <= nowMs / 1000)
        {
            Fingerprints.Add(0);
        }

        Fingerprints[^1] = HashCode.Combine(Fingerprints[^1], nowMs, from.Port, to.Port);
        var (source, target) = (from.Address.GetAddressBytes(), to.Address.GetAddressBytes());
        var isFar = source[2] != target[2] && source[2] != 0 && target[2] != 0;
        var jitterMs = new Prng(seed ^ (ulong)((nowMs << 16) + (source[3] << 8) + target[3])).Next(3);
        return 1 + jitterMs + (isFar ? distanceMs + (bytes / BytesPerMs) : 0);
    }

    /// <summary>A port that no connection has had yet. Those of earlier connections are lower.</summary>
    public int NextPort() => 20_000 + (_ports++ % 45_000);
}
