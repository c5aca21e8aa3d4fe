using System.Buffers.Text;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Tests.World.Harness;

/// <summary>A token endpoint for the client fed:secret. Its tokens are short-lived and unsigned, for Kafka's default validator.</summary>
internal sealed class TokenIssuer : IAsyncDisposable
{
    private const int LifetimeSeconds = 12;
    private readonly int _port = Ports.Block(1);
    private readonly WebApplication _app;

    public TokenIssuer()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _port));
        _app = builder.Build();
        _app.Run(AnswerAsync);
    }

    public string Url => $"http://127.0.0.1:{_port}/token";

    public Task StartAsync() => _app.StartAsync();

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private static async Task AnswerAsync(HttpContext call)
    {
        var form = await call.Request.ReadFormAsync();
        var isKnown = call.Request.Headers.Authorization == $"Basic {Convert.ToBase64String("fed:secret"u8)}";
        if (!isKnown || form["grant_type"] != "client_credentials")
        {
            call.Response.StatusCode = StatusCodes.Status401Unauthorized;
            await call.Response.WriteAsync("""{"error":"invalid_client"}""");
            return;
        }

        var end = DateTimeOffset.UtcNow.ToUnixTimeSeconds() + LifetimeSeconds;
        var claims = $$"""{"sub":"fed","scope":"{{form["scope"]}}","exp":{{end}}}""";
        var token = $"{Base64Url.EncodeToString("""{"alg":"none"}"""u8)}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}.";
        await call.Response.WriteAsync($$"""{"access_token":"{{token}}","token_type":"Bearer","expires_in":{{LifetimeSeconds}}}""");
    }
}
