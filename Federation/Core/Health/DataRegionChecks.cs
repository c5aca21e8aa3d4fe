using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Finds what tenants had stored in other regions before they got the policy data-regions.</summary>
internal static class DataRegionChecks
{
    /// <summary>The homes, mirrors and forks that the ledger knows.</summary>
    public static IEnumerable<Finding> Of(FederationImage image, TenantAccount account)
    {
        foreach (var region in image.Regions.Keys.Where(name => !DataRegions.Allow(account, name)).Select(name => new RegionId(name)))
        {
            foreach (var topic in image.TopicsOf(account.Id))
            {
                if (topic.HasReplicaIn(region))
                {
                    var what = topic switch
                    {
                        { IsSchemaLog: true } => "the schemas",
                        { IsCommitLog: true } => $"bundle {image.BundleOf(topic)?.Name}",
                        _ => $"topic {topic.Name}",
                    };
                    var replica = topic.Home == region ? "the home" : "a mirror";
                    yield return About(account, region, topic.ClusterName, $"{replica} of {what}", RemedyFor(image, topic, region));
                }

                foreach (var fork in topic.Forks.Where(fork => fork.Region == region && fork.State != ForkState.Discarded))
                {
                    if (fork.Ranges.Count > 0 && ForkRules.KeyOf(topic, fork) is var name)
                    {
                        var remedy = $"Keep its records with `fed moves reconcile {name}`. Then run `fed moves discard {name}`.";
                        yield return About(account, region, topic.ClusterName, $"the fork {name}", remedy);
                    }
                }
            }
        }
    }

    /// <summary>The topics that clients have created.</summary>
    /// <param name="present">The names of the topics on a cluster of the region.</param>
    public static IEnumerable<Finding> OfLocal(FederationImage image, RegionId region, IEnumerable<string> present) =>
        from name in RegionRemovalRules.AllLocalTopics(image, region, tenant: null, present)
        let topic = QualifiedName.Parse(name)
        let account = image.Tenants.Find(topic.Tenant)
        where !DataRegions.Allow(account, region.Name)
        let remedy = $"Give it a mirror with `fed topic alter {ArgumentsOf(name, "TOPIC")} --mirror {FirstOf(account)}`, and move its home."
        select About(account, region, name, $"topic {topic.Name}", remedy);

    private static Finding About(TenantAccount account, RegionId region, string clusterName, string what, string remedy) =>
        FindingKind.DataOutsideRegions.About(
            FindingSubject.Topic(clusterName),
            $"{region} has {what}, although tenant {account.Id} has the policy data-regions={DataRegions.Of(account)}",
            remedy).In(region);

    private static string FirstOf(TenantAccount? account) => TopicPolicy.RegionsIn(DataRegions.Of(account))[0];

    /// <summary>The next step. The finding names another one afterwards.</summary>
    private static string RemedyFor(FederationImage image, FederatedTopic topic, RegionId region)
    {
        var (bundle, to) = (image.BundleOf(topic), FirstOf(image.Tenants.Find(topic.Tenant.Name)));
        var (noun, arguments) = bundle is null ? ("topic", Arguments(topic)) : ("bundle", bundle.Arguments);
        if (topic.Home == region)
        {
            return topic.IsIn(new(to)) ? $"Run `fed {noun} move {arguments} --to {to}`, and then remove the mirror in {region}."
                : $"Run `fed {noun} alter {arguments} --mirror {to}`, and then move the home.";
        }

        if (ActiveActiveTopic.WholeOf(image, topic.Tenant, topic.Name) is { } whole
            && image.ActiveActive[QualifiedName.Of(topic.Tenant, whole)].Regions.Contains(region))
        {
            return $"Run `fed topic remove-region {whole} --tenant {topic.Tenant} --region {region}`, and then remove the mirror.";
        }

        return bundle is null ? $"Run `fed mirror remove {arguments} --region {region}`."
            : $"Run `fed bundle alter {arguments} --remove-mirror {region}`.";
    }
}
