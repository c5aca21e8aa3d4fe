using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Recovery;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Moves;

/// <summary>
/// Runs <see cref="ReplicaChecks"/> once for the brokers of a process that starts. Their disks may be older than the mirrors of their topics. If they accepted writes at once,
/// these would get offsets that the mirrors have for other records. It also runs <see cref="ExpectedEnds"/> and
/// <see cref="ReturningGroups"/> for their consumers. Create it before the brokers start.
/// </summary>
public sealed class StartCheck : IAsyncDisposable
{
    private readonly ReplicaChecks _checks;
    private readonly ExpectedEnds _ends;
    private readonly ReturningGroups _groups;
    private readonly RegionDriver _driver;
    private readonly Func<RememberedStamps> _stamps;

    /// <param name="cluster">The region's cluster.</param>
    /// <param name="peerOf">Returns another region; null if no process of it is known.</param>
    /// <param name="skipLeaderEpochs">See <see cref="RegionCall.SkipLeaderEpochs"/>. Throws <see cref="IOException"/> if it fails.</param>
    /// <param name="hasEmptyDisk">A broker has no logs yet.</param>
    /// <param name="whole">The ledger with the tenants of all clusters.</param>
    public StartCheck(
        RegionId region,
        IControlLedger ledger,
        IHomeCluster cluster,
        Func<RegionId, IRegionPeer?> peerOf,
        Func<IReadOnlyList<Guid>, CancellationToken, Task> skipLeaderEpochs,
        Clock clock,
        ILogger logger,
        bool hasEmptyDisk,
        IControlLedger whole)
    {
        var machine = new RegionMachine(region, RegionDriver.MaxClusterCalls);
        _checks = new(machine, ledger.Image, cluster.HasStamps);
        _ends = new(machine, ledger.Image, _checks.IsHeld);
        _groups = new(machine, ledger.Image, _checks.IsHeld, hasEmptyDisk, () => whole.Image);
        var effects = new RegionEffects(ledger, clock)
        {
            Cluster = cluster, Mirrors = new PeerMirrors(peerOf), PeerOf = peerOf, SkipLeaderEpochs = skipLeaderEpochs, Logger = logger,
        };
        _stamps = () => ledger.Image.StampsOf(ledger.Image.ViewedCluster(region));
        _driver = new(machine, effects, clock);
    }

    /// <summary>Whether producers must wait for the topic with this id.</summary>
    public bool HoldsWrites(Guid topicId) => _checks.IsHeld(topicId);

    /// <summary>See <see cref="RememberedStamps.ReturnedMs"/>; null until the cluster's stamp is checked.</summary>
    public long? ReturnedMs() => _checks.AwaitsStamp ? null : _stamps().ReturnedMs;

    /// <inheritdoc cref="ReplicaChecks.IsUncompared"/>
    public bool IsUncompared(Guid topicId) => _checks.IsUncompared(topicId);

    /// <inheritdoc cref="ExpectedEnds.Of"/>
    public long ExpectedEnd(Guid topicId, int partition) => _ends.Of(topicId, partition);

    /// <inheritdoc cref="ReturningGroups.Awaits"/>
    public bool AwaitsOffsets(string topic) => _groups.Awaits(topic);

    /// <inheritdoc cref="LateMirrors.ImportableEnd"/>
    public long ImportableEnd(Guid topicId, int partition, string region) => _checks.Late.ImportableEnd(topicId, partition, region);

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
