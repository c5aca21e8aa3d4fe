using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Moves;

/// <summary>Runs <see cref="ForkSettlement"/> for one region: carries out operators' decisions about forks.</summary>
public sealed class ForkSettler : IAsyncDisposable
{
    private readonly ForkSettlement _settlement;
    private readonly RegionDriver _driver;

    /// <param name="cluster">The region's cluster.</param>
    /// <param name="peerOf">Returns the region that keeps a fork; null if no process of it is known.</param>
    public ForkSettler(RegionId region, IControlLedger ledger, IHomeCluster cluster, Func<RegionId, IRegionPeer?> peerOf, Clock clock, ILogger logger)
    {
        var machine = new RegionMachine(region, RegionDriver.MaxClusterCalls);
        _settlement = new(machine);
        _driver = new(machine, new(ledger, clock) { Region = region, Mirrors = new PeerMirrors(peerOf), Cluster = cluster, PeerOf = peerOf, Logger = logger }, clock);
    }

    /// <summary>Why a fork cannot be reconciled or discarded at the moment; null if nothing is wrong.</summary>
    public string? Trouble => _settlement.Problem;

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
