using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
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
        var form = new Dictionary<string, string> { ["grant_type"] = "client_credentials" };
        if (settings.Scope is { } scope)
        {
            form["scope"] = scope;
        }

        // Like Kafka's clients by default, and unlike the RFC, this does not URL-encode the id and the secret.
        using var request = new HttpRequestMessage(HttpMethod.Post, _url) { Content = new FormUrlEncodedContent(form) };
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{clientId}:{secret}")));
        request.Headers.Accept.Add(new("application/json"));
        try
        {
            using var answer = await http.SendAsync(request, cancel).ConfigureAwait(false);
            return Read(answer.StatusCode, await answer.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false));
        }
        catch (HttpRequestException e)
        {
            throw new IOException($"{Name} cannot be used: {e.GetBaseException().Message}", e);
        }
    }

    /// <summary>The token in an answer. Errors have only the endpoint's code, because its description may repeat the secret.</summary>
    internal (string Token, TimeSpan Lifetime) Read(HttpStatusCode status, byte[] json)
    {
        if (status != HttpStatusCode.OK)
        {
            var code = Field(json, "error") is { Length: <= MaxErrorChars } error && IsWord(error) ? $" {error}" : "";
            var message = $"{Name} answers the client {clientId} with {(int)status}{code}";
            throw status is HttpStatusCode.BadRequest or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                ? BrokerFailure.Denied(message) : new IOException(message);
        }

        if (Field(json, "access_token") is not { } token || !IsWord(token))
        {
            throw new IOException($"{Name} sends no valid access_token");
        }

        // An endpoint may send a stored token again. Brokers go by the time in the token.
        var end = token.Split('.') is [_, var claims, _] ? EndOf(claims) : null;
        double?[] stated = [Number(json, "expires_in"), end - (time.GetUtcNow().ToUnixTimeMilliseconds() / 1_000.0)];
        var seconds = stated.Where(static left => left > 0).Min() ?? DefaultLifetimeSeconds;
        return (token, TimeSpan.FromSeconds(Math.Min(seconds, MaxLifetimeSeconds)));
    }

    private static bool IsWord(string text) => text.Length > 0 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    private static double? EndOf(string claims)
    {
        var json = new byte[claims.Length];
        return Base64Url.DecodeFromChars(claims, json, out _, out var length) == System.Buffers.OperationStatus.Done
            ? Number(json[..length], "exp") : null;
    }

    /// <summary>Also accepts a number in a string.</summary>
    private static double? Number(byte[] json, string name) =>
        double.TryParse(Field(json, name), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? Field(byte[] json, string name)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return document.RootElement.TryGetProperty(name, out var value)
                && value.ValueKind is JsonValueKind.String or JsonValueKind.Number ? value.ToString() : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
