using System.Collections.Immutable;
using System.Security.Cryptography;
using Federation.Core.Tenancy.Authentication.Tokens;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>The SASL mechanisms with which clients can sign in.</summary>
public static class SaslMechanisms
{
    public const string Plain = "PLAIN";
    public const string ScramSha256 = "SCRAM-SHA-256";
    public const string ScramSha512 = "SCRAM-SHA-512";

    public const string OAuthBearer = "OAUTHBEARER";

    /// <summary>The mechanisms that need only the tenant directory, under the names that Kafka clients use.</summary>
    public static ImmutableArray<string> All { get; } = [ScramSha512, ScramSha256, Plain];

    /// <summary>Begins an exchange; null for an unknown mechanism.</summary>
    /// <param name="tokens">The rules for bearer tokens; null disables OAUTHBEARER.</param>
    /// <param name="serverNonce">Random printable characters without a comma, different for every exchange.</param>
    public static ISaslExchange? Begin(string mechanism, SignInContext context, string serverNonce, TokenRules? tokens = null) => mechanism switch
    {
        Plain => new PlainExchange(context),
        ScramSha256 => new ScramExchange(context, HashAlgorithmName.SHA256, serverNonce),
        ScramSha512 => new ScramExchange(context, HashAlgorithmName.SHA512, serverNonce),
        OAuthBearer when tokens is not null => new OAuthBearerExchange(context, tokens),
        _ => null,
    };
}
