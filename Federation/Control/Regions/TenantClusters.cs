using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Regions;

/// <summary>Finds the clusters that a request about tenants has to ask, so that it does not depend on the others.</summary>
internal static class TenantClusters
{
    /// <summary>The names of a region's clusters, or only that of a tenant's.</summary>
    /// <param name="tenant">Null for all tenants.</param>
    public static IEnumerable<string> ClustersFor(this FederationImage image, RegionId region, string? tenant) =>
        tenant is null ? image.ClustersOf(region).Select(static cluster => cluster.Name) : [image.PlacementOf(region, tenant)];

    /// <summary>A problem of one cluster. It names the cluster if the region has several.</summary>
    public static string About(this FederationImage image, RegionId region, string cluster, string problem) =>
        image.HasSeveralClusters(region) ? $"cluster {cluster}: {problem}" : problem;
}
