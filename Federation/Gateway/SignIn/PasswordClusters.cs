using System.Collections.Concurrent;
using Federation.Clusters;
using Federation.Core.Homes;
using Federation.Gateway.Upstream;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Gateway.SignIn;

/// <summary>Connects to imported clusters without signing in, so that a client can. The gateway owns it. Thread-safe.</summary>
internal sealed class PasswordClusters(GatewayOptions options, MemberClusters members) : IDisposable
{
    /// <summary>Connections to one cluster at a time. Their clients have not proved anything yet.</summary>
    private const int MaxConnections = 128;
    private const string ClientId = "federation-sign-in";

    private readonly ConcurrentDictionary<string, SemaphoreSlim> _room = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(RegionId, string), HomeLink> _links = new();
    private int _failures;

    /// <summary>Runs calls on a new connection to a broker, and closes it. Throws what <see cref="BrokerFailure.Is"/> accepts.</summary>
    public async Task<T> UseAsync<T>(string cluster, TenantId tenant, Func<FrameClient, Task<T>> calls, CancellationToken cancel)
    {
        // Another tenant's cluster may have got the name since.
        if (options.Directory?.Image.FindCluster(cluster) is not { } entry || entry.Owner != tenant.Name)
        {
            throw new IOException("it was removed");
        }

        var room = _room.GetOrAdd(cluster, static _ => new(MaxConnections));
        await room.WaitAsync(cancel).ConfigureAwait(false);
        var failures = Volatile.Read(ref _failures);
        try
        {
            await using var broker = await ConnectAsync(entry, (uint)failures, cancel).ConfigureAwait(false);
            return await calls(broker).ConfigureAwait(false);
        }
        catch
        {
            // The client connects again, and is then checked by the next broker.
            Interlocked.CompareExchange(ref _failures, failures + 1, failures);
            throw;
        }
        finally
        {
            room.Release();
        }
    }

    public void Dispose()
    {
        foreach (var link in _links.Values)
        {
            link.Dispose();
        }
    }

    private Task<FrameClient> ConnectAsync(FederatedCluster cluster, uint turn, CancellationToken cancel)
    {
        var (region, name) = (cluster.Region, cluster.Name);
        if (region != options.Region && options.LinkOf is not null)
        {
            return _links.GetOrAdd((region, name), _ => new(region, options) { Cluster = cluster.IsDefault ? null : name, SignsIn = false })
                .ConnectAsync(broker: null, ClientId, names: null, isOfTenant: false, cancel);
        }

        var address = members.Find(name)?.Address ?? members.AddressOrNone(cluster);
        var brokers = address.Bootstrap.Count > 0 ? address.Bootstrap : throw new IOException("its addresses are unknown");
        var broker = brokers[(int)(turn % brokers.Count)];
        var unsigned = new FrameClientOptions { ClientId = ClientId, Access = new() { Tls = address.Access?.Tls } };
        return FrameClient.ConnectAsync(broker.Host, broker.Port, unsigned, cancel);
    }
}
