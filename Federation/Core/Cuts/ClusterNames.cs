using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Cuts;

/// <summary>Finds the parts of a bundle by the names and ids that clusters and commit logs have. Pure.</summary>
internal static class ClusterNames
{
    /// <summary>Whether a topic with this name on the clusters belongs to the bundle.</summary>
    public static bool CoversOnCluster(this FederatedBundle bundle, string topic) =>
        QualifiedName.IsOf(topic, bundle.Tenant) && bundle.Covers(QualifiedName.Parse(topic).Name);

    /// <summary>Whether a group with this name on the clusters belongs to the bundle.</summary>
    public static bool HasIdOnCluster(this FederatedBundle bundle, string group) => group.StartsWith(QualifiedName.Of(bundle.Tenant, bundle.Prefix), StringComparison.Ordinal);

    /// <summary>The ids of the members that the home has created.</summary>
    public static HashSet<Guid> IdsOf(this FederationImage image, FederatedBundle bundle) => [.. image.MembersOf(bundle).Select(static member => member.HomeId).OfType<Guid>()];
}
