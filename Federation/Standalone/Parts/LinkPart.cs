using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Mirror;
using Federation.Standalone.Regions;
using Kernel.Ids;

namespace Federation.Standalone.Parts;

/// <summary>The region's mirror link: sends records to other regions, and copies theirs.</summary>
internal sealed class LinkPart : IRegionPart
{
    private readonly MirrorNode _mirror;
    private readonly string _region;
    private readonly IFederationView _ledger;

    private LinkPart(MirrorNode mirror, string region, IFederationView ledger)
    {
        _mirror = mirror;
        _region = region;
        _ledger = ledger;
    }

    public static async Task<LinkPart> StartAsync(RegionContext context, LinkRole role, CancellationToken cancel) => new(
        await MirrorNode.StartAsync(
            new MirrorOptions
            {
                Region = context.Region,
                LinkBind = role.Listener.Bind,
                Cluster = context.Cluster,
                Secret = context.Federation.Secret,
                LinkOf = region => context.AddressesOf(region)?.Link,
                SecureListener = context.Federation.Tls is { } server ? server.Listen : null,
                SecureConnections = context.Federation.SecureConnections,
                View = context.Ledger,
                IsActive = () => context.IsActive,
                Logger = context.Logger("link"),
                Clock = context.Clock,
            },
            cancel).ConfigureAwait(false),
        context.Region.Name,
        context.Ledger);

    /// <summary>The region's mirrors of other regions' topics.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Mirrors() => [.. _mirror.Status().Where(status => status.Region == _region)];

    /// <summary>The bytes that were stored in these mirrors since the start, by source region.</summary>
    public Dictionary<RegionId, long> MirroredBytes() => _mirror.Mirrored().ToDictionary(static source => source.Key, static source => source.Value.Bytes);

    /// <summary>Returns when the region has opened its mirror of the topic.</summary>
    public Task WaitUntilMirroredAsync(string clusterName, CancellationToken cancel) => _mirror.WaitUntilMirroredAsync(clusterName, cancel);

    public IReadOnlyList<Finding> Findings() => [.. MirrorChecks.Of(Mirrors(), _ledger.Image)];

    public void WriteMetrics(TextWriter writer, string labels) => _mirror.WriteMetrics(writer, labels);

    public ValueTask DisposeAsync() => _mirror.DisposeAsync();
}
