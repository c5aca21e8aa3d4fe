namespace Federation.Core.SignOn;

/// <summary>A person's sign-in. It has claims instead of roles, so that a changed rule applies to it at once. Immutable.</summary>
/// <param name="TokenHash">The SHA-256 of its random token in hexadecimal. So a copy of the ledger does not let its reader sign in.</param>
/// <param name="Client">console or fed.</param>
/// <param name="BegunMs">In milliseconds since the Unix epoch, as is the expiry.</param>
/// <param name="ExpiresMs">From then on, it counts only after a renewal.</param>
public sealed record OperatorSignIn(string TokenHash, ProvenIdentity Identity, string Client, long BegunMs, long ExpiresMs)
{
    private const int IdChars = 16;

    /// <summary>Null if it cannot be renewed.</summary>
    public SignInRenewal? Renewal { get; init; }

    /// <summary>When it ends at the latest.</summary>
    internal long EndsMs => Renewal?.UntilMs ?? ExpiresMs;

    internal int StoredChars => Identity.ClaimChars + (Renewal?.RefreshToken.Length ?? 0);

    internal string Id => IdOf(TokenHash);

    internal static string IdOf(string tokenHash) => tokenHash[..Math.Min(tokenHash.Length, IdChars)];
}

/// <summary>What is needed to ask the identity provider whether a person is still there. Immutable.</summary>
/// <param name="RefreshToken">Encrypted with the sign-in's own token, which the ledger does not have.</param>
/// <param name="UntilMs">When the person has to sign in again, in milliseconds since the Unix epoch.</param>
public sealed record SignInRenewal(string RefreshToken, long UntilMs);
