namespace Federation.Control.SignOn;

/// <summary>The settings below `control.sign-on`.</summary>
internal sealed record SignOnOptions(IReadOnlyList<ProviderOptions> Providers)
{
    /// <summary>The region's HTTP address as browsers see it; null for the one that this process advertises.</summary>
    public Uri? ConsoleUrl { get; init; }

    /// <summary>How long a sign-in lasts without asking the provider again; null for as long as the provider's token.</summary>
    public TimeSpan? Lifetime { get; init; }
}

/// <summary>An identity provider. One for people has a <see cref="Client"/>, and one for pipelines an <see cref="Audience"/>.</summary>
/// <param name="Issuer">Exactly as in the claim `iss`.</param>
internal sealed record ProviderOptions(string Name, string Issuer)
{
    public static readonly IReadOnlyList<string> DefaultScopes = ["profile", "email"];

    public ProviderClient? Client { get; init; }

    /// <summary>The client for `fed login`; null if that is <see cref="Client"/>.</summary>
    public ProviderClient? CliClient { get; init; }

    public string? Audience { get; init; }

    /// <summary>The scopes in addition to openid.</summary>
    public IReadOnlyList<string> Scopes { get; init; } = DefaultScopes;

    /// <summary>The claim with the name for display; null for the verified mail address, the user name, or else the subject.</summary>
    public string? NameClaim { get; init; }

    /// <summary>A PEM file with the CAs of the provider's certificate; null for those of the system.</summary>
    public string? Authority { get; init; }

    /// <summary>A file with the keys of a provider for pipelines; null if the provider publishes them.</summary>
    public string? KeysFile { get; init; }
}

/// <summary>An application as it is registered at a provider.</summary>
/// <param name="Secret">Null for a public client.</param>
internal sealed record ProviderClient(string Id, string? Secret)
{
    /// <summary>Without the secret, which a record would print.</summary>
    public override string ToString() => Id;
}
