using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Federation.Core.Links;
using Federation.Core.Regions;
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

    // One TCP connection carries only its buffer in each round trip, and a lost packet delays all clients on it.
    private const int ChannelsForClients = 8;

    // Short, because clients' writes wait while the gateway still uses connections to an address that the region no longer has.
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(3);

    // On the clients' channels, a ping waits behind their writes. So the gateway's own channel decides whether the link is lost.
    private static readonly TimeSpan ClientsPingTimeout = TimeSpan.FromSeconds(30);
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();

    // The last one is for the gateway's own questions, which must not wait behind clients' writes.
    private readonly GrpcChannel?[] _channels = new GrpcChannel?[ChannelsForClients + 1];
    private readonly int[] _calls = new int[ChannelsForClients + 1];
    private Uri? _address;

    /// <summary>The name of the cluster; null for the region's default cluster.</summary>
    public string? Cluster { get; init; }

    /// <summary>Whether the link signs in at the brokers. Otherwise the caller has to.</summary>
    public bool SignsIn { get; init; } = true;

    /// <summary>Opens a connection. Throws <see cref="IOException"/> when the link or the broker cannot be reached.</summary>
    /// <param name="broker">The broker's id; null for any broker.</param>
    /// <param name="names">Translates the names of an imported cluster, which the link does not do; null for any other cluster.</param>
    /// <param name="isOfTenant">The connection is for one client, and the client id is its tenant's name.</param>
    public async Task<FrameClient> ConnectAsync(
        int? broker, string clientId, ImportedNames? names, bool isOfTenant, CancellationToken cancel)
    {
        var (call, channel, index) = Open(isOfTenant);
        try
        {
            var first = new TunnelBytes { Cluster = Cluster ?? "", WithoutSignIn = !SignsIn, Region = options.Region.Name };
            if (options.Directory is { } ledger)
            {
                first.LedgerVersion = ledger.Image.Version;
            }

            if (broker is { } id)
            {
                first.Broker = id;
            }

            await call.RequestStream.WriteAsync(first, cancel).ConfigureAwait(false);
            var headers = await call.ResponseHeadersAsync.WaitAsync(cancel).ConfigureAwait(false);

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
            var compression = isOfTenant && headers.GetValue(LinkCompression.Header) == "zstd" ? new LinkCompression() : null;
            Action<int>? sent = isOfTenant && options.CountLinkBytes is { } count ? bytes => count(clientId, bytes) : null;
            _ = RelayAsync(socket, call, channel, index, compression, sent);
            return client;
        }
        catch (Exception e)
        {
            call.Dispose();
            Interlocked.Decrement(ref _calls[index]);
            CloseIfSilent(channel, e);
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
            CloseChannels();
        }
    }

    private void CloseChannels()
    {
        Array.ForEach(_channels, static channel => channel?.Dispose());
        Array.Clear(_channels);
    }

    /// <summary>Starts a call on the channel that has the fewest.</summary>
    private (AsyncDuplexStreamingCall<TunnelBytes, TunnelBytes> Call, GrpcChannel Channel, int Index) Open(bool isOfTenant)
    {
        var address = options.LinkOf!(region) ?? throw new IOException($"the address of region {region}'s link is not known");
        lock (_gate)
        {
            if (_stop.IsCancellationRequested)
            {
                throw new IOException($"the connections to the link of {region} are closed");
            }

            if (_address != address)
            {
                // The clients of the old channels connect again.
                CloseChannels();
                _address = address;
            }

            var index = isOfTenant ? Enumerable.Range(0, ChannelsForClients).MinBy(one => _calls[one]) : ChannelsForClients;
            Interlocked.Increment(ref _calls[index]);
            var trip = new RoundTrip(options.MaxRoundTrip);
            var channel = _channels[index] ??= ServiceChannel.Open(address, options.SecureConnections, handler =>
            {
                (handler.ConnectTimeout, handler.KeepAlivePingDelay) = (trip.Scale(handler.ConnectTimeout), PingDelay);
                handler.KeepAlivePingTimeout = trip.Scale(isOfTenant ? ClientsPingTimeout : PingTimeout);
            });
            return (new BrokerTunnel.BrokerTunnelClient(channel).Open(cancellationToken: _stop.Token), channel, index);
        }
    }

    /// <summary>Closes all channels if a ping on the gateway's own one got no answer, which .NET reports as a protocol error.</summary>
    private void CloseIfSilent(GrpcChannel channel, Exception failure)
    {
        var isSilent = failure is RpcException rpc && rpc.Status.DebugException?.GetBaseException() is HttpProtocolException cause
            && cause.Message.Contains(nameof(SocketsHttpHandler.KeepAlivePingDelay), StringComparison.Ordinal);
        lock (_gate)
        {
            if (isSilent && channel == _channels[ChannelsForClients])
            {
                CloseChannels();
            }
        }
    }

    private async Task RelayAsync(
        Socket socket, AsyncDuplexStreamingCall<TunnelBytes, TunnelBytes> call, GrpcChannel channel, int index,
        LinkCompression? compression, Action<int>? sent)
    {
        using (call)
        using (socket)
        {
            var sending = SendAsync(socket, call.RequestStream, compression, sent);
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
                CloseIfSilent(channel, e);
            }

            socket.Close();
            Interlocked.Decrement(ref _calls[index]);
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Sends what the socket receives through the link, until the socket is closed.</summary>
    /// <param name="compression">Null to send the bytes as they are.</param>
    /// <param name="sent">Gets the size of each message.</param>
    internal static async Task SendAsync(
        Socket socket, IClientStreamWriter<TunnelBytes> to, LinkCompression? compression = null, Action<int>? sent = null)
    {
        var buffer = new byte[ChunkBytes];
        try
        {
            while (await socket.ReceiveAsync(buffer).ConfigureAwait(false) is > 0 and var count)
            {
                using var packed = compression is null ? null : MemoryPool<byte>.Shared.Rent(count);
                var message = compression?.Compress(buffer.AsSpan(0, count), packed!.Memory.Span) is { } length
                    ? new TunnelBytes { Data = UnsafeByteOperations.UnsafeWrap(packed!.Memory[..length]), PlainBytes = (uint)count }
                    : new TunnelBytes { Data = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, count)) };

                // WriteAsync has copied the bytes when it returns, so both buffers can be used again.
                await to.WriteAsync(message).ConfigureAwait(false);
                sent?.Invoke(message.Data.Length);
            }
        }
        finally
        {
            // Also when the socket fails: otherwise the link would keep its connection to the broker.
            await to.CompleteAsync().ConfigureAwait(false);
        }
    }
}
