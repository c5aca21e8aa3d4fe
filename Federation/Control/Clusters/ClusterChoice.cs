using Federation.Clusters;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Clusters;

namespace Federation.Control.Clusters;

/// <summary>Finds the cluster of this region that a request is about.</summary>
internal static class ClusterChoice
{
    /// <summary>The named cluster, else the tenant's, else the default one. Throws <see cref="RefusedException"/> if this region does not have it.</summary>
    /// <param name="tenant">The tenant that the request is about; null for none.</param>
    public static MemberCluster Choose(this MemberClusters clusters, RegionHttpOptions options, string? name, string? tenant)
    {
        var image = options.Control.Tenants.Ledger.Image;
        var own = tenant is null ? null : clusters.Of(tenant);
        var named = name is null ? null : clusters.Find(name) ?? throw RefusedException.NotFound(image.FindCluster(name) is { } other
            ? $"cluster {name} is in region {other.Region}: use the address of that region, with --url"
            : ClusterRules.Unknown(image, name));
        return named is not null && own is not null && named.Name != own.Name ? throw RefusedException.Invalid($"tenant {tenant} is on cluster {own.Name}, not on {named.Name}")
            : named ?? own ?? clusters.Default;
    }
}
