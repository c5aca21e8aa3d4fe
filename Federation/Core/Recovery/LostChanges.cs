using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel;
using Kernel.Machines;

namespace Federation.Core.Recovery;

/// <summary>
/// Rules for a ledger that has continued from a backup or an old disk, and then meets a copy with the changes that it has lost. It cannot
/// take that copy over, because it has decided other things since. It repeats the changes that took access away, and deletes nothing.
/// A part of <see cref="FederationLedger"/>. Pure.
/// </summary>
internal static class LostChanges
{
    /// <summary>Whether a ledger has had a state, or has repeated what it had to of it.</summary>
    public static bool Knows(FederationImage image, LedgerStamp stamp) =>
        LedgerHistory.Of(image).Includes(stamp) || image.LostGenerations.Any(end => LedgerHistory.Covers(end, stamp));

    /// <summary>The command that gives a ledger what it lacks of a copy; null if it lacks nothing.</summary>
    public static FederationCommand.NoteLostChanges? Report(FederationImage copy, FederationImage ledger)
    {
        if (Knows(ledger, LedgerHistory.Of(copy).Last()))
        {
            return null;
        }

        var last = copy.AccessChanges.Where(change => !Knows(ledger, change.At)).Reverse().DistinctBy(static change => change.Subject);
        var changes = last.Reverse()
            .Where(change => change.Subject is not { Kind: AccessKind.Grant } grant || copy.GrantOf(grant.Tenant, grant.Name) is null)
            .Select(change => change.Subject is { Kind: AccessKind.Credential } subject
                ? change with { Credential = AccountOf(copy, subject)?.Credentials.GetValueOrDefault(subject.Name) } : change);
        var sessions = copy.EndedSessions.Values.Where(session => !ledger.EndedSessions.ContainsKey(session.Id));
        return new(LedgerHistory.Of(copy), [.. changes], [.. sessions], copy.ClusterStamps);
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.NoteLostChanges note)
    {
        if (Knows(image, note.History.Last()))
        {
            return new([], new(FederationError.None));
        }

        // What an operator has decided since the rollback stays.
        var history = LedgerHistory.Of(image);
        var decided = image.AccessChanges.Where(own => history.Includes(own.At) && !note.History.Includes(own.At))
            .Select(static own => own.Subject).ToHashSet();
        var changes = note.Changes.Where(change => !Knows(image, change.At) && !decided.Contains(change.Subject)).ToList();
        var ends = note.History.Ends().Concat(changes.Select(static change => change.At)).Where(stamp => !Knows(image, stamp));
        var noted = new FederationRecord.LostChangesNoted([.. Highest(ends)], changes, note.Sessions, note.Stamps);
        return new([noted], new(FederationError.None));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.LostChangesNoted noted)
    {
        // Further processes report the same rollback. People who have signed in again meanwhile stay signed in.
        if (noted.Ends.Any(end => image.LostGenerations.All(known => known.Generation != end.Generation)))
        {
            image = RepairRules.AfterRollback(image);
        }

        foreach (var (cluster, remembered) in noted.Stamps)
        {
            image = remembered.Stamps.Aggregate(image, (before, stamp) => StampRules.Remember(before, cluster, stamp));
        }

        image = AccessChange.Add(Repeat(image, noted.Changes), noted.Changes.Select(static change => change with { Credential = null }));
        return image with
        {
            LostGenerations = [.. Highest(image.LostGenerations.Concat(noted.Ends)).TakeLast(Limits.MaxLedgerGenerations)],
            EndedSessions = noted.Sessions.Aggregate(image.EndedSessions, static (all, session) => all.SetItem(session.Id, session)),
        };
    }

    private static IEnumerable<LedgerStamp> Highest(IEnumerable<LedgerStamp> stamps) =>
        stamps.GroupBy(static stamp => stamp.Generation).Select(static same => same.MaxBy(static stamp => stamp.Version)!);

    /// <summary>A later tenant with the same name is another one.</summary>
    private static TenantAccount? AccountOf(FederationImage image, AccessSubject subject) =>
        image.Tenants.Find(subject.Tenant) is { State: not TenantState.Deleted } account && account.Incarnation == subject.Incarnation
            ? account : null;

    private static FederationImage Repeat(FederationImage image, IReadOnlyList<AccessChange> changes)
    {
        // One record for each tenant, because each record indexes all of its ACLs.
        var acls = changes.Where(change => change.Subject.Acl is not null && AccountOf(image, change.Subject) is not null)
            .GroupBy(static change => change.Subject.Tenant).Select(static same => new FederationRecord.AclsChanged(
                same.Key,
                [.. same.Where(static change => change.IsAdded).Select(static change => change.Subject.Acl!)],
                [.. same.Where(static change => !change.IsAdded).Select(static change => change.Subject.Acl!)]));
        return changes.Aggregate(acls.Aggregate(image, TenantRules.Apply), Repeat);
    }

    private static FederationImage Repeat(FederationImage image, AccessChange change)
    {
        var (kind, tenant, _, name, _) = change.Subject;
        if (kind == AccessKind.SignInRule && image.SignInRules.ContainsKey(name))
        {
            var rules = image.SignInRules;
            return image with { SignInRules = change.Rule is { } rule ? rules.SetItem(name, rule) : rules.Remove(name) };
        }

        if (AccountOf(image, change.Subject) is not { } account)
        {
            return image;
        }

        return kind switch
        {
            // A deletion would also remove the topics of a later tenant with this name.
            AccessKind.Tenant when change.State is TenantState.Suspended or TenantState.Deleted =>
                TenantRules.Apply(image, new FederationRecord.TenantStateChanged(tenant, TenantState.Suspended)),
            AccessKind.Tenant when account.State == TenantState.Active =>
                TenantRules.Apply(image, new FederationRecord.TenantStateChanged(tenant, change.State)),
            AccessKind.Credential when account.Credentials.GetValueOrDefault(name) is { } own =>
                TenantRules.Apply(image, Replace(own, change.Credential)),
            AccessKind.Grant when image.GrantOf(tenant, name) is { } grant => GrantRules.Without(image, grant),
            _ => image,
        };
    }

    /// <summary>A credential gets its last password, unless that one was given to another principal.</summary>
    private static FederationRecord.OfTenant Replace(Credential own, Credential? last)
    {
        if (last is null || last.Principal != own.Principal)
        {
            return new FederationRecord.CredentialRevoked(own.Tenant.Name, own.Name);
        }

        var previousUntilMs = last.PreviousGeneration == own.Generation ? last.PreviousUntilMs : 0;
        return new FederationRecord.CredentialRotated(own.Tenant.Name, own.Name, last.Secrets, previousUntilMs);
    }
}
