using System.Net;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Protocol.Transport;

namespace Federation.Control.Peers;

/// <summary>
/// The listener on which a control node answers other machines: gRPC over HTTP/2, and with TLS also the schema requests of other regions. Its owner disposes it.
/// </summary>
public sealed class PeerServer : IAsyncDisposable
{
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(5);
    private readonly WebApplication _app;

    private PeerServer(WebApplication app) => _app = app;

    /// <summary>The address on which it listens.</summary>
    public Uri Url => new(_app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());

    /// <summary>Returns when it listens. Throws <see cref="IOException"/> when the port is in use.</summary>
    /// <param name="secure">Sets up TLS; null for connections without it.</param>
    public static async Task<PeerServer> StartAsync(IPEndPoint bind, PeerOptions options, Action<ListenOptions>? secure, CancellationToken cancel)
    {
        // The other builders read settings from the working directory.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddLogging();
        builder.Services.AddGrpc(static grpc => grpc.MaxReceiveMessageSize = 4 * 1024 * 1024);
        builder.Services.AddSingleton(new PeerService(options));
        builder.Services.AddSingleton(_ => new SchemaRelay(options.Http));
        builder.Services.AddSingleton(_ => new Audit.AuditService(options.Audit!));
        if (options.Ledger is QuorumLedger quorum)
        {
            builder.Services.AddSingleton(new QuorumService(quorum));
        }
        else if (options.Ledger is ControlStore store)
        {
            builder.Services.AddSingleton(new ObserverService(id => id == store.RunId ? store.AnswerAsync : null));
        }
        else if (options.Ledger is LedgerFollower follower)
        {
            builder.Services.AddSingleton(new ObserverService(follower.ReplicaOf));
        }

        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(1));
        builder.Services.Configure<SocketTransportOptions>(static sockets =>
            sockets.CreateBoundListenSocket = static address => TcpRetries.Limit(SocketTransportOptions.CreateDefaultBoundListenSocket(address)));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Limits.MinResponseDataRate = null;
            kestrel.Limits.Http2.KeepAlivePingDelay = PingDelay;
            kestrel.Limits.Http2.KeepAlivePingTimeout = PingDelay;
            kestrel.Listen(bind, listen =>
            {
                listen.Protocols = secure is null ? HttpProtocols.Http2 : HttpProtocols.Http1AndHttp2;
                secure?.Invoke(listen);
            });
        });
        var app = builder.Build();
        app.MapGrpcService<PeerService>();
        if (options.Ledger is QuorumLedger)
        {
            app.MapGrpcService<QuorumService>();
        }
        else if (options.Ledger is ControlStore or LedgerFollower)
        {
            app.MapGrpcService<ObserverService>();
        }

        if (options.Audit is not null)
        {
            app.MapGrpcService<Audit.AuditService>();
        }

        if (secure is not null)
        {
            app.Map(SchemaRelay.Prefix + "/{**rest}", app.Services.GetRequiredService<SchemaRelay>().HandleAsync);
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

        return new(app);
    }

    public async ValueTask DisposeAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            await _app.StopAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // Streams that do not end by themselves are closed with the server.
        }

        await _app.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>The host process handles signals, not Kestrel.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
