namespace Federation.Gateway;

/// <summary>How clients sign in with tokens of an identity provider (SASL/OAUTHBEARER).</summary>
public sealed record TokenOptions
{
    /// <summary>A file with the provider's public keys as a JSON Web Key Set. A changed file is used a second later. Empty if there is a <see cref="KeysUrl"/>.</summary>
    public string KeysFile { get; init; } = "";

    /// <summary>The address at which the provider publishes its public keys as a JSON Web Key Set; null if they are in a file. A new key is used at once, a removed one for at most another minute.</summary>
    public Uri? KeysUrl { get; init; }

    /// <summary>A PEM file with the CAs that may have signed the certificate of <see cref="KeysUrl"/>; null for the system's.</summary>
    public string? Authority { get; init; }

    /// <summary>The required issuer of tokens; null: tokens of any issuer are valid if one of the keys signed them.</summary>
    public string? Issuer { get; init; }

    /// <summary>The required audience of tokens.</summary>
    public required string Audience { get; init; }

    /// <summary>The claim that names the tenant: a text, or a list in which one value is a tenant. Dots lead into nested objects.</summary>
    public string TenantClaim { get; init; } = "tenant";

    /// <summary>The claim that names the principal within the tenant. Dots lead into nested objects.</summary>
    public string PrincipalClaim { get; init; } = "sub";
}
