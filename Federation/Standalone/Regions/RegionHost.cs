using System.Collections.ObjectModel;
using Federation.Bridge;
using Federation.Clusters;
using Federation.Control.Regions;
using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Core.Mirroring;
using Federation.Standalone.Parts;
using Kernel.Ids;
using Microsoft.AspNetCore.Routing;

namespace Federation.Standalone.Regions;

/// <summary>
/// The parts of one region that run in this process. To give a region another part, write an <see cref="IRegionPart"/>, describe it in
/// <see cref="RegionOptions"/>, and start it in one of the start methods, which run in this order. Dispose stops the parts in reverse order.
/// </summary>
internal sealed class RegionHost : IRegionLink, IAsyncDisposable
{
    private readonly RegionContext _context;
    private readonly List<IRegionPart> _parts = [];
    private readonly string _labels;
    private readonly TaskCompletionSource _registryStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HttpPart? _http;

    private RegionHost(RegionContext context)
    {
        _context = context;
        _labels = $"region=\"{context.Region}\"";
    }

    public RegionOptions Options => _context.Options;

    public RegionId Region => _context.Region;

    public string? Node => _context.Federation.Node;

    public long? SettledVersion => _context.Federation.Fence.SettledVersion;

    public WriteFence Fence => _context.Federation.Fence;

    /// <summary>Whether the process has started, and all parts can serve requests.</summary>
    public bool IsReady => NotReadyReason is null;

    /// <summary>Why <see cref="IsReady"/> is false, with one line for each role that is not ready; null if it is true.</summary>
    public string? NotReadyReason => !_context.Federation.IsStarted() ? "starting"
        : Parts.Select(static part => part.NotReadyReason).OfType<string>().ToList() is { Count: > 0 } reasons ? string.Join('\n', reasons)
        : null;

