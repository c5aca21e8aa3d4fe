using System.Net;
using Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using QuotaService.Service.Api;
using QuotaService.Service.Store;

namespace QuotaService.Service;

/// <summary>
/// One instance of a region's quota service: leases for gateways, decisions for other services and for Envoy. The instances of a region share only the store.
/// Runs as its own process or embedded.
/// </summary>
public sealed class QuotaNode : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly Enforcement _enforcement;
    private readonly LeaseBatcher _batcher;
    private readonly LocalLeases _leases;

    private QuotaNode(QuotaNodeOptions options, ILogger log)
    {
        var usage = new UsageBook(options.Clock, options.Amounts);
        _enforcement = new Enforcement(options, usage, log);
        var seen = options with
        {
            Limits = _enforcement,
            ArePartsKnown = () => _enforcement.Shares?.AreKnown ?? options.ArePartsKnown(),
            RegionPart = (key, limit) => _enforcement.Shares?.PartOf(key, limit) ?? options.RegionPart(key, limit),
            SoonRate = limit => _enforcement.Shares?.SoonRate(limit) ?? options.SoonRate(limit),
        };
        _batcher = new LeaseBatcher(_enforcement, seen);
        _leases = new LocalLeases(seen, _batcher, usage, log);
        _app = Build(seen, _batcher, _leases, usage, () => _enforcement.Exchange);
    }

    /// <summary>The address that the service listens on.</summary>
    public IPEndPoint EndPoint
    {
        get
        {
            var address = new Uri(_app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());
            return new IPEndPoint(IPAddress.Parse(address.Host), address.Port);
        }
    }

    /// <summary>Whether the service applies the limits.</summary>
    public bool IsEnforcing => _enforcement.IsStarted;

    /// <summary>Whether the store is connected, also while no client needs it, and answers in time. If not, gateways use their shares.</summary>
    public bool IsReady => _batcher.IsInTime && _enforcement.Exchange is not { IsConnected: false };

    /// <summary>
    /// Returns once the service accepts requests, which may be before the store is reachable. Throws <see cref="IOException"/> if it cannot listen.
    /// </summary>
    public static Task<QuotaNode> StartAsync(QuotaNodeOptions options, CancellationToken cancel = default) => StartAsync(options, enforces: true, cancel);

    /// <summary>Like <see cref="StartAsync(QuotaNodeOptions, CancellationToken)"/>, but the service has no store and allows every request until <see cref="EnforceAsync"/>.</summary>
    public static Task<QuotaNode> ListenAsync(QuotaNodeOptions options, CancellationToken cancel = default) => StartAsync(options, enforces: false, cancel);

    /// <summary>Starts the store, and applies the limits from then on. Not thread-safe.</summary>
    public Task EnforceAsync() => IsEnforcing ? Task.CompletedTask : _enforcement.StartAsync(() => _batcher.Waited);

    /// <summary>Writes metrics in Prometheus' text format.</summary>
    /// <param name="labels">Added to every metric, for example `region="eu"`; empty: none.</param>
    public void WriteMetrics(TextWriter writer, string labels = "")
    {
        var metrics = new MetricWriter(writer, labels);
        metrics.Write("fed_quota_store_calls_total", "counter", "Calls of the quota store.", _batcher.Calls);
        metrics.Write("fed_quota_store_failures_total", "counter", "Calls that the quota store did not answer in time.", _batcher.Failures);
        metrics.Write("fed_quota_leases_total", "counter", "Leases that were renewed.", _batcher.Buckets);
        metrics.Write("fed_quota_store_up", "gauge", "1 while the quota store answers.", IsReady ? 1 : 0);
        if (_enforcement.Shares is { } shares)
        {
            metrics.Write("fed_quota_allocator_up", "gauge", "1 while the region shares the quotas by demand; 0: it uses its equal part.", shares.IsInContact ? 1 : 0);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync().ConfigureAwait(false);
        await _app.DisposeAsync().ConfigureAwait(false);
        await _leases.DisposeAsync().ConfigureAwait(false);
        await _enforcement.DisposeAsync().ConfigureAwait(false);
    }

    private static async Task<QuotaNode> StartAsync(QuotaNodeOptions options, bool enforces, CancellationToken cancel)
    {
        var log = options.Loggers.CreateLogger("quotas");
        var node = new QuotaNode(options, log);
        try
        {
            if (enforces)
            {
                await node.EnforceAsync().ConfigureAwait(false);
            }

            await node._app.StartAsync(cancel).ConfigureAwait(false);
        }
        catch
        {
            await node.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        log.LogInformation("quotas are served on {EndPoint}, the store is {Store}", node.EndPoint, options.Store is null ? "in this process" : "Redis");
        return node;
    }

    private static WebApplication Build(QuotaNodeOptions options, LeaseBatcher batcher, LocalLeases leases, UsageBook usage, Func<UsageExchange?> exchange)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddRoutingCore();
        builder.Services.RemoveAll<ILoggerFactory>();
        builder.Services.AddSingleton(options.Loggers);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(1));
        builder.Services.AddGrpc();
        builder.Services.AddSingleton(new QuotaApi(options, batcher, leases, usage, exchange));
        builder.Services.AddSingleton(new RateLimitApi(options, leases));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Listen(options.Bind, listen =>
            {
                listen.Protocols = HttpProtocols.Http2;
                options.Secure?.Invoke(listen);
            });
        });
        var app = builder.Build();
        app.MapGrpcService<QuotaApi>();
        app.MapGrpcService<RateLimitApi>();
        return app;
    }
}
