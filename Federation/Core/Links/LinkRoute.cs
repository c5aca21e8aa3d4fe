using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Links;

/// <summary>One end of a <see cref="LinkRoute"/>.</summary>
/// <param name="Process">The link process. It has no meaning while the region's processes do not share its mirrors.</param>
public readonly record struct LinkEnd(RegionId Region, string Cluster, string Process = "")
{
    /// <summary>The cluster that has the region's name.</summary>
    public static LinkEnd FirstClusterOf(RegionId region) => new(region, region.Name);

    /// <summary>An end as messages name it. An empty name means the region's first cluster.</summary>
    public static LinkEnd Of(RegionId region, string cluster, string process = "") => new(region, cluster.Length > 0 ? cluster : region.Name, process);

    /// <summary>The cluster and the process, as far as they differ from the region.</summary>
    public override string ToString() =>
        $"{Region}{(Cluster == Region.Name ? "" : $", cluster {Cluster}")}{(Process.Length == 0 || Process == Region.Name ? "" : $", process {Process}")}";
}

/// <summary>
/// The way that mirrored partitions take from one region to another. Each route has a stream with credits, and connections to its clusters, of its own. So a cluster or
/// process that hangs delays only its routes.
/// </summary>
public sealed record LinkRoute(LinkEnd Source, LinkEnd Destination)
{
    /// <summary>The stream fills no mirrors. The destination reads ranges of replicas and forks on it.</summary>
    internal bool ReadsRanges { get; init; }

    /// <summary>Whether a tenant lives on the clusters at both ends.</summary>
    public bool Serves(FederationImage image, TenantId tenant) =>
        image.PlacementOf(Source.Region, tenant.Name) == Source.Cluster && image.PlacementOf(Destination.Region, tenant.Name) == Destination.Cluster;
}
