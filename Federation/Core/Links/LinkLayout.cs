using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Core.Links;

/// <summary>
/// Says which route each mirrored partition takes. It depends on the regions' link processes and on the tenants' clusters, and stays the same object while only other parts of
/// the ledger change. Immutable. Pure.
/// </summary>
public sealed class LinkLayout
{
    /// <summary>The layout of an empty ledger.</summary>
    public static readonly LinkLayout Empty = new(FederationImage.Empty);

    private readonly FederationImage _image;
    private readonly Dictionary<string, ImmutableArray<string>> _processes;

    private LinkLayout(FederationImage image)
    {
        _image = image;
        _processes = image.LinkProcesses.Keys.ToDictionary(static region => region, region => LinkRules.SharersOf(image, region), StringComparer.Ordinal);
    }

    /// <summary>The layout of an image: this one if nothing has changed that it depends on.</summary>
    public LinkLayout Follow(FederationImage image) => Describes(image) ? this : new(image);

    /// <summary>Whether <see cref="Follow"/> would return this layout.</summary>
    public bool Describes(FederationImage image) =>
        ReferenceEquals(image.LinkProcesses, _image.LinkProcesses) && ReferenceEquals(image.Nodes, _image.Nodes) && ReferenceEquals(image.Placements, _image.Placements)
        && ReferenceEquals(image.MovedTenants, _image.MovedTenants);

    /// <summary>The processes that share a region's mirrors. Empty if its active control node does all the work.</summary>
    public ImmutableArray<string> ProcessesOf(RegionId region) => _processes.GetValueOrDefault(region.Name, []);

    /// <summary>The process that sends or receives each partition in a region; null if its active control node does.</summary>
    public string[]? OwnersOf(RegionId region, FederatedTopic topic) =>
        ProcessesOf(region) is { IsEmpty: false } processes ? PartitionOwners.Of($"{region}/{topic.ClusterName}", topic.Partitions, processes) : null;

    /// <summary>The partitions that take a route, if the topic is mirrored between its regions.</summary>
    public PartitionShare ShareOf(LinkRoute route, FederatedTopic topic)
    {
        // While a tenant switches to another cluster, its mirrors must stand still, so that their copies can reach them.
        if (!route.Serves(_image, topic.Tenant) || _image.IsHeld(route.Destination.Region, topic.Tenant))
        {
            return PartitionShare.None;
        }

        var (senders, receivers) = (OwnersOf(route.Source.Region, topic), OwnersOf(route.Destination.Region, topic));
        bool Takes(int partition) =>
            (senders is null || senders[partition] == route.Source.Process) && (receivers is null || receivers[partition] == route.Destination.Process);
        return senders is null && receivers is null ? default : new([.. Enumerable.Range(0, topic.Partitions).Select(Takes)]);
    }

    /// <summary>The routes on which a process may receive records.</summary>
    /// <param name="isActive">Whether the process is its region's active control node.</param>
    /// <param name="sources">The tenants with mirrors in the region, each with the homes of these topics.</param>
    public HashSet<LinkRoute> RoutesTo(RegionId region, string process, bool isActive, IEnumerable<(TenantId Tenant, RegionId Region)> sources) =>
        !(ProcessesOf(region) is { IsEmpty: false } processes ? processes.Contains(process) : isActive) ? [] :
        [
            .. ClusterPairs(region, process, sources).SelectMany(pair =>
                ProcessesOf(pair.Source.Region).DefaultIfEmpty("").Select(sender => pair with { Source = pair.Source with { Process = sender } })),
        ];

    /// <summary>The pairs of clusters whose committed offsets a process copies. Any process of the other region sends them.</summary>
    /// <param name="isActive">Whether the process is its region's active control node.</param>
    /// <param name="sources">The tenants with topics in the region, each with the other regions that have these topics.</param>
    public HashSet<LinkRoute> OffsetRoutesTo(RegionId region, string process, bool isActive, IEnumerable<(TenantId Tenant, RegionId Region)> sources) =>
    [
        .. ClusterPairs(region, process, sources).Where(pair => ProcessesOf(region) is { IsEmpty: false } processes
            ? PartitionOwners.Of($"{pair.Source.Cluster}/{pair.Destination.Cluster}", 1, processes)[0] == process
            : isActive),
    ];

    private IEnumerable<LinkRoute> ClusterPairs(RegionId region, string process, IEnumerable<(TenantId Tenant, RegionId Region)> sources) => sources
        .Select(source => new LinkRoute(
            new(source.Region, _image.PlacementOf(source.Region, source.Tenant.Name)), new(region, _image.PlacementOf(region, source.Tenant.Name), process)))
        .Distinct();
}
