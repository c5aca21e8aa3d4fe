using System.Net;
using Federation.Mirror.Groups;
using Federation.Mirror.Sharing;
using Federation.Mirror.WriteGuards;
using Kernel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Mirror.Source;

/// <summary>The listener of the mirror link: Kestrel with only the gRPC services, over HTTP/2. Disposing it ends their streams.</summary>
internal sealed class LinkServer : IAsyncDisposable
{
    // As much as Linux's default buffers let one connection carry in a round trip.
    private const int StreamWindowBytes = 4 * 1024 * 1024;

    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(5);

    private readonly WebApplication _app;
    private readonly LinkService _service;
    private readonly OffsetsService _offsets;
    private readonly TunnelService _tunnel;

    private LinkServer(WebApplication app, LinkService service, OffsetsService offsets, TunnelService tunnel, IPEndPoint endPoint) =>
        (_app, _service, _offsets, _tunnel, EndPoint) = (app, service, offsets, tunnel, endPoint);

    /// <summary>Where it listens.</summary>
    public IPEndPoint EndPoint { get; }

    /// <summary>Opens the port. Throws <see cref="IOException"/> when it is taken.</summary>
    /// <param name="processes">Null if the region's other link processes do not use this listener.</param>
    public static async Task<LinkServer> StartAsync(MirrorOptions options, LinkService service, ProcessService? processes, CancellationToken cancel)
    {
        var (offsets, tunnel) = (new OffsetsService(options), new TunnelService(options));

        // Empty: the others read settings of the folder that the process happens to run in, and watch everything below it for changes, our
        // own logs included.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddLogging();
        builder.Services.AddGrpc(o => o.MaxReceiveMessageSize = Limits.MaxLinkMessageBytes);
        builder.Services.AddSingleton(service);
        builder.Services.AddSingleton(offsets);
        builder.Services.AddSingleton(tunnel);
        builder.Services.AddSingleton(new GuardService(service.Copies, options.Leases));
        if (processes is not null)
        {
            builder.Services.AddSingleton(processes);
        }

        // The process belongs to whoever embeds this; its signals are not Kestrel's.
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<SocketTransportOptions>(static sockets =>
            sockets.CreateBoundListenSocket = static address => TcpRetries.Limit(SocketTransportOptions.CreateDefaultBoundListenSocket(address)));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(o =>
        {
            o.Listen(options.LinkBind, l =>
            {
                l.Protocols = HttpProtocols.Http2;
                options.SecureListener?.Invoke(l);
            });
            o.AddServerHeader = false;
            o.Limits.MaxRequestBodySize = null;

            // A stream is quiet for as long as nothing is produced, and slow when the copy's disk is: credits bound it, not rates.
            o.Limits.MinRequestBodyDataRate = null;
            o.Limits.MinResponseDataRate = null;
            o.Limits.MaxResponseBufferSize = 1024 * 1024;

            // A gateway has one stream for each client that writes to this region, and they share a connection. By default, unread bytes of all streams together are limited
            // to 1 MiB: two clients whose brokers do not read could stop all others, and over a distance of 100 ms, all clients together could write only 10 MB/s.
            o.Limits.Http2.InitialStreamWindowSize = StreamWindowBytes;
            o.Limits.Http2.InitialConnectionWindowSize = o.Limits.Http2.MaxStreamsPerConnection * o.Limits.Http2.InitialStreamWindowSize;
            o.Limits.Http2.KeepAlivePingDelay = PingDelay;
            o.Limits.Http2.KeepAlivePingTimeout = PingDelay;
        });
        var app = builder.Build();
        app.MapGrpcService<LinkService>();
        app.MapGrpcService<OffsetsService>();
        app.MapGrpcService<TunnelService>();
        app.MapGrpcService<GuardService>();
        if (processes is not null)
        {
            app.MapGrpcService<ProcessService>();
        }

        try
        {
            await app.StartAsync(cancel).ConfigureAwait(false);
        }
        catch
        {
            await app.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        var address = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
        return new(app, service, offsets, tunnel, new IPEndPoint(options.LinkBind.Address, new Uri(address).Port));
    }

    public async ValueTask DisposeAsync()
    {
        await _service.StopAsync().ConfigureAwait(false);
        _offsets.Stop();
        _tunnel.Stop();
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        try
        {
            await _app.StopAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // Connections that do not end by themselves are closed with the server.
        }

        await _app.DisposeAsync().ConfigureAwait(false);
        await _tunnel.DisposeAsync().ConfigureAwait(false);
        _offsets.Dispose();
    }

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
