using Federation.Clusters;
using Federation.Core.Links;
using Federation.Core.Recovery;
using Federation.Core.Removal;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Tunnel;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Source;

/// <summary>
/// Connects gateways of other regions to the brokers of this region's clusters. They name a cluster, and a broker by its id, so they can reach nothing else.
/// It passes bytes on unchanged, after decompression: the gateways translate the names of an imported cluster.
/// </summary>
internal sealed class TunnelService(MirrorOptions options) : BrokerTunnel.BrokerTunnelBase, IAsyncDisposable
{
    private const int ChunkBytes = 64 * 1024;
    private readonly Dictionary<(string Name, bool WithoutSignIn), TunnelCluster> _clusters = [];
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>Ends all connections. Otherwise the server would wait for them when it stops.</summary>
    public void Stop() => _stopping.Cancel();

    public override async Task Open(IAsyncStreamReader<TunnelBytes> requestStream, IServerStreamWriter<TunnelBytes> responseStream, ServerCallContext context)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, _stopping.Token);
        var cancel = end.Token;
        if (!await requestStream.MoveNext(cancel).ConfigureAwait(false))
        {
            return;
        }

        var first = requestStream.Current;
        if (first.HasLedgerVersion
            && MirrorRemovalRules.WhyNoWrites(options.View.Image, options.Region, first.Region, first.LedgerVersion) is { } why)
        {
            throw new RpcException(new(StatusCode.Unavailable, why));
        }

        var asked = LinkEnd.Of(options.Region, first.Cluster);
        Stream connected;
        try
        {
            connected = await ClusterOf(asked, first.WithoutSignIn)
                .ConnectAsync(first.HasBroker ? first.Broker : null, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            throw new RpcException(new(StatusCode.Unavailable, $"the cluster of {asked}: {e.Message}"));
        }

        using var broker = connected;
        await context.WriteResponseHeadersAsync(options.Settings.Compresses ? new() { { LinkCompression.Header, "zstd" } } : [])
            .ConfigureAwait(false);
        var sending = SendAsync(broker, requestStream, cancel);
        try
        {
            await ReceiveAsync(broker, responseStream, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) || e is InvalidOperationException)
        {
            // The broker or the gateway closed the connection. Close the other side too.
        }
        finally
        {
            broker.Close();

            // Otherwise the call would stay open until the gateway sends something.
            await end.CancelAsync().ConfigureAwait(false);
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public ValueTask DisposeAsync()
    {
        _stopping.Dispose();
        lock (_clusters)
        {
            return new(Task.WhenAll([.. _clusters.Values.Select(static cluster => cluster.DisposeAsync().AsTask())]));
        }
    }

    private TunnelCluster ClusterOf(LinkEnd asked, bool withoutSignIn)
    {
        var address = options.AddressOf(asked);
        address = withoutSignIn ? address with { Access = new() { Tls = address.Access?.Tls } } : address;
        lock (_clusters)
        {
            if (!_clusters.TryGetValue((asked.Cluster, withoutSignIn), out var cluster) || cluster.Address != address)
            {
                _ = cluster?.DisposeAsync().AsTask();
                StampGate? stamps = withoutSignIn ? null
                    : new(asked.Cluster, address, () => options.View.Image.StampsOf(asked.Cluster), options.Clock, options.Logger);
                _clusters[(asked.Cluster, withoutSignIn)] = cluster = new(address, options.Settings.ConnectLimit, stamps);
            }

            return cluster;
        }
    }

    private async Task SendAsync(Stream broker, IAsyncStreamReader<TunnelBytes> from, CancellationToken cancel)
    {
        try
        {
            while (await from.MoveNext(cancel).ConfigureAwait(false))
            {
                var message = from.Current;
                using var plain = message.PlainBytes > 0 ? RentedMemory.Decompress(message.Data.Span, message.PlainBytes) : null;
                await broker.WriteAsync(plain?.Memory ?? message.Data.Memory, cancel).ConfigureAwait(false);
            }
        }
        catch (InvalidDataException e)
        {
            options.Logger.LogWarning("a connection for forwarded writes is closed: {Reason}", e.Message);
        }
        finally
        {
            // The gateway closed the connection: close the one to the broker.
            broker.Close();
        }
    }

    private static async Task ReceiveAsync(Stream broker, IServerStreamWriter<TunnelBytes> to, CancellationToken cancel)
    {
        var buffer = new byte[ChunkBytes];
        while (await broker.ReadAsync(buffer, cancel).ConfigureAwait(false) is > 0 and var count)
        {
            // The call returns after the message was serialized, so the buffer can be reused.
            await to.WriteAsync(new() { Data = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, count)) }, cancel).ConfigureAwait(false);
        }
    }
}
