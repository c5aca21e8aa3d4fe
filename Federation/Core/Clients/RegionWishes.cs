using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;

namespace Federation.Core.Clients;

/// <summary>Finds the tenants and the targets for a switch of all clients of a region. Pure.</summary>
internal static class RegionWishes
{
    /// <summary>The tenants that the region still serves, if they have clients or mirrored topics there.</summary>
    public static IEnumerable<string> TenantsIn(FederationImage image, string region, IEnumerable<ClientApplication> clients)
    {
        bool IsServed(string tenant) => image.Tenants.Find(tenant) is { State: not TenantState.Deleted }
            && ClientRules.RegionsOf(image, tenant).Contains(region)
            && ClientRouting.Of(image, tenant).Routes is var routes && routes.Principals().Any(one => routes.Serves(one, region));

        return image.Topics.Values.Where(topic => topic is { IsSchemaLog: false, Mirrors.IsEmpty: false } && topic.IsIn(new(region)))
            .SelectMany(topic => image.ReadersOf(topic).Append(topic.Tenant.Name))
            .Union(clients.Where(static client => client.Connections > 0).Select(static client => client.Tenant))
            .Where(IsServed).Order(StringComparer.Ordinal);
    }

    /// <summary>Whether clients that go from one of the tenant's regions to another would find any of their topics there.</summary>
    public static bool HasTopicIn(FederationImage image, string tenant, string from, string to) =>
        ClientRules.RegionsOf(image, tenant).Contains(to)
        && image.OwnAndSharedTopics(tenant).Any(topic => !topic.IsSchemaLog && topic.IsIn(new(from)) && topic.IsIn(new(to)));

    /// <summary>The tenant's standby, or else its other region with most of the topics and homes. Null if it has no other region.</summary>
    public static string? TargetOf(FederationImage image, string tenant, string? principal, string from)
    {
        var topics = image.OwnAndSharedTopics(tenant).Where(topic => !topic.IsSchemaLog && topic.IsIn(new(from))).ToList();
        return ClientRouting.Of(image, tenant).Routes.SpareOf(principal, from) ?? ClientRules.RegionsOf(image, tenant).Except([from])
            .MaxBy(region => (topics.Count(topic => topic.IsIn(new(region))), topics.Count(topic => topic.Home.Name == region)));
    }
}
