using System.Text.Json.Serialization;
using Kernel.Ids;

namespace Federation.Core.Tenancy.Accounts;

/// <summary>
/// A user name and password with which clients sign in as a principal of a tenant. Only values derived from the password are kept. Immutable.
/// </summary>
/// <param name="Tenant">The tenant that owns the credential.</param>
/// <param name="Name">Its name within the tenant.</param>
/// <param name="Principal">The principal that signs in with it, without "User:".</param>
/// <param name="Secrets">Hashes and keys for checking a password.</param>
public sealed record Credential(TenantId Tenant, string Name, string Principal, CredentialSecrets Secrets)
{
    /// <summary>The secrets before the last rotation, which still work until <see cref="PreviousUntilMs"/>; null: none.</summary>
    public CredentialSecrets? Previous { get; init; }

    /// <summary>When the previous password stops working, in milliseconds since the Unix epoch.</summary>
    public long PreviousUntilMs { get; init; }

    /// <summary>Sessions end when this number changes. It is never used twice, even if a revoked credential's name is reused.</summary>
    public long Generation { get; init; }

    /// <summary>The generation of the previous password.</summary>
    public long PreviousGeneration { get; init; }

    /// <summary>The user name for clients. Tenant names contain no '.', so the tenant's name ends at the first one.</summary>
    public string UserName => QualifiedName.Of(Tenant, Name);

    /// <summary><see cref="PreviousUntilMs"/> as a time.</summary>
    public DateTimeOffset PreviousUntil() =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(PreviousUntilMs, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    /// <summary>The previous secrets if they still work at this time.</summary>
    public CredentialSecrets? PreviousAt(long wallMs) => wallMs < PreviousUntilMs ? Previous : null;
}

/// <summary>Everything stored about one password. A SASL mechanism whose part is null cannot be used.</summary>
/// <param name="Hash">For SASL/PLAIN and HTTP.</param>
public sealed record CredentialSecrets(ScramKeys? Sha256, ScramKeys? Sha512, PasswordHash? Hash)
{
    /// <summary>A second password, which works only at the tenant's own listeners; null: none. A rotation replaces both.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImportedPassword? Imported { get; init; }
}
