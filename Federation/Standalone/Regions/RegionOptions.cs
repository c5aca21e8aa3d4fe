using System.Net;
using Broker.Node;
using Broker.Node.Tiering;
using Broker.Stores;
using Federation.Clusters.Tokens;
using Federation.Control.Events;
using Federation.Control.Peers;
using Federation.Core.Regions;
using Federation.Core.Routing;
using Federation.Gateway;
using Federation.Gateway.SignIn;
using Kernel.Ids;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Standalone.Regions;

/// <summary>Encryption and authentication of a listener.</summary>
internal enum ListenerSecurity
{
    /// <summary>Neither encrypted nor authenticated.</summary>
    Open,

    /// <summary>Not encrypted; the client authenticates with SASL. Only for loopback.</summary>
    SaslPlaintext,

    /// <summary>Encrypted; the server has a certificate.</summary>
    Tls,

    /// <summary>Encrypted; the client authenticates with SASL.</summary>
    Sasl,

    /// <summary>Encrypted; both sides authenticate with certificates.</summary>
    Mtls,
}

/// <summary>The certificates of a listener with TLS. Changed files are used without a restart.</summary>
/// <param name="Files">The certificate for clients that send no server name (SNI), or one that no certificate has.</param>
/// <param name="Ca">The CA certificates for clients, as PEM; null if clients trust the certificates by default.</param>
internal sealed record ListenerCertificate(TlsCertificateFiles Files, string? Ca)
{
    /// <summary>Further certificates, for clients that send one of their names.</summary>
    public IReadOnlyList<TlsCertificateFiles> Others { get; init; } = [];

    /// <summary>For <see cref="ListenerSecurity.Mtls"/>: the PEM file with the CA certificates that sign the clients' certificates.</summary>
    public string? ClientAuthority { get; init; }
}

/// <summary>A listener of a role. Clients that connect to it get its advertised address, never that of another listener.</summary>
/// <param name="Name">Unique within the role.</param>
/// <param name="Advertised">The address for clients: a host name, an IPv4 or an IPv6 address.</param>
internal sealed record ListenerOptions(string Name, IPEndPoint Bind, DnsEndPoint Advertised, ListenerSecurity Security = ListenerSecurity.Open)
{
    /// <summary>The certificates; null without TLS, and for listeners that only admit other control nodes and links: these use the machine's.</summary>
    public ListenerCertificate? Certificate { get; init; }

    /// <summary>The address for other machines of the federation, if the advertised one works only for clients; null: the advertised one.</summary>
    public DnsEndPoint? Inside { get; init; }

    /// <summary>How a gateway's listener accepts the PROXY protocol; null: it does not.</summary>
    public ProxyProtocol? Proxy { get; init; }

    /// <summary>The tenants that a gateway's listener implies.</summary>
    internal ImpliedTenants Implies { get; init; } = ImpliedTenants.None;

    /// <summary>The networks of the load balancers whose X-Forwarded-For a listener for HTTP or gRPC trusts.</summary>
    public IReadOnlyList<IPNetwork> ProxyNetworks { get; init; } = [];

    /// <summary>The advertised address as host:port, with brackets around an IPv6 address.</summary>
    public string Address => TextOf(Advertised);

    /// <summary><see cref="Inside"/> in the same form.</summary>
    public string? InsideAddress => Inside is null ? null : TextOf(Inside);

    /// <summary>The advertised address as a URL.</summary>
    public Uri Url => new($"{(Security == ListenerSecurity.Open ? "http" : "https")}://{Address}");

    /// <summary>The address for clients in the same process. It works without the machine's network, which the advertised address may need.</summary>
    public Uri LocalUrl => Security != ListenerSecurity.Open ? Url
        : new($"http://{(Bind.Address.Equals(IPAddress.Any) ? new(IPAddress.Loopback, Bind.Port) : Bind.Address.Equals(IPAddress.IPv6Any) ? new(IPAddress.IPv6Loopback, Bind.Port) : Bind)}");

    /// <summary>A listener on loopback that advertises the address it is bound to.</summary>
    public static ListenerOptions Loopback(string name, int port) => new(name, new(IPAddress.Loopback, port), new("127.0.0.1", port));

