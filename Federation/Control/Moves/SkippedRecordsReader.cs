using Federation.Control.Ledger;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Moves;

/// <summary>Runs <see cref="SkippedRecordsCount"/> for one region: notes in the ledger how many records producers have left out after a failover.</summary>
public sealed class SkippedRecordsReader : IAsyncDisposable
{
    private readonly RegionDriver _driver;

    /// <param name="cluster">The region's cluster.</param>
    public SkippedRecordsReader(RegionId region, IControlLedger ledger, IHomeCluster cluster, Clock clock, ILogger logger)
    {
        var machine = new RegionMachine(region, RegionDriver.MaxClusterCalls);
        SkippedRecordsCount.Start(machine);
        _driver = new(machine, new(ledger, clock) { Region = region, Cluster = cluster, Logger = logger }, clock);
    }

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
