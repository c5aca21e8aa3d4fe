using Federation.Core.SignOn;

namespace Federation.Control.SignOn;

/// <summary>A person, and for how long the identity provider has confirmed it.</summary>
/// <param name="ExpiresMs">When the ID token expires, in milliseconds since the Unix epoch.</param>
/// <param name="RefreshToken">Null if the provider has sent none.</param>
internal sealed record ProviderProof(ProvenIdentity Person, long ExpiresMs, string? RefreshToken)
{
    /// <summary>Without the refresh token, which a record would print.</summary>
    public override string ToString() => Person.OperatorName;
}
