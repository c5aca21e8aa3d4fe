namespace Federation.Core.Tenancy.Accounts;

/// <summary>
/// A change of one user's passwords as in Kafka's AlterUserScramCredentials request: it sets or removes the keys of single mechanisms, and leaves the others as they are.
/// </summary>
/// <param name="Sha256">The new keys for SCRAM-SHA-256; null if they are not set.</param>
/// <param name="Sha512">The new keys for SCRAM-SHA-512; null if they are not set.</param>
public sealed record ScramChange(ScramKeys? Sha256 = null, ScramKeys? Sha512 = null, bool RemovesSha256 = false, bool RemovesSha512 = false)
{
    /// <summary>Kafka's message if <see cref="ApplyTo"/> returns null.</summary>
    public const string NothingToRemove = "Attempt to delete a user credential that does not exist";

    /// <summary>The secrets after the change; null if it removes keys that the user does not have.</summary>
    /// <param name="before">Null for a new user.</param>
    public CredentialSecrets? ApplyTo(CredentialSecrets? before) => (RemovesSha256 && before?.Sha256 is null) || (RemovesSha512 && before?.Sha512 is null) ? null : new(
        Sha256 ?? (RemovesSha256 ? null : before?.Sha256),
        Sha512 ?? (RemovesSha512 ? null : before?.Sha512),

        // The client's password also replaces the generated one for sign-ins that send the password itself (PLAIN).
        (Sha256 ?? Sha512) is null ? before?.Hash : null);
}
