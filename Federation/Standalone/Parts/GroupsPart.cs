using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>Measures the lag of the region's consumer groups, and finds their crash loops. Only the region's active control node runs it.</summary>
internal sealed class GroupsPart(RegionContext context, LocalRegion region) : IRegionPart
{
    private readonly GroupMonitor _monitor = new(region, context.Ledger, context.Clock, context.Logger("groups"));

    public IReadOnlyList<Finding> Findings() => _monitor.Findings();

    public void WriteMetrics(TextWriter writer, string labels) => _monitor.WriteMetrics(writer, labels);

    public ValueTask DisposeAsync() => _monitor.DisposeAsync();
}
