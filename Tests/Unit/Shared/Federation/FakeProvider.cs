using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Federation.Control.SignOn;
using Microsoft.AspNetCore.Http;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.SignOn;

/// <summary>An identity provider whose answer to a code is that code: an error's name, or an ID token.</summary>
internal sealed class FakeProvider : IAsyncDisposable
{
    private readonly FakeService _service;

    private FakeProvider(FakeService service) => (_service, service.Handler) = (service, AnswerAsync);

    /// <summary>It ends with a slash, as at Auth0.</summary>
    public string Issuer => _service.Url.AbsoluteUri;

    public ECDsa Key { get; set; } = NewKey();

    public bool IsDown { get; set; }

    /// <summary>Null: the userinfo_endpoint refuses the access token.</summary>
    public object? UserInfo { get; set; }

    /// <summary>The refresh token in its answers, which it treats as a code; null for none.</summary>
    public string? RefreshToken { get; set; }

    public int Requests => _service.Requests.Count;

    public SignOnOptions Options =>
        new([new("company", Issuer) { Client = new("console", "secret") }, new("ci", Issuer) { Audience = "control" }])
        {
            ConsoleUrl = new("https://console.invalid"),
        };

    public static async Task<FakeProvider> StartAsync() => new(await FakeService.StartAsync("provider"));

    public static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <param name="claims">Members of a JSON object with single quotes. They replace those of a valid ID token.</param>
    public string Token(string claims = "", ECDsa? key = null)
    {
        var payload = new JsonObject { ["iss"] = Issuer, ["aud"] = "console", ["sub"] = "17", ["exp"] = 4_000_000_000 };
        foreach (var member in JsonElement.Parse($"{{{claims.Replace('\'', '"')}}}").EnumerateObject())
        {
            payload[member.Name] = JsonNode.Parse(member.Value.GetRawText());
        }

        var text = $"{Base64Url.EncodeToString("""{"alg":"ES256"}"""u8)}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes($"{payload}"))}";
        return $"{text}.{Base64Url.EncodeToString((key ?? Key).SignData(Encoding.UTF8.GetBytes(text), HashAlgorithmName.SHA256))}";
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    private Task AnswerAsync(HttpContext http)
    {
        if (IsDown)
        {
            http.Abort();
            return Task.CompletedTask;
        }

        var form = System.Web.HttpUtility.ParseQueryString(_service.Requests.Last().Body);
        var (code, point) = (form["code"] ?? form["device_code"] ?? form["refresh_token"] ?? "", Key.ExportParameters(false).Q);
        var key = new { kty = "EC", crv = "P-256", x = Base64Url.EncodeToString(point.X), y = Base64Url.EncodeToString(point.Y) };
        (int Status, object? Body) answer = http.Request.Path.Value switch
        {
            "/keys" => (200, new { keys = new[] { key } }),
            "/token" => code.Contains('.', StringComparison.Ordinal)
                ? (200, (object)new { id_token = code, access_token = "opaque", refresh_token = RefreshToken })
                : (400, new { error = code }),
            "/device" => (200, new { device_code = "device", user_code = "ABCD", verification_url = $"{Issuer}confirm" }),
            "/me" => (UserInfo is null ? 401 : 200, UserInfo ?? new { }),
            _ => (200, new
            {
                issuer = Issuer, jwks_uri = $"{Issuer}keys", authorization_endpoint = $"{Issuer}auth", token_endpoint = $"{Issuer}token",
                device_authorization_endpoint = $"{Issuer}device", userinfo_endpoint = $"{Issuer}me",
            }),
        };
        (http.Response.StatusCode, http.Response.ContentType) = (answer.Status, "application/json");
        return http.Response.WriteAsync(JsonSerializer.Serialize(answer.Body));
    }
}
