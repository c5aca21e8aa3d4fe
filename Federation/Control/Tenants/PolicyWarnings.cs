using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>Tells the operator what a new rule about regions means for the topics that exist.</summary>
internal static class PolicyWarnings
{
    private const int MaxNames = 20;

    /// <param name="set">A command that the ledger has accepted.</param>
    public static async Task<string[]> FindAsync(ControlNode control, FederationCommand.SetPolicy set, CancellationToken cancel)
    {
        var image = control.Tenants.Ledger.Image;
        if (set.Rules is { Mirrors: null or "", DataRegions: null } || image.Tenants.Find(set.Tenant) is not { } account)
        {
            return [];
        }

        var list = await control.LocalTopics.ListAsync(set.Tenant, cancel).ConfigureAwait(false);
        return
        [
            .. set.Rules.DataRegions is null ? [] : OfDataRegions(image, account, list.Local!),
            .. set.Rules.Mirrors is null or "" ? [] : OfMirrors(image, account, set, list.Local!),
            .. list.Unreachable!.Select(static one => $"{one.Region} does not answer, so the topics of its clients are not listed"),
        ];
    }

    private static IEnumerable<string> OfDataRegions(FederationImage image, TenantAccount account, LocalTopicResource[] local) => local
        .GroupBy(static topic => topic.Region, static topic => QualifiedName.Of(topic.Tenant, topic.Name))
        .SelectMany(names => DataRegionChecks.OfLocal(image, new(names.Key), names))
        .Concat(DataRegionChecks.Of(image, account))
        .Select(static finding => $"{finding.Evidence}. {finding.Remedy}");

    private static IEnumerable<string> OfMirrors(
        FederationImage image, TenantAccount account, FederationCommand.SetPolicy set, LocalTopicResource[] local)
    {
        var (tenant, regions) = (set.Tenant, TopicPolicy.RegionsIn(set.Rules.Mirrors));
        var adopted = local.Where(topic => MirrorPolicy.AdoptionOf(image, new(topic.Region), $"{tenant}.{topic.Name}", 1) is not null);
        if (Names(adopted.Select(static topic => topic.Name)) is { } ofClients)
        {
            yield return $"the topics that clients have created get the mirrors too, or `fed status` says why not: {ofClients}";
        }

        var lacking = image.TopicsOf(account.Id).Where(topic => !topic.IsCommitLog
            && MirrorPolicy.RegionsOf(image, tenant, topic.Name).Any(region => !topic.IsIn(new(region))));
        if (Names(lacking.Select(static topic => topic.Name)) is { } ofOperators)
        {
            yield return $"these topics lack such a mirror until you add it with `fed topic alter` or `fed bundle alter`: {ofOperators}";
        }

        foreach (var region in regions.Where(region => !account.Regions.IsEmpty && !account.Regions.Contains(region)))
        {
            yield return PlacementWarnings.Describe(account, region);
        }

        if (regions is [var only] && account.WhyRefused(new(only)) is null)
        {
            yield return $"topics that are created in {only} get no mirror, unless the rule names a second region";
        }

        string? Names(IEnumerable<string> topics)
        {
            var names = topics.Where(name => set.Topic.Length == 0 || name == set.Topic).Distinct().ToList();
            var more = names.Count > MaxNames ? $" and {names.Count - MaxNames} more" : "";
            return names.Count == 0 ? null : string.Join(", ", names.Take(MaxNames)) + more;
        }
    }
}
