using System.Net.Sockets;
using Broker.Node;
using Federation.Clusters.WriteGuards;
using Federation.Control;
using Federation.Control.Audit;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Control.Regions;
using Federation.Control.Usage;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Gateway;
using Federation.Mirror.WriteGuards;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Federation.Standalone.Telemetry;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Standalone;

/// <summary>The federation cannot start. The message is for people.</summary>
internal sealed class FederationStartException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>An option asks for what cannot be, so that trying again is no use.</summary>
    public bool IsWrongOption { get; init; }
}

/// <summary>
/// Starts and stops all parts of a federation in this process: the ledger, then the parts of each region. Dispose closes the HTTP front ends first, then
/// stops everything else in reverse order.
/// </summary>
internal sealed class FederationHost : IAsyncDisposable
{
    // An election of a control leader is shorter.
    private static readonly TimeSpan AnnouncementLimit = TimeSpan.FromSeconds(10);
    private readonly List<IAsyncDisposable> _parts = [];
    private readonly ProcessRegions _regions = new();
    private readonly FederationOptions _options;
    private volatile bool _isStarted;
    private volatile bool _isServing;

    private FederationHost(FederationOptions options) => _options = options;

    /// <summary>The regions that run in this process; empty until their parts run.</summary>
    internal IReadOnlyList<RegionHost> Regions => _isServing ? _regions.Running : [];

    /// <summary>Returns when every region serves. Throws <see cref="FederationStartException"/> or <see cref="BrokerStartException"/>.</summary>
    public static async Task<FederationHost> StartAsync(FederationOptions options, ILoggerFactory loggers, CancellationToken cancel)
    {
        var host = new FederationHost(options);
        try
        {
            await host.StartPartsAsync(loggers, Clock.System, cancel).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            await host.DisposeAsync().ConfigureAwait(false);
            if (e is SocketException or IOException or InvalidDataException or UnauthorizedAccessException or GatewayStartException)
            {
                throw new FederationStartException(e.Message, e);
            }

            throw;
        }

        host._isStarted = true;
        return host;
    }

    /// <summary>
    /// Waits until a broker in this process has stopped by itself, or its region was removed, and returns a readable description. Returns null if the caller cancels first. The other parts continue, but
    /// only a new process starts the broker again.
    /// </summary>
    public async Task<string?> UntilBrokerStopsAsync(CancellationToken cancel)
    {
        Task[] ends = [Task.Delay(Timeout.Infinite, cancel), _regions.BrokerStopped];
        if (_options.Node is not null && _parts.OfType<LedgerAccess>().FirstOrDefault() is { } access)
        {
            ends = [.. ends, RegionExit.UntilRemovedAsync(access.Ledger, _options.Regions[0].Region, Clock.System, cancel)];
            if (_options.Witness is null && _regions.Find(_options.Regions[0].Region.Name) is { } own)
            {
                ends = [.. ends, RegionExit.UntilSlotChangesAsync(access.Ledger, own.Region, own.Slot, cancel)];
            }
        }

        return await Task.WhenAny(ends).ConfigureAwait(false) is Task<string> { IsCanceled: false } stopped ? await stopped.ConfigureAwait(false) : null;
    }

    public async ValueTask DisposeAsync()
    {
        _isStarted = false;

        try
        {
            await _regions.CloseHttpAsync().ConfigureAwait(false);
        }
        finally
        {
            _isServing = false;
            await Disposal.ReverseAsync(_parts).ConfigureAwait(false);
        }

        _parts.Clear();
    }

