namespace Federation.Core.Tenancy.Authentication.Tokens;

/// <summary>The result of verifying a bearer token with the identity provider's keys. A closed hierarchy.</summary>
public abstract record TokenVerdict
{
    /// <summary>No known key has signed the token. The provider may have a new one.</summary>
    public static readonly TokenVerdict UnknownKey = new Invalid("the token is not signed with a known key");

    private TokenVerdict()
    {
    }

    /// <summary>The provider has issued the token for this federation, and it is valid now.</summary>
    /// <param name="Tenants">The values of the claim that names the tenant. A list of roles or groups may also have values that are not tenants.</param>
    /// <param name="ExpiresAtMs">When the client has to sign in again, in milliseconds since the Unix epoch.</param>
    public sealed record Valid(IReadOnlyList<string> Tenants, string Principal, long ExpiresAtMs) : TokenVerdict
    {
        /// <summary>When the token was issued, or else since when it is valid, in milliseconds since the Unix epoch; 0 if it says neither.</summary>
        public long IssuedMs { get; init; }
    }

    /// <summary>The token is refused.</summary>
    /// <param name="Reason">The message for the client.</param>
    public sealed record Invalid(string Reason) : TokenVerdict;
}
