using Federation.Core.Consumers;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about a consumer group, which need not exist. <see cref="GroupRules"/> decides all of them.</summary>
    /// <param name="Group">The tenant's name for it.</param>
    public abstract record OfGroup(string Tenant, string Group) : OfTenant(Tenant);

    /// <summary>Sets the lag above which the alerts for a group fire.</summary>
    public sealed record SetLagLimits(string Tenant, string Group, LagLimits Limits) : OfGroup(Tenant, Group);

    /// <summary>Lets no new member join a group for <see cref="GroupRules.HoldMs"/>, or ends that.</summary>
    public sealed record HoldGroup(string Tenant, string Group, bool IsHeld) : OfGroup(Tenant, Group);

    /// <summary>An operator deletes a group in all regions. Removes its limits, and ends the copying of its earlier commits.</summary>
    public sealed record DeleteGroup(string Tenant, string Group) : OfGroup(Tenant, Group);
}
