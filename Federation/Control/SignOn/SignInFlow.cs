using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Duende.IdentityModel;
using Duende.IdentityModel.Client;
using Federation.Control.Groups;
using Federation.Core.SignOn;
using Protocol.Contracts.Control;

namespace Federation.Control.SignOn;

/// <summary>
/// The requests with which a person signs in at a provider: the authorization code flow with PKCE, or the device flow. The console or `fed`
/// keeps the state between the two steps, so each step may reach another machine. Methods throw <see cref="RefusedException"/>.
/// </summary>
internal sealed class SignInFlow
{
    private const int DefaultIntervalSeconds = 5;
    private const int DefaultExpirySeconds = 600;

    private readonly IdentityProvider _provider;
    private readonly ProviderClient _client;

    // Null for the device flow.
    private readonly string? _redirect;

    /// <param name="flow">See <see cref="SignOnFlows"/>.</param>
    /// <param name="port">The port at which `fed` waits for the browser.</param>
    public SignInFlow(IdentityProvider provider, Uri console, string? flow, int? port)
    {
        var options = provider.Options;
        (_provider, _client) = (provider, (flow == SignOnFlows.Console ? null : options.CliClient) ?? options.Client!);

        // Each provider has its own address, so that a code of one is never sent to another.
        _redirect = (flow, port) switch
        {
            (SignOnFlows.Console, null) => new Uri(console, $"/console/callback/{options.Name}").AbsoluteUri,
            (SignOnFlows.Loopback, > 0 and <= IPEndPoint.MaxPort) => $"http://127.0.0.1:{port}/callback/{options.Name}",
            (SignOnFlows.Device, null) => null,
            _ => throw RefusedException.Invalid("`flow` is console, device, or loopback with a `port`"),
        };
    }

    private string Name => _provider.Options.Name;

    public async Task<SignOnStart> StartAsync(CancellationToken cancel)
    {
        var routes = await _provider.RoutesAsync(cancel).ConfigureAwait(false);
        var scope = string.Join(' ', _provider.Options.Scopes.Prepend(OidcConstants.StandardScopes.OpenId).Distinct());
        if (_redirect is not null)
        {
            var (state, verifier) = (CryptoRandom.CreateUniqueId(), CryptoRandom.CreateUniqueId());
            var url = new RequestUrl(routes.AuthorizeEndpoint ?? throw Lacks("authorization_endpoint")).CreateAuthorizeUrl(
                _client.Id, OidcConstants.ResponseTypes.Code, scope, _redirect, state, NonceOf(verifier),
                codeChallenge: HashOf(verifier), codeChallengeMethod: OidcConstants.CodeChallengeMethods.Sha256);
            return new(url, verifier, DefaultExpirySeconds) { State = state };
        }

        var address = routes.DeviceAuthorizationEndpoint ?? throw Lacks("device flow; use `fed login --browser`");
        using var request = Authenticate(new DeviceAuthorizationRequest { Address = address, Scope = scope }, routes);
        var answer = await _provider.Http.RequestDeviceAuthorizationAsync(request, cancel).ConfigureAwait(false);
        Check(answer, "the device flow, which `fed login --browser` does not need");

        // Google has its own name for the address.
        var page = answer.VerificationUriComplete ?? answer.VerificationUri ?? answer.TryGet("verification_url");
        return new(page ?? throw Lacks("verification_uri"), answer.DeviceCode ?? "", answer.ExpiresIn ?? DefaultExpirySeconds)
        {
            UserCode = answer.UserCode, IntervalSeconds = answer.Interval > 0 ? answer.Interval : DefaultIntervalSeconds,
        };
    }

    /// <summary>Returns the person, or else the provider's code that tells a device to wait.</summary>
    /// <param name="wanted">The names of the claims that rules use.</param>
    public async Task<(ProviderProof? Proof, string? Wait)> FinishAsync(
        SignOnFinishBody body, IReadOnlySet<string> wanted, CancellationToken cancel)
    {
        if (string.IsNullOrWhiteSpace(body.Secret) || (_redirect is not null && string.IsNullOrWhiteSpace(body.Code)))
        {
            throw RefusedException.Invalid("a sign-in needs the `secret` of its start, and after a redirect the provider's `code`");
        }

        var routes = await _provider.RoutesAsync(cancel).ConfigureAwait(false);
        var answer = await RedeemAsync(routes, body.Secret, body.Code, cancel).ConfigureAwait(false);
        if (_redirect is null && answer.TryGet("error") is (SignOnResult.Pending or SignOnResult.SlowDown) and var wait)
        {
            return (null, wait);
        }

        Check(answer, "the code, which works only once and for a short time");
        var nonce = _redirect is null ? null : NonceOf(body.Secret);
        return (await ProofInAsync(answer, routes, nonce, wanted, cancel).ConfigureAwait(false), null);
    }

    /// <summary>Asks the provider for the person again, with the present claims.</summary>
    public async Task<ProviderProof> RenewAsync(string refreshToken, IReadOnlySet<string> wanted, CancellationToken cancel)
    {
        var routes = await _provider.RoutesAsync(cancel).ConfigureAwait(false);
        var address = routes.TokenEndpoint ?? throw Lacks("token_endpoint");
        using var request = Authenticate(new RefreshTokenRequest { Address = address, RefreshToken = refreshToken }, routes);
        var answer = await _provider.Http.RequestRefreshTokenAsync(request, cancel).ConfigureAwait(false);
        Check(answer, "the refresh token");
        return await ProofInAsync(answer, routes, nonce: null, wanted, cancel).ConfigureAwait(false);
    }