    /// <summary>Opens <see cref="Certificate"/>; null if the listener has no TLS. Throws <see cref="InvalidDataException"/> if the files cannot be used.</summary>
    public TlsServer? OpenTls(ILogger logger)
    {
        if (Security is ListenerSecurity.Open or ListenerSecurity.SaslPlaintext)
        {
            return null;
        }

        var certificate = Certificate ?? throw new InvalidDataException($"listener {Name} has no certificate");
        return new(new()
        {
            Certificates = [certificate.Files, .. certificate.Others],
            ClientCa = certificate.ClientAuthority,
            SentAuthorities = Name == "https" ? certificate.Ca : null,
            RequiresClientCertificate = Security == ListenerSecurity.Mtls,
            Logger = logger,
        });
    }

    /// <summary>Sets up TLS for an HTTP listener; null if the listener has none. Throws <see cref="InvalidDataException"/> if the files cannot be used.</summary>
    public Action<ListenOptions>? Secure(ILogger logger) => OpenTls(logger) is { } certificates ? listen => MachineTls.Encrypt(listen, certificates) : null;

    private static string TextOf(DnsEndPoint address) => address.Host.Contains(':', StringComparison.Ordinal) ? $"[{address.Host}]:{address.Port}" : $"{address.Host}:{address.Port}";
}

/// <summary>A cluster of a region besides its default cluster.</summary>
/// <param name="Bootstrap">Some of its brokers.</param>
internal sealed record FurtherCluster(string Name, IReadOnlyList<DnsEndPoint> Bootstrap)
{
    /// <summary>The folder for a further cluster's data. No region can have the name of the folder above it.</summary>
    public static string FolderIn(string data, string name) => Path.Combine(data, "further_clusters", name);
}

/// <summary>A node of one of the region's clusters: a broker, a controller, or both.</summary>
internal sealed record BrokerRole
{
    /// <summary>Unique within the cluster.</summary>
    public int NodeId { get; init; } = 1;

    /// <summary>The node's cluster; null for the region's default cluster.</summary>
    public FurtherCluster? Cluster { get; init; }

    /// <summary>The id of the cluster, the same for all nodes. Null: the id in the data folder, or a new one.</summary>
    public string? ClusterId { get; init; }

    public required string DataFolder { get; init; }

    /// <summary>At least one. The region's other parts use the first.</summary>
    public required IReadOnlyList<ListenerOptions> Listeners { get; init; }

    /// <summary>The controller quorum of the cluster, the same list for all brokers. Empty for a cluster with a single broker.</summary>
    public IReadOnlyList<(int NodeId, DnsEndPoint Address)> Controllers { get; init; } = [];

    /// <summary>Whether the node is a controller and no broker.</summary>
    public bool IsOnlyController { get; init; }

    /// <summary>Whether the node is a controller. The only broker of a cluster is its own controller.</summary>
    public bool IsController => Controllers.Count == 0 || Controllers.Any(controller => controller.NodeId == NodeId);

    /// <summary>The broker's rack or availability zone; null: the region's name.</summary>
    public string? Rack { get; init; }

    public FlushMode Flush { get; init; } = FlushMode.Batch;

    /// <summary>Kafka's broker properties.</summary>
    public IReadOnlyDictionary<string, string> Properties { get; init; } = new Dictionary<string, string>();

    /// <summary>Null: the broker has no tiered storage.</summary>
    public TieringRole? Tiering { get; init; }
}

/// <summary>The store of a cluster's tiered storage.</summary>
internal sealed record TieringRole(StoreLocation Store)
{
    /// <summary>Each broker's memory for records from the store.</summary>
    public long CacheBytes { get; init; } = TieringOptions.DefaultCacheBytes;

    /// <summary>The store is a folder that only this region can have. So it is created if it is missing, and a new cluster of the region takes it over.</summary>
    public bool IsOwnFolder { get; init; }
}

/// <summary>How a process signs in at brokers that run elsewhere and ask for TLS or a credential.</summary>
/// <param name="IsEncrypted">Whether the brokers' listener has TLS.</param>
/// <param name="Certificate">This process's certificate; null if the brokers ask for none.</param>
/// <param name="Authority">The CA certificates that sign the brokers' certificates; null: those that the operating system trusts.</param>
/// <param name="User">The user name; null if the brokers ask for none.</param>
internal sealed record ClusterAccess(bool IsEncrypted, TlsCertificateFiles? Certificate, string? Authority, string? User, string Password, string Mechanism)
{
    /// <summary>Where tokens come from; null for a mechanism without them.</summary>
    public Kernel.TokenSettings? Tokens { get; init; }