    private async Task StartPartsAsync(ILoggerFactory loggers, Clock clock, CancellationToken cancel)
    {
        Own(FolderLock.Take(_options.DataFolder, _options.Node is null ? "--data" : FolderLock.OfFile));
        if (_options.Node is not null)
        {
            RegionMark.Check(_options.DataFolder, _options.Regions[0].Region);
        }

        PortCheck.Run(_options.Regions, _options.Node is null ? "shift all ports with --port-offset" : "give the listener another port in the configuration");
        var operators = _options.OperatorsFile is null && _options.AdminToken is null ? null
            : new Control.Http.Operators(_options.OperatorsFile, _options.AdminToken, loggers.CreateLogger("control"), clock);
        ServeHealth(operators);
        if (_options.Regions is [{ Access: { } access }])
        {
            BrokerAccess.OfProcess = access.Open(loggers.CreateLogger("tls"));
        }

        var traces = _options.Traces is { } collector
            ? new TraceExport(collector, _options.Regions is [var only] ? only.Region.Name : null, _options.Node, clock, loggers.CreateLogger("traces"))
            : null;
        Own(traces);
        var listed = SchemaTenants.Open(_options.TenantsFile, clock, loggers);
        Own(listed as IDisposable);
        var tls = _options.Tls is { } files ? new MachineTls(files, loggers.CreateLogger("tls")) : null;
        await CheckAloneAsync([_options.OwnControlNode, _options.Regions[0].Control?.Peers?.Url], tls, clock, cancel).ConfigureAwait(false);
        var audit = new AuditLog(_options.DataFolder, clock, loggers.CreateLogger("audit"));
        Own(audit);
        var ledger = await LedgerAccess.OpenAsync(_options, tls, clock, loggers.CreateLogger("control"), cancel, audit).ConfigureAwait(false);
        _parts.Add(ledger);
        if (_options.Node is not null)
        {
            // A control node that the list of control nodes does not have is known only by its announcement.
            if (_options.OwnControlNode is null && Uri.TryCreate(OwnNodeIn(ledger.Ledger.Image)?.Addresses.GetValueOrDefault("peers"), UriKind.Absolute, out var announced)
                && announced != _options.Regions[0].Control?.Peers?.Url)
            {
                await CheckAloneAsync([announced], tls, clock, cancel).ConfigureAwait(false);
            }

            RegionMark.Write(_options.DataFolder, _options.Regions[0].Region);
        }

        var addresses = new AddressBook(_options, ledger.Ledger);
        var directory = new RegionDirectory(ledger.Ledger, () => addresses.Regions, () => listed.Names);
        Own(directory);
        var peers = new RegionPeers(() => addresses.Regions, clock, tls is null ? null : tls.Connect)
        {
            IsActive = region => _options.Node is not { } own || ActiveRoles.IsActive(ledger.Ledger.Image, region.Name, ActiveRoles.Control, own),
            MaxRoundTrip = _options.MaxRoundTrip,
        };
        Own(peers);

        // `fed up` has a folder for each region here, and no region's name has an underscore.
        var usage = new UsageFolder(Path.Combine(_options.DataFolder, "tenant_usage"));
        bool HasOperator(Core.Tenancy.Authentication.RecordPass pass) => operators?.Backs(pass, ledger.Ledger.Image.Tenants) == true;
        var context = new FederationContext
        {
            Ledger = ledger.Ledger,
            Secret = ledger.Secret,
            Regions = () => addresses.Regions,
            Peers = peers,
            Control = new ControlNode(
                new ControlOptions
                {
                    Regions = () => addresses.Regions, PeerOf = peers.Find, Usage = usage, Clock = clock,
                    InventoryFile = Path.Combine(_options.DataFolder, "unmirrored_topics.json"),
                    Secret = ledger.Secret, SecureConnections = tls is null ? null : tls.Connect,
                },
                ledger.Ledger),
            Usage = usage,
            VerificationFolder = Path.Combine(_options.DataFolder, "mirror_verification"),
            Directory = directory,
            Node = _options.Node,
            Tls = tls,
            Operators = operators,
            HasOperator = HasOperator,
            SignOn = _options.SignOn,
            Audit = audit,

            // `fed up` listens on loopback, so all its names are known. Other processes may have any name behind a proxy.
            TrustedHosts = _options.Node is null ? new(_options.Regions.SelectMany(static region => region.Http?.Origins ?? [])) : null,
            Tenants = new RegistryTenants(listed, ledger.Ledger, ledger.Secret, clock) { HasOperator = HasOperator },
            IsStarted = () => _isStarted,
            Clock = clock,
            Loggers = loggers,
            Traces = traces,
            Size = _options.Size,
            OwnRegions = _options.Regions,
            HoldsFeatureLevel = _options.HoldsFeatureLevel,
            MaxRoundTrip = _options.MaxRoundTrip,
            Demo = _options.IsDemo ? new(_regions) : null,
        };
        GuardWrites(context);
        if (ledger.Ledger is not LedgerFollower)
        {
            _parts.Add(Control.Clients.ClientControl.Start(ledger.Ledger, context.Control, loggers.CreateLogger("clients")));
        }

        if (_options.Witness is not null)
        {
            // The leader of the quorum gives the topics of a lost region another home, and this node may be the leader.
            _parts.Add(new AutomaticFailover(
                ledger.Ledger, () => (ledger.Ledger as QuorumLedger)?.LeadingEpoch, context.Control.Moves, clock, loggers.CreateLogger("homes")));

            // A region without roles only reports when the machine's certificate expires.
            await StartRegionsAsync([new(_options.Regions[0], Slot: 0, context)], cancel).ConfigureAwait(false);
            _isServing = true;
            return;
        }

        var contexts = new List<RegionContext>();
        foreach (var region in _options.Regions)
        {
            contexts.Add(new(region, await RegionJoin.SlotAsync(ledger.Ledger, region.Region, clock, loggers.CreateLogger("control"), cancel).ConfigureAwait(false), context));
        }

        ledger.Region = () => peers.Find(_options.Regions[0].Region);

        // Start the listener for other control nodes early: their processes may wait for this node's ledger before they can start anything.
        foreach (var region in ledger.IsServing ? [] : contexts)
        {
            await StartPeersAsync(region, cancel).ConfigureAwait(false);
        }

        if (_options.Node is { } node)
        {
            _parts.Add(new Announcement(
                node, _options.Regions, ledger.Ledger, clock, loggers.CreateLogger("control"), new(_options.MaxRoundTrip)));
            await UntilControlIsAnnouncedAsync(ledger.Ledger, clock, cancel).ConfigureAwait(false);
        }

        await StartRegionsAsync(contexts, cancel).ConfigureAwait(false);
        foreach (var region in _regions.Running)
        {
            await region.StartControlAsync(cancel).ConfigureAwait(false);
        }

        _isServing = true;
        await Task.WhenAll(Regions.Select(region => region.StartRegistryAsync(cancel))).ConfigureAwait(false);

        // Update the front ends' view of the registries before this process reports readiness. Otherwise the first requests could be refused.
        await Task.WhenAll(Regions.Select(region => region.ProbeAsync(cancel))).ConfigureAwait(false);
    }

