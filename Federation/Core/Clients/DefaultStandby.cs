using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>
/// Chooses the standby of a tenant that has named none. A standby sends all clients to their usual region, so a tenant gets one only if
/// all its topics are written there. Pure.
/// </summary>
internal static class DefaultStandby
{
    /// <summary>Null if the tenant has homes in several regions, or no mirror in one of its regions.</summary>
    public static ClientStandby? Of(FederationImage image, string tenant)
    {
        var homes = image.TopicsOf(new TenantId(tenant)).Where(static topic => !topic.IsSchemaLog).Select(static topic => topic.Home.Name);
        return homes.Distinct().ToList() is [var home] && ClientRules.RegionsOf(image, tenant).Contains(home)
            && RegionWishes.TargetOf(image, tenant, principal: null, home) is { } to && RegionWishes.HasTopicIn(image, tenant, home, to)
            ? new(null, home, to) : null;
    }
}
