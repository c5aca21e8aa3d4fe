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
        where present.TryGetValue(deleted.Name, out var id) && id == deleted.Id && !after.Leaving.ContainsKey(deleted.Name)
        let successor = after.Topics.GetValueOrDefault(deleted.Name)

        // A mirror or a new topic that needs the name has its own finding, and an operator may have taken the topic over.
        where successor is null || (successor.HomeId is { } newer && newer != deleted.Id && !successor.Mirrors.Contains(region))
        let tenant = QualifiedName.Parse(deleted.Name).Tenant

        // An imported cluster keeps the topics of a deleted tenant, and can be imported again.
        where before.Holds(tenant) && !after.ClustersOf(region).Any(cluster => cluster.Owner == tenant)
        select FindingKind.TopicReturned.About(
            FindingSubject.Topic(deleted.Name),
            $"{deleted.Name} was deleted in all regions, but {region} has it again: an old disk may have brought it back",
            successor is null ? null : $"Save new records with a consumer at the brokers of {region}, "
                + "and delete the topic on that cluster alone. `fed topic delete` would delete the newer topic with its name.");
}
