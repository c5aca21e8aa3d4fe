using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel;
using Kernel.Machines;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.SignOn;

/// <summary>The part of the ledger that has the rules and the sign-ins of single sign-on. Pure.</summary>
internal static class SignOnDecisions
{
    public static Decision Decide(FederationImage image, FederationCommand.ChangeSignInRules change)
    {
        if (change.Set.FirstOrDefault(static rule => rule.WhyInvalid() is not null) is { } invalid)
        {
            return Refuse(FederationError.Invalid, $"rule {invalid.Name}: {invalid.WhyInvalid()}");
        }

        if (change.Set.CountBy(static rule => rule.Name).FirstOrDefault(static name => name.Value > 1).Key is { } repeated)
        {
            return Refuse(FederationError.Invalid, $"two rules have the name {repeated}");
        }

        var record = new FederationRecord.SignInRulesChanged(
            [.. change.Set.Where(rule => image.SignInRules.GetValueOrDefault(rule.Name)?.Describe() != rule.Describe())],
            [.. change.Removed.Where(image.SignInRules.ContainsKey)]);

        // A file with rules outlives a tenant, and would give its people the next one with that name.
        if (record.Set.SelectMany(static rule => rule.Tenants).FirstOrDefault(name => image.Tenants.Find(name) is { IsNumbered: true })
            is { } reused)
        {
            return Refuse(
                FederationError.Conflict,
                $"a rule names {reused}, which was deleted: remove it, or write {image.Tenants.Latest(reused)} for the later tenant");
        }

        if (Apply(image, record).SignInRules.Count > Limits.MaxSignInRules)
        {
            return Refuse(FederationError.Invalid, $"a federation has at most {Limits.MaxSignInRules} rules");
        }

        return record.Set.Count + record.Removed.Count == 0 ? Done() : Done(record);
    }

    public static Decision Decide(FederationImage image, FederationCommand.BeginSignIn begin, Now now) =>
        image.SignIns.ContainsKey(begin.SignIn.Id) ? Done() : Store(image, begin.SignIn, now);

    public static Decision Decide(FederationImage image, FederationCommand.RenewSignIn renew, Now now) =>
        image.SignIns.ContainsKey(renew.SignIn.Id) ? Store(image, renew.SignIn, now) : Refuse(FederationError.NotFound, "it was ended");

    public static Decision Decide(FederationImage image, FederationCommand.EndSession end, Now now)
    {
        if (image.EndedSessions.ContainsKey(end.Session.Id))
        {
            return Done();
        }

        var isExpired = image.EndedSessions.Values.ToLookup(other => other.UntilMs <= now.WallMs);
        return isExpired[false].Count(other => other.Operator == end.Session.Operator) >= Limits.MaxSignOutsOfOperator
            ? Refuse(FederationError.Conflict, $"{end.Session.Operator} has signed out too often; a new token ends all of its sessions")
            : Done(new FederationRecord.SessionEnded(end.Session, [.. isExpired[true].Select(static old => old.Id)]));
    }

    public static Decision Decide(FederationImage image, FederationCommand.EndSignIns end) =>
        end.Ids.Where(image.SignIns.ContainsKey).ToList() is [_, ..] ids ? Done(new FederationRecord.SignInsChanged([], ids)) : Done();

    public static FederationImage Apply(FederationImage image, FederationRecord.SignInRulesChanged changed) => image with
    {
        SignInRules = image.SignInRules.RemoveRange(changed.Removed).SetItems(changed.Set.ToDictionary(static rule => rule.Name)),
    };

    public static FederationImage Apply(FederationImage image, FederationRecord.SignInsChanged changed) => image with
    {
        SignIns = image.SignIns.RemoveRange(changed.Ended).SetItems(changed.Begun.ToDictionary(static signIn => signIn.Id)),
    };

    public static FederationImage Apply(FederationImage image, FederationRecord.SessionEnded ended) =>
        image with { EndedSessions = image.EndedSessions.RemoveRange(ended.Expired).SetItem(ended.Session.Id, ended.Session) };

    /// <summary>The rules without a deleted tenant, so that its people get no role in the next tenant with that name.</summary>
    public static ImmutableSortedDictionary<string, SignInRule> RulesWithout(FederationImage image, string tenant)
    {
        string[] written = [tenant, image.Tenants.Latest(tenant).ToString()];
        return image.SignInRules.Values.Where(rule => rule.Tenants.Intersect(written).Any())
            .Select(rule => rule with { Tenants = [.. rule.Tenants.Except(written)] })
            .Aggregate(image.SignInRules, (all, rule) => rule.Tenants.Count == 0 ? all.Remove(rule.Name) : all.SetItem(rule.Name, rule));
    }

    /// <summary>Storing a sign-in also removes the expired ones, and the person's oldest if there are too many.</summary>
    private static Decision Store(FederationImage image, OperatorSignIn signIn, Now now)
    {
        if (signIn.StoredChars > Limits.MaxSignInClaimChars)
        {
            return Refuse(
                FederationError.Invalid,
                $"the claims have more than {Limits.MaxSignInClaimChars} characters; let the provider send only the groups that rules use");
        }

        var isExpired = image.SignIns.Remove(signIn.Id).Values.ToLookup(other => other.EndsMs <= now.WallMs);
        var oldest = isExpired[false].Where(other => other.Identity.IsSameAs(signIn.Identity))
            .OrderByDescending(static other => other.BegunMs).Skip(Limits.MaxSignInsOfPerson - 1);
        var record = new FederationRecord.SignInsChanged([signIn], [.. isExpired[true].Concat(oldest).Select(static old => old.Id)]);
        var after = Apply(image, record).SignIns;
        return after.Count > Limits.MaxSignIns || after.Values.Sum(static one => one.StoredChars) > Limits.MaxStoredClaimChars
            ? Refuse(FederationError.Conflict, "the federation has no room for more sign-ins; an admin can end some: `fed sign-in end`")
            : Done(record);
    }

    private static Decision Done(params FederationRecord[] records) => new(records, new(FederationError.None));

    private static Decision Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}
