using Federation.Clusters;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Quorum;
using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>
/// Renews the lease of each of the region's clusters for topics with automatic failover. On the leader of the control quorum, also gives such topics another home when their cluster is lost.
/// Standbys run this too: the lease would end before one of them could take over.
/// </summary>
internal sealed class LeasePart : IRegionPart
{
    private readonly RegionContext _context;
    private readonly ClusterWorkers<RegionLease> _leases;
    private readonly AutomaticFailover? _failover;

    public LeasePart(RegionContext context)
    {
        var (ledger, clock, logger) = (context.Ledger, context.Clock, context.Logger("homes"));
        _context = context;
        _leases = new(context.Clusters, cluster => new(
            context.Region,
            ledger.For(cluster),
            new LeasedGateways(cluster, ledger.For(cluster), new(cluster.Address, clock, context.Federation.Secret), context.Leases, clock),
            context.Federation.Peers.Find,
            clock,
            context.For(cluster).Logger("homes")));
        if (ledger is QuorumLedger quorum)
        {
            _failover = new(ledger, () => quorum.LeadingEpoch, context.Federation.Control.Moves, clock, logger);
        }
    }

    public IReadOnlyList<Finding> Findings() =>
    [
        .. _leases.All.SelectMany(one => one.Worker.Trouble is not { } reason ? [] : _context.For(one.Cluster).OnCluster(
            [FindingKind.LeaseEnded.About(FindingSubject.OwnRegion, $"no writes are accepted for topics with automatic failover: {reason}")])),
        .. (_failover?.Troubles ?? []).Select(static refusal => FindingKind.FailoverRefused.About(FindingSubject.Control, refusal)),
    ];

    public async ValueTask DisposeAsync()
    {
        if (_failover is not null)
        {
            await _failover.DisposeAsync().ConfigureAwait(false);
        }

        await _leases.DisposeAsync().ConfigureAwait(false);
    }
}
