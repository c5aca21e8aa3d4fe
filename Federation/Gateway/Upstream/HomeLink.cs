using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kernel.Ids;
using Protocol.Channels;
using Protocol.Contracts.Tunnel;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Gateway.Upstream;

/// <summary>
/// Connects to another region's brokers through that region's link. To the caller, the connections look direct. If the link's address changes, new connections
/// use the new one. Thread-safe.
/// </summary>
internal sealed class HomeLink(RegionId region, GatewayOptions options) : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    // Short, because clients' writes wait while the gateway still uses connections to an address that the region no longer has.
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(2);
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();
    private GrpcChannel? _channel;
    private Uri? _address;

    /// <summary>The name of the cluster; null for the region's default cluster.</summary>
    public string? Cluster { get; init; }

    /// <summary>Opens a connection. Throws <see cref="IOException"/> when the link or the broker cannot be reached.</summary>
    /// <param name="broker">The broker's id; null for any broker.</param>
    /// <param name="names">Translates the names of an imported cluster, which the link does not do; null for any other cluster.</param>
    public async Task<FrameClient> ConnectAsync(int? broker, string clientId, ImportedNames? names, CancellationToken cancel)
    {
        var call = new BrokerTunnel.BrokerTunnelClient(Channel()).Open(cancellationToken: _stop.Token);
        try
        {
            var first = new TunnelBytes { Cluster = Cluster ?? "" };
            if (broker is { } id)
            {
                first.Broker = id;
            }

            await call.RequestStream.WriteAsync(first, cancel).ConfigureAwait(false);
            await call.ResponseHeadersAsync.WaitAsync(cancel).ConfigureAwait(false);

            // FrameClient needs a socket, so give it a local one and relay its bytes through the link.
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start(1);
            var accepting = listener.AcceptSocketAsync(cancel).AsTask();
            var local = new FrameClientOptions { ClientId = clientId, Access = null, Names = names };
            var client = await FrameClient.ConnectAsync("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port, local, cancel).ConfigureAwait(false);
            var socket = await accepting.ConfigureAwait(false);
            while (((IPEndPoint)socket.RemoteEndPoint!).Port != client.LocalPort)
            {
                // Another program on this machine connected first. It must not reach the broker.
                socket.Dispose();
                socket = await listener.AcceptSocketAsync(cancel).ConfigureAwait(false);
            }

            socket.NoDelay = true;
            _ = RelayAsync(socket, call);
            return client;
        }
        catch (Exception e)
        {
            call.Dispose();
            cancel.ThrowIfCancellationRequested();
            if (e is RpcException rpc)
            {
                throw new IOException($"the link of {region}: {rpc.Status.DebugException?.GetBaseException().Message ?? rpc.Status.Detail}", e);
            }

            throw;
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        lock (_gate)
        {
            _channel?.Dispose();
        }
    }

    private GrpcChannel Channel()
    {
        var address = options.LinkOf!(region) ?? throw new IOException($"the address of region {region}'s link is not known");
        lock (_gate)
        {
            if (_channel is null || _address != address)
            {
                // This closes the connections of the old channel. Their clients connect again.
                _channel?.Dispose();
                _channel = ServiceChannel.Open(
                    address, options.SecureConnections, static handler => (handler.KeepAlivePingDelay, handler.KeepAlivePingTimeout) = (PingDelay, PingTimeout));
                _address = address;
            }

            return _channel;
        }
    }

    private static async Task RelayAsync(Socket socket, AsyncDuplexStreamingCall<TunnelBytes, TunnelBytes> call)
    {
        using (call)
        using (socket)
        {
            var sending = SendAsync(socket, call.RequestStream);
            try
            {
                while (await call.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false))
                {
                    var bytes = call.ResponseStream.Current.Data.Memory;
                    while (bytes.Length > 0)
                    {
                        bytes = bytes[await socket.SendAsync(bytes).ConfigureAwait(false)..];
                    }
                }
            }
            catch (Exception e) when (e is RpcException or SocketException or ObjectDisposedException or InvalidOperationException)
            {
                // One side closed the connection. Close the other side too.
            }

            socket.Close();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Sends what the socket receives through the link, until the socket is closed.</summary>
    internal static async Task SendAsync(Socket socket, IClientStreamWriter<TunnelBytes> to)
    {
        var buffer = new byte[ChunkBytes];
        try
        {
            while (await socket.ReceiveAsync(buffer).ConfigureAwait(false) is > 0 and var count)
            {
                // WriteAsync has copied the buffer when it returns, so the buffer can be used again.
                await to.WriteAsync(new() { Data = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, count)) }).ConfigureAwait(false);
            }
        }
        finally
        {
            // Also when the socket fails: otherwise the link would keep its connection to the broker.
            await to.CompleteAsync().ConfigureAwait(false);
        }
    }
}