    /// <summary>Reads the files. Throws <see cref="InvalidDataException"/> if they cannot be used.</summary>
    /// <param name="log">For errors in changed files; null for no log.</param>
    public BrokerAccess Open(ILogger? log) => new BrokerAccess
    {
        Tls = IsEncrypted ? new TlsClient(Certificate, Authority, log) : null, User = User, Password = Password, Mechanism = Mechanism,
    }.With(Tokens);

    /// <summary>Without the password, which a record would print.</summary>
    public override string ToString() => $"{(IsEncrypted ? "TLS" : "no TLS")}, user {User ?? "none"}";
}

/// <summary>A gateway, to which tenants' Kafka clients connect.</summary>
internal sealed record GatewayRole
{
    /// <summary>From 0, unique within the region.</summary>
    public int Number { get; init; }

    public required IReadOnlyList<ListenerOptions> Listeners { get; init; }

    /// <summary>The listeners that do not belong to one tenant.</summary>
    internal IEnumerable<ListenerOptions> SharedListeners => Listeners.Where(static listener => listener.Implies.Only is null);

    /// <summary>The zones of clients, by their addresses.</summary>
    internal ZoneTable ClientZones { get; init; } = ZoneTable.Empty;

    /// <summary>How clients sign in with tokens of an identity provider; null: they cannot.</summary>
    public TokenOptions? Tokens { get; init; }

    /// <summary>See <see cref="GatewayOptions.MaxConnectionRate"/>.</summary>
    public int MaxConnectionRate { get; init; } = GatewayOptions.DefaultMaxConnectionRate;

    /// <summary>After this time, clients have to sign in again on the same connection (KIP-368); zero: never.</summary>
    public TimeSpan MaxSession { get; init; }
}

/// <summary>The link: serves the region's topics to other regions, and keeps this region's mirrors up to date.</summary>
internal sealed record LinkRole(ListenerOptions Listener)
{
    /// <summary>Whether it sends and accepts compressed records.</summary>
    public bool Compresses { get; init; } = true;

    /// <summary>The highest rate at which mirrors are compared with their homes, in bytes per second; null for the default.</summary>
    internal long? VerifyRate { get; init; }

    /// <summary>A round trip that is added to its connections, to try out a distance on one machine. It has no effect with TLS.</summary>
    public TimeSpan Distance { get; init; }
}

/// <summary>The region's control API, and the reconcilers that apply the ledger to the region's cluster.</summary>
/// <param name="Peers">The listener for control nodes and other processes on other machines; null if there are none.</param>
internal sealed record ControlRole(ListenerOptions Api, ListenerOptions? Peers = null)
{
    /// <summary>Where the control node publishes events and receives commands; null: it does neither.</summary>
    public RabbitMqOptions? Events { get; init; }
}

/// <summary>The schema registry.</summary>
/// <param name="DataFolder">The folder for snapshots of the schema logs.</param>
internal sealed record RegistryRole(ListenerOptions Listener, string DataFolder);

/// <summary>The quota service, which starts when the first limit is set.</summary>
/// <param name="Store">The region's Redis, as `host:port,password=…`; null for a store in this process.</param>
internal sealed record QuotaRole(ListenerOptions Listener, string? Store = null);

/// <summary>The region's HTTP front end, which forwards requests to the control API and to a schema registry. With a gateway in the process, it serves records too.</summary>
/// <param name="Https">A second listener, for clients that connect with TLS; null: none.</param>
internal sealed record HttpRole(ListenerOptions Listener, ListenerOptions? Https = null)
{
    /// <summary>The listener for gRPC; null: none.</summary>
    public ListenerOptions? Grpc { get; init; }

    /// <summary>The origins whose web pages may read and write records.</summary>
    public IReadOnlyList<string> Origins { get; init; } = [];

    /// <summary>Whether clients without a credential may use records where an open Kafka listener is as reachable.</summary>
    public bool AllowsAnonymous { get; init; } = true;

