using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.ApacheKafka;
using Federation.Core.Cuts;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Moves;

/// <summary>
/// Runs <see cref="HomeTasks"/>, <see cref="ReplicaChecks"/>, <see cref="MirrorDeletions"/> and <see cref="LeftoverDeletions"/> for one region: makes its cluster the home or a
/// mirror of each topic, as the ledger says.
/// </summary>
public sealed class HomeReconciler : IAsyncDisposable
{
    private readonly HomeTasks _tasks;
    private readonly MirrorDeletions _deletions;
    private readonly LeftoverDeletions _leftovers;
    private readonly KafkaReplicas _kafka;
    private readonly RegionDriver _driver;

    /// <param name="peerOf">Returns another region; null if no process of it is known. Without this function, logs are neither compared nor copied.</param>
    public HomeReconciler(RegionId region, IControlLedger ledger, IHomeCluster cluster, Clock clock, ILogger logger, Func<RegionId, IRegionPeer?>? peerOf = null)
    {
        var machine = new RegionMachine(region, RegionDriver.MaxClusterCalls) { MaxSmallCalls = RegionDriver.MaxCommands };
        _tasks = new(machine, compares: peerOf is not null);
        _ = new ReplicaChecks(machine, _tasks, cluster.HasStamps);
        ReturnedMirrors.Start(machine);
        _ = new BundleUpkeep(machine);
        _deletions = new(machine);
        _leftovers = new(machine);
        _kafka = new(machine);
        peerOf ??= static _ => null;
        _driver = new(machine, new(ledger, clock) { Region = region, Cluster = cluster, PeerOf = peerOf, Mirrors = new PeerMirrors(peerOf), Logger = logger }, clock);
    }

    /// <summary>The problem that blocks a topic's move in this region, by the topic's name on the clusters.</summary>
    public IReadOnlyDictionary<string, string> Troubles => _tasks.Problems;

    /// <summary>Why the replica of a removed mirror is not deleted yet, by the topic's name on the clusters.</summary>
    public IReadOnlyDictionary<string, string> KeptMirrors => _deletions.Problems;

    /// <summary>Why a topic that was deleted while the region was removed is still on its cluster, by its name there.</summary>
    public IReadOnlyDictionary<string, string> KeptLeftovers => _leftovers.Problems;

    /// <inheritdoc cref="KafkaReplicas.Problems"/>
    public IReadOnlyDictionary<string, string> MissingMirrors => _kafka.Problems;

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