    /// <summary>Starts the parts that serve Kafka clients and other regions, and returns when they are running. If one fails to start, stops the others.</summary>
    public static async Task<RegionHost> StartAsync(RegionContext context, CancellationToken cancel)
    {
        var host = new RegionHost(context);
        var options = context.Options;
        try
        {
            foreach (var brokers in options.Brokers.GroupBy(static broker => broker.Cluster?.Name))
            {
                var cluster = await ClusterPart.StartAsync(context, [.. brokers], cancel).ConfigureAwait(false);
                host.Add(cluster);
                if (brokers.Key is not null && !context.Federation.IsAcrossMachines)
                {
                    await cluster.JoinAsync(cancel).ConfigureAwait(false);
                }
            }

            var maxIdle = host.Find<ClusterPart>()?.Settings.Milliseconds("connections.max.idle.ms");
            var quotas = options.Quotas is not null || options.Control is not null ? new QuotaPart(context, options.Quotas) : null;
            if (quotas is not null)
            {
                host.Add(quotas);
            }

            var hasUsage = options.Gateways.Count > 0 || options.Control is not null || options.Link is not null;
            if (context.Federation.Usage is { } usage && hasUsage)
            {
                host.Add(new UsagePart(context, usage, () => TrafficReport.Join([.. host.Parts.OfType<GatewayPart>().Select(static gateway => gateway.Node.TakeTraffic())])));
            }

            var countLinkBytes = host.Find<UsagePart>()?.CountLinkBytes;
            foreach (var role in options.Gateways)
            {
                host.Add(await GatewayPart.StartAsync(context, role, quotas, maxIdle, countLinkBytes, host._registryStarted.Task, cancel)
                    .ConfigureAwait(false));
            }

            if (context.Federation.Node is { } node)
            {
                host.Add(new GatewayReporter(context, node, host));
                host.Add(new ApplicationReporter(context, host));
            }

            if (options.Link is { } link)
            {
                host.Add(await LinkPart.StartAsync(context, link, host.ReachesCluster, countLinkBytes, cancel).ConfigureAwait(false));
            }

            if (options is { Link: not null, Control: not null })
            {
                host.Add(new LeasePart(context));
            }

            host.Add(new AccessFilesPart(context));
            if (CertificatePart.FilesOf(options, context.Federation.Tls?.Files) is { Count: > 0 } certificates)
            {
                host.Add(new CertificatePart(certificates, context.Clock));
            }

            if (context.Federation.HoldsFeatureLevel)
            {
                host.Add(new HeldLevelPart(context.NodeName));
            }

            if (context.Federation.Traces is { } traces)
            {
                host.Add(new TracesPart(traces));
            }

            if (context.Federation.Node is { } name)
            {
                host.Add(new LedgerReporter(context, name));
            }

            return host;
        }
        catch
        {
            await host.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts the control node and the HTTP front end.</summary>
    public async Task StartControlAsync(CancellationToken cancel)
    {
        if (Options.Control is { } control)
        {
            Add(await ControlPart.StartAsync(_context, control, this, cancel).ConfigureAwait(false));
        }

        if (Options.Control is not null || Options.Link is not null || Options.Registry is not null || Options.Http is not null)
        {
            Add(new RolesPart(_context, Find<ControlPart>()?.Region, Find<QuotaPart>(), ReachesCluster));
        }

        if (Options.Http is { } http)
        {
            if (Find<GatewayPart>() is { } gateway)
            {
                Add(await BridgePart.StartAsync(_context, http, gateway.Node, cancel).ConfigureAwait(false));
            }

            _http = await HttpPart.StartAsync(_context, http, Find<GatewayPart>()?.Quotas, Find<QuotaPart>(), () => NotReadyReason, MapOwn, cancel).ConfigureAwait(false);
            Add(_http);
        }

        void MapOwn(IEndpointRouteBuilder server)
        {
            (Find<BridgePart>() is { } bridge ? bridge.Node.Map : (Action<IEndpointRouteBuilder>)BridgeNode.MapAbsent)(server);
            ApiDocument.Map(server, Find<ControlPart>()?.Routes);
            ConsoleRoute.Map(server, _context);
            _context.Federation.Demo?.Map(server);
        }
    }

    /// <summary>Starts the schema registry. Call it after the control nodes of all regions have started, because the schema logs may need them.</summary>
    public async Task StartRegistryAsync(CancellationToken cancel)
    {
        if (Options.Registry is { } registry)
        {
            Add(await RegistryPart.StartAsync(_context, registry, cancel).ConfigureAwait(false));
        }
    }

    /// <summary>
    /// Makes the HTTP front end check the health of all schema registries now. Call it after <see cref="StartRegistryAsync"/>: from then
    /// on, the gateways serve records that may need schemas. Without a registry in this process, they first wait for the region's.
    /// </summary>
    public async Task ProbeAsync(CancellationToken cancel)
    {
        await (_http?.ProbeAsync(cancel) ?? Task.CompletedTask).ConfigureAwait(false);
        if (Options is { Registry: null, Gateways.Count: > 0 })
        {
            Add(new RegistryWaitPart(
                () => (!_context.Ledger.Image.Regions.IsEmpty, GatewayPart.RegistryOf(_context, Region)),
                _context.Federation.SecureConnections, _context.Clock, _registryStarted));
            return;
        }

        _registryStarted.TrySetResult();
    }

    public IReadOnlyList<PartitionMirrorStatus> Mirrors() => Find<LinkPart>()?.Mirrors() ?? [];

    public IReadOnlyDictionary<RegionId, long> MirroredBytes() => Find<LinkPart>()?.MirroredBytes() ?? ReadOnlyDictionary<RegionId, long>.Empty;

    public IReadOnlyDictionary<RegionId, Core.Links.LinkFigures> Figures() =>
        Find<LinkPart>()?.Figures() ?? ReadOnlyDictionary<RegionId, Core.Links.LinkFigures>.Empty;

    public Task RefreshMirrorsAsync() => Find<LinkPart>()?.RefreshAsync() ?? Task.CompletedTask;

    public Task WaitUntilMirroredAsync(string clusterName, CancellationToken cancel) =>
        Find<LinkPart>()?.WaitUntilMirroredAsync(clusterName, cancel) ?? Task.Delay(Timeout.Infinite, cancel);

    public byte[] ShareQuotas(byte[] request) => Find<QuotaPart>() is { } quotas ? quotas.Allocator.Take(request) : throw new IOException($"region {Region} has no quota service here");

    /// <summary>The quota service in this process, or else the one that another process of the region advertises.</summary>
    public Uri? QuotaAddress() => Find<QuotaPart>() is { HasService: true } own ? own.Address
        : _context.Federation.Regions().FirstOrDefault(region => region.Region == Region)?.Quota ?? throw new IOException($"no process of {Region} has the role quota");

    public IReadOnlyDictionary<string, long> Stored() => Find<QuotaPart>()?.Stored ?? ReadOnlyDictionary<string, long>.Empty;

    public IReadOnlyList<ConnectedClients> Clients() => [.. Parts.OfType<GatewayPart>().SelectMany(static gateway => gateway.Clients())];

    public RegionClients Applications(IReadOnlyList<string>? tenants)
    {
        // The version is read first, so the applications are not older.
        var version = _context.Ledger.Image.Version;
        var served = ApplicationLists.Merge(Parts.OfType<GatewayPart>().SelectMany(gateway => gateway.Node.Applications.Read(tenants)));
        return new(served, version, [], [.. GatewayPart.ListenerNamesOf(Options)]);
    }

    /// <summary>The tenants whose applications have changed since the last call.</summary>
    internal List<string> TakeNews() => [.. Parts.OfType<GatewayPart>().SelectMany(static gateway => gateway.Node.Applications.TakeNews())];

    public IReadOnlyList<AcknowledgedEnd> Acknowledged() => [.. Parts.OfType<GatewayPart>().SelectMany(static gateway => gateway.Acknowledged())];

    public IReadOnlyList<Finding> Findings() => FindingSummary.WithEachTenant(Parts.SelectMany(static part => part.Findings()));

    /// <summary>Writes the metrics of all parts.</summary>
    public void WriteMetrics(TextWriter writer)
    {
        using var text = _context.Clusters.All.Count > 1 ? new StringWriter() : null;
        foreach (var part in Parts)
        {
            part.WriteMetrics(text ?? writer, _labels);
        }

        MetricFamilies.Write(text?.ToString() ?? "", writer);
    }

    /// <summary>Closes the HTTP front end, after waiting a few seconds for requests in progress.</summary>
    public async Task CloseHttpAsync()
    {
        if (_http is { } http)
        {
            _http = null;
            lock (_parts)
            {
                _parts.Remove(http);
            }

            await (Find<BridgePart>()?.Node.EndStreamsAsync() ?? Task.CompletedTask).ConfigureAwait(false);
            await http.DisposeAsync().ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await CloseHttpAsync().ConfigureAwait(false);
        }
        finally
        {
            await Disposal.ReverseAsync(Parts).ConfigureAwait(false);
        }

        lock (_parts)
        {
            _parts.Clear();
        }
    }

    /// <summary>A snapshot of the parts, because requests read them while more parts start.</summary>
    private IRegionPart[] Parts
    {
        get
        {
            lock (_parts)
            {
                return [.. _parts];
            }
        }
    }

    /// <summary>The loss of one of several clusters must not take the roles away, which serve the others too.</summary>
    private bool ReachesCluster() => (Find<ClusterPart>()?.HasController != false || _context.Clusters.All.Count > 1) && Find<GatewayPart>()?.IsReady != false;

    private void Add(IRegionPart part)
    {
        lock (_parts)
        {
            _parts.Add(part);
        }
    }

    internal IEnumerable<ClusterPart> Clusters => Parts.OfType<ClusterPart>();

    internal T? Find<T>()
        where T : class, IRegionPart => Parts.OfType<T>().FirstOrDefault();
}
