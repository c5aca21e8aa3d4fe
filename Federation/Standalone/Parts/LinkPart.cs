using Federation.Core.Health;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Federation.Mirror;
using Federation.Standalone.Regions;
using Kernel.Ids;

namespace Federation.Standalone.Parts;

/// <summary>The region's mirror link: sends records to other regions, and copies theirs.</summary>
internal sealed class LinkPart : IRegionPart
{
    private readonly MirrorNode _mirror;

    private LinkPart(MirrorNode mirror) => _mirror = mirror;

    /// <param name="reachesCluster">Whether this process can use the region's cluster.</param>
    public static async Task<LinkPart> StartAsync(
        RegionContext context, LinkRole role, Func<bool> reachesCluster, Action<string, long>? countLinkBytes,
        CancellationToken cancel) => new(
        await MirrorNode.StartAsync(
            OptionsOf(context, role) with { CanWork = reachesCluster, CountLinkBytes = countLinkBytes },
            cancel).ConfigureAwait(false));

    public static MirrorOptions OptionsOf(RegionContext context, LinkRole role) => new()
    {
        Region = context.Region,
        LinkBind = role.Listener.Bind,
        Cluster = context.Cluster,
        ClusterOf = name => context.Clusters.Find(name)?.Address,
        Secret = context.Federation.Secret,
        LinkOf = region => context.AddressesOf(region)?.Link,
        SecureListener = context.Federation.Tls is { } server ? server.Listen
            : role.Distance > TimeSpan.Zero ? new Up.Distance(role.Distance, context.Clock).Delay : null,
        SecureConnections = context.Federation.SecureConnections,
        View = context.Ledger,
        Leases = context.Leases,
        IsActive = () => context.IsActive,
        Node = context.Federation.Node,
        Execute = context.Ledger.ExecuteAsync,
        Logger = context.Logger("link"),
        Clock = context.Clock,
        Settings = new RoundTrip(context.Federation.MaxRoundTrip).Scale(new MirrorSettings { Compresses = role.Compresses }),
    };

    /// <summary>The region's mirrors of other regions' topics, in all its link processes.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Mirrors() => _mirror.RegionStatus();

    /// <inheritdoc cref="MirrorNode.RefreshAsync"/>
    public Task RefreshAsync() => _mirror.RefreshAsync();

    /// <summary>The bytes that were stored in these mirrors since the start, by source region.</summary>
    public IReadOnlyDictionary<RegionId, long> MirroredBytes() => _mirror.RegionBytes();

    /// <inheritdoc cref="MirrorNode.RegionFigures"/>
    public IReadOnlyDictionary<RegionId, Core.Links.LinkFigures> Figures() => _mirror.RegionFigures();

    /// <summary>Returns when the region has opened its mirror of the topic.</summary>
    public Task WaitUntilMirroredAsync(string clusterName, CancellationToken cancel) => _mirror.WaitUntilMirroredAsync(clusterName, cancel);

    public IReadOnlyList<Finding> Findings() => _mirror.Findings();

    public void WriteMetrics(TextWriter writer, string labels) => _mirror.WriteMetrics(writer, labels);

    public ValueTask DisposeAsync() => _mirror.DisposeAsync();
}
