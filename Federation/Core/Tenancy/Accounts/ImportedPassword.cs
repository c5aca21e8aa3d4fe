using System.Security.Cryptography;
using System.Text;

namespace Federation.Core.Tenancy.Accounts;

/// <summary>The password that a user has on an earlier cluster. A person may have chosen it, so it has no fast hash. Immutable.</summary>
/// <param name="Cluster">The cluster that checks the password while its keys are unknown; else null.</param>
public sealed record ImportedPassword(ScramKeys? Sha256, ScramKeys? Sha512, string? Cluster)
{
    /// <summary>The longest password.</summary>
    internal const int MaxChars = 1024;

    /// <summary>The length of a new salt.</summary>
    internal const int SaltBytes = 16;

    /// <summary>Derives the keys. SCRAM sends one salt for a user, so they get the salts of the credential's own password.</summary>
    /// <param name="salt">Random, for a mechanism for which the credential has no keys.</param>
    internal static ImportedPassword Of(string password, CredentialSecrets own, byte[] salt)
    {
        return new(Derive(HashAlgorithmName.SHA256, own.Sha256), Derive(HashAlgorithmName.SHA512, own.Sha512), Cluster: null);

        ScramKeys Derive(HashAlgorithmName hash, ScramKeys? like) =>
            ScramKeys.Derive(hash, password, like?.Salt ?? salt, like?.Iterations ?? TenantLimits.ScramIterations);
    }

    /// <summary>Whether a password is the imported one. Takes milliseconds, also if there is none.</summary>
    internal static bool Matches(ImportedPassword? imported, ReadOnlySpan<byte> utf8Password)
    {
        var keys = imported?.Sha256 ?? new(new byte[SaltBytes], TenantLimits.ScramIterations, [], []);
        var given = ScramKeys.Derive(HashAlgorithmName.SHA256, Encoding.UTF8.GetString(utf8Password), keys.Salt, keys.Iterations);
        return CryptographicOperations.FixedTimeEquals(given.StoredKey, keys.StoredKey);
    }
}
