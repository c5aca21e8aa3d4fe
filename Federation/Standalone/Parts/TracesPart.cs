using Federation.Core.Health;
using Federation.Standalone.Regions;
using Federation.Standalone.Telemetry;

namespace Federation.Standalone.Parts;

/// <summary>Reports a trace collector that does not accept the spans of this process.</summary>
internal sealed class TracesPart(TraceExport traces) : IRegionPart
{
    public IReadOnlyList<Finding> Findings() => traces.Findings();

    public ValueTask DisposeAsync() => default;
}
