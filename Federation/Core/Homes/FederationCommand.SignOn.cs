using Federation.Core.SignOn;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>Adds or replaces rules for single sign-on, and removes those with some names, in one step.</summary>
    public sealed record ChangeSignInRules(IReadOnlyList<SignInRule> Set, IReadOnlyList<string> Removed) : FederationCommand;

    /// <summary>Stores the sign-in of a person whom an identity provider has authenticated.</summary>
    public sealed record BeginSignIn(OperatorSignIn SignIn) : FederationCommand;

    /// <summary>Ends sign-ins. Unknown ids are ignored.</summary>
    public sealed record EndSignIns(IReadOnlyList<string> Ids) : FederationCommand;
}
