using Federation.Core.SignOn;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>Rules for single sign-on were set, and those with some names were removed.</summary>
    public sealed record SignInRulesChanged(IReadOnlyList<SignInRule> Set, IReadOnlyList<string> Removed) : FederationRecord
    {
        internal override bool NeedsSafeDefaults =>
            Set.Any(static rule => rule.Tenants.Any(static tenant => tenant.Contains('@', StringComparison.Ordinal)));
    }

    /// <summary>Sign-ins have begun or were renewed, and those with some ids were ended or have expired.</summary>
    public sealed record SignInsChanged(IReadOnlyList<OperatorSignIn> Begun, IReadOnlyList<string> Ended) : FederationRecord
    {
        internal override bool NeedsSafeDefaults => Begun.Any(static signIn => signIn.Renewal is not null);
    }

    /// <summary>A session of the console was ended, and the cookies of the earlier ones with some ids have expired.</summary>
    public sealed record SessionEnded(EndedSession Session, IReadOnlyList<string> Expired) : FederationRecord
    {
        internal override bool NeedsSafeDefaults => true;
    }
}
