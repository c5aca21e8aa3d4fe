using Federation.Core.Tenancy.Authentication.Tokens;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Gateway.Tokens;

/// <summary>Verifies bearer tokens with an identity provider's present keys. The gateway owns it. Thread-safe.</summary>
/// <param name="keys">The verifier disposes them.</param>
internal sealed class TokenVerifier(TokenOptions options, ITokenKeys keys, Clock clock) : IAsyncDisposable
{
    /// <summary>Whether the provider's keys are known.</summary>
    public bool IsReady => keys.Current() is not null;

    /// <inheritdoc cref="ITokenKeys.Problem"/>
    public string? Problem => keys.Problem;

    /// <summary>A verifier with the options' keys. Throws <see cref="GatewayStartException"/> if a file cannot be used.</summary>
    public static TokenVerifier Open(TokenOptions options, Clock clock, ILogger log) => new(
        options,
        options.KeysUrl is { } url ? new FetchedTokenKeys(url, clock, log, TrustOf(options)) : new FileTokenKeys(options.KeysFile, log),
        clock);

    /// <summary>Verifies a token. If no known key has signed it, the provider may have a new one: then this waits a few seconds for its present keys.</summary>
    public async Task<TokenVerdict> VerifyAsync(string bearer)
    {
        var verdict = VerifyWithKnownKeys(bearer);
        if (verdict != TokenVerdict.UnknownKey)
        {
            return verdict;
        }

        await keys.RefreshAsync().ConfigureAwait(false);
        return VerifyWithKnownKeys(bearer);
    }

    public ValueTask DisposeAsync() => keys is IAsyncDisposable disposable ? disposable.DisposeAsync() : default;

    private static TrustedAuthorities? TrustOf(TokenOptions options)
    {
        try
        {
            return options.Authority is null ? null : TrustedAuthorities.Read(options.Authority);
        }
        catch (InvalidDataException e)
        {
            throw new GatewayStartException($"{options.Authority} cannot be used: {e.Message}", e);
        }
    }

    private TokenVerdict VerifyWithKnownKeys(string bearer) => keys.Current() is { } known
        ? new TokenRules(known, options.Issuer, options.Audience, options.TenantClaim, options.PrincipalClaim).Verify(bearer, clock.WallMs)
        : TokenVerdict.UnknownKey;
}
