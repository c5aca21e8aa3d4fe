using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Clients;

/// <summary>
/// The standby of a new tenant or principal that has named none. A standby sends all its clients to their usual region, so that has to be
/// known: it is named, or all the tenant's topics are written there. Pure.
/// </summary>
internal static class DefaultStandby
{
    /// <summary>Null if the tenant has homes in several regions, or no mirror in one of its regions.</summary>
    public static ClientStandby? Of(FederationImage image, string tenant)
    {
        var homes = image.TopicsOf(new TenantId(tenant)).Where(static one => !one.IsSchemaLog).Select(static one => one.UsualHome().Name);
        return homes.Distinct().ToList() is [var home] && ClientRules.RegionsOf(image, tenant).Contains(home)
            && For(image, tenant, principal: null, home) is { } rule && RegionWishes.HasTopicIn(image, tenant, home, rule.Standby)
            ? rule : null;
    }

    /// <summary>The standby for clients of a region. Null if the tenant has no other region.</summary>
    public static ClientStandby? For(FederationImage image, string tenant, string? principal, string region) =>
        RegionWishes.TargetOf(image, tenant, principal, region) is { } to ? new(principal, region, to) { IsDefault = true } : null;

    /// <summary>A rule that exists is kept. The command has no number, because several credentials may be created at once.</summary>
    public static Decision<FederationRecord, FederationReply> Decide(
        FederationImage image, ClientRouting routing, FederationCommand.SetDefaultStandby set)
    {
        var routes = routing.Routes;
        if (routes.Standbys.Any(rule => rule.Principal == set.Principal))
        {
            return new([], new(FederationError.None));
        }

        if (routing.Change is not null)
        {
            return new([], ClientRules.Busy(set.Tenant));
        }

        if (new[] { set.Region, set.Standby }.Except(ClientRules.RegionsOf(image, set.Tenant)).FirstOrDefault() is { } foreign)
        {
            return MoveRules.Refuse(FederationError.Invalid, ClientRules.NotOfTenant(image, set.Tenant, foreign));
        }

        if (!routes.HasRoomFor(set.Principal))
        {
            return MoveRules.Refuse(FederationError.Invalid, "the tenant has too many standbys, or the principal is too long");
        }

        var standbys = routes.Standbys.Add(new(set.Principal, set.Region, set.Standby) { IsDefault = true });
        var after = routing with { Number = routing.Number + 1, Routes = routes with { Standbys = standbys } };
        return new([new FederationRecord.ClientsRouted(set.Tenant, after)], new(FederationError.None));
    }
}
