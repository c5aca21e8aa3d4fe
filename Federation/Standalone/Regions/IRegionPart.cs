using Federation.Core.Health;

namespace Federation.Standalone.Regions;

/// <summary>
/// A part of a region that runs in this process, such as a broker, a gateway or the mirror link. A region starts its parts one after the other, and disposes
/// them in reverse order. All members except Dispose are thread-safe.
/// </summary>
internal interface IRegionPart : IAsyncDisposable
{
    /// <summary>Whether the part can serve requests.</summary>
    bool IsReady => NotReadyReason is null;

    /// <summary>The part's role and why it cannot serve requests; null if it can. Anyone can read this, so it names no addresses or topics.</summary>
    string? NotReadyReason => null;

    /// <summary>Current problems, which `fed status` shows; empty if there are none. Must not block. See <see cref="FindingKind"/>.</summary>
    IReadOnlyList<Finding> Findings() => [];

    /// <summary>Writes the part's metrics in Prometheus' text format.</summary>
    /// <param name="labels">Labels for every metric, for example `region="eu"`.</param>
    void WriteMetrics(TextWriter writer, string labels)
    {
    }
}
