using Federation.Clusters;
using Federation.Clusters.WriteGuards;
using Federation.Control;
using Federation.Control.Audit;
using Federation.Control.Http;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Regions;
using Federation.Control.SignOn;
using Federation.Control.Usage;
using Federation.Core.Health;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using SchemaRegistry.Service.Tenants;

namespace Federation.Standalone.Regions;

/// <summary>What the regions of a process share. All members are thread-safe.</summary>
internal sealed record FederationContext
{
    /// <summary>The federation's ledger, stored by this process or replicated from a control node.</summary>
    public required IControlLedger Ledger { get; init => (field, Fence) = (value, Fence ?? new(value)); }

    /// <summary>Stops the writes of this process while a home on Apache Kafka changes. A copy with one cluster's view of the ledger shares it.</summary>
    public WriteFence Fence { get; private init; } = null!;

    /// <summary>The federation's secret, the same on all machines.</summary>
    public required byte[] Secret { get; init; }

    /// <summary>Returns the current addresses of all regions.</summary>
    public required Func<IReadOnlyList<RegionAddresses>> Regions { get; init; }

    /// <summary>Connections to the regions' control nodes.</summary>
    public required RegionPeers Peers { get; init; }

    /// <summary>Reads and changes the federation for the control API.</summary>
    public required ControlNode Control { get; init; }

    /// <summary>`fed up` keeps the ledger and all brokers in one folder, so nothing could remember their stamps.</summary>
    public bool HasStamps => Node is not null;

    /// <summary>The regions, for the HTTP front ends.</summary>
    public required IRegionView Directory { get; init; }

    /// <summary>This process's name in the ledger; null if it runs the whole federation.</summary>
    public string? Node { get; init; }

    /// <summary>Whether other regions run on other machines. Then gateways reach their brokers through the regions' links.</summary>
    public bool IsAcrossMachines => Node is not null;

    /// <summary>Mutual TLS between machines; null for no TLS.</summary>
    public MachineTls? Tls { get; init; }

    /// <summary>Sets up TLS for connections to other machines, and to listeners of this one with TLS; null for no TLS.</summary>
    public Action<SocketsHttpHandler>? SecureConnections => Tls is { } tls ? tls.Connect : null;

    /// <summary>Who may use the control API; null: everybody who can connect.</summary>
    public Operators? Operators { get; init; }

    /// <summary>Whether <see cref="Operators"/> still allow a pass that was issued to one of them.</summary>
    internal Func<Core.Tenancy.Authentication.RecordPass, bool>? HasOperator { get; init; }

    /// <summary>The identity providers of operators.</summary>
    internal SignOnOptions SignOn { get; init; } = new([]);

    /// <summary>The host names that browsers may use at the HTTP listeners; null: all.</summary>
    public Kernel.TrustedHosts? TrustedHosts { get; init; }

    /// <summary>The audit log of this process; null if it keeps none.</summary>
    public AuditLog? Audit { get; init; }

    /// <summary>The usage sheets of this process; null if it keeps none.</summary>
    public UsageFolder? Usage { get; init; }

    /// <summary>The schema registry's tenants.</summary>
    public required ITenantDirectory Tenants { get; init; }

    /// <summary>Whether everything that this process runs has started.</summary>
    public required Func<bool> IsStarted { get; init; }

    public required Clock Clock { get; init; }

    public required ILoggerFactory Loggers { get; init; }

    /// <summary>The regions that this process runs, or runs a part of.</summary>
    internal IReadOnlyList<RegionOptions> OwnRegions { get; init; } = [];

    /// <inheritdoc cref="FederationOptions.HoldsFeatureLevel"/>
    internal bool HoldsFeatureLevel { get; init; }

    /// <inheritdoc cref="FederationOptions.Size"/>
    internal Kernel.ProcessSize Size { get; init; } = Kernel.ProcessSize.Small;

    /// <summary>Where this process stores how far it has compared mirrors with their homes; null if it does not.</summary>
    internal string? VerificationFolder { get; init; }

    /// <inheritdoc cref="FederationOptions.MaxRoundTrip"/>
    internal TimeSpan MaxRoundTrip { get; init; }

    /// <summary>Stops and starts regions for `fed demo`; null unless this process is `fed up`.</summary>
    internal Up.DemoRoutes? Demo { get; init; }

    /// <summary>Sends the spans of this process; null if it records none.</summary>
    internal Telemetry.TraceExport? Traces { get; init; }
}

/// <summary>What the parts of a region need to start.</summary>
/// <param name="Slot">The region's number in the ledger. It is the high bits of the region's producer ids.</param>
internal sealed record RegionContext(RegionOptions Options, int Slot, FederationContext Federation)
{
    public RegionId Region => Options.Region;

    /// <summary>The region's clusters.</summary>
    public MemberClusters Clusters { get; } = new(
        Options.Region, Federation.Ledger, new(Options.Cluster) { Access = Options.Access?.Open(Federation.Loggers.CreateLogger("tls")) ?? BrokerAccess.OfProcess }, Federation.Secret)
    {
        MachineTls = Federation.Tls?.Client,
        Logger = Federation.Loggers.CreateLogger($"{Options.Region}.clusters"),
    };

    /// <summary>The leases of those that are Apache Kafka.</summary>
    internal RenewedLeases Leases { get; } = new(Federation.Clock);

    /// <summary>How to reach the cluster that the region's configuration names, or that of <see cref="For(MemberCluster)"/>.</summary>
    public ClusterAddress Cluster { get => field ?? Clusters.Configured; private init; }

    /// <summary>The name of <see cref="Cluster"/>.</summary>
    public string ClusterName { get => field ?? Region.Name; private init; }

    /// <summary>The context for the work on one cluster. Its ledger has only the tenants that live there.</summary>
    public RegionContext For(MemberCluster cluster) => For(cluster.Name, cluster.Address) with { Slot = cluster.Slot };

    /// <summary>The same for a cluster that need not be a member yet.</summary>
    public RegionContext For(string cluster, ClusterAddress address) =>
        this with { ClusterName = cluster, Cluster = address, Federation = Federation with { Ledger = Ledger.For(Clusters.ViewOf(cluster)) } };

    /// <summary>Findings of the work on <see cref="Cluster"/>. They name it if the region has several.</summary>
    public IReadOnlyList<Finding> OnCluster(IEnumerable<Finding> findings) => [.. ClusterFindings.On(Ledger.Image, Region, ClusterName, findings)];

    public IControlLedger Ledger => Federation.Ledger;

    public Clock Clock => Federation.Clock;

    /// <summary>The name of this process among those of the region.</summary>
    public string NodeName => Federation.Node ?? Region.Name;

    /// <summary>Whether this process is the region's active control node, as far as its copy of the ledger knows.</summary>
    public bool IsActive => Federation.Peers.IsActive(Region);

    /// <summary>A region's addresses; null for an unknown region.</summary>
    public RegionAddresses? AddressesOf(RegionId region) => Federation.Regions().FirstOrDefault(r => r.Region == region);

    /// <summary>A logger named after a part of the region, or of a further cluster.</summary>
    public ILogger Logger(string part) => Federation.Loggers.CreateLogger($"{ClusterName}.{part}");
}
