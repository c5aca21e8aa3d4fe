using System.Text;
using Duende.IdentityModel.Client;
using Federation.Control.Groups;
using Federation.Core.SignOn;
using Federation.Core.Tenancy.Authentication.Tokens;
using Hosting;
using Kernel;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Control.SignOn;

/// <summary>Connects to an identity provider and verifies its tokens. Methods throw <see cref="RefusedException"/>. Thread-safe.</summary>
internal sealed class IdentityProvider : IDisposable
{
    private const int MaxAnswerBytes = 1024 * 1024;
    private const int MaxConnections = 16;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly ProviderMetadata _metadata;
    private readonly Clock _clock;

    public IdentityProvider(ProviderOptions options, Clock clock, ILogger log)
    {
        // Clients need no credential to begin a sign-in, so the connections are limited.
        var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false, UseCookies = false, MaxConnectionsPerServer = MaxConnections,
            UseProxy = !new Uri(options.Issuer).IsLoopback, PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        };
        if (options.Authority is not null)
        {
            TrustedAuthorities.Read(options.Authority).ApplyTo(handler.SslOptions);
        }

        Http = new(handler) { Timeout = Timeout, MaxResponseContentBufferSize = MaxAnswerBytes };
        (Options, _clock, _metadata) = (options, clock, new(options, Http, clock, log));
    }

    public ProviderOptions Options { get; }

    public HttpClient Http { get; }

    public async Task<DiscoveryDocumentResponse> RoutesAsync(CancellationToken cancel) =>
        (await _metadata.GetAsync(lacksKey: false, cancel).ConfigureAwait(false)).Routes!;

    /// <summary>Checks a token's signature, issuer, audience and times. Returns its claims and its expiry.</summary>
    public async Task<(List<string> Claims, long ExpiresMs)> VerifyAsync(string token, string audience, CancellationToken cancel)
    {
        var verdict = await CheckAsync(lacksKey: false).ConfigureAwait(false);
        if (verdict == TokenVerdict.UnknownKey)
        {
            verdict = await CheckAsync(lacksKey: true).ConfigureAwait(false);
        }

        return verdict is TokenVerdict.Valid valid
            ? (TokenClaims.WithoutUnverified(TokenClaims.In(token)), valid.ExpiresAtMs)
            : throw RefusedException.Unauthorized(
                $"{((TokenVerdict.Invalid)verdict).Reason} (provider {Options.Name}: issuer {Options.Issuer}, audience {audience})");

        // An operator's token names no tenant, so a claim that every token has takes that place.
        async Task<TokenVerdict> CheckAsync(bool lacksKey) => new TokenRules(
                (await _metadata.GetAsync(lacksKey, cancel).ConfigureAwait(false)).Keys, Options.Issuer, audience, TenantClaim: "iss")
            .Verify(token, _clock.WallMs);
    }

    /// <summary>The name for display in some claims; null if they have none.</summary>
    public string? NameIn(List<string> claims) => Options.NameClaim is { } name
        ? TokenClaims.Find(claims, name)
        : TokenClaims.Find(claims, TokenClaims.Email) ?? TokenClaims.Find(claims, "preferred_username");

    /// <param name="claims">Verified claims.</param>
    public ProvenIdentity IdentityOf(List<string> claims)
    {
        var subject = TokenClaims.Find(claims, TokenClaims.Subject);
        if (subject is null || Encoding.UTF8.GetByteCount(subject) > Limits.MaxSubClaimBytes)
        {
            throw RefusedException.Unauthorized($"the token needs a claim 'sub' of at most {Limits.MaxSubClaimBytes} bytes");
        }

        var name = NameIn(claims) is { Length: <= Limits.MaxSubClaimBytes } found ? found : subject;
        return new(Options.Name, Options.Issuer, subject, name, claims);
    }

    public void Dispose() => Http.Dispose();
}
