using Federation.Clusters;
using Federation.Control.Regions;
using Federation.Control.TenantMoves;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.TenantMoves;
using Federation.Mirror;
using Federation.Standalone.Regions;
using Hosting;

namespace Federation.Standalone.Parts;

/// <summary>Moves tenants between the region's clusters. Only the region's active control node runs it.</summary>
internal sealed class TenantMovesPart : IRegionPart
{
    private readonly TenantMoveHost _host;

    /// <param name="clock">Refuses calls to the clusters after the lease has ended.</param>
    public TenantMovesPart(RegionContext context, LocalRegion region, Clock clock)
    {
        var (federation, logger) = (context.Federation, context.Logger("tenant-moves"));
        async Task<IClusterMirror> StartAsync(string name, MemberCluster from, MemberCluster to) => new Running(
            await ClusterMirror.StartAsync(new(name, context.Region, from.Address, to.Address) { Secret = federation.Secret, Clock = clock, Logger = logger }).ConfigureAwait(false));

        _host = new(region, context.Ledger, other => other == context.Region ? region : federation.Peers.Find(other), StartAsync, federation.Secret, clock, logger);
    }

    public IReadOnlyList<Finding> Findings() => [.. _host.Findings()];

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    private sealed class Running(ClusterMirror mirror) : IClusterMirror
    {
        private TenantCall.CopyTopics? _last;

        public IReadOnlyList<PartitionMirrorStatus> Follow(IReadOnlyList<FederatedTopic> topics)
        {
            mirror.SetTopics(topics);
            return mirror.Status();
        }

        public IReadOnlyList<PartitionMirrorStatus> Follow(TenantCall.CopyTopics copy)
        {
            if (!ReferenceEquals(copy.Topics, _last?.Topics) || copy.Attached.Count + _last.Attached.Count > 0)
            {
                mirror.SetTopics(_last = copy);
            }

            return mirror.Status();
        }

        public ValueTask DisposeAsync() => mirror.DisposeAsync();
    }
}
