using System.Net;
using Hosting;
using Kernel;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Grants;
using SchemaRegistry.Service.Http;
using SchemaRegistry.Service.Importing;
using SchemaRegistry.Service.Keys;
using SchemaRegistry.Service.Linking;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;
using SchemaRegistry.Service.Tenants;

namespace SchemaRegistry.Service;

/// <summary>How a registry node runs.</summary>
public sealed record RegistryOptions
{
    public IPAddress Address { get; init; } = IPAddress.Loopback;

    /// <summary>0 takes a free one.</summary>
    public int Port { get; init; } = 8081;

    /// <summary>Sets up TLS for this port; null: it has none.</summary>
    public Action<ListenOptions>? Secure { get; init; }

    /// <summary>Sets up TLS for connections to the registries of other regions; null for connections without it.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    /// <summary>The host names that browsers may use; null: all.</summary>
    public TrustedHosts? TrustedHosts { get; init; }

    /// <summary>The log of a tenant.</summary>
    public required Func<string, ISchemaLog> OpenLog { get; init; }

    /// <summary>Tenants and rights; by default one tenant that is open to all.</summary>
    public ITenantDirectory Directory { get; init; } = new OpenDirectory(TenantId.Development.Name);

    /// <summary>Tenants whose logs are read at the start, not when first asked for; null for all that the directory knows.</summary>
    public IReadOnlyCollection<string>? Tenants { get; init; }

    public RegistrySettings Settings { get; init; } = new();

    public Func<SchemaType, ISchemaLanguage> Languages { get; init; } = SchemaLanguages.Of;

    /// <summary>Folder for snapshots; null for none.</summary>
    public string? DataFolder { get; init; }

    /// <summary>
    /// Where a tenant's log is written, asked for each write and in each round of the exporters; by default here. From any thread; must not throw.
    /// </summary>
    public Func<string, WriteHome> HomeOf { get; init; } = static _ => WriteHome.Here;

    /// <summary>
    /// The registry that a tenant's requests go to while its mode is FORWARD (a move to another registry); null for none: then writes are refused
    /// in that mode with 42205, as any mode but READWRITE refuses them.
    /// </summary>
    public Uri? ForwardTo { get; init; }

    /// <summary>kafkastore.timeout.ms: after it a write is answered with 50002. It may still happen.</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long the registry to which a request is forwarded may take to answer. After it the answer is 50003. A write may still happen. It is more than that registry
    /// waits for its own log, and less than a proxy in front of this one waits.
    /// </summary>
    public TimeSpan ForwardTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long an exporter's target may take to be asked whether it is this very registry: whoever sets the exporter up waits for it. One that was silent
    /// is asked again before the first copy.
    /// </summary>
    public TimeSpan ExporterProbeTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Port of /metrics alone, which names tenants; null: on the main port where the registry is open to all, else nowhere.</summary>
    public int? MetricsPort { get; init; }

    /// <summary>
    /// Where tenants may export to. An address that a tenant chooses is asked from inside the operator's network, so by default only an open
    /// (development) registry exports.
    /// </summary>
    public Func<Uri, bool>? MayExportTo { get; init; }

    /// <summary>The registry that a tenant had before its import; null if there is none. From any thread; must not throw.</summary>
    internal Func<string, OldRegistry?> OldRegistryOf { get; init; } = static _ => null;

    /// <summary>Finds a shared topic by its reader and its alias; null if there is none. From any thread; must not throw.</summary>
    internal Func<string, string, SharedTopic?> SharedTopicOf { get; init; } = static (_, _) => null;

    /// <summary>Where a tenant's new ids begin. From any thread; must not throw.</summary>
    internal Func<string, OwnIds> OwnIdsOf { get; init; } = static _ => default;

    /// <summary>What protects a tenant's encryption keys; null if its log has no mirrors.</summary>
    internal Func<string, IKeyGuard?> KeyGuardOf { get; init; } = static _ => null;

    /// <summary>Waits until the mirrors of a tenant's log have the record at an offset, but not for those that are down.</summary>
    internal Func<string, long, CancellationToken, Task> UntilMirrored { get; init; } = static (_, _, _) => Task.CompletedTask;

    public Clock Clock { get; init; } = Clock.System;

    public ILoggerFactory Loggers { get; init; } = NullLoggerFactory.Instance;
}

/// <summary>A schema registry that runs: the REST API over HTTP, each tenant's state over its log.</summary>
public sealed class RegistryNode : IAsyncDisposable
{
    /// <summary>A machine that vanished refuses no connection. Without this limit, each write would wait for <see cref="RegistryOptions.ForwardTimeout"/>.</summary>
    private static readonly TimeSpan ForwardConnectTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a stop waits for requests in progress. The brokers of this process stop after the registry, and Docker kills a process after 10 s.</summary>
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(1);

