using Federation.Clusters;
using Federation.Control.Bundles;
using Federation.Control.Clusters;
using Federation.Control.Regions;
using Federation.Control.Tenants.Removal;
using Federation.Control.Topics;
using Federation.Core.Health;
using Federation.Standalone.Regions;
using Hosting;

namespace Federation.Standalone.Parts;

/// <summary>Everything that applies the ledger to one cluster, or checks its mirrors. Only the region's active control node runs it.</summary>
internal sealed class ReconcilersPart : IRegionPart
{
    private readonly RegionContext _context;
    private readonly List<IAsyncDisposable> _running;
    private readonly PolicyMirrors _policies;

    /// <param name="whole">The context of the region.</param>
    /// <param name="clock">Refuses calls to the cluster after the lease has ended.</param>
    public ReconcilersPart(RegionContext whole, MemberCluster member, LocalRegion region, Clock clock)
    {
        _context = whole.For(member);
        var context = _context with { Federation = _context.Federation with { Clock = clock } };
        var (ledger, logger) = (context.Ledger, context.Logger("control"));
        var cluster = new ClusterAdmin(context.Cluster, clock);
        Topics = new(context.Region, ledger, cluster, logger);
        _policies = new(context.Region, ledger, whole.Federation.Control, cluster, logger);
        _running =
        [
            cluster,
            Topics,
            new HomeSettings(context.Region, ledger, cluster, logger),
            new BundleAdopter(context.Region, ledger, cluster, logger),
            _policies,
            new TenantSweeper(context.Region, ledger, context.Cluster, context.Logger("tenants"), clock, region.AwaitWritersAsync),
            new LoadNotes(member, ledger, whole.Clock, logger),
            new HomesPart(context),
            new VerificationPart(_context),
        ];
    }

    public TopicReconciler Topics { get; }

    public IReadOnlyList<Finding> Findings() =>
        _context.OnCluster(_running.OfType<IRegionPart>().SelectMany(static part => part.Findings()).Concat(_policies.Findings));

    public async ValueTask DisposeAsync() => await Disposal.ReverseAsync(_running).ConfigureAwait(false);
}
