using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Protocol.Transport;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Network;

/// <summary>The members of .NET's sockets that the tunnel between regions uses. The objects are empty, and only serve as keys.</summary>
internal static class SocketHooks
{
    private static readonly ConditionalWeakTable<object, object> Virtual = [];

    /// <summary>Code that has no hook must not reach a real network.</summary>
    [Hook(typeof(Socket), ".ctor", IsGuard = true)]
    public static void Refuse(Socket socket, AddressFamily family, SocketType type, ProtocolType protocol)
    {
        var refusal = new NotSupportedException("a simulated process has asked for a real socket");
        Scheduler.Current.Fail(refusal);
        throw refusal;
    }

    [Hook(typeof(HostNames), nameof(HostNames.ConnectAsync))]
    public static async Task<Socket> Connect(string host, int port, CancellationToken cancel) =>
        SocketOf(await TcpStream.ConnectAsync(host, port, cancel));

    [Hook(typeof(TcpListener), ".ctor")]
    public static void Listen(object listener, IPAddress address, int port) => Listen(listener, new(address, port));

    [Hook(typeof(TcpListener), ".ctor")]
    public static void Listen(object listener, IPEndPoint bind) => Virtual.Add(listener, new StreamListener(bind));

    [Hook(typeof(TcpListener), nameof(TcpListener.Start))]
    public static void Start(object listener, int backlog)
    {
    }

    [Hook(typeof(TcpListener), "get_LocalEndpoint")]
    public static EndPoint AddressOf(object listener) => Find<StreamListener>(listener).EndPoint;

    [Hook(typeof(TcpListener), nameof(TcpListener.AcceptSocketAsync))]
    public static async ValueTask<Socket> Accept(object listener, CancellationToken cancel) =>
        SocketOf(new TcpStream(await Find<StreamListener>(listener).Waiting.ReadAsync(cancel)));

    [Hook(typeof(TcpListener), nameof(TcpListener.Stop))]
    public static void Stop(object listener) => Find<StreamListener>(listener).Close();

    [Hook(typeof(Socket), "get_RemoteEndPoint")]
    public static EndPoint PeerOf(object socket) => Find<TcpStream>(socket).Remote;

    [Hook(typeof(Socket), "set_NoDelay")]
    public static void SetNoDelay(object socket, bool value)
    {
    }

    [Hook(typeof(Socket), nameof(Socket.SendAsync))]
    public static ValueTask<int> Send(object socket, ReadOnlyMemory<byte> bytes, SocketFlags flags, CancellationToken cancel)
    {
        Find<Stream>(socket).Write(bytes.Span);
        return new(bytes.Length);
    }

    [Hook(typeof(Socket), nameof(Socket.ReceiveAsync))]
    public static Task<int> Receive(object socket, ArraySegment<byte> bytes) => Read(socket, bytes, CancellationToken.None).AsTask();

    [Hook(typeof(Socket), nameof(Socket.Dispose))]
    public static void CloseSocket(object socket, bool disposing) => Find<Stream>(socket).Dispose();

    [Hook(typeof(NetworkStream), ".ctor")]
    public static void OpenStream(object stream, Socket socket, bool ownsSocket) => Virtual.Add(stream, Find<Stream>(socket));

    [Hook(typeof(NetworkStream), nameof(NetworkStream.ReadAsync))]
    public static ValueTask<int> Read(object stream, Memory<byte> bytes, CancellationToken cancel) =>
        Find<Stream>(stream).ReadAsync(bytes, cancel);

    [Hook(typeof(NetworkStream), nameof(NetworkStream.WriteAsync))]
    public static ValueTask Write(object stream, ReadOnlyMemory<byte> bytes, CancellationToken cancel) =>
        Find<Stream>(stream).WriteAsync(bytes, cancel);

    [Hook(typeof(NetworkStream), nameof(NetworkStream.Dispose))]
    public static void CloseStream(object stream, bool disposing) => Find<Stream>(stream).Dispose();

    private static Socket SocketOf(Stream stream)
    {
        var socket = (Socket)RuntimeHelpers.GetUninitializedObject(typeof(Socket));
        GC.SuppressFinalize(socket);
        Virtual.Add(socket, stream);
        return socket;
    }

    private static T Find<T>(object key) => (T)Virtual.GetValue(key, static _ => throw new NotSupportedException("a real socket"));
}
