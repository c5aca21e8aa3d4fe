using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Tests.Unit.Stores;

/// <summary>What a <see cref="FaultyProxy"/> does with a request.</summary>
public enum Fault
{
    None,
    SlowDown,
    Conflict,
    Hang,

    /// <summary>The server carries it out, and the connection breaks.</summary>
    LoseAnswer,

    /// <summary>The connection breaks in the middle of the answer's body.</summary>
    CutBody,

    /// <summary>A byte of the request's body changes.</summary>
    DamageUpload,

    /// <summary>Another server answers with a page.</summary>
    NotFoundPage,
}

/// <summary>An HTTP proxy on loopback in front of an S3 server.</summary>
internal sealed class FaultyProxy : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly int _port = Ports.Free();
    private readonly Uri _server;
    private readonly WebApplication _app;
    private int _requests;

    private FaultyProxy(Uri server)
    {
        _server = server;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _port));
        _app = builder.Build();
        _app.Run(ServeAsync);
    }

    public Uri Endpoint => new($"http://127.0.0.1:{_port}");

    /// <summary>The faults of the next requests.</summary>
    public ConcurrentQueue<Fault> Faults { get; } = new();

    /// <summary>Runs before the connection of <see cref="Fault.LoseAnswer"/> breaks.</summary>
    public Func<Task> BeforeLoss { get; set; } = static () => Task.CompletedTask;

    public int Requests => _requests;

    public static async Task<FaultyProxy> StartAsync(Uri server)
    {
        var proxy = new FaultyProxy(server);
        await proxy._app.StartAsync();
        return proxy;
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _http.Dispose();
    }

    private static Task RefuseAsync(HttpResponse response, int status, string code)
    {
        (response.StatusCode, response.ContentType) = (status, "application/xml");
        return response.WriteAsync($"<Error><Code>{code}</Code><Message>no</Message></Error>");
    }

    private async Task ServeAsync(HttpContext context)
    {
        Interlocked.Increment(ref _requests);
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        Faults.TryDequeue(out var fault);
        context.Response.StatusCode = StatusCodes.Status404NotFound;
        await (fault switch
        {
            Fault.SlowDown => RefuseAsync(context.Response, StatusCodes.Status503ServiceUnavailable, "SlowDown"),
            Fault.Conflict => RefuseAsync(context.Response, StatusCodes.Status409Conflict, "ConditionalRequestConflict"),
            Fault.NotFoundPage => context.Response.WriteAsync("<html>Not here</html>"),
            Fault.Hang => Task.Delay(Timeout.Infinite, context.RequestAborted),
            _ => ForwardAsync(context, body.ToArray(), fault),
        });
    }

    private async Task ForwardAsync(HttpContext context, byte[] body, Fault fault)
    {
        if (fault == Fault.DamageUpload)
        {
            body[0] ^= 1;
        }

        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        using var request = new HttpRequestMessage(new(context.Request.Method), new Uri(_server, target)) { Content = new ByteArrayContent(body) };
        foreach (var (name, values) in context.Request.Headers)
        {
            _ = request.Headers.TryAddWithoutValidation(name, values.ToArray()) || request.Content.Headers.TryAddWithoutValidation(name, values.ToArray());
        }

        using var answer = await _http.SendAsync(request);
        if (fault == Fault.LoseAnswer)
        {
            await BeforeLoss();
            context.Abort();
            return;
        }

        context.Response.StatusCode = (int)answer.StatusCode;
        foreach (var (name, values) in answer.Headers.NonValidated.Concat(answer.Content.Headers.NonValidated).Where(static header => header.Key != "Transfer-Encoding"))
        {
            context.Response.Headers[name] = values.ToString();
        }

        // If the body is shorter than its stated length, Kestrel closes the connection after it.
        var content = await answer.Content.ReadAsByteArrayAsync();
        if (content.Length > 0)
        {
            await context.Response.Body.WriteAsync(content.AsMemory(0, fault == Fault.CutBody ? content.Length / 2 : content.Length));
        }
    }
}
