using System.Net;
using Federation.Core.Tenancy.Authentication.Tokens;
using Federation.Gateway;
using Federation.Standalone.Regions;
using Protocol.Transport;

namespace Federation.Standalone.Run;

/// <summary>Reads `gateway.oauth`: how Kafka clients sign in with tokens of an identity provider.</summary>
internal static class TokenReader
{
    /// <summary>The settings; null if there are none, and after a mistake.</summary>
    /// <param name="listeners">The gateway's listeners.</param>
    public static TokenOptions? Read(ConfigNode oauth, IReadOnlyList<ListenerOptions> listeners)
    {
        var source = oauth.Text("keys");
        var url = source?.Contains("://", StringComparison.Ordinal) == true ? ReadUrl(oauth, source) : null;
        var keys = source is null ? null : url is not null ? "" : oauth.ExistingFile("keys", path => CheckKeys(oauth, path));
        var (issuer, audience) = (oauth.Text("issuer"), oauth.Text("audience"));
        var (tenantClaim, principalClaim) = (oauth.Text("tenant-claim"), oauth.Text("principal-claim"));
        var authority = oauth.ExistingFile("authority", static path => TrustedAuthorities.Read(path));
        if (authority is not null && url?.Scheme != Uri.UriSchemeHttps)
        {
            oauth.Mistake("authority", "has no effect unless `keys` is an https address; remove this setting");
        }

        if (keys is null && issuer is null && audience is null && tenantClaim is null && principalClaim is null)
        {
            return null;
        }

        if (keys is null)
        {
            oauth.Mistake("keys", "is missing; name the file with the identity provider's public keys (JWKS)");
        }

        if (audience is null)
        {
            oauth.Mistake("audience", "is missing; write the audience in the tokens for this federation, so that tokens for other services are refused");
        }

        if (!listeners.Any(TakesTokens))
        {
            oauth.Mistake(
                "keys", "has no effect: clients can send tokens only to a listener with `security: sasl`, or on loopback with `security: sasl-plaintext`", preventsStart: false);
        }

        return keys is null || audience is null ? null
            : new TokenOptions
            {
                KeysFile = keys, KeysUrl = url, Authority = authority, Issuer = issuer, Audience = audience,
                TenantClaim = tenantClaim ?? "tenant", PrincipalClaim = principalClaim ?? "sub",
            };
    }

    /// <summary>A gateway whose keys were all withdrawn still starts, for the clients that sign in otherwise.</summary>
    private static void CheckKeys(ConfigNode oauth, string path)
    {
        if (SigningKeys.Parse(File.ReadAllBytes(path)).WhyUseless is { } why)
        {
            oauth.Mistake("keys", $"names {path}, which {why}", preventsStart: false);
        }
    }

    /// <summary>The address of the keys. It needs https: an attacker who replaces the keys on their way to the gateway could sign in as any user.</summary>
    private static Uri ReadUrl(ConfigNode oauth, string text)
    {
        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && (url.Scheme == Uri.UriSchemeHttps || (url.Scheme == Uri.UriSchemeHttp && url.IsLoopback)))
        {
            return url;
        }

        oauth.Mistake("keys", $"'{text}' is not an https address; write one, as https://login.example/jwks, or name a file with the keys");
        return new("https://localhost");
    }

    private static bool TakesTokens(ListenerOptions listener) =>
        listener.Security == ListenerSecurity.Sasl || (listener.Security == ListenerSecurity.SaslPlaintext && IPAddress.IsLoopback(listener.Bind.Address));
}
