using System.Net;
using System.Text;
using System.Text.Json;
using Federation.WebConsole;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;

namespace Tests.Unit.WebConsole;

/// <summary>A console in front of APIs that a test writes. It keeps cookies as a browser does.</summary>
internal sealed class FakeRegion
{
    private readonly ConsoleSite _site;

    public FakeRegion()
    {
        Options = new() { Region = "eu", Apis = AnswerAsync, AddressOf = Addresses.GetValueOrDefault, Secret = "secret"u8.ToArray(), Time = Time, Logger = NullLogger.Instance };
        _site = new(Options);
        Answers["/v1/whoami"] = request => Token is null || request.Headers.Authorization == $"Bearer {Token}" ? new OperatorResource("alice", "admin", null, Token is not null, "write", "alice") : 401;
        Answers["/v1/tenants/acme/passes"] = _ => new RecordPassResource("acme", "alice", true, Time.GetUtcNow().AddMinutes(15), "Bearer pass");
    }

    public FakeTimeProvider Time { get; } = new();

    public ConsoleOptions Options { get; }

    /// <summary>The only valid token; null if the region asks for none.</summary>
    public string? Token { get; set; }

    /// <summary>By path: an answer to write as JSON, or a status.</summary>
    public Dictionary<string, Func<HttpRequest, object>> Answers { get; } = [];

    /// <summary>The same for all other paths.</summary>
    public Func<HttpRequest, object> OtherAnswers { get; set; } = static _ => 503;

    /// <summary>The HTTP addresses of regions.</summary>
    public Dictionary<string, Uri> Addresses { get; } = [];

    public List<HttpRequest> Requests { get; } = [];

    public Dictionary<string, string> Cookies { get; } = [];

    /// <param name="form">Null for a GET.</param>
    public async Task<(HttpResponse Response, string Html)> SendAsync(string address, string? form = null, params (string Name, string Value)[] headers)
    {
        var (context, body) = (new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse("192.0.2.7") } }, new MemoryStream());
        var (request, parts) = (context.Request, address.Split('?'));
        (request.Method, request.Host, request.Path, request.QueryString) = (form is null ? "GET" : "POST", new("region:8080"), parts[0], new(parts.Length > 1 ? $"?{parts[1]}" : ""));
        (request.ContentType, request.Body, context.Response.Body) = ("application/x-www-form-urlencoded", new MemoryStream(Encoding.UTF8.GetBytes(form ?? "")), body);
        request.Headers.Cookie = string.Join("; ", Cookies.Select(static cookie => $"{cookie.Key}={cookie.Value}"));
        Array.ForEach(headers, header => request.Headers[header.Name] = header.Value);
        await _site.ServeAsync(context);
        foreach (var cookie in context.Response.GetTypedHeaders().SetCookie)
        {
            Cookies[cookie.Name.Value!] = cookie.Value.Value!;
        }

        return (context.Response, WebUtility.HtmlDecode(Encoding.UTF8.GetString(body.ToArray())));
    }

    private Task AnswerAsync(HttpContext context)
    {
        Requests.Add(context.Request);
        var answer = Answers.GetValueOrDefault(context.Request.Path.Value!)?.Invoke(context.Request) ?? OtherAnswers(context.Request);
        context.Response.StatusCode = (answer as Problem)?.Status ?? answer as int? ?? 200;
        return context.Response.WriteAsync(JsonSerializer.Serialize(answer is int status ? new Problem("Error", status, "the API says no") : answer, JsonSerializerOptions.Web));
    }
}