    /// <summary>After this time without a request, a connection is closed. Null: Kestrel's default of 130 s.</summary>
    public TimeSpan? IdleTimeout { get; init; }

    /// <summary>An origin as browsers send it; null if the text is none.</summary>
    public static string? ParseOrigin(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", PathAndQuery: "/", Fragment: "", UserInfo: "" }
            ? $"{url.Scheme}://{(url.HostNameType == UriHostNameType.IPv6 ? url.Host : url.IdnHost)}{(url.IsDefaultPort ? "" : $":{url.Port}")}"
            : null;
}

/// <summary>
/// The roles of one region that run in this process. A null or empty role does not run here. Immutable.
/// </summary>
internal sealed record RegionOptions
{
    public required RegionId Region { get; init; }

    /// <summary>The availability zone of this process; null if it has none.</summary>
    public string? Zone { get; init; }

    /// <summary>Bootstrap brokers of the region's default cluster.</summary>
    public required IReadOnlyList<DnsEndPoint> Cluster { get; init; }

    /// <summary>How this process signs in at the brokers of the cluster; null if they ask for nothing.</summary>
    public ClusterAccess? Access { get; init; }

    public IReadOnlyList<BrokerRole> Brokers { get; init; } = [];

    public IReadOnlyList<GatewayRole> Gateways { get; init; } = [];

    public LinkRole? Link { get; init; }

    public ControlRole? Control { get; init; }

    public RegistryRole? Registry { get; init; }

    public HttpRole? Http { get; init; }

    public QuotaRole? Quotas { get; init; }

    /// <summary>Where this process serves its health and metrics; null: only at the control API, if it runs that.</summary>
    public ListenerOptions? Metrics { get; init; }

    /// <summary>The addresses of these roles for other machines.</summary>
    public RegionAddresses Addresses => new(Region)
    {
        Kafka = Gateways.SelectMany(static gateway => gateway.SharedListeners)
            .Where(static listener => listener.Security is ListenerSecurity.Open or ListenerSecurity.Tls)
            .MinBy(static listener => listener.Security)?.Address,
        SignIn = Parts.GatewayPart.SignInOf(this),
        Broker = Brokers.FirstOrDefault(static broker => !broker.IsOnlyController)?.Listeners[0].Address,
        Controller = Brokers.FirstOrDefault(static broker => broker.IsController)?.Listeners[0].Address,
        Http = Http?.Listener.Url,
        HttpInside = Http?.Listener.InsideAddress is { } inside ? new($"http://{inside}") : null,
        Https = Http?.Https?.Url,
        Control = Control?.Api.Url,
        Registry = Registry?.Listener.Url,
        Schemas = Control?.Peers is { Security: not ListenerSecurity.Open } peers ? new(peers.Url, SchemaRelay.Prefix) : null,
        Link = Link?.Listener.Url,
        Quota = Quotas?.Listener.Url,
        Peers = Control?.Peers?.Url,
    };

    /// <summary>All listeners, with their purpose for messages.</summary>
    public IEnumerable<(ListenerOptions Listener, string Use)> Listeners =>
    [
        .. Gateways.SelectMany(static gateway => gateway.Listeners).Select(static listener => (listener, ClientsOf(listener))),
        .. Brokers.SelectMany(static broker => broker.Listeners).Select(static listener => (listener, "the broker")),
        .. One(Http?.Listener, "HTTP"), .. One(Http?.Https, "HTTPS"), .. One(Http?.Grpc, "gRPC"), .. One(Registry?.Listener, "the schema registry"), .. One(Control?.Api, "the control API"),
        .. One(Control?.Peers, "other control nodes"),
        .. One(Link?.Listener, "other regions' links"), .. One(Quotas?.Listener, "the quota service"),
        .. One(Metrics, "metrics"),
    ];

    private static string ClientsOf(ListenerOptions listener) => listener switch
    {
        { Implies.Only: { } tenant } => $"Kafka clients of tenant {tenant}",
        { Security: ListenerSecurity.Open or ListenerSecurity.Tls } =>
            $"Kafka clients without a credential (tenant {TenantId.Development})",
        _ => "tenants' Kafka clients",
    };

    private static IEnumerable<(ListenerOptions, string)> One(ListenerOptions? listener, string use) => listener is null ? [] : [(listener, use)];
}
