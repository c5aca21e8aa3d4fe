using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Core.Tenancy.Policies;

/// <summary>The policy mirrors: each new topic of the tenant gets mirrors in some regions. Pure.</summary>
internal static class MirrorPolicy
{
    /// <summary>The topic that an onboarding creates in each region, and deletes at once.</summary>
    public const string CheckTopic = "onboarding-check";

    public static bool IsSet(TenantAccount account) => account.Policies.Values.Any(static policy => policy.Mirrors is { Length: > 0 });

    /// <summary>The regions that the rule names, without those that have left the federation since.</summary>
    /// <param name="topic">Null for the rule of the whole tenant.</param>
    public static IEnumerable<string> RegionsOf(FederationImage image, string tenant, string? topic) =>
        TopicPolicy.RegionsIn(image.Tenants.Find(tenant)?.PolicyOf(topic).Mirrors).Where(image.Regions.ContainsKey);

    /// <summary>Adds the mirrors to a command that creates topics. Returns other commands unchanged.</summary>
    public static FederationCommand Complete(FederationImage image, FederationCommand command)
    {
        return command switch
        {
            FederationCommand.CreateTopic topic when Covers(image, topic.Tenant, topic.Name) =>
                topic with { Mirrors = With(topic.Mirrors, topic.Tenant, topic.Name, [topic.Home]) },
            FederationCommand.JoinRegions topic => topic with { Mirrors = With(topic.Mirrors, topic.Tenant, topic.Name, topic.Regions) },
            FederationCommand.CreateBundle bundle => bundle with { Mirrors = With(bundle.Mirrors, bundle.Tenant, null, [bundle.Home]) },
            _ => command,
        };

        IReadOnlyList<string> With(IReadOnlyList<string> mirrors, string tenant, string? topic, IEnumerable<string> homes) =>
            [.. mirrors, .. RegionsOf(image, tenant, topic).Except(mirrors).Except(homes)];
    }

    /// <summary>The command that mirrors a topic which a client has created; null if the rule asks for no mirror of it.</summary>
    public static FederationCommand.CreateTopic? AdoptionOf(FederationImage image, RegionId region, string clusterName, int partitions)
    {
        var (tenant, name) = QualifiedName.Parse(clusterName);
        var isInternal = name == CheckTopic || TopicFork.IsNameOfFork(name) || TenantNames.IsKafkasOwn(name);
        string[] mirrors = [.. RegionsOf(image, tenant, name).Except([region.Name])];
        return isInternal || mirrors.Length == 0 || !Covers(image, tenant, name) ? null
            : new(tenant, name, partitions, region.Name, mirrors, new Dictionary<string, string>()) { ClientsMayDelete = true };
    }

    /// <summary>Why a tenant cannot leave a region; null for other commands, and if it can.</summary>
    public static string? WhyRefused(FederationImage image, FederationCommand command) =>
        command is FederationCommand.RemoveTenantRegion remove && RegionsOf(image, remove.Tenant, null).Contains(remove.Region)
            ? $"new topics of {remove.Tenant} get mirrors in {remove.Region}: first change its policy {TopicPolicy.MirrorsRule}"
            : null;

    /// <summary>Bundles choose the mirrors of their topics, and schema registries those of their logs.</summary>
    private static bool Covers(FederationImage image, string tenant, string topic) =>
        topic != FederatedTopic.SchemaLogName && !FederatedBundle.IsLog(topic) && image.BundleOfTopic(tenant, topic) is null;
}
