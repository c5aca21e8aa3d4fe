namespace Federation.Standalone.Telemetry;

/// <summary>Where a process sends its traces with OTLP.</summary>
/// <param name="Collector">The address that accepts spans. For OTLP over HTTP, it includes the path.</param>
/// <param name="IsGrpc">Whether the collector gets them over gRPC instead of HTTP.</param>
internal sealed record TraceOptions(Uri Collector, bool IsGrpc)
{
    /// <summary>The configured address, if its path may be complete without /v1/traces; else null.</summary>
    internal Uri? AsWritten { get; init; }
}
