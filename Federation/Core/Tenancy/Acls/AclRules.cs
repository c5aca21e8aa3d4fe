using Federation.Core.Homes;
using Kernel.Machines;

namespace Federation.Core.Tenancy.Acls;

/// <summary>The control ledger's rules for ACLs. The first ACL makes a tenant deny by default, and no removal opens a resource.</summary>
internal static class AclRules
{
    /// <summary>Decides a command. Changes nothing.</summary>
    public static Decision<FederationRecord, FederationReply> Decide(AclSet before, FederationCommand.ChangeAcls change)
    {
        if (change.Added.Select(static acl => acl.WhyInvalid()).FirstOrDefault(static why => why is not null) is { } why)
        {
            return Refuse(why);
        }

        var after = After(before, change);
        var added = after.Stored.Except(before.Stored).ToList();
        var removed = before.Stored.Except(after.Stored).ToList();
        if (after.HasAdmin && (before.HasAdmin ? (IEnumerable<Acl>)added : after.All).FirstOrDefault(DeniesAdmin) is { } idle)
        {
            return Refuse($"admin keeps all rights in a tenant that denies by default, so the ACL '{idle.Describe()}' would deny nothing. "
                + "Give that client a credential with another principal");
        }

        if (after.Count > Math.Max(AclSet.MaxAcls, before.Count))
        {
            var closed = after.Count - after.All.Count;
            return Refuse($"a tenant has at most {AclSet.MaxAcls} ACLs: use prefixed ones"
                + (closed == 0 ? "" : $". {closed} closed resources count too, until `fed acl default deny --tenant {change.Tenant}`"));
        }

        var absent = change.Removed.Where(acl => !before.All.Contains(acl)).Distinct().ToList();
        return new(
            added.Count + removed.Count == 0 ? [] : [new FederationRecord.AclsChanged(change.Tenant, added, removed)],
            new FederationReply(FederationError.None) { AbsentAcls = absent.Count == 0 ? null : absent });
    }

    /// <summary>The tenant's ACLs after a command that is accepted.</summary>
    public static AclSet After(AclSet before, FederationCommand.ChangeAcls change)
    {
        if (change is { Added: [], Removed: [], Default: null })
        {
            return before;
        }

        var removed = change.Removed.Where(before.All.Contains).ToList();
        var after = before.Without(removed).With(change.Added);
        var wanted = change.Default ?? before.Default ?? (change.Added.Count > 0 ? AclDefault.Deny : null);
        if (wanted == AclDefault.Deny && before.Default != AclDefault.Deny)
        {
            return AclSet.Empty.With([.. after.All, .. BuiltInAcls.DenyByDefault]);
        }

        if (!after.HasAdmin || wanted == AclDefault.Allow)
        {
            var covered = after.All.Select(BuiltInAcls.Closing).ToHashSet();
            var effective = removed.Where(static acl => BuiltInAcls.Types.Contains(acl.Resource));
            after = after.With(effective.Select(BuiltInAcls.Closing).Where(closing => !covered.Contains(closing)));
        }

        // An import has ACLs that close everything. The default stays although they are replaced.
        if (wanted == AclDefault.Deny && after.Default != AclDefault.Deny)
        {
            return after.With(BuiltInAcls.CloseAll);
        }

        if (wanted == AclDefault.Allow && before.Default == AclDefault.Deny)
        {
            var imported = BuiltInAcls.CloseAll.Select(BuiltInAcls.Listed);
            after = after.Without([.. BuiltInAcls.DenyByDefault, .. BuiltInAcls.CloseAll, .. imported]);
        }

        return wanted == AclDefault.Allow && after.Default is null ? after.With([BuiltInAcls.AllowByDefault]) : after;
    }

    private static bool DeniesAdmin(Acl acl) => acl is { Principal: Acl.Admin, Permission: AclPermission.Deny };

    private static Decision<FederationRecord, FederationReply> Refuse(string why) => new([], new(FederationError.Invalid, why));
}
