using Federation.Core.SignOn;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>Adds or replaces rules for single sign-on, and removes those with some names, in one step.</summary>
    public sealed record ChangeSignInRules(IReadOnlyList<SignInRule> Set, IReadOnlyList<string> Removed) : FederationCommand;

    /// <summary>Stores the sign-in of a person whom an identity provider has authenticated.</summary>
    public sealed record BeginSignIn(OperatorSignIn SignIn) : FederationCommand;

    /// <summary>Replaces a sign-in whose person the provider has confirmed again, unless it was ended meanwhile.</summary>
    public sealed record RenewSignIn(OperatorSignIn SignIn) : FederationCommand;

    /// <summary>Ends a session of the console that has an operator's token.</summary>
    public sealed record EndSession(EndedSession Session) : FederationCommand;

    /// <summary>Ends sign-ins. Unknown ids are ignored.</summary>
    public sealed record EndSignIns(IReadOnlyList<string> Ids) : FederationCommand;
}
