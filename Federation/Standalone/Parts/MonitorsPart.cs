using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>Measures the region's groups, traffic, sizes and disks, and finds crash loops. Only the region's active control node runs it, also without a lease.</summary>
internal sealed class MonitorsPart : IRegionPart
{
    private readonly RegionMonitor _region;
    private readonly Action _onStopped;

    public MonitorsPart(RegionContext context, LocalRegion region, Action onStopped)
    {
        _onStopped = onStopped;
        _region = new(region, context.Ledger, context.Clock, (cluster, part) => context.For(cluster).Logger(part));
    }

    public IReadOnlyList<Finding> Findings() => _region.Findings();

    public void WriteMetrics(TextWriter writer, string labels) => _region.WriteMetrics(writer, labels);

    public async ValueTask DisposeAsync()
    {
        _onStopped();
        await _region.DisposeAsync().ConfigureAwait(false);
    }
}
