using System.Net;
using System.Net.Sockets;
using Federation.Mirror.Source;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Protocol.Transport;
using Protocol.Transport.Connections;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Network;

/// <summary>The event loops, Kestrel and the clients of HTTP and gRPC use the virtual network.</summary>
internal static class NetworkHooks
{
    [Hook(typeof(EventLoops), "get_Shared")]
    public static EventLoops SharedLoops() => Scheduler.Current.Process.Loops ??= new(1, new VirtualSockets());

    [Hook(typeof(EventLoops), nameof(EventLoops.CreateOwn))]
    public static EventLoops OwnLoop(string name) => new(1, new VirtualSockets());

    [Hook(typeof(EventLoop), "Run")]
    public static void RunLoop(EventLoop loop) => ((LoopDriver)loop.Poller).Drive(loop);

    [Hook(typeof(ListenSocket), ".ctor")]
    public static void OpenPort(ListenSocket socket, IPEndPoint bind)
    {
    }

    [Hook(typeof(ListenSocket), "get_EndPoint")]
    public static IPEndPoint AddressOf(ListenSocket socket) => ((VirtualSockets.Port)socket).Bound;

    /// <summary>Its table is static, so the clients of other virtual processes would connect in memory.</summary>
    [Hook(typeof(InnerClients), nameof(InnerClients.Open))]
    public static void AdmitInMemory(InnerClients clients, IPEndPoint server)
    {
    }

    [Hook(typeof(SocketTransportFactory), nameof(SocketTransportFactory.BindAsync))]
    public static ValueTask<IConnectionListener> ListenForHttp(object factory, EndPoint bind, CancellationToken cancel) =>
        new(new StreamListener((IPEndPoint)bind));

    [Hook("System.Net.Http.HttpConnectionPool", "ConnectToTcpHostAsync", "System.Net.Http")]
    public static async ValueTask<Stream> ConnectHttp(
        object pool, string host, int port, object request, bool async, CancellationToken cancel)
    {
        try
        {
            return await TcpStream.ConnectAsync(host, port, cancel);
        }
        catch (SocketException e)
        {
            throw new HttpRequestException(HttpRequestError.ConnectionError, $"{e.Message} ({host}:{port})", e);
        }
    }

    /// <summary>It knows its clients by their real sockets.</summary>
    [Hook(typeof(OwnConnections), nameof(OwnConnections.Admit))]
    public static void AdmitOnlyOwn(OwnConnections own, object listener)
    {
    }
}
