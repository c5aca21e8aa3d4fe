using Federation.Control.Moves;
using Federation.Core.Health;
using Federation.Mirror;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>Makes the region's cluster the home or a mirror of each topic, according to the ledger. Only the region's active control node runs it.</summary>
internal sealed class HomesPart : IRegionPart
{
    private readonly RegionContext _context;
    private readonly LinkReads? _link;
    private readonly HomeReconciler _reconciler;
    private readonly ForkSettler _forks;
    private readonly SkippedRecordsReader _skipped;

    public HomesPart(RegionContext context)
    {
        _context = context;
        var (region, ledger, clock, logger) = (context.Region, context.Ledger, context.Clock, context.Logger("homes"));
        _link = context.Options.Link is { } role ? new(LinkPart.OptionsOf(context, role), context.ClusterName) : null;
        var cluster = new KafkaHomeCluster(context.Cluster, clock, context.Federation.Secret)
        {
            Link = _link is null ? null : _link.ReadAsync,
            HasStamps = context.Federation.HasStamps,
            ListUnmirrored = (sinceMs, cancel) =>
                context.Federation.Control.Inventory.ListSinceAsync(region, context.ClusterName, sinceMs, cancel),
        };
        _reconciler = new(region, ledger, cluster, clock, logger, context.Federation.Peers.Find);
        _forks = new(region, ledger, cluster, context.Federation.Peers.Find, clock, logger);
        _skipped = new(region, ledger, cluster, clock, logger);
    }

    public IReadOnlyList<Finding> Findings() =>
    [
        .. _reconciler.Troubles.Select(static topic => FindingKind.HomeChangeStuck.About(FindingSubject.Topic(topic.Key), $"home of {topic.Key}: {topic.Value}")),
        .. _reconciler.MissingMirrors.Select(static topic => FindingKind.MirrorRefused.About(
            FindingSubject.Topic(topic.Key), $"mirror of {topic.Key}: {topic.Value}", "Remove this reason. The region then creates the mirror by itself.")),
        .. _reconciler.KeptMirrors.Select(topic => RemovalChecks.OfKept(_context.Region, topic.Key, topic.Value, _context.Ledger.Image)),
        .. _reconciler.KeptLeftovers.Select(static topic => FindingKind.TopicRemovalStuck.About(FindingSubject.Topic(topic.Key), $"deleted topic {topic.Key}: {topic.Value}")),
        .. _forks.Trouble is { } fork ? [FindingKind.ForkStuck.About(FindingSubject.OwnRegion, fork)] : Array.Empty<Finding>(),
    ];

    public async ValueTask DisposeAsync()
    {
        await _skipped.DisposeAsync().ConfigureAwait(false);
        await _forks.DisposeAsync().ConfigureAwait(false);
        await _reconciler.DisposeAsync().ConfigureAwait(false);
        _link?.Dispose();
    }
}
