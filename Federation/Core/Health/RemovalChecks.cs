using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Finds the removals of mirrors, tenants and regions that have begun and not ended.</summary>
public static class RemovalChecks
{
    /// <summary>What the ledger waits for in a region. While the region answers and reports no obstacle, its deletions are only notices.</summary>
    /// <param name="reported">The region's own findings; null if it does not answer.</param>
    public static IEnumerable<Finding> Of(RegionId region, FederationImage image, IReadOnlyList<Finding>? reported)
    {
        if (RegionRemovalRules.RemovedWith(image, region).Count() is > 0 and var mirrors)
        {
            yield return FindingKind.RegionRemovalUnfinished.About(
                FindingSubject.OwnRegion,
                $"the removal of {region} has taken {Count(mirrors, "mirror")} from it, but the region still belongs to the federation",
                $"Finish the removal with `fed region remove {region}`, which says what prevents it. Or undo it with `fed region add {region}`, which adds the mirrors again.");
        }

        var isExplained = reported?.Any(static finding => finding.Code == FindingKind.MirrorRemovalWaiting.Code) == true;
        foreach (var topic in image.Topics.Values.Where(topic => !isExplained && topic.FormerMirrorIn(region)?.HasReplica() == true))
        {
            yield return Waiting(FindingKind.MirrorRemovalWaiting, FindingSubject.Topic(topic.ClusterName), $"its removed mirror of {topic.ClusterName}");
        }

        foreach (var account in image.Tenants.Tenants.Values.Where(account => account.IsSweepDue(region)))
        {
            var whose = account.State == TenantState.Deleted ? "the deleted" : "an earlier";
            yield return Waiting(FindingKind.TenantRemovalWaiting, FindingSubject.Tenant(account.Id.Name), $"the topics and groups of {whose} tenant {account.Id}");
        }

        Finding Waiting(FindingKind kind, FindingSubject subject, string what) => reported is null
            ? kind.About(
                subject,
                $"{region} does not answer, and has not deleted {what}",
                $"Start {region} or repair its network: it then continues by itself. If it is lost for good, see `fed region remove {region} --accept-loss --dry-run`.")
            : kind.About(
                subject,
                $"{ClusterFindings.PlaceOf(image, region, new(subject.Split().Tenant!))} has not deleted {what} yet",
                $"Wait. If this stays, start all brokers and processes of {region}: its log has the reason.")
                with { Severity = Severity.Notice };
    }

    /// <summary>
    /// The topics that clients have created in a region which their tenant may no longer use. They are notices, because an operator may have accepted their loss.
    /// </summary>
    /// <param name="before">The ledger before the cluster was asked. A topic that it or <paramref name="after"/> knows is not judged.</param>
    /// <param name="present">The names of the cluster's topics.</param>
    public static IEnumerable<Finding> OfStranded(RegionId region, FederationImage before, IEnumerable<string> present, FederationImage after) =>
        from name in RegionRemovalRules.AllLocalTopics(after, region, null, RegionRemovalRules.AllLocalTopics(before, region, null, present))
            .Except(before.Leftovers.Where(left => left.Region == region).Select(static left => left.Name))
        let tenant = QualifiedName.Parse(name).Tenant
        where after.Tenants.Find(tenant) is { State: not TenantState.Deleted, Regions: { IsEmpty: false } regions } && !regions.Contains(region.Name)
        select FindingKind.RegionRemovalUnfinished.About(
            FindingSubject.Topic(name),
            $"{region} has the only copy of {name}, and no client can read it, because tenant {tenant} may no longer use {region}",
            $"Let its clients connect with `fed tenant add-region {tenant} --region {region}`. Before you remove the region again, {RegionRemovalRules.HowToClear(name, region)}.")
            with { Severity = Severity.Notice };

    /// <summary>The finding for a removed mirror that its region does not delete.</summary>
    public static Finding OfKept(RegionId region, string clusterName, string why, FederationImage image) => FindingKind.MirrorRemovalWaiting.About(
        FindingSubject.Topic(clusterName),
        $"the removed mirror of {clusterName} is not deleted yet: {why}",
        image.Topics.GetValueOrDefault(clusterName) is not { } topic ? null
            : topic.ForkInPlace(region) is { } fork ? $"Save the records of the fork {fork.Topic}, and then discard it."
            : $"Start {topic.Home} and the topic's other mirrors. {region} then deletes the mirror by itself. If {topic.Home} is lost, add the mirror again with "
                + $"`fed topic alter {Arguments(topic)} --mirror {region}`, and run `fed failover --region {topic.Home}`.");
}
