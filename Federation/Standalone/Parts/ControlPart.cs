using Federation.Control.Audit;
using Federation.Control.Clusters;
using Federation.Control.Events;
using Federation.Control.Health;
using Federation.Control.Http;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Onboarding;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Control.Quotas;
using Federation.Control.Regions;
using Federation.Control.Restoring;
using Federation.Control.Topics;
using Federation.Control.Topics.Inventory;
using Federation.Core.Health;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Accounts;
using Federation.Standalone.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.AspNetCore.Routing;
using SchemaRegistry.Service.Tenants;

namespace Federation.Standalone.Parts;

/// <summary>The region's control node: the control API, the set-up of tenants, and events. Standbys run it too.</summary>
internal sealed class ControlPart : IRegionPart
{
    private readonly LocalRegion _region;
    private TenantOnboarder? _onboarder;
    private readonly RegionContext _context;
    private EventRelay? _events;
    private FindingMetrics? _findings;
    private InventoryRefresher? _inventory;
    private AuditPeers? _auditPeers;
    private RegionHttp? _http;

    private ControlPart(LocalRegion region, RegionContext context) => (_region, _context) = (region, context);

    /// <summary>The region as this process reports it.</summary>
    public LocalRegion Region => _region;

    /// <inheritdoc cref="RegionHttp.Routes"/>
    public EndpointDataSource? Routes => _http?.Routes;

