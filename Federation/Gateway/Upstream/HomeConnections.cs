using System.Collections;
using System.Collections.Concurrent;
using System.Net;
using Federation.Clusters;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Gateway.Upstream;

/// <summary>Connects to the clusters of other regions when a client first needs them, and disconnects from those that are removed or reached in another way. Thread-safe.</summary>
internal sealed class HomeConnections(GatewayOptions options, GatewayMetrics metrics, MemberClusters members) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, Connected> _clusters = new(StringComparer.Ordinal);
    private readonly HashSet<RegionId> _unknown = [];
    private readonly List<Task> _closing = [];
    private readonly Lock _gate = new();
    private bool _isDisposed;

    private FederationImage Image => options.Directory?.Image ?? FederationImage.Empty;

    /// <summary>The cluster on which a tenant lives in another region; null while its address is not known.</summary>
    public UpstreamCluster? Find(RegionId region, string tenant)
    {
        if (Image is var image && _clusters.TryGetValue(image.PlacementOf(region, tenant), out var known) && known.IsCurrentIn(image))
        {
            return known.Cluster;
        }

        lock (_gate)
        {
            image = CloseOutdated();
            var entry = image.ClusterOf(region, new(tenant));
            if (_clusters.TryGetValue(entry.Name, out known) || _isDisposed)
            {
                return known?.Cluster;
            }

            if (options.ClusterOf(region).Count > 0)
            {
                return (_clusters[entry.Name] = Connect(entry)).Cluster;
            }

            if (_unknown.Add(region))
            {
                options.Logger.LogWarning("writes for topics of region {Home} cannot be forwarded until the address of its cluster is known", region);
            }

            return null;
        }
    }

    /// <summary>Disconnects from the clusters that the ledger no longer has in the same way. Returns the image that it has used.</summary>
    public FederationImage CloseOutdated()
    {
        lock (_gate)
        {
            var image = Image;
            _closing.RemoveAll(static closed => closed.IsCompleted);
            foreach (var (name, connected) in _clusters.Where(cluster => !cluster.Value.IsCurrentIn(image)))
            {
                _clusters.TryRemove(name, out _);
                _closing.Add(connected.CloseAsync());
            }

            return image;
        }
    }

    public async ValueTask DisposeAsync()
    {
        List<Task> closing;
        lock (_gate)
        {
            _isDisposed = true;
            closing = [.. _closing, .. _clusters.Values.Select(static connected => connected.CloseAsync())];
            _clusters.Clear();
        }

        await Task.WhenAll(closing).ConfigureAwait(false);
    }

    private Connected Connect(FederatedCluster entry)
    {
        var (region, further) = (entry.Region, entry.IsDefault ? null : entry.Name);
        var link = options.LinkOf is null ? null : new HomeLink(region, options) { Cluster = further };

        // The region's link signs in at the brokers, but translates no names.
        var address = further is not null && link is null ? members.AddressOrNone(entry)
            : MemberClusters.WithNames(options.Cluster with { Bootstrap = new PresentAddresses(() => options.ClusterOf(region)) }, entry);
        var timeout = new RoundTrip(options.MaxRoundTrip).Scale(options.UpstreamTimeout);
        var there = options with { Region = region, RegionSlot = Image.SlotOf(entry), Cluster = address, FurtherCluster = further };
        var cluster = new UpstreamCluster(there with { Link = link, UpstreamTimeout = timeout }, metrics);
        cluster.Start();
        return new(entry, cluster, link);
    }

    private sealed record Connected(FederatedCluster Entry, UpstreamCluster Cluster, HomeLink? Link)
    {
        public bool IsCurrentIn(FederationImage image) =>
            image.Clusters.TryGetValue(Entry.Name, out var now) ? Entry.IsReachedAs(now) : Entry is { IsDefault: true, Owner: null };

        public async Task CloseAsync()
        {
            await Cluster.DisposeAsync().ConfigureAwait(false);
            Link?.Dispose();
        }
    }

    /// <summary>The addresses of a region's cluster, read from the ledger at each use, because brokers may move to other machines while the gateway runs.</summary>
    private sealed class PresentAddresses(Func<IReadOnlyList<DnsEndPoint>> read) : IReadOnlyList<DnsEndPoint>
    {
        public int Count => read().Count;

        public DnsEndPoint this[int index] => read()[index];

        public IEnumerator<DnsEndPoint> GetEnumerator() => read().GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
