using Federation.Clusters;
using Federation.Control.Quotas;
using Federation.Core.Health;
using Federation.Standalone.Regions;
using QuotaService.Core.Quotas;

namespace Federation.Standalone.Parts;

/// <summary>Runs a <see cref="StorageMeter"/> for each of a region's clusters, and has their measurements by tenant. Thread-safe.</summary>
internal sealed class RegionStorage : IAsyncDisposable
{
    private readonly RegionContext _context;
    private readonly ClusterWorkers<StorageMeter> _meters;
    private readonly Joined _stored = new(static meter => meter.Stored);
    private readonly Joined _partitions = new(static meter => meter.Partitions);
    private readonly Joined _topics = new(static meter => meter.Topics);

    public RegionStorage(RegionContext context, IQuotaTableSource limits) => (_context, _meters) =
        (context, new(context.Clusters, cluster => new(cluster.Address, limits, cluster.View, context.Clock, context.For(cluster).Logger("quotas"))));

    /// <inheritdoc cref="StorageMeter.Stored"/>
    public IReadOnlyDictionary<string, long> Stored => _stored.Of(_meters.All);

    /// <inheritdoc cref="StorageMeter.Partitions"/>
    public IReadOnlyDictionary<string, long> Partitions => _partitions.Of(_meters.All);

    /// <inheritdoc cref="StorageMeter.Topics"/>
    public IReadOnlyDictionary<string, long> Topics => _topics.Of(_meters.All);

    public IEnumerable<Finding> Findings() => _meters.All.SelectMany(one => one.Worker.Problem is not { } why ? [] : _context.For(one.Cluster).OnCluster(
    [
        (one.Worker.IsDenied ? FindingKind.StorageNotMeasured : FindingKind.StorageNotMeasured with { Remedy = "Start the region's brokers, or repair the network to them." })
            .About(FindingSubject.OwnRegion, $"the quotas for storage have no effect on new data, because it cannot be measured: {why}"),
    ]));

    public ValueTask DisposeAsync() => _meters.DisposeAsync();

    /// <summary>One measurement of all clusters. Each write of a tenant with a quota reads it, so it is put together only after a meter has measured again.</summary>
    private sealed class Joined(Func<StorageMeter, IReadOnlyDictionary<string, long>> read)
    {
        private volatile Tuple<IReadOnlyDictionary<string, long>[], Dictionary<string, long>> _last = new([], []);

        public IReadOnlyDictionary<string, long> Of(IReadOnlyList<(MemberCluster Cluster, StorageMeter Worker)> meters)
        {
            if (meters is [var only])
            {
                return read(only.Worker);
            }

            var (parts, joined) = _last;
            var isCurrent = parts.Length == meters.Count;
            for (var i = 0; isCurrent && i < parts.Length; i++)
            {
                isCurrent = ReferenceEquals(parts[i], read(meters[i].Worker));
            }

            if (!isCurrent)
            {
                // A cluster that is down keeps its last values, also those of tenants that have left it.
                parts = [.. meters.Select(one => read(one.Worker))];
                joined = meters.Zip(parts).SelectMany(static one => one.Second.Where(tenant => one.First.Cluster.View.Image.Holds(tenant.Key))).DistinctBy(static tenant => tenant.Key).ToDictionary();
                _last = new(parts, joined);
            }

            return joined;
        }
    }
}
