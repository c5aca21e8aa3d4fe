using Federation.Control.Moves;
using Federation.Control.Quorum;
using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>
/// Renews the region's lease for topics with automatic failover. On the leader of the control quorum, also gives such topics another home when their region is lost.
/// Standbys run this too: the lease would end before one of them could take over.
/// </summary>
internal sealed class LeasePart : IRegionPart
{
    private readonly RegionLease _lease;
    private readonly AutomaticFailover? _failover;

    public LeasePart(RegionContext context)
    {
        var (ledger, clock, logger) = (context.Ledger, context.Clock, context.Logger("homes"));
        _lease = new(context.Region, ledger, new LeasedBrokers(context.Cluster, clock, context.Federation.Secret), clock, logger);
        if (ledger is QuorumLedger quorum)
        {
            _failover = new(ledger, () => quorum.LeadingEpoch, context.Federation.Control.Moves, clock, logger);
        }
    }

    public IReadOnlyList<Finding> Findings() =>
    [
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
    }
}
