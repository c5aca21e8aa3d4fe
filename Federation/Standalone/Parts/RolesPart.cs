using Federation.Clusters;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Regions;
using Federation.Standalone.Regions;
using Hosting;

namespace Federation.Standalone.Parts;

/// <summary>Claims the roles that other processes of the region run too, and runs the reconcilers and the monitors while this process is the region's active control node.</summary>
internal sealed class RolesPart : IRegionPart
{
    private readonly RegionContext _context;
    private readonly RoleClaims _claims;
    private readonly QuotaPart? _quotas;

    private volatile ClusterWorkers<ReconcilersPart>? _active;
    private volatile MonitorsPart? _monitors;
    private volatile TenantMovesPart? _moves;

    /// <param name="region">The region as this process reports it; null without the role control.</param>
    /// <param name="quotas">Has the allocator that this process uses while it is active.</param>
    /// <param name="reachesCluster">Whether this process can use one of the region's clusters.</param>
    public RolesPart(RegionContext context, LocalRegion? region, QuotaPart? quotas, Func<bool> reachesCluster)
    {
        (_context, _quotas) = (context, quotas);

        // The registry's start waits for the reconcilers and the mirrors, so these must not wait for the start.
        bool CanServe(string role) => reachesCluster() && (role is ActiveRoles.Control or ActiveRoles.Link || context.Federation.IsStarted());
        _claims = new(
            context.Region, context.NodeName, context.Ledger, CanServe, region is null ? null : clock => new Reconcilers(this, region, clock), context.Clock, context.Logger("control"),
            region is null ? null : () => _monitors = new(context, region, onStopped: () => _monitors = null));
    }

    public IReadOnlyList<Finding> Findings() =>
        [.. _active?.All.SelectMany(static cluster => cluster.Worker.Findings()) ?? [], .. _moves?.Findings() ?? [], .. _monitors?.Findings() ?? []];

    public void WriteMetrics(TextWriter writer, string labels)
    {
        if (_context.Options.Control is not null)
        {
            new MetricWriter(writer, labels).Write("federation_control_active", "gauge", "1 on the region's active control node, 0 on a standby.", _context.IsActive ? 1 : 0);
        }

        _monitors?.WriteMetrics(writer, labels);
    }

    public ValueTask DisposeAsync() => _claims.DisposeAsync();

    /// <summary>The reconcilers of all clusters. Two processes must not run them at the same time.</summary>
    private sealed class Reconcilers : IAsyncDisposable
    {
        private readonly RolesPart _part;
        private readonly LocalRegion _region;
        private readonly ClusterWorkers<ReconcilersPart> _clusters;
        private readonly TenantMovesPart _moves;

        /// <param name="clock">Refuses calls to the clusters after the lease has ended.</param>
        public Reconcilers(RolesPart part, LocalRegion region, Clock clock)
        {
            (_part, _region) = (part, region);
            part._active = _clusters = new(part._context.Clusters, cluster => new(part._context, cluster, region, clock));
            part._moves = _moves = new(part._context, region, clock);
            region.Activate(cluster => _clusters.Find(cluster)?.Topics);
            part._quotas?.RestartAllocator();
        }

        public async ValueTask DisposeAsync()
        {
            (_part._active, _part._moves) = (null, null);
            _region.Deactivate();
            await Task.WhenAll(_moves.DisposeAsync().AsTask(), _clusters.DisposeAsync().AsTask()).ConfigureAwait(false);
        }
    }
}
