using System.IO.Compression;
using System.IO.Pipelines;
using Federation.Bridge.Sessions;
using Grpc.AspNetCore.Server;
using Grpc.Net.Compression;
using Kernel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Records;
using Protocol.Transport;

namespace Federation.Bridge.Rpc;

/// <summary>Serves records.proto, with reflection and health checks. The bridge owns it.</summary>
internal sealed class GrpcServer(WebApplication app) : IAsyncDisposable
{
    /// <summary>Reflection and health checks need no credential, so their messages must be small.</summary>
    private const int MaxOpenMessageBytes = 16 * 1024;

    private const int StreamWindowBytes = 1024 * 1024;

    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(30);
    private static readonly PathString ServicePath = "/" + RecordService.Descriptor.FullName;

    public Uri Url => new(app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());

    /// <summary>Throws <see cref="IOException"/> if the port is in use.</summary>
    public static async Task<GrpcServer> StartAsync(GrpcListener listener, BridgeServices services, CancellationToken cancel)
    {
        // The other builders read settings from the working directory, and watch everything below it for changes.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = typeof(GrpcServer).Assembly.GetName().Name });
        builder.Services.AddRouting();

        // The library would log each refused call. The bridge logs what is unexpected.
        builder.Services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = StopTime);
        builder.Services.AddSingleton(new RecordsApi(services)).AddSingleton(new HealthApi(services)).AddGrpcReflection();
        builder.Services.AddGrpc(static grpc => grpc.MaxReceiveMessageSize = MaxOpenMessageBytes).AddServiceOptions<RecordsApi>(static grpc =>
        {
            grpc.MaxReceiveMessageSize = Limits.MaxBridgeBodyBytes;
            grpc.CompressionProviders = [new LimitedGzip(Limits.MaxBridgeBodyBytes)];
        });
        builder.Services.PostConfigure<GrpcServiceOptions>(static grpc => grpc.CompressionProviders = [new LimitedGzip(MaxOpenMessageBytes)]);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.KeepAliveTimeout = listener.IdleTimeout ?? kestrel.Limits.KeepAliveTimeout;
            kestrel.Limits.MaxConcurrentConnections = Limits.MaxFrontDoorConnections;
            kestrel.Limits.Http2.InitialStreamWindowSize = kestrel.Limits.Http2.InitialConnectionWindowSize = StreamWindowBytes;

            // A stream may be quiet for any time, so only pings show that its client's machine is gone.
            kestrel.Limits.Http2.KeepAlivePingDelay = PingInterval;
            kestrel.Listen(listener.Bind, listen =>
            {
                listen.Protocols = HttpProtocols.Http2;
                listener.Encrypt?.Invoke(listen);
            });
        });
        builder.WebHost.UseSockets(static sockets => sockets.MaxReadBufferSize = Limits.MaxHttpReadAheadBytes);
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(new LargeBlocks());
        var app = builder.Build();
        app.Use((context, next) => context.Request.Path.StartsWithSegments(ServicePath) ? AdmitAsync(context, next, services) : next(context));
        app.MapGrpcService<RecordsApi>();
        app.MapGrpcService<HealthApi>();
        app.MapGrpcReflectionService();
        try
        {
            await app.StartAsync(cancel).ConfigureAwait(false);
            return new(app);
        }
        catch
        {
            await app.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await app.StopAsync().ConfigureAwait(false);
        await app.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Signs the caller in before any message is read, and counts its messages against its tenant's memory while they arrive.</summary>
    private static async Task AdmitAsync(HttpContext context, RequestDelegate next, BridgeServices services)
    {
        var (connection, header) = (context.Connection, context.Request.Headers[ForwardedFor.Header]);
        var requests = context.Request.BodyReader;
        connection.RemoteIpAddress = ForwardedFor.ClientOf(connection.RemoteIpAddress, header, services.Options.Grpc!.ProxyNetworks);
        try
        {
            using var session = await services.Sessions.EnterAsync(services.Entrance.CallerOf(context, Caller.Grpc)).ConfigureAwait(false);
            using var open = session.OpenCall(bodyBytes: 0);
            using var body = new CountedBody(requests, session);
            context.Features.Set(session);
            context.Features.Set(body);
            context.Features.Set<IRequestBodyPipeFeature>(body);
            await next(context).ConfigureAwait(false);
        }
        catch (ProblemException e)
        {
            services.Metrics.Answered(Caller.Grpc, e.Problem);
            GrpcErrors.Refuse(context.Response, e.Problem);
        }

        await EndAsync(context, requests, services.Stopping).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends the call's status, and waits for the client to end its side. Otherwise Kestrel would reset the stream at once, and a .NET
    /// client that is just writing would report `Cancelled` instead of the status.
    /// </summary>
    private static async Task EndAsync(HttpContext context, PipeReader requests, CancellationToken stopping)
    {
        // A client that sends nothing more would otherwise lose its whole connection.
        context.Features.GetRequiredFeature<IHttpMinRequestBodyDataRateFeature>().MinDataRate = null;
        await context.Response.CompleteAsync().ConfigureAwait(false);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        timeout.CancelAfter(EndTimeout);
        await requests.CopyToAsync(Stream.Null, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The library's own provider would decompress a message to any size before it checks the limit.</summary>
    private sealed class LimitedGzip(int maxBytes) : ICompressionProvider
    {
        public string EncodingName => "gzip";

        public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) => new GZipStream(stream, compressionLevel ?? CompressionLevel.Fastest, leaveOpen: true);

        public Stream CreateDecompressionStream(Stream stream)
        {
            using var gzip = new GZipStream(stream, CompressionMode.Decompress);
            var (plain, part) = (new MemoryStream(), new byte[16 * 1024]);
            try
            {
                while (gzip.Read(part) is > 0 and var count)
                {
                    plain.Write(part, 0, plain.Length + count <= maxBytes ? count : throw GrpcErrors.Of(ProblemKind.TooLarge.Because($"a message may have {maxBytes} bytes after decompression")));
                }
            }
            catch (InvalidDataException)
            {
                throw GrpcErrors.Of(ProblemKind.Invalid.Because("the message is not compressed with gzip, although it says so"));
            }

            plain.Position = 0;
            return plain;
        }
    }
}
