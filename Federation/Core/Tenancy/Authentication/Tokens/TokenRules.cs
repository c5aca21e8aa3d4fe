using System.Text.Json;
using Federation.Core.Tenancy.Accounts;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Federation.Core.Tenancy.Authentication.Tokens;

/// <summary>Which JSON Web Tokens (RFC 7519) are trusted, and which claims contain the tenant and the principal. Microsoft.IdentityModel verifies the tokens. Thread-safe.</summary>
/// <param name="Keys">The issuers' public keys.</param>
/// <param name="Issuer">The required issuer ("iss"); null accepts any issuer with one of the keys.</param>
/// <param name="Audience">The required audience ("aud"). Tokens for other services are refused.</param>
/// <param name="TenantClaim">The claim that names the tenant.</param>
/// <param name="PrincipalClaim">The claim that names the principal within the tenant.</param>
public sealed record TokenRules(SigningKeys Keys, string? Issuer, string Audience, string TenantClaim = "tenant", string PrincipalClaim = "sub")
{
    /// <summary>Allowed difference between the clocks of issuer and gateway.</summary>
    private const long MaxSkewMs = 30_000;

    private static readonly TokenVerdict Malformed = new TokenVerdict.Invalid("the token is malformed");
    private static readonly JsonWebTokenHandler Handler = new() { MaximumTokenSizeInBytes = TenantLimits.MaxBearerTokenBytes };

    /// <summary>Verifies a token, and reads tenant and principal from it.</summary>
    /// <param name="wallMs">The present time in milliseconds since the Unix epoch.</param>
    public TokenVerdict Verify(string bearer, long wallMs)
    {
        try
        {
            var token = Handler.ReadJsonWebToken(bearer);
            if (token.IsEncrypted || !SigningKeys.Algorithms.Contains(token.Alg) || token.TryGetHeaderValue<object>("crit", out _))
            {
                return TokenVerdict.UnknownKey;
            }

            // The library prefers its asynchronous method because it can download keys. Here, it gets them.
#pragma warning disable CS0618
            var result = Handler.ValidateToken(bearer, new TokenValidationParameters
#pragma warning restore CS0618
            {
                IssuerSigningKeys = [.. Keys.For(token.Alg, token.Kid ?? "")],
                ValidAlgorithms = SigningKeys.Algorithms,
                ValidAudience = Audience,
                IgnoreTrailingSlashWhenValidatingAudience = false,
                ValidIssuer = Issuer,
                ValidateIssuer = Issuer is not null,

                // The library would use its own clock. Read checks the times.
                ValidateLifetime = false,
            });
            return result.IsValid ? Read(token, wallMs) : result.Exception switch
            {
                SecurityTokenInvalidSignatureException => TokenVerdict.UnknownKey,
                SecurityTokenInvalidAudienceException => new TokenVerdict.Invalid("the token is meant for another service"),
                SecurityTokenInvalidIssuerException => new TokenVerdict.Invalid("the token is of another issuer"),
                _ => Malformed,
            };
        }
        catch (Exception e) when (e is ArgumentException or SecurityTokenException or JsonException or FormatException or InvalidOperationException or OverflowException)
        {
            return Malformed;
        }
    }

    /// <summary>The texts of a claim, which is a text or a list.</summary>
    /// <param name="path">The claim's name. Dots lead into nested objects, but may also be part of names, as in `kubernetes.io.namespace`. Longer names take precedence.</param>
    private static List<string> ValuesOf(JsonElement claims, ReadOnlySpan<char> path)
    {
        if (claims.ValueKind != JsonValueKind.Object)
        {
            return [];
        }

        if (claims.TryGetProperty(path, out var claim))
        {
            JsonElement[] values = claim.ValueKind == JsonValueKind.Array ? [.. claim.EnumerateArray()] : [claim];
            return [.. values.Where(static value => value.ValueKind == JsonValueKind.String).Select(static value => value.GetString()!).Where(static text => text.Length > 0)];
        }

        for (var dot = path.LastIndexOf('.'); dot > 0; dot = path[..dot].LastIndexOf('.'))
        {
            if (claims.TryGetProperty(path[..dot], out var nested) && ValuesOf(nested, path[(dot + 1)..]) is { Count: > 0 } found)
            {
                return found;
            }
        }

        return [];
    }

    private static long UnixMs(DateTime utc) => (utc - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond;

    private TokenVerdict Read(JsonWebToken token, long now)
    {
        using var claims = JsonDocument.Parse(Base64UrlEncoder.DecodeBytes(token.EncodedPayload));
        var (tenants, principals) = (ValuesOf(claims.RootElement, TenantClaim), ValuesOf(claims.RootElement, PrincipalClaim));
        var expires = UnixMs(token.ValidTo);
        var problem = expires <= 0 ? "the token has no time of expiry"
            : now >= expires + MaxSkewMs ? "the token has expired"
            : now < UnixMs(token.ValidFrom) - MaxSkewMs ? "the token is not valid yet"
            : tenants.Count == 0 ? $"the token has no claim '{TenantClaim}', which names the tenant"
            : principals.Count == 0 ? $"the token has no claim '{PrincipalClaim}', which names the principal"
            : principals.Count > 1 ? $"the token's claim '{PrincipalClaim}' names several principals"
            : null;

        // A token that is accepted only because clocks may differ must not begin a session that has already ended.
        return problem is not null ? new TokenVerdict.Invalid(problem)
            : new TokenVerdict.Valid(tenants, principals[0], now < expires ? expires : expires + MaxSkewMs)
            {
                IssuedMs = Math.Max(0, UnixMs(token.IssuedAt) is > 0 and var issued ? issued : UnixMs(token.ValidFrom)),
            };
    }
}