    private readonly WebApplication _web;
    private readonly TenantRegistries _registries;
    private readonly HttpClient[] _clients;
    private readonly string? _dataFolder;
    private int _isDisposed;

    private RegistryNode(WebApplication web, TenantRegistries registries, HttpClient[] clients, RegistryMetrics metrics, string? dataFolder)
    {
        _dataFolder = dataFolder;
        _web = web;
        _registries = registries;
        _clients = clients;
        Metrics = metrics;
        Url = new Uri(web.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());
    }

    /// <summary>Where it listens.</summary>
    public Uri Url { get; }

    public RegistryMetrics Metrics { get; }

    /// <summary>A tenant's registry, to be asked without HTTP.</summary>
    public TenantRegistry Registry(string tenant) => _registries.Of(tenant).Registry;

    /// <summary>The followers of the registries that are open.</summary>
    internal IEnumerable<(string Tenant, OldLogFollower Follower)> OldLogs =>
        _registries.Opened.Select(static tenant => (tenant.Registry.Tenant, tenant.OldLog));

    /// <summary>The registries that are open.</summary>
    internal IEnumerable<TenantRegistry> Opened => _registries.Opened.Select(static tenant => tenant.Registry);

    /// <summary>Begins to follow a tenant's old registry, unless this node does so already.</summary>
    internal void FollowOldLog(string tenant) => _registries.Of(tenant).OldLog.Start();

    /// <summary>Closes the registry of a tenant that was deleted, and deletes its snapshot. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.</summary>
    public async Task RemoveAsync(string tenant)
    {
        await _registries.CloseAsync(tenant);
        if (_dataFolder is not null)
        {
            SnapshotOf(_dataFolder, tenant).Delete();
        }
    }

    /// <summary>All counters, in the text format of Prometheus.</summary>
    public string MetricsText() => Metrics.Text(_registries.Opened.Select(tenant => tenant.Registry));

