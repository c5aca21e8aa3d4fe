using System.Collections.Concurrent;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Tunnel;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Source;

/// <summary>
/// Connects gateways of other regions to the brokers of this region's cluster. They name a broker by its id, so they can reach nothing else.
/// It passes bytes on unchanged: the gateways translate the names of an imported cluster.
/// </summary>
internal sealed class TunnelService(MirrorOptions options) : BrokerTunnel.BrokerTunnelBase, IAsyncDisposable
{
    private const int ChunkBytes = 64 * 1024;
    private readonly ConcurrentDictionary<int, (string Host, int Port)> _brokers = new();
    private readonly ClusterClient _cluster = new(options.Cluster, "federation-tunnel", limit: ClusterConnection.QueryLimit);
    private readonly CancellationTokenSource _stopping = new();
    private int _turn = -1;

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

        Stream connected;
        try
        {
            connected = await ConnectAsync(requestStream.Current, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            throw new RpcException(new(StatusCode.Unavailable, $"the cluster of {options.Region}: {e.Message}"));
        }

        using var broker = connected;
        await context.WriteResponseHeadersAsync([]).ConfigureAwait(false);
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
        return _cluster.DisposeAsync();
    }

    private async Task<Stream> ConnectAsync(TunnelBytes first, CancellationToken cancel)
    {
        if (!first.HasBroker)
        {
            return await ConnectToAnyAsync(cancel).ConfigureAwait(false);
        }

        var (host, port) = await FindAsync(first.Broker).ConfigureAwait(false);
        try
        {
            return await ConnectAsync(host, port, cancel).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // The broker's address may have changed: the next attempt asks the cluster for it.
            _brokers.TryRemove(first.Broker, out _);
            throw;
        }
    }

    /// <summary>
    /// Begins with another broker than the last time. That one may hang, or its machine may be gone: the gateway gives up sooner than a connection attempt, and asks again.
    /// </summary>
    private async Task<Stream> ConnectToAnyAsync(CancellationToken cancel)
    {
        var brokers = options.Bootstrap;
        var first = (uint)Interlocked.Increment(ref _turn);
        for (var i = 0; ; i++)
        {
            var broker = brokers[(int)((first + (uint)i) % (uint)brokers.Count)];
            try
            {
                return await ConnectAsync(broker.Host, broker.Port, cancel).ConfigureAwait(false);
            }
            catch (IOException) when (i + 1 < brokers.Count && !cancel.IsCancellationRequested)
            {
                // Try the next broker.
            }
        }
    }

    private async Task<Stream> ConnectAsync(string host, int port, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(options.Settings.ConnectLimit);
        Stream? stream = null;
        try
        {
            stream = new NetworkStream(await HostNames.ConnectAsync(host, port, limit.Token).ConfigureAwait(false), ownsSocket: true);

            // The gateway does not have this cluster's credentials. So sign in here, before the gateway uses the connection.
            return options.Cluster.Access is { } access ? await access.OpenAsync(stream, host, "federation-tunnel", limit.Token).ConfigureAwait(false) : stream;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or IOException)
        {
            stream?.Dispose();
            if (e is IOException)
            {
                throw;
            }

            throw new IOException(e is SocketException ? $"{host}:{port}: {e.Message}" : $"no connection to {host}:{port} within {options.Settings.ConnectLimit.TotalSeconds:0} s", e);
        }
    }

    private async Task<(string Host, int Port)> FindAsync(int broker)
    {
        if (_brokers.TryGetValue(broker, out var known))
        {
            return known;
        }

        foreach (var found in (await _cluster.MetadataAsync([], CancellationToken.None).ConfigureAwait(false)).Brokers)
        {
            _brokers[found.NodeId] = (found.Host, found.Port);
        }

        return _brokers.TryGetValue(broker, out known) ? known : throw new IOException($"it has no broker {broker}");
    }

    private static async Task SendAsync(Stream broker, IAsyncStreamReader<TunnelBytes> from, CancellationToken cancel)
    {
        try
        {
            while (await from.MoveNext(cancel).ConfigureAwait(false))
            {
                await broker.WriteAsync(from.Current.Data.Memory, cancel).ConfigureAwait(false);
            }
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
