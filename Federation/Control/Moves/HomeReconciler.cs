using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Moves;

/// <summary>Runs <see cref="HomeTasks"/> and <see cref="ReplicaChecks"/> for one region: makes its cluster the home or a mirror of each topic, as the ledger says.</summary>
public sealed class HomeReconciler : IAsyncDisposable
{
    private readonly HomeTasks _tasks;
    private readonly RegionDriver _driver;

    /// <param name="peerOf">Returns another region; null if no process of it is known. Without this function, logs are neither compared nor copied.</param>
    public HomeReconciler(RegionId region, IControlLedger ledger, IHomeCluster cluster, Clock clock, ILogger logger, Func<RegionId, IRegionPeer?>? peerOf = null)
    {
        var machine = new RegionMachine(region, RegionDriver.MaxClusterCalls);
        _tasks = new(machine, compares: peerOf is not null);
        _ = new ReplicaChecks(machine, _tasks);
        peerOf ??= static _ => null;
        _driver = new(machine, new(ledger, clock) { Cluster = cluster, PeerOf = peerOf, Mirrors = new PeerMirrors(peerOf), Logger = logger }, clock);
    }

    /// <summary>The problem that blocks a topic's move in this region, by the topic's name on the clusters.</summary>
    public IReadOnlyDictionary<string, string> Troubles => _tasks.Problems;

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
