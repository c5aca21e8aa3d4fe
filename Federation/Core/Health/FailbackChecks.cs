using Federation.Core.Drills;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Finds the regions to which `fed failback` would return something. A drill returns by itself. Pure.</summary>
internal static class FailbackChecks
{
    public static IEnumerable<Finding> Of(FederationImage image)
    {
        var topics = image.Topics.Values
            .Where(topic => topic.UsualHome() != topic.Home && PreferredHomes.IsAwayFrom(image, topic, topic.UsualHome()))
            .Where(topic => Drill.RunningOf(image, topic.Tenant.Name) is null).ToLookup(static topic => topic.UsualHome().Name);
        var tenants = image.Tenants.Tenants.Values.Where(static account => account.State != TenantState.Deleted)
            .SelectMany(static account => (account.Clients?.Routes.Switches ?? [])
                .Where(static rule => rule is { IsReturn: false, IsDrill: false }).Select(static rule => rule.From).Distinct())
            .ToLookup(static region => region);
        return image.Regions.Keys.Where(region => topics.Contains(region) || tenants.Contains(region))
            .Select(region => Describe(region, [.. topics[region]], tenants[region].Count()));
    }

    private static Finding Describe(string region, List<FederatedTopic> topics, int tenants)
    {
        var hasFailedOver = topics.Exists(topic => topic.LastMove is { IsFailover: true } last && last.From.Name == region);
        List<string> away = [];
        if (topics.Count > 0)
        {
            away.Add($"the {(topics.Count == 1 ? "home" : "homes")} of {Count(topics.Count, "topic")}");
        }

        if (tenants > 0)
        {
            away.Add($"clients of {Count(tenants, "tenant")}");
        }

        return FindingKind.AwaitsFailback.About(
            FindingSubject.OwnRegion,
            $"{region} is {(hasFailedOver ? "failed over" : "drained")}: other regions have {string.Join(" and ", away)}",
            $"When {region} is ready for them, run `fed failback --region {region}`.").In(new(region));
    }
}
