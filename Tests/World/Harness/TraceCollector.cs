using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Tests.World.Harness;

/// <summary>A span that a collector has received. Ids are hexadecimal.</summary>
/// <param name="Text">All its bytes, for searching names and secrets.</param>
internal sealed record ReceivedSpan(string Trace, string Id, string Parent, string Name, string Text);

/// <summary>A collector for OTLP over HTTP and over gRPC, on loopback.</summary>
internal sealed class TraceCollector : IAsyncDisposable
{
    private const int GrpcHeaderBytes = 5;
    private readonly (int Http, int Grpc) _ports = (Ports.Free(), Ports.Free());
    private WebApplication? _app;

    public string HttpUrl => $"http://127.0.0.1:{_ports.Http}";

    public string GrpcUrl => $"http://127.0.0.1:{_ports.Grpc}";

    public ConcurrentQueue<ReceivedSpan> Spans { get; } = [];

    /// <summary>Until this is called, connections are refused.</summary>
    public Task StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(IPAddress.Loopback, _ports.Http);
            kestrel.Listen(IPAddress.Loopback, _ports.Grpc, static listen => listen.Protocols = HttpProtocols.Http2);
        });
        _app = builder.Build();
        _app.Run(AcceptAsync);
        return _app.StartAsync();
    }

    public ValueTask DisposeAsync() => _app?.DisposeAsync() ?? default;

    /// <summary>The values of a protobuf message's field that has a length.</summary>
    private static IEnumerable<byte[]> Field(byte[] message, int number)
    {
        var input = new CodedInputStream(message);
        while (input.ReadTag() is not 0 and var tag)
        {
            if (tag == WireFormat.MakeTag(number, WireFormat.WireType.LengthDelimited))
            {
                yield return input.ReadBytes().ToByteArray();
            }
            else
            {
                input.SkipLastField();
            }
        }
    }

    private async Task AcceptAsync(HttpContext http)
    {
        var isGrpc = http.Request.Path == "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
        if (!isGrpc && http.Request.Path != "/v1/traces")
        {
            http.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body, http.RequestAborted);

        // The request has resources, these have scopes, and these have spans.
        foreach (var span in Field(body.ToArray()[(isGrpc ? GrpcHeaderBytes : 0)..], 1).SelectMany(static resource => Field(resource, 2)).SelectMany(static scope => Field(scope, 2)))
        {
            string Id(int number) => Convert.ToHexStringLower(Field(span, number).SingleOrDefault([]));
            Spans.Enqueue(new(Id(1), Id(2), Id(4), Encoding.UTF8.GetString(Field(span, 5).Single()), Encoding.Latin1.GetString(span)));
        }

        if (isGrpc)
        {
            http.Response.ContentType = "application/grpc";
            http.Response.AppendTrailer("grpc-status", "0");
            await http.Response.Body.WriteAsync(new byte[GrpcHeaderBytes], http.RequestAborted);
        }
    }
}
