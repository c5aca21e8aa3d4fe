using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;

namespace Federation.Core.Tenancy.Acls;

/// <summary>Finds the applications that stop working when a change of ACLs closes open resources. Pure.</summary>
internal static class Lockout
{
    private const int MaxNamed = 20;

    /// <summary>Whether a change can take access away without saying so. An ACL that allows closes its resources to all others.</summary>
    public static bool MayClose(AclSet before, AclSet after) => Begins(before, after)
        || (before.Default != AclDefault.Deny && after.All.Except(before.All).Any(static acl => acl.Permission == AclPermission.Allow));

    /// <summary>The principals that used a tenant today or yesterday. They stand for the clients of gateways that do not report.</summary>
    public static IEnumerable<ClientApplication> Recent(FederationImage image, string tenant, long wallMs) =>
        from kind in (UseKind[])[UseKind.Other, UseKind.Read, UseKind.Write]
        from use in UseRules.DaysOf(image, tenant, kind)
        where use.Value >= UseRules.DayOf(wallMs) - 1
        select Idle(tenant, use.Key);

    /// <summary>An application of which only the principal is known, as ACLs name it.</summary>
    public static ClientApplication Idle(string tenant, string principal)
    {
        var user = principal.StartsWith(Acl.UserPrefix, StringComparison.Ordinal) ? principal[Acl.UserPrefix.Length..] : principal;
        return new(tenant, user, "", ClientSoftware.Unknown);
    }

    /// <summary>A sentence that names the applications that the change locks out, and what they lack; null if there are none.</summary>
    public static string? Describe(FederationImage image, string tenant, AclSet after, IEnumerable<ClientApplication> applications)
    {
        var before = image.Tenants.Find(tenant)?.Acls ?? AclSet.Empty;
        var allowed = after.All.Where(static acl => acl.Permission == AclPermission.Allow).Select(static acl => acl.Principal).ToHashSet();
        var locked = applications.Where(static one => !one.Principal.StartsWith("operator:", StringComparison.Ordinal))
            .GroupBy(static one => one.Principal).OrderBy(static same => same.Key, StringComparer.Ordinal)
            .Select(same => Lack(same.Key, same)).OfType<string>().ToList();
        var effect = Begins(before, after) ? "deny all that no ACL allows" : "close these resources to principals without an ACL";
        return locked.Count == 0 ? null
            : $"tenant {tenant} would {effect}. That locks out {string.Join(", ", locked.Take(MaxNamed))}"
                + (locked.Count > MaxNamed ? $" and {locked.Count - MaxNamed} more" : "");

        string? Lack(string user, IEnumerable<ClientApplication> clients)
        {
            var principal = Acl.UserPrefix + user;
            var lost = clients.SelectMany(UsesOf).Distinct()
                .Where(use => May(before, principal, use) && !May(after, principal, use)).ToList();
            if (lost is [var first, ..])
            {
                return $"{user} ({first.Operation} on {first.Type} '{first.Name}'{(lost.Count > 1 ? $" and {lost.Count - 1} more" : "")})";
            }

            var hasRights = principal == Acl.Admin || allowed.Contains(principal) || allowed.Contains(Acl.EveryUser);
            return hasRights || !Begins(before, after) ? null : $"{user} (no ACL)";
        }

        bool May(AclSet acls, string principal, Use use) => acls.Allows(
            principal, host: "", use.Operation, use.Type, use.Name,
            use.Type == AclResource.Topic ? ActiveActiveTopic.WholeOf(image, new(tenant), use.Name) : null);
    }

    /// <summary>Whether a change closes all resources without ACLs.</summary>
    private static bool Begins(AclSet before, AclSet after) => after.HasAdmin && !before.HasAdmin;

    private static IEnumerable<Use> UsesOf(ClientApplication one) =>
    [
        .. one.WrittenTopics.Select(static name => new Use(AclOperation.Write, AclResource.Topic, name)),
        .. one.ReadTopics.Select(static name => new Use(AclOperation.Read, AclResource.Topic, name)),
        .. one.Groups.Select(static name => new Use(AclOperation.Read, AclResource.Group, name)),
        .. one.TransactionalIds.Select(static name => new Use(AclOperation.Write, AclResource.TransactionalId, name)),
    ];

    private readonly record struct Use(AclOperation Operation, AclResource Type, string Name);
}
