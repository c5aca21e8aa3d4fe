using Federation.Control.Groups;
using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>Measures the region's groups, traffic, sizes and disks, and finds crash loops. Only the region's active control node runs it, also without a lease.</summary>
internal sealed class MonitorsPart : IRegionPart
{
    private readonly GroupMonitor _groups;
    private readonly RegionMonitor _region;
    private readonly Action _onStopped;

    public MonitorsPart(RegionContext context, LocalRegion region, Action onStopped)
    {
        _onStopped = onStopped;
        _groups = new(region, context.Ledger, context.Clock, context.Logger("groups"));
        _region = new(region, context.Ledger, _groups, context.Clock, context.Logger("measurements"));
    }

    public IReadOnlyList<Finding> Findings() => _groups.Findings();

    public void WriteMetrics(TextWriter writer, string labels)
    {
        _groups.WriteMetrics(writer, labels);
        _region.WriteMetrics(writer, labels);
    }

    public async ValueTask DisposeAsync()
    {
        _onStopped();
        await _region.DisposeAsync().ConfigureAwait(false);
        await _groups.DisposeAsync().ConfigureAwait(false);
    }
}
