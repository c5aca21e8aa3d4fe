using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Tests.Unit.HttpDoor;

/// <summary>What a service behind the door received.</summary>
internal sealed record Arrived(string Method, string Target, IReadOnlyDictionary<string, string> Headers, string Body);

/// <summary>A service behind the door: notes what arrives and answers as it is told. Keeps its port when it is stopped and started again.</summary>
internal sealed class FakeService : IAsyncDisposable
{
    private readonly string _name;
    private readonly X509Certificate2? _certificate;
    private WebApplication? _app;

    private FakeService(string name, X509Certificate2? certificate) => (_name, _certificate) = (name, certificate);

    /// <summary>Requests in the order in which they came, probes left out.</summary>
    public ConcurrentQueue<Arrived> Requests { get; } = [];

    /// <summary>Probes that came.</summary>
    public int Probes;

    public int Port { get; private set; }

    public Uri Url => new($"{(_certificate is null ? "http://127.0.0.1" : "https://localhost")}:{Port}");

    /// <summary>Answers all but probes.</summary>
    public Func<HttpContext, Task> Handler { get; set; } = null!;

    /// <summary>Answers probes.</summary>
    public Func<HttpContext, Task> Health { get; set; } = _ => Task.CompletedTask;

    /// <param name="certificate">For localhost; null for no TLS.</param>
    public static async Task<FakeService> StartAsync(string name, X509Certificate2? certificate = null)
    {
        var service = new FakeService(name, certificate);
        service.Handler = http =>
        {
            http.Response.ContentLength = service._name.Length;
            return http.Response.WriteAsync(service._name);
        };

        service.Port = Ports.Free();
        await service.StartAsync();
        return service;
    }

    public async Task StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Listen(IPAddress.Loopback, Port, listener => _ = _certificate is null ? listener : listener.UseHttps(_certificate));
        });
        var app = builder.Build();
        app.Run(AnswerAsync);
        try
        {
            await app.StartAsync();
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }

        _app = app;
    }

    /// <summary>Stops listening and breaks what is under way.</summary>
    public async Task StopAsync()
    {
        using var now = new CancellationTokenSource();
        await now.CancelAsync();
        await _app!.StopAsync(now.Token);
        await _app.DisposeAsync();
        _app = null;
    }

    public async ValueTask DisposeAsync()
    {
        if (_app is not null)
        {
            await StopAsync();
        }
    }

    private async Task AnswerAsync(HttpContext http)
    {
        if (http.Request.Path == "/health" && http.Request.Headers.UserAgent.ToString().Contains("Health Check", StringComparison.Ordinal))
        {
            Interlocked.Increment(ref Probes);
            await Health(http);
            return;
        }

        using var body = new StreamReader(http.Request.Body);
        string text;
        try
        {
            text = await body.ReadToEndAsync();
        }
        catch (Exception e) when (e is IOException or BadHttpRequestException or OperationCanceledException)
        {
            text = "(broken off)";
        }

        Requests.Enqueue(new Arrived(
            http.Request.Method,
            http.Features.Get<IHttpRequestFeature>()!.RawTarget,
            http.Request.Headers.ToDictionary(h => h.Key, h => h.Value.ToString(), StringComparer.OrdinalIgnoreCase),
            text));
        try
        {
            await Handler(http);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            // The door has gone away.
        }
    }
}
