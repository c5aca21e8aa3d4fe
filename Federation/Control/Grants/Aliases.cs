using Federation.Control.Groups;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Grants;

/// <summary>Resolves the names of topics in operators' requests, which may be aliases of shared topics. Pure.</summary>
internal static class Aliases
{
    /// <summary>The name on the clusters of the topic that a tenant reads by this name.</summary>
    public static string Resolve(FederationImage image, string tenant, string name) =>
        image.AttachedAs(tenant, name)?.ClusterName ?? QualifiedName.Of(tenant, name);

    /// <summary>Whether the name is an alias whose topic the tenant does not have in a region, although its cluster may.</summary>
    public static bool IsAbsent(FederationImage image, string tenant, string name, RegionId region) =>
        image.AttachedAs(tenant, name) is { } grant && !image.Serves(grant, region);

    /// <summary>Throws <see cref="RefusedException"/> if the name is an alias.</summary>
    public static void CheckOwn(FederationImage image, string tenant, string name)
    {
        if (image.AttachedAs(tenant, name) is { } grant)
        {
            throw RefusedException.Forbidden(
                $"{name} is the shared topic {GrantResources.SourceOf(grant)}, which {tenant} can only read. "
                + $"`fed topic detach {name} --tenant {tenant}` removes the name");
        }
    }
}
