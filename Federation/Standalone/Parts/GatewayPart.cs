using System.Collections.Immutable;
using Federation.Core.Connections;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Core.Routing;
using Federation.Gateway;
using Federation.Gateway.Peers;
using Federation.Gateway.Quotas;
using Federation.Gateway.SignIn;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Standalone.Parts;

/// <summary>One gateway of the region, in front of its clusters.</summary>
internal sealed class GatewayPart : IRegionPart
{
    private const int NodeIdsPerNumber = 1000;

    private readonly GatewayNode _gateway;

    private readonly LeasedQuotas? _quotas;

    private GatewayPart(GatewayNode gateway, LeasedQuotas? quotas)
    {
        _gateway = gateway;
        _quotas = quotas;
    }

    public bool IsReady => _gateway.IsReady;

    public string? NotReadyReason => IsReady ? null : "gateway: does not reach its cluster";

    public GatewayNode Node => _gateway;

    /// <summary>The tenants' quotas at this gateway; null if the region has no quota service here.</summary>
    public LeasedQuotas? Quotas => _quotas;

    /// <param name="quotas">The region's quota service; null for no quotas.</param>
    /// <param name="maxIdle">Idle timeout of client connections; null for Kafka's default.</param>
    public static async Task<GatewayPart> StartAsync(
        RegionContext context, GatewayRole role, QuotaPart? quotas, TimeSpan? maxIdle, Action<string, long>? countLinkBytes,
        Task registryStarted, CancellationToken cancel)
    {
        var region = context.Region;
        var ledger = context.Ledger;
        var open = role.SharedListeners.FirstOrDefault(static listener => listener.Security == ListenerSecurity.Open);
        IReadOnlyList<SignInListener> signIn = [.. role.Listeners
            .Where(static listener => listener.Security != ListenerSecurity.Open || listener.Implies.Only is not null)
            .Select(listener => SignIn(listener, context.Logger("gateway")))];
        var leases = quotas?.Open($"gateway/{role.Number}");
        var options = new GatewayOptions
        {
            Region = region,
            RegionSlot = context.Slot,
            Zone = context.Options.Zone,
            ClientZones = role.ClientZones,
            Bind = open?.Bind,
            AdvertisedHost = open?.Advertised.Host,
            AdvertisedPort = open?.Advertised.Port,
            Proxy = open?.Proxy,
            SignInListeners = signIn,
            Tokens = role.Tokens,
            MaxSession = role.MaxSession,
            MaxRoundTrip = context.Federation.MaxRoundTrip,
            Directory = ledger,
            Fence = context.Federation.Fence,
            Execute = command => ledger.ExecuteAsync(command),
            Cluster = context.Cluster,
            Clusters = context.Clusters,
            Secret = context.Federation.Secret,
            HasOperator = context.Federation.HasOperator,
            NodeId = NodeIdOf(context.Slot, role.Number),
            Peers = context.Federation.IsAcrossMachines ? () => PeersOf(context, region, except: role.Number) : null,
            GatewaysOf = other => PeersOf(context, other, except: null),
            OwnBroker = BrokerOf(context.Options)?.Advertised,
            ListenerName = open?.Name ?? "",
            IsFederated = name => ledger.Image.Topics.TryGetValue(name, out var topic) && (topic.Home == region || topic.Mirrors.Contains(region)),
            HomeOfCopy = name => ledger.Image.Topics.TryGetValue(name, out var topic) && topic.Mirrors.Contains(region) ? topic.Home : null,
            ClusterOf = home => AddressOfCluster(context, home) is { } address ? [new(address.IdnHost, address.Port)] : [],
            LinkOf = context.Federation.IsAcrossMachines || context.Options.Link?.Distance > TimeSpan.Zero
                ? home => context.AddressesOf(home)?.Link : null,
            RegistryOf = other => RegistryOf(context, other),
            RegistryStarted = registryStarted,
            SecureConnections = context.Federation.SecureConnections,
            CountLinkBytes = countLinkBytes,
            MaxConnectionRate = role.MaxConnectionRate,
            Quotas = leases,
            Logger = context.Logger("gateway"),
            AccessLogger = context.Logger("access"),
            Clock = context.Clock,
        };
        try
        {
            return new(await GatewayNode.StartAsync(maxIdle is { } idle ? options with { MaxIdle = idle } : options, cancel).ConfigureAwait(false), leases);
        }
        catch when (leases is not null)
        {
            await leases.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>The address at which this process reaches a region's schema registry; null if the region has none.</summary>
    public static Uri? RegistryOf(RegionContext context, RegionId region) => region == context.Region && context.Options.Registry is { } registry ? registry.Listener.LocalUrl
        : context.AddressesOf(region) is { } there ? (region == context.Region ? null : there.Schemas) ?? there.Registry : null;

    /// <summary>The listener with SASL authentication, to show with new credentials: one with TLS if there is one; null if the region has none.</summary>
    public static SignInAddress? SignInOf(RegionOptions region) =>
        region.Gateways.SelectMany(static gateway => gateway.SharedListeners).Where(IsSignIn)
            .MaxBy(static listener => listener.Security == ListenerSecurity.Sasl) is { } listener
            ? new(listener.Address, listener.Security == ListenerSecurity.Sasl ? "SASL_SSL" : "SASL_PLAINTEXT", listener.Certificate?.Ca) { Inside = listener.InsideAddress }
            : null;

    /// <summary>The entries with which this process announces its gateway to the other gateways of the region; none if it runs no gateway.</summary>
    public static IEnumerable<KeyValuePair<string, string>> AnnouncementOf(RegionOptions region) =>
        region.Gateways is [var gateway, ..] ? AddressesOf(region, gateway).Entries : [];

    /// <summary>The listener through which gateways reach the broker of this process; null unless it runs exactly one.</summary>
    private static ListenerOptions? BrokerOf(RegionOptions region) =>
        region.Brokers is [{ IsOnlyController: false } broker] ? broker.Listeners[0] : null;

    private static GatewayAddresses AddressesOf(RegionOptions region, GatewayRole gateway)
    {
        var (listener, scheme) = gateway.Listeners.Select(static listener => (Listener: listener, Scheme: SchemeOf(listener))).MinBy(static way => way.Scheme switch
        {
            GatewayPeer.Plaintext => 0,
            GatewayPeer.Tls => 1,
            _ => 2,
        });
        return new GatewayAddresses(
            gateway.Number,
            $"{scheme}://{listener.InsideAddress ?? listener.Address}",
            gateway.Listeners.SelectMany(AddressesOf).ToImmutableSortedDictionary(StringComparer.Ordinal))
        {
            Zone = region.Zone, Broker = BrokerOf(region)?.Address,
        };
    }

    /// <summary>The names under which the gateways of this process announce their listeners.</summary>
    public static IEnumerable<string> ListenerNamesOf(RegionOptions region) =>
        region.Gateways.SelectMany(static gateway => gateway.Listeners).SelectMany(AddressesOf).Select(static one => one.Key).Distinct();

    public IReadOnlyList<Finding> Findings() =>
    [
        .. _gateway.Clusters.Where(static one => one.Trouble is not null).SelectMany(one => ClusterFindings.On(
            _gateway.Options.Directory!.Image, _gateway.Options.Region, one.Cluster, [FindingKind.GatewayWithoutCluster.About(FindingSubject.OwnRegion, one.Trouble!)])),
        .. _gateway.TokenProblem is { } why ? [FindingKind.TokenKeysUnreadable.About(FindingSubject.OwnRegion, why)] : (Finding[])[],
    ];

    /// <inheritdoc cref="GatewayNode.Clients"/>
    public IReadOnlyList<ConnectedClients> Clients() => _gateway.Clients();

    /// <inheritdoc cref="GatewayNode.Acknowledged"/>
    public IReadOnlyList<AcknowledgedEnd> Acknowledged() => _gateway.Acknowledged();

    public void WriteMetrics(TextWriter writer, string labels)
    {
        _gateway.WriteMetrics(writer, labels);
        _quotas?.WriteMetrics(writer, labels);
    }

    public async ValueTask DisposeAsync()
    {
        await _gateway.DisposeAsync().ConfigureAwait(false);
        if (_quotas is not null)
        {
            await _quotas.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Where the gateway connects to reach another region's cluster; null while that is not known. Across machines, this is the region's link, which finds the
    /// brokers: if they are not Federation's, the ledger does not have their addresses.
    /// </summary>
    private static Uri? AddressOfCluster(RegionContext context, RegionId home) =>
        context.Federation.IsAcrossMachines ? context.AddressesOf(home)?.Link
        : context.AddressesOf(home)?.Broker is { } broker && Uri.TryCreate($"kafka://{broker}", UriKind.Absolute, out var address) ? address
        : null;

    /// <summary>The id of a gateway as a broker that clients see.</summary>
    private static int NodeIdOf(int slot, int number) => slot + 1 + (number * NodeIdsPerNumber);

    private static IReadOnlyList<GatewayPeer> PeersOf(RegionContext context, RegionId region, int? except)
    {
        var peers = new List<GatewayPeer>();
        var image = context.Ledger.Image;
        var gateways = context.Federation.IsAcrossMachines ? GatewayAddresses.Of(image, region)
            : context.Federation.OwnRegions.Where(one => one.Region == region).SelectMany(static one => one.Gateways, AddressesOf);
        var slot = region == context.Region ? context.Slot : image.Regions.GetValueOrDefault(region.Name);
        foreach (var gateway in gateways.Where(gateway => gateway.Number != except))
        {
            if (Uri.TryCreate(gateway.Check, UriKind.Absolute, out var check))
            {
                var listeners = gateway.Listeners.Select(static listener => (Name: listener.Key, EndPoint: Address.Parse(listener.Value)))
                    .Where(static listener => listener.EndPoint is not null).ToDictionary(static listener => listener.Name, static listener => listener.EndPoint!, StringComparer.Ordinal);
                var broker = gateway.Broker is null ? null : Address.Parse(gateway.Broker);
                peers.Add(new(NodeIdOf(slot, gateway.Number), check, listeners) { Zone = gateway.Zone, Broker = broker });
            }
        }

        return peers;
    }

    private static IEnumerable<KeyValuePair<string, string>> AddressesOf(ListenerOptions listener) =>
    [
        new(listener.Implies.Only is { } only ? ImpliedTenants.AddressName(listener.Name, only) : listener.Name, listener.Address),
        .. listener.Implies.Hosts.Select(tenant =>
            KeyValuePair.Create(ImpliedTenants.AddressName(listener.Name, tenant.Key), $"{tenant.Value[0]}:{listener.Advertised.Port}")),
    ];

    private static string SchemeOf(ListenerOptions listener) => listener.Security switch
    {
        ListenerSecurity.Open or ListenerSecurity.SaslPlaintext => GatewayPeer.Plaintext,
        ListenerSecurity.Mtls => GatewayPeer.Closed,
        _ => GatewayPeer.Tls,
    };

    private static bool IsSignIn(ListenerOptions listener) => listener.Security is ListenerSecurity.Sasl or ListenerSecurity.SaslPlaintext;

    private static SignInListener SignIn(ListenerOptions listener, ILogger logger) => new()
    {
        Name = listener.Name,
        Bind = listener.Bind,
        AdvertisedHost = listener.Advertised.Host,
        AdvertisedPort = listener.Advertised.Port,
        ByCertificate = listener.Security == ListenerSecurity.Mtls,
        IsOpen = listener.Security is ListenerSecurity.Tls or ListenerSecurity.Open,
        Implies = listener.Implies,
        Tls = listener.OpenTls(logger),
        Proxy = listener.Proxy,
    };
}
