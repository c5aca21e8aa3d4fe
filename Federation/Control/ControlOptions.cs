using Federation.Control.Regions;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;

namespace Federation.Control;

/// <summary>The options of a region's control node.</summary>
public sealed record ControlOptions
{
    /// <summary>Returns the present regions with their addresses. Called from any thread; must not block.</summary>
    public required Func<IReadOnlyList<RegionAddresses>> Regions { get; init; }

    /// <summary>
    /// Returns a region to send requests to; null if the ledger has the region but no process of it is known. Called from any thread; must not block.
    /// </summary>
    public required Func<RegionId, IRegionPeer?> PeerOf { get; init; }

    /// <summary>How long a request that creates or removes a topic waits for all regions. After that, the answer is 202 with the reason.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The usage sheets of this process; null if it keeps none.</summary>
    public Usage.UsageFolder? Usage { get; init; }

    /// <summary>The file in which this process remembers the topics without a mirror; null to keep them only in memory.</summary>
    public string? InventoryFile { get; init; }

    /// <summary>The federation's secret, with which control nodes read at the schema registries.</summary>
    internal ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>Sets up TLS for connections to them; null for connections without it.</summary>
    internal Action<SocketsHttpHandler>? SecureConnections { get; init; }

    public required Clock Clock { get; init; }
}