    /// <summary>Starts to listen. Does not wait for the logs: requests do. Throws <see cref="IOException"/> when the port is taken.</summary>
    public static async Task<RegistryNode> StartAsync(RegistryOptions options, CancellationToken cancel = default)
    {
        var regions = ForwardingClient(options.ForwardTimeout, handler =>
        {
            // A proxy in the environment is for other servers. It may not reach the regions, and would get the tenants' passwords.
            handler.UseProxy = false;
            options.SecureConnections?.Invoke(handler);
        });
        var forwarding = ForwardingClient(options.ForwardTimeout);
        var exporting = Client(Limits.MaxSchemaExportAnswerBytes);
        exporting.Timeout = ExporterRunner.RequestTimeout;
        var probing = Client(Limits.MaxSchemaExportAnswerBytes);
        probing.Timeout = Timeout.InfiniteTimeSpan;
        var forward = options.ForwardTo is { } other ? new PrimaryForwarder(other, forwarding, isSameLog: false) : null;
        var registries = new TenantRegistries(tenant => Open(tenant, options, exporting, probing, regions), regions, forward);
        TenantRegistry[]? atStart = null;
        var metrics = new RegistryMetrics();
        var handler = new RegistryHttp(options.Directory, registries, metrics, options.Loggers.CreateLogger("SchemaRegistry.Http"))
        {
            OldRegistryOf = options.OldRegistryOf,
            HomeOf = options.HomeOf,
            UntilMirrored = options.UntilMirrored,
            SharedTopicOf = options.SharedTopicOf,
        };
        var isOpen = options.Directory.IsOpen;
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(options.Loggers);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = StopPatience);
        builder.Services.AddRequestDecompression(bodies =>
        {
            foreach (var other in bodies.DecompressionProviders.Keys.Where(name => name != RegistryHttp.BodyEncoding).ToArray())
            {
                bodies.DecompressionProviders.Remove(other);
            }
        });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = Limits.MaxSchemaRequestBytes;
            kestrel.Listen(options.Address, options.Port, listen => options.Secure?.Invoke(listen));
            if (options.MetricsPort is { } port)
            {
                kestrel.Listen(options.Address, port);
            }
        });
        var web = builder.Build();

        // What comes out of it is bounded by the same limit as what comes in.
        web.UseRequestDecompression();

        // In a federation, an open registry also serves tenants that need credentials.
        bool MayNameTenants(HttpContext http) => isOpen
            && (IsOfThisMachine(http) || registries.Opened.All(opened => options.Directory.Names.Contains(opened.Registry.Tenant)));
        web.Run(http => http.Request.Path.Value switch
        {
            _ when options.TrustedHosts?.WhyRefused(name => http.Request.Headers[name]) is { } why => RegistryHttp.ForbidAsync(http.Response, why),
            "/metrics" when MayNameTenants(http) || http.Connection.LocalPort == options.MetricsPort =>
                http.Response.WriteAsync(metrics.Text(registries.Opened.Select(tenant => tenant.Registry))),
            "/health" => HealthAsync(http, atStart, registries, MayNameTenants(http)),
            _ => handler.HandleAsync(http),
        });
        await web.StartAsync(cancel);
        atStart = [.. (options.Tenants ?? options.Directory.Names).Select(tenant => registries.Of(tenant).Registry)];
        return new RegistryNode(web, registries, [regions, forwarding, exporting, probing], metrics, options.DataFolder);
    }

    /// <summary>Stops. A second time has no effect.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
        {
            return;
        }

        await _web.StopAsync();
        await _web.DisposeAsync();
        await _registries.DisposeAsync();
        foreach (var client in _clients)
        {
            client.Dispose();
        }
    }

    private static SnapshotFile SnapshotOf(string folder, string tenant) => new(Path.Combine(folder, $"{Uri.EscapeDataString(tenant)}.schemas"));

    private static HttpClient ForwardingClient(TimeSpan timeout, Action<SocketsHttpHandler>? change = null)
    {
        var client = Client(Limits.MaxSchemaForwardedAnswerBytes, handler =>
        {
            handler.ConnectTimeout = ForwardConnectTimeout;
            change?.Invoke(handler);
        });
        client.Timeout = timeout;
        return client;
    }

    private static HttpClient Client(int maxAnswerBytes, Action<SocketsHttpHandler>? change = null)
    {
        var handler = new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.FromMinutes(2), AllowAutoRedirect = false };
        change?.Invoke(handler);
        return new(handler) { MaxResponseContentBufferSize = maxAnswerBytes };
    }

    private static Tenant Open(string tenant, RegistryOptions options, HttpClient exporting, HttpClient probing, HttpClient regions)
    {
        WriteHome Home() => options.HomeOf(tenant);
        var registry = new TenantRegistry(tenant, options.OpenLog(tenant), new TenantRegistryOptions
        {
            Languages = options.Languages,
            Settings = options.Settings,
            Clock = options.Clock,
            Home = Home,
            HasOldRegistry = () => options.OldRegistryOf(tenant) is not null,
            OwnIds = () => options.OwnIdsOf(tenant),
            WriteTimeout = options.WriteTimeout,
            Logger = options.Loggers.CreateLogger("SchemaRegistry.State"),
            Snapshot = options.DataFolder is { } folder ? SnapshotOf(folder, tenant) : null,
        });
        var mayExportTo = options.MayExportTo ?? (_ => options.Directory.IsOpen);
        var probe = new OwnRegistryProbe(probing, options.ExporterProbeTimeout, options.Clock.Provider);
        var exporters = new ExporterRunner(registry, () => options.OpenLog(tenant), Home, exporting, probe, mayExportTo, options.Clock);
        return new(registry, exporters, Home)
        {
            OldLog = new(registry, () => options.OldRegistryOf(tenant), Home, regions, options.Clock),
            Keys = new(registry, options.KeyGuardOf(tenant), Home),
        };
    }

    /// <summary>
    /// 503 until all registries that are opened at the start have known what their logs held, 200 from then on: a tenant whose log is lost later must
    /// not take the others out of service. Degraded is said in words then, with the reasons where the registry is open to all: elsewhere nobody is
    /// told which tenants there are, and /metrics says whose log it is.
    /// </summary>
    private static Task HealthAsync(HttpContext http, TenantRegistry[]? atStart, TenantRegistries registries, bool isOpen)
    {
        var isReady = atStart is not null && Array.TrueForAll(atStart, registry => registry.HasCaughtUp);
        http.Response.StatusCode = isReady ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        var troubles = isReady ? Troubles(registries, isOpen) : "";
        return http.Response.WriteAsync(!isReady ? "starting\n" : troubles.Length > 0 ? $"degraded\n{troubles}" : "ready\n");
    }

    private static bool IsOfThisMachine(HttpContext http) =>
        http.Connection.RemoteIpAddress is { } client && IPAddress.IsLoopback(client)
        && !http.Request.Headers.ContainsKey("X-Forwarded-For");

    private static string Troubles(TenantRegistries registries, bool isOpen)
    {
        TenantRegistry[] opened = [.. registries.Opened.Select(tenant => tenant.Registry)];
        var troubled = opened.Where(registry => registry.Trouble is not null).ToArray();
        return troubled.Length == 0 ? ""
            : !isOpen ? $"the schema logs of {troubled.Length} of {opened.Length} tenants cannot be read or written\n"
            : string.Concat(troubled.Select(registry => $"the schema log of tenant {registry.Tenant}: {registry.Trouble}\n"));
    }
}
