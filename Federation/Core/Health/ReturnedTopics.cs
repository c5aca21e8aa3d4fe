using Federation.Core.Clusters;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>Finds deleted topics that a cluster has again. Producers may have written to them since, so an operator decides.</summary>
internal static class ReturnedTopics
{
    /// <param name="before">The ledger before the cluster was asked.</param>
    /// <param name="present">The ids of the cluster's topics, by name.</param>
    public static IEnumerable<Finding> Of(
        RegionId region, FederationImage before, IReadOnlyDictionary<string, Guid> present, FederationImage after) =>
        from deleted in before.DeletedTopics

        // A new topic with the name has its own finding.
        where present.TryGetValue(deleted.Name, out var id) && id == deleted.Id
            && !after.Topics.ContainsKey(deleted.Name) && !after.Leaving.ContainsKey(deleted.Name)
        let tenant = QualifiedName.Parse(deleted.Name).Tenant

        // An imported cluster keeps the topics of a deleted tenant, and can be imported again.
        where before.Holds(tenant) && !after.ClustersOf(region).Any(cluster => cluster.Owner == tenant)
        select FindingKind.TopicReturned.About(
            FindingSubject.Topic(deleted.Name),
            $"{deleted.Name} was deleted in all regions, but {region} has it again: an old disk may have brought it back");
}
