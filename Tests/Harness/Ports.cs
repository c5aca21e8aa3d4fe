using System.Net;
using System.Net.Sockets;

namespace Tests.Harness;

/// <summary>
/// Ports for the servers that tests start. They are below the range from which the system takes ports for outgoing connections, so that a stopped server can
/// start again on its port. No port is given twice, also not by test projects that run at the same time, because some servers bind theirs late.
/// </summary>
internal static class Ports
{
    private const int First = 12_000;
    private const int End = 32_000;
    private const int ConnectMillis = 1_000;

    /// <summary>
    /// A UDP socket for each given port, with the same number. No test needs UDP, so this reserves the port until this process ends, and the server can still bind it.
    /// </summary>
    private static readonly List<Socket> Reserved = [];

    /// <summary>A free port.</summary>
    public static int Free() => Block(1);

    /// <summary>The first of several free ports in a row.</summary>
    public static int Block(int count) => Find(Enumerable.Range(First, End - First - count), first => Enumerable.Range(first, count));

    /// <summary>A number that can be added to all these ports, so that the results are free.</summary>
    /// <remarks>The product's ports end in 0 to 4, so steps of five leave no gaps. A whole run of the tests needs that room.</remarks>
    public static int Offset(IReadOnlyCollection<int> ports) =>
        Find(Enumerable.Range(1, (End - ports.Max() - 1) / 5).Select(static i => i * 5), offset => ports.Select(port => port + offset));

    private static int Find(IEnumerable<int> candidates, Func<int, IEnumerable<int>> portsOf)
    {
        foreach (var candidate in candidates.OrderBy(static _ => Random.Shared.Next()))
        {
            if (TryReserve(portsOf(candidate)))
            {
                return candidate;
            }
        }

        throw new InvalidOperationException("not enough free ports");
    }

    private static bool TryReserve(IEnumerable<int> ports)
    {
        var sockets = new List<Socket>();
        try
        {
            foreach (var port in ports)
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
                sockets.Add(socket);
                socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
                using var listener = new TcpListener(IPAddress.Loopback, port);
                listener.Start();

                // The containers of a killed test leave rules behind that send the connections of a free port elsewhere.
                using var client = new TcpClient(AddressFamily.InterNetwork) { SendTimeout = ConnectMillis };
                client.Connect(IPAddress.Loopback, port);
            }
        }
        catch (SocketException)
        {
            // Another process has one of the ports.
            sockets.ForEach(static socket => socket.Dispose());
            return false;
        }

        lock (Reserved)
        {
            Reserved.AddRange(sockets);
        }

        return true;
    }
}
