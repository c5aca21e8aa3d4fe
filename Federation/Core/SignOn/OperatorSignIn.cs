namespace Federation.Core.SignOn;

/// <summary>A person's sign-in. It has claims instead of roles, so that a changed rule applies to it at once. Immutable.</summary>
/// <param name="TokenHash">The SHA-256 of its random token in hexadecimal. So a copy of the ledger does not let its reader sign in.</param>
/// <param name="Client">console or fed.</param>
/// <param name="BegunMs">In milliseconds since the Unix epoch, as is the expiry.</param>
public sealed record OperatorSignIn(string TokenHash, ProvenIdentity Identity, string Client, long BegunMs, long ExpiresMs)
{
    private const int IdChars = 16;

    internal string Id => IdOf(TokenHash);

    internal static string IdOf(string tokenHash) => tokenHash[..Math.Min(tokenHash.Length, IdChars)];
}
