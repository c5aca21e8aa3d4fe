using Federation.Control.Moves;
using Federation.Control.Quorum;
using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>
/// Makes the region's cluster the home or a mirror of each topic, according to the ledger, and renews the region's lease for topics with automatic failover. On the
/// leader of the control quorum, also gives such topics another home when their region is lost.
/// </summary>
internal sealed class HomesPart : IRegionPart
{
    private readonly HomeReconciler _reconciler;
    private readonly ForkSettler _forks;
    private readonly SkippedRecordsReader _skipped;
    private readonly RegionLease _lease;
    private readonly AutomaticFailover? _failover;

    public HomesPart(RegionContext context)
    {
        var (region, ledger, clock, logger) = (context.Region, context.Ledger, context.Clock, context.Logger("homes"));
        var cluster = new KafkaHomeCluster(context.Options.Cluster, clock, context.Federation.Secret);
        _reconciler = new(region, ledger, cluster, clock, logger, context.Federation.Peers.Find);
        _forks = new(region, ledger, cluster, context.Federation.Peers.Find, clock, logger);
        _skipped = new(region, ledger, cluster, clock, logger);
        _lease = new(region, ledger, new LeasedBrokers(context.Options.Cluster, clock, context.Federation.Secret), clock, logger);
        if (ledger is QuorumLedger quorum)
        {
            _failover = new(ledger, () => quorum.LeadingEpoch, context.Federation.Control.Moves, clock, logger);
        }
    }

    public IReadOnlyList<Finding> Findings() =>
    [
        .. _reconciler.Troubles.Select(static topic => FindingKind.HomeChangeStuck.About(FindingSubject.Topic(topic.Key), $"home of {topic.Key}: {topic.Value}")),
        .. _forks.Trouble is { } fork ? [FindingKind.ForkStuck.About(FindingSubject.OwnRegion, fork)] : Array.Empty<Finding>(),
        .. _lease.Trouble is { } reason
            ? [FindingKind.LeaseEnded.About(FindingSubject.OwnRegion, $"no writes are accepted for topics with automatic failover: {reason}")]
            : Array.Empty<Finding>(),
        .. (_failover?.Troubles ?? []).Select(static refusal => FindingKind.FailoverRefused.About(FindingSubject.Control, refusal)),
    ];

    public async ValueTask DisposeAsync()
    {
        if (_failover is not null)
        {
            await _failover.DisposeAsync().ConfigureAwait(false);
        }

        await _lease.DisposeAsync().ConfigureAwait(false);
        await _skipped.DisposeAsync().ConfigureAwait(false);
        await _forks.DisposeAsync().ConfigureAwait(false);
        await _reconciler.DisposeAsync().ConfigureAwait(false);
    }
}
