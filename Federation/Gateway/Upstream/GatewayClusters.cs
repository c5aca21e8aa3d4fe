using Federation.Clusters;
using Federation.Core.Connections;
using Federation.Core.Homes;

namespace Federation.Gateway.Upstream;

/// <summary>The clusters of the gateway's region. The gateway connects to each of them, whether or not a client needs it yet. The gateway owns this. Thread-safe.</summary>
internal sealed class GatewayClusters : IAsyncDisposable
{
    private readonly GatewayOptions _options;
    private readonly ClusterWorkers<UpstreamCluster> _workers;
    private volatile bool _isStarted;
    private volatile FederationImage _placements = FederationImage.Empty;

    public GatewayClusters(GatewayOptions options, GatewayMetrics metrics)
    {
        _options = options;
        Members = options.Clusters ?? new(options.Region, options.Directory, options.Cluster, options.Secret) { Logger = options.Logger };
        _workers = new(Members, member =>
        {
            var own = member is { IsDefault: true, Address.Names: null } ? options : options with { Cluster = member.Address };
            var cluster = new UpstreamCluster(
                member.IsDefault ? own : own with { RegionSlot = member.Slot, FurtherCluster = member.Name }, metrics);
            if (_isStarted)
            {
                cluster.Start();
            }

            return cluster;
        });
    }

    public MemberClusters Members { get; }

    /// <inheritdoc cref="ClusterWorkers{T}.All"/>
    public IReadOnlyList<(MemberCluster Cluster, UpstreamCluster Worker)> All => _workers.All;

    /// <summary>Why no cluster can be reached; null if one can. Then the gateway serves its tenants, and clients are sent here.</summary>
    public string? Trouble => All is var all && all.Any(static one => one.Worker.Trouble is null) ? null : all[0].Worker.Trouble;

    /// <summary>
    /// The API versions that all clusters serve, because clients ask before they sign in. A cluster that has never answered is left out. If it turns out to serve fewer,
    /// its clients are disconnected at their first such request, and ask again. Null until a cluster has answered.
    /// </summary>
    public ApiVersionTable? Apis => All.Select(static one => one.Worker.Apis).Aggregate(static (common, apis) => common is null || apis is null ? common ?? apis : common.Intersect(apis));

    /// <summary>An image with only the ledger's clusters and placements, which connections can keep. It is the same object while these do not change.</summary>
    public FederationImage Placements => _placements is var known && _options.Directory?.Image is { } image && !MemberClusters.HaveSameClusters(image, known)
        ? _placements = FederationImage.Empty with { Clusters = image.Clusters, Placements = image.Placements }
        : known;

    /// <summary>The cluster on which a tenant lives.</summary>
    public UpstreamCluster Of(string tenant) => _workers.Of(tenant);

    /// <summary>Connects to the clusters, and to each one that is added later.</summary>
    public void Start()
    {
        _isStarted = true;
        foreach (var (_, cluster) in All)
        {
            cluster.Start();
        }
    }

    /// <summary>Returns when <see cref="Apis"/> is known, or after the time that a broker may take to answer.</summary>
    public Task ReachAsync(CancellationToken cancel) => Task.WhenAny(All.Select(one => one.Worker.ReachAsync(cancel).AsTask()));

    public ValueTask DisposeAsync() => _workers.DisposeAsync();
}
