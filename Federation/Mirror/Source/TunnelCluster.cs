using System.Collections.Concurrent;
using System.Net.Sockets;
using Federation.Clusters;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Source;

/// <summary>Opens the tunnel's connections to the brokers of one cluster, and signs in there. Thread-safe.</summary>
/// <param name="stamps">Null if the connections only check passwords. This owns it.</param>
internal sealed class TunnelCluster(ClusterAddress cluster, TimeSpan connectLimit, StampGate? stamps) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<int, (string Host, int Port)> _brokers = new();
    private readonly ClusterClient _client = new(cluster, "federation-tunnel", limit: ClusterConnection.QueryLimit);
    private int _turn = -1;

    public ClusterAddress Address => cluster;

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync().ConfigureAwait(false);
        await (stamps?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
    }

    /// <param name="broker">The broker's id; null for any broker.</param>
    public async Task<Stream> ConnectAsync(int? broker, CancellationToken cancel)
    {
        if (broker is not { } id)
        {
            return await ConnectToAnyAsync(cancel).ConfigureAwait(false);
        }

        var (host, port) = await FindAsync(id).ConfigureAwait(false);
        try
        {
            return await ConnectAsync(host, port, cancel).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // The broker's address may have changed: the next attempt asks the cluster for it.
            _brokers.TryRemove(id, out _);
            throw;
        }
    }

    /// <summary>
    /// Begins with another broker than the last time. That one may hang, or its machine may be gone: the gateway gives up sooner than a connection attempt, and asks again.
    /// </summary>
    private async Task<Stream> ConnectToAnyAsync(CancellationToken cancel)
    {
        var brokers = cluster.Bootstrap;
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
        limit.CancelAfter(connectLimit);
        Stream? stream = null;
        try
        {
            stream = new NetworkStream(await HostNames.ConnectAsync(host, port, limit.Token).ConfigureAwait(false), ownsSocket: true);
            if (stamps is not null && await stamps.WhyClosedAsync(new(host, port), limit.Token).ConfigureAwait(false) is { } why)
            {
                throw new IOException(why);
            }

            // The gateway does not have this cluster's credentials. So sign in here, before the gateway uses the connection.
            return cluster.Access is { } access ? await access.OpenAsync(stream, host, "federation-tunnel", limit.Token).ConfigureAwait(false) : stream;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or IOException)
        {
            stream?.Dispose();
            if (e is IOException)
            {
                throw;
            }

            throw new IOException(e is SocketException ? $"{host}:{port}: {e.Message}" : $"no connection to {host}:{port} within {connectLimit.TotalSeconds:0} s", e);
        }
    }

    private async Task<(string Host, int Port)> FindAsync(int broker)
    {
        if (_brokers.TryGetValue(broker, out var known))
        {
            return known;
        }

        foreach (var found in (await _client.MetadataAsync([], CancellationToken.None).ConfigureAwait(false)).Brokers)
        {
            _brokers[found.NodeId] = (found.Host, found.Port);
        }

        return _brokers.TryGetValue(broker, out known) ? known : throw new IOException($"it has no broker {broker}");
    }
}
