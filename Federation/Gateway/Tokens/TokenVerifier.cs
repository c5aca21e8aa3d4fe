using System.Text.Json;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication.Tokens;
using Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Federation.Gateway.Tokens;

/// <summary>Verifies JSON Web Tokens (RFC 7519) with an identity provider's keys, and reads tenant and principal from them. The gateway owns it. Thread-safe.</summary>
/// <param name="keys">The verifier disposes them.</param>
internal sealed class TokenVerifier(TokenOptions options, ITokenKeys keys, Clock clock) : IAsyncDisposable
{
    /// <summary>Allowed difference between the clocks of issuer and gateway.</summary>
    private const long MaxSkewMs = 30_000;

    private static readonly string[] Algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];
    private static readonly TokenVerdict Malformed = new TokenVerdict.Invalid("the token is malformed");
    private static readonly TokenVerdict UnknownKey = new TokenVerdict.Invalid("the token is not signed with a known key");

    private readonly JsonWebTokenHandler _handler = new() { MaximumTokenSizeInBytes = TenantLimits.MaxBearerTokenBytes };

    /// <summary>Whether the provider's keys are known.</summary>
    public bool IsReady => keys.Current() is not null;

    /// <summary>A verifier with the keys that the options name. Throws <see cref="GatewayStartException"/> if their file cannot be used.</summary>
    public static TokenVerifier Open(TokenOptions options, Clock clock, ILogger log) =>
        new(options, options.KeysUrl is { } url ? new FetchedTokenKeys(url, clock, log) : new FileTokenKeys(options.KeysFile, log), clock);

    /// <summary>Verifies a token. If no known key has signed it, the provider may have a new one: then this waits a few seconds for its present keys.</summary>
    public async Task<TokenVerdict> VerifyAsync(string bearer)
    {
        try
        {
            var token = _handler.ReadJsonWebToken(bearer);
            if (token.IsEncrypted || !Algorithms.Contains(token.Alg) || token.TryGetHeaderValue<object>("crit", out _))
            {
                return UnknownKey;
            }

            var verdict = await VerifyWithKnownKeysAsync(token).ConfigureAwait(false);
            if (ReferenceEquals(verdict, UnknownKey))
            {
                await keys.RefreshAsync().ConfigureAwait(false);
                verdict = await VerifyWithKnownKeysAsync(token).ConfigureAwait(false);
            }

            return verdict;
        }
        catch (Exception e) when (e is ArgumentException or SecurityTokenException or JsonException or FormatException or InvalidOperationException or OverflowException)
        {
            return Malformed;
        }
    }

    public ValueTask DisposeAsync() => keys is IAsyncDisposable disposable ? disposable.DisposeAsync() : default;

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

    private async Task<TokenVerdict> VerifyWithKnownKeysAsync(JsonWebToken token)
    {
        var result = await _handler.ValidateTokenAsync(token, new TokenValidationParameters
        {
            IssuerSigningKeys = [.. keys.Current()?.For(token.Alg, token.Kid ?? "") ?? []],
            ValidAlgorithms = Algorithms,
            ValidAudience = options.Audience,
            IgnoreTrailingSlashWhenValidatingAudience = false,
            ValidIssuer = options.Issuer,
            ValidateIssuer = options.Issuer is not null,

            // The library would use its own clock. Read checks the times.
            ValidateLifetime = false,
        }).ConfigureAwait(false);
        return result.IsValid ? Read(token) : result.Exception switch
        {
            SecurityTokenInvalidSignatureException => UnknownKey,
            SecurityTokenInvalidAudienceException => new TokenVerdict.Invalid("the token is meant for another service"),
            SecurityTokenInvalidIssuerException => new TokenVerdict.Invalid("the token is of another issuer"),
            _ => Malformed,
        };
    }

    private TokenVerdict Read(JsonWebToken token)
    {
        using var claims = JsonDocument.Parse(Base64UrlEncoder.DecodeBytes(token.EncodedPayload));
        var (tenants, principals) = (ValuesOf(claims.RootElement, options.TenantClaim), ValuesOf(claims.RootElement, options.PrincipalClaim));
        var (now, expires) = (clock.WallMs, UnixMs(token.ValidTo));
        var problem = expires <= 0 ? "the token has no time of expiry"
            : now >= expires + MaxSkewMs ? "the token has expired"
            : now < UnixMs(token.ValidFrom) - MaxSkewMs ? "the token is not valid yet"
            : tenants.Count == 0 ? $"the token has no claim '{options.TenantClaim}', which names the tenant"
            : principals.Count == 0 ? $"the token has no claim '{options.PrincipalClaim}', which names the principal"
            : principals.Count > 1 ? $"the token's claim '{options.PrincipalClaim}' names several principals"
            : null;

        // A token that is accepted only because clocks may differ must not begin a session that has already ended.
        return problem is null ? new TokenVerdict.Valid(tenants, principals[0], now < expires ? expires : expires + MaxSkewMs) : new TokenVerdict.Invalid(problem);
    }
}