    /// <param name="host">The region, with its other parts.</param>
    public static async Task<ControlPart> StartAsync(RegionContext context, ControlRole role, RegionHost host, CancellationToken cancel)
    {
        var region = new LocalRegion(context.Ledger, context.Clusters, new ClusterAdmin(context.Cluster, context.Clock), host)
        {
            SecureConnections = context.Federation.SecureConnections,
            Usage = context.Federation.Usage,
            Control = context.Federation.Control,
        };
        context.Federation.Peers.Add(region);
        var part = new ControlPart(region, context);
        try
        {
            part._onboarder = new TenantOnboarder(new OnboardingOptions
            {
                Region = context.Region,
                Node = context.Federation.Node,
                Ledger = context.Ledger,
                Control = context.Federation.Control,
                Regions = context.Federation.Regions,
                IsLeader = () => context.Ledger is QuorumLedger quorum ? ContinuesForOthers(context.Region, quorum.Leader, part.Answers) : part.IsLeader,
                Answers = part.Answers,
                IsRegistryUser = (tenant, authorization) => context.Federation.Tenants.Find(new TenantQuestion("", tenant, authorization)) is { Status: 200 },
                SecureConnections = context.Federation.SecureConnections,
                Clock = context.Clock,
                Logger = context.Logger("onboarding"),
            });
            var events = new EventOptions
            {
                Region = context.Region,
                Node = context.NodeName,
                Ledger = context.Ledger,
                Examine = token => context.Federation.Control.FindingsAsync(context.Region, token),
                Answers = part.Answers,
                Clock = context.Clock,
                Audit = context.Federation.Audit,
                Logger = context.Logger("events"),
            };
            part._events = EventRelay.Start(events, role.Events, part._onboarder, context.Federation.Loggers.CreateLogger("audit"));
            part._findings = new(
                events.Examine, () => context.Federation.IsStarted() && context.IsActive, context.Clock, context.Logger("control"));
            part._inventory = new(context.Federation.Control, context.Clock, context.Logger("control"));
            part._auditPeers = context.Federation.Node is { } node
                ? new(context.Ledger, RegionNode.KeyOf(context.Region.Name, node), context.Federation.SecureConnections, context.Clock)
                : null;
            part._http = await RegionHttp.StartAsync(OptionsOf(context, role, host) with { Onboarder = part._onboarder, AuditPeers = part._auditPeers }, cancel).ConfigureAwait(false);
            return part;
        }
        catch
        {
            await part.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public IReadOnlyList<Finding> Findings() =>
    [
        .. Trouble is { } problem ? [FindingKind.LedgerNotFollowed.About(FindingSubject.Control, problem)] : Array.Empty<Finding>(),
        .. _context.Federation.Audit?.Problem is { } refusal ? [FindingKind.AuditNotStored.About(FindingSubject.OwnRegion, refusal)] : Array.Empty<Finding>(),
        .. _onboarder?.Findings() ?? [],
        .. _events?.Findings() ?? [],
    ];

    public void WriteMetrics(TextWriter writer, string labels)
    {
        var metrics = new MetricWriter(writer, labels);
        metrics.Write("federation_control_available", "gauge", "1 while this control node receives the changes of the control ledger.", Trouble is null ? 1 : 0);
        metrics.Write("federation_control_leader", "gauge", "1 on the control node that decides about changes.", IsLeader ? 1 : 0);
        _findings?.Write(metrics);

        // Regions in one process always reach each other.
        if (_context.Federation.IsAcrossMachines)
        {
            metrics.Begin("federation_region_reachable", "gauge", "1 while the control node of the other region answers this one.");
            foreach (var other in _context.Federation.Regions().Select(static region => region.Region).Where(region => region != _context.Region))
            {
                metrics.Sample(Answers(other) ? 1 : 0, ("other", other.Name));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_http is { } http)
        {
            await http.DisposeAsync().ConfigureAwait(false);
        }

        _auditPeers?.Dispose();
        await (_inventory?.DisposeAsync() ?? default).ConfigureAwait(false);
        await (_findings?.DisposeAsync() ?? default).ConfigureAwait(false);
        if (_events is { } events)
        {
            await events.DisposeAsync().ConfigureAwait(false);
        }

        if (_onboarder is { } onboarder)
        {
            await onboarder.DisposeAsync().ConfigureAwait(false);
        }

        await _region.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Whether a region continues what lost regions had begun. The leader does so. While a witness leads, all regions do.</summary>
    /// <param name="leader">The node that leads the control quorum; null if there is none.</param>
    /// <param name="answers">Whether the control node of another region answers. A witness is none.</param>
    internal static bool ContinuesForOthers(RegionId region, string? leader, Func<RegionId, bool> answers) =>
        leader is not null && (leader == region.Name || !answers(new(leader)));

    /// <summary>Why this node does not receive the changes of the control ledger, or cannot store them; null if there is no such reason.</summary>
    private string? Trouble => _context.Ledger switch
    {
        QuorumLedger replica => replica.Trouble,
        LedgerFollower { Trouble: { } trouble } => $"no changes of the control ledger arrive: {trouble}",
        ControlStore { Trouble: { } trouble } => $"the control ledger cannot be changed: {trouble}",
        _ => null,
    };

    /// <summary>Whether this node decides about changes of the control ledger.</summary>
    private bool IsLeader => _context.Ledger is QuorumLedger replica ? replica.LeadingEpoch is not null : _context.Ledger is ControlStore;

    /// <summary>Whether the control node of another region answers.</summary>
    private bool Answers(RegionId other) => _context.Federation.Peers.Find(other)?.Latest is { SilentSinceMs: null };

    /// <summary>Tenants from the schema registry's file may be missing in the ledger.</summary>
    private static bool IsTenant(RegionContext context, string name) =>
        context.Ledger.Image.Tenants.Find(name) is { State: not TenantState.Deleted } || context.Federation.Tenants.Names.Contains(name);

    private static RegionHttpOptions OptionsOf(RegionContext context, ControlRole role, RegionHost host) => new()
    {
        Region = context.Region,
        Bind = role.Api.Bind,
        Secure = role.Api.Secure(context.Logger("control")),
        Quorum = context.Ledger as QuorumLedger,
        Operators = context.Federation.Operators,
        SignOn = context.Federation.SignOn with
        {
            ConsoleUrl = context.Federation.SignOn.ConsoleUrl ?? (context.Options.Http?.Https ?? context.Options.Http?.Listener)?.Url,
        },
        TrustedHosts = context.Federation.TrustedHosts,
        Audit = context.Federation.Audit,
        Secret = context.Federation.Secret,
        Clock = context.Clock,
        Control = context.Federation.Control,

        IsTenant = name => IsTenant(context, name),
        Restore = cluster => new RegionRestore(
            context.Region, context.Ledger.For(cluster), new KafkaHomeCluster(cluster.Address, context.Clock, context.Federation.Secret), context.Federation.Peers.Find,
            name => IsTenant(context, name), context.Clock),
        HasSchemasEverywhere = name => context.Federation.Tenants.Names.Contains(name),
        WriteMetrics = writer =>
        {
            host.WriteMetrics(writer);
            RuntimeMetrics.Write(writer);
        },
        Quotas = host.Find<QuotaPart>() is not null
            ? new QuotaControl(context.Ledger, context.Region, host.QuotaAddress)
            {
                Regions = context.Federation.Regions,
                PeerOf = context.Federation.Peers.Find,
                SecureConnections = context.Federation.SecureConnections,
            }
            : null,
        IsReady = () => host.IsReady,
        NotReadyReason = () => host.NotReadyReason,
        Cluster = new ClusterInspector(context.Cluster, context.Clock),
        Clusters = context.Clusters,
        Loggers = context.Federation.Loggers,
    };
}