    private void GuardWrites(FederationContext context)
    {
        Uri? LinkOf(RegionId region) => context.Regions().FirstOrDefault(known => known.Region == region)?.Link;

        var links = new HomeLinks(LinkOf, context.SecureConnections, new(context.MaxRoundTrip), context.Clock);
        Own(links);
        context.Fence.Guard = new WriteGuard(context.Ledger, links, context.Clock)
        {
            HasCaughtUp = () => context.Ledger.HasCaughtUp,
        };
        Own(context.Fence.Guard);
    }

    /// <summary>
    /// Throws <see cref="FederationStartException"/> if a control node of the region answers at one of this process's addresses. Usually, one of the two
    /// machines has a copy of the other one's configuration.
    /// </summary>
    private async Task CheckAloneAsync(Uri?[] own, MachineTls? tls, Clock clock, CancellationToken cancel)
    {
        if (_options.Node is null || _options.Regions[0] is not { Control.Peers: not null } region)
        {
            return;
        }

        var addresses = own.OfType<Uri>().Distinct();
        if (await RunningRegion.FindAsync(region.Region, addresses, tls is null ? null : tls.Connect, clock, cancel).ConfigureAwait(false) is { } other)
        {
            throw new FederationStartException(
                $"region {region.Region} runs already: its control node answers at {other.Authority}. If this machine belongs to another region, correct `region` and `host` in its "
                + "configuration. To add it to the region, give it a `node` name of its own and set `control.standby`. To move the region to this machine, stop the other process first");
        }
    }

    private RegionNode? OwnNodeIn(FederationImage image) => image.Nodes.GetValueOrDefault(RegionNode.KeyOf(_options.Regions[0].Region.Name, _options.Node!));

    /// <summary>If several control nodes of a new region start together, each would take itself for the only one until the ledger has their announcements.</summary>
    private async Task UntilControlIsAnnouncedAsync(IControlLedger ledger, Clock clock, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(AnnouncementLimit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        await ledger.UntilAsync(image => _options.Regions[0].Control is null || OwnNodeIn(image)?.Addresses.ContainsKey(ActiveRoles.Control) == true, both.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancel.ThrowIfCancellationRequested();
    }

    private async Task StartPeersAsync(RegionContext region, CancellationToken cancel)
    {
        if (region.Options.Control?.Peers is { } listener)
        {
            var options = new PeerOptions
            {
                Ledger = region.Ledger,
                Region = () => region.Federation.Peers.Find(region.Region),
                Secret = region.Federation.Secret,
                Http = () => LedgerAccess.HttpOf(region.Options, region.Ledger),
                Audit = region.Federation.Audit,
                Logger = region.Logger("control"),
            };
            _parts.Add(await PeerServer.StartAsync(listener.Bind, options, region.Federation.Tls is { } tls ? tls.Listen : null, cancel).ConfigureAwait(false));
        }
    }

    private Task StartRegionsAsync(IReadOnlyList<RegionContext> contexts, CancellationToken cancel)
    {
        _parts.Add(_regions);
        return _regions.StartAllAsync(contexts, cancel);
    }

    /// <summary>Serves the health and metrics of each region that has a listener for them. It opens first, so that a process that waits for others counts as live.</summary>
    private void ServeHealth(Control.Http.Operators? operators)
    {
        foreach (var options in _options.Regions.Where(static region => region.Metrics is not null))
        {
            RegionHost? Find() => Regions.FirstOrDefault(region => region.Region == options.Region);
            Own(MetricsEndpoint.Start(
                options.Metrics!.Bind,
                () => Find() is { } region ? MetricsOf(region) : null,
                () => Find() is { } region ? region.NotReadyReason : "starting",
                _options.MetricsNeedOperator ? token => operators?.Find(token) is { Tenants: null } : null));
        }
    }

    private static string MetricsOf(RegionHost region)
    {
        using var text = new StringWriter();
        region.WriteMetrics(text);
        RuntimeMetrics.Write(text);
        return text.ToString();
    }

    private void Own(IDisposable? part)
    {
        if (part is not null)
        {
            _parts.Add(new Disposing(part));
        }
    }

    private sealed class Disposing(IDisposable part) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            part.Dispose();
            return default;
        }
    }
}
