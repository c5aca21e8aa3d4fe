using System.Globalization;
using System.Net;
using Duende.IdentityModel.Client;
using Federation.Core.SignOn;
using Kernel;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Clusters.Tokens;

/// <summary>Gets tokens from an identity provider with client credentials (RFC 6749, section 4.4). Thread-safe.</summary>
internal sealed class TokenEndpoint(TokenSettings settings, string clientId, string secret, TimeProvider time)
{
    private const int MaxAnswerBytes = 256 * 1_024;
    private const int MaxErrorChars = 64;
    private const double MaxLifetimeSeconds = 24 * 60 * 60;

    /// <summary>For a token whose end neither the answer nor the token itself states.</summary>
    private const double DefaultLifetimeSeconds = 60;

    private readonly Uri _url = new(settings.Endpoint!);
    private readonly TlsClient _tls = TlsClient.FromPem(settings.Authority);

    private string Name => $"the token endpoint {_url.GetLeftPart(UriPartial.Path)}";

    /// <summary>Throws <see cref="IOException"/> if the endpoint is unreachable, or gives no token.</summary>
    public async Task<(string Token, TimeSpan Lifetime)> IssueAsync(CancellationToken cancel)
    {
        // Tokens last for minutes, so no connection is kept.
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false, UseProxy = !_url.IsLoopback, SslOptions = _tls.CreateOptions(_url.IdnHost),
        };
        using var http = new HttpClient(handler) { MaxResponseContentBufferSize = MaxAnswerBytes };

        // Like Kafka's clients by default, and unlike the RFC, this does not URL-encode the id and the secret.
        using var request = new ClientCredentialsTokenRequest
        {
            RequestUri = _url, ClientId = clientId, ClientSecret = secret, Scope = settings.Scope,
            AuthorizationHeaderStyle = BasicAuthenticationHeaderStyle.Rfc2617,
        };
        var answer = await http.RequestClientCredentialsTokenAsync(request, cancel).ConfigureAwait(false);
        cancel.ThrowIfCancellationRequested();
        return Read(answer);
    }

    /// <summary>The token in an answer. Errors have only the endpoint's code, because its description may repeat the secret.</summary>
    internal (string Token, TimeSpan Lifetime) Read(TokenResponse answer)
    {
        if (answer is { HttpResponse: null, Exception: { } failure })
        {
            throw new IOException($"{Name} cannot be used: {failure.GetBaseException().Message}", failure);
        }

        if (answer.HttpStatusCode is var status and not HttpStatusCode.OK)
        {
            var code = Field(answer, "error") is { Length: <= MaxErrorChars } error && IsWord(error) ? $" {error}" : "";
            var message = $"{Name} answers the client {clientId} with {(int)status}{code}";
            throw status is HttpStatusCode.BadRequest or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                ? BrokerFailure.Denied(message) : new IOException(message);
        }

        if (Field(answer, "access_token") is not { } token || !IsWord(token))
        {
            throw new IOException($"{Name} sends no valid access_token");
        }

        // An endpoint may send a stored token again. Brokers go by the time in the token.
        var end = Number(TokenClaims.Find(TokenClaims.In(token), "exp"));
        double?[] stated = [Number(Field(answer, "expires_in")), end - (time.GetUtcNow().ToUnixTimeMilliseconds() / 1_000.0)];
        var seconds = stated.Where(static left => left > 0).Min() ?? DefaultLifetimeSeconds;
        return (token, TimeSpan.FromSeconds(Math.Min(seconds, MaxLifetimeSeconds)));
    }

    private static bool IsWord(string text) => text.Length > 0 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    private static double? Number(string? text) => double.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? Field(TokenResponse answer, string name)
    {
        try
        {
            return answer.TryGet(name);
        }
        catch (InvalidOperationException)
        {
            // The JSON has a string that is not valid Unicode.
            return null;
        }
    }
}