    private static string HashOf(string text) => Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    /// <summary>It follows from the verifier, so a stolen code is useless even at a provider that ignores PKCE.</summary>
    private static string NonceOf(string verifier) => HashOf($"nonce {verifier}");

    /// <param name="nonce">Null if the request had none.</param>
    private async Task<ProviderProof> ProofInAsync(
        TokenResponse answer, DiscoveryDocumentResponse routes, string? nonce, IReadOnlySet<string> wanted, CancellationToken cancel)
    {
        var token = answer.IdentityToken ?? throw Lacks("ID token in its answer");
        var (claims, expiresMs) = await _provider.VerifyAsync(token, _client.Id, cancel).ConfigureAwait(false);
        if (nonce is not null && TokenClaims.Find(claims, "nonce") != nonce)
        {
            throw RefusedException.Unauthorized("the token belongs to another sign-in: its nonce differs");
        }

        if (TokenClaims.Find(claims, "azp") is { } party && party != _client.Id)
        {
            throw RefusedException.Unauthorized("the token was issued to another client");
        }

        var isComplete = wanted.IsSubsetOf(claims.Select(TokenClaims.NameOf)) && _provider.NameIn(claims) is not null;
        if (!isComplete && routes.UserInfoEndpoint is { } address && answer.AccessToken is { Length: > 0 } access)
        {
            claims.AddRange(await FurtherClaimsAsync(address, access, claims, cancel).ConfigureAwait(false));
        }

        return new(_provider.IdentityOf(claims), expiresMs, answer.RefreshToken is { Length: > 0 } refresh ? refresh : null);
    }

    private async Task<TokenResponse> RedeemAsync(DiscoveryDocumentResponse routes, string secret, string? code, CancellationToken cancel)
    {
        var address = routes.TokenEndpoint ?? throw Lacks("token_endpoint");
        if (_redirect is null)
        {
            using var poll = Authenticate(new DeviceTokenRequest { Address = address, DeviceCode = secret }, routes);
            return await _provider.Http.RequestDeviceTokenAsync(poll, cancel).ConfigureAwait(false);
        }

        using var request = Authenticate(
            new AuthorizationCodeTokenRequest { Address = address, Code = code!, CodeVerifier = secret, RedirectUri = _redirect }, routes);
        return await _provider.Http.RequestAuthorizationCodeTokenAsync(request, cancel).ConfigureAwait(false);
    }

    /// <summary>Okta and others leave groups out of the ID token. The claims of the token take precedence.</summary>
    private async Task<List<string>> FurtherClaimsAsync(string address, string access, List<string> known, CancellationToken cancel)
    {
        using var request = new UserInfoRequest { Address = address, Token = access };
        var answer = await _provider.Http.GetUserInfoAsync(request, cancel).ConfigureAwait(false);
        if (answer.HttpStatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            // With some scopes, the access token is not valid there. The ID token then has all that this client may know.
            return [];
        }

        Check(answer, "the request for the user's claims");
        var claims = answer.Json is { } json ? TokenClaims.WithoutUnverified(TokenClaims.Read(json)) : [];
        var names = known.Select(TokenClaims.NameOf).ToHashSet(StringComparer.Ordinal);
        return TokenClaims.Find(claims, TokenClaims.Subject) == TokenClaims.Find(known, TokenClaims.Subject)
            ? claims.FindAll(claim => !names.Contains(TokenClaims.NameOf(claim)))
            : throw RefusedException.Unauthorized($"the userinfo_endpoint of {Name} describes another person than the token");
    }

    private T Authenticate<T>(T request, DiscoveryDocumentResponse routes)
        where T : ProtocolRequest
    {
        var methods = routes.TokenEndpointAuthenticationMethodsSupported.ToList();
        var isBasic = _client.Secret is not null && (methods.Count == 0 || methods.Contains("client_secret_basic"));
        (request.ClientId, request.ClientSecret) = (_client.Id, _client.Secret);
        request.ClientCredentialStyle = isBasic ? ClientCredentialStyle.AuthorizationHeader : ClientCredentialStyle.PostBody;
        if (isBasic && request is DeviceAuthorizationRequest)
        {
            // Some providers look for it in the body of this request.
            request.Parameters.Add(OidcConstants.TokenRequest.ClientId, _client.Id);
        }

        return request;
    }

    private void Check(ProtocolResponse answer, string what)
    {
        if (!answer.IsError)
        {
            return;
        }

        if (answer.HttpStatusCode < HttpStatusCode.InternalServerError && answer.TryGet("error") is { } error)
        {
            var details = answer.TryGet("error_description") is { } text ? $" ({text})" : "";
            throw RefusedException.Unauthorized($"the identity provider {Name} has refused {what}: {error}{details}");
        }

        throw RefusedException.Unavailable($"the identity provider {Name} cannot be used: {answer.Error}. Operators' tokens still work");
    }

    private RefusedException Lacks(string what) => RefusedException.Conflict($"the identity provider {Name} has no {what}");
}
