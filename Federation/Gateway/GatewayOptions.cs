using System.Net;
using Federation.Clusters;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Gateway.Peers;
using Federation.Gateway.Quotas;
using Federation.Gateway.Upstream;
using Hosting;
using Kernel;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Gateway;

/// <summary>
/// The configuration of a gateway. It serves the clusters of one region, with a listener that is open for one tenant, or listeners on which the clients of all tenants sign
/// in, or both.
/// </summary>
public sealed record GatewayOptions
{
    /// <summary>The default of <see cref="MaxConnectionRate"/>: no limit.</summary>
    public const int DefaultMaxConnectionRate = int.MaxValue;

    /// <summary>The region. Clients see it as the rack of the virtual broker, unless the gateway has a zone.</summary>
    public required RegionId Region { get; init; }

    /// <summary>The gateway's availability zone, as brokers have it for their rack; null for none.</summary>
    internal string? Zone { get; init; }

    /// <inheritdoc cref="VirtualBroker.Broker"/>
    internal DnsEndPoint? OwnBroker { get; init; }

    /// <summary>The zones of clients by their addresses.</summary>
    internal ZoneTable ClientZones { get; init; } = ZoneTable.Empty;

    /// <summary>The region's permanent number in the federation. It is a part of the producer ids that clients get, so that ids of different regions differ.</summary>
    public int RegionSlot { get; init; }

    /// <summary>
    /// The address of the open listener. All its clients belong to <see cref="Tenant"/> and do not sign in. Port 0 takes a free one. Null: there is no open
    /// listener.
    /// </summary>
    public IPEndPoint? Bind { get; init; }

    /// <summary>The name of the open listener. Gateways of one region give the same name to listeners of the same kind.</summary>
    public string ListenerName { get; init; } = "clients";

    /// <summary>How the open listener accepts the PROXY protocol; null: it does not.</summary>
    public ProxyProtocol? Proxy { get; init; }

    /// <summary>The listeners on which clients sign in.</summary>
    public IReadOnlyList<SignInListener> SignInListeners { get; init; } = [];

    /// <summary>The control ledger's image, with the tenants and their credentials. Null: there is only the development tenant, without credentials.</summary>
    public IFederationView? Directory { get; init; }

    /// <summary>
    /// Changes the control ledger, for tenants that manage ACLs and users with Kafka's tools. Null: they cannot. Throws <see cref="IOException"/>.
    /// </summary>
    public Func<FederationCommand, ValueTask<FederationReply>>? Execute { get; init; }

    /// <summary>How clients sign in with tokens of an identity provider; null: they cannot. Listeners without TLS accept tokens only on loopback.</summary>
    public TokenOptions? Tokens { get; init; }

    /// <summary>How long a client may stay connected until it has to sign in again (KIP-368); zero: as long as its credential is valid.</summary>
    public TimeSpan MaxSession { get; init; }

    /// <summary>How long a client may take to sign in.</summary>
    public TimeSpan SignInTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The delay before the answer to a failed sign-in. It slows down guessing of passwords.</summary>
    public TimeSpan FailedSignInDelay { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The advertised host of the open listener; null: the bound address.</summary>
    public string? AdvertisedHost { get; init; }

    /// <summary>The advertised port of the open listener; null: the bound port.</summary>
    public int? AdvertisedPort { get; init; }

    /// <summary>The region's clusters, if the process shares them; null: <see cref="Cluster"/>, and the further ones in <see cref="Directory"/>.</summary>
    public MemberClusters? Clusters { get; init; }

    /// <summary>The name of <see cref="Cluster"/> if it is not a region's default cluster.</summary>
    internal string? FurtherCluster { get; init; }

    /// <summary>The region's default cluster.</summary>
    public ClusterAddress Cluster { get; init; } = ClusterAddress.OfProcess([]);

    /// <summary>The bootstrap brokers of <see cref="Cluster"/>, at least one.</summary>
    public IReadOnlyList<DnsEndPoint> Bootstrap { get => Cluster.Bootstrap; init => Cluster = Cluster with { Bootstrap = value }; }

    /// <summary>The tenant of all clients of the open listener.</summary>
    public TenantId Tenant { get; init; } = TenantId.Development;

    /// <summary>The federation's secret for topic ids and producer ids, at least 16 bytes, the same on all gateways.</summary>
    public required ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>Whether the operator of a pass still has its rights; null if this process knows no operators. Thread-safe.</summary>
    public Func<Core.Tenancy.Authentication.RecordPass, bool>? HasOperator { get; init; }

    /// <summary>
    /// The cluster id that clients of the open listener see. Null: derived from the secret and the tenant, so it is the same in all regions and after restarts.
    /// </summary>
    public string? ClusterId { get; init; }

    /// <summary>The broker id that clients see for this gateway: stable over restarts, not negative, and different from the ids of all other gateways.</summary>
    public int NodeId { get; init; } = 1;

    /// <summary>
    /// The other gateways of the region, including stopped ones. Clients see each running gateway as a broker, so their requests are spread over all of them.
    /// Called every second. Null: the region has one gateway.
    /// </summary>
    public Func<IReadOnlyList<GatewayPeer>>? Peers { get; init; }

    /// <summary>
    /// Whether a topic, by its name on the cluster, is federated and has its home or a mirror in this region. Clients cannot delete such a topic or add
    /// partitions on this cluster alone. Called for each request, from any thread; must not block.
    /// </summary>
    public Func<string, bool> IsFederated { get; init; } = _ => false;

    /// <summary>
    /// The home of a federated topic that this region mirrors, by the topic's name on the cluster; null for every other topic. A mirror has the settings of its
    /// home. Called for each request, from any thread; must not block.
    /// </summary>
    public Func<string, RegionId?> HomeOfCopy { get; init; } = _ => null;

    /// <summary>Stops writes while a home on Apache Kafka changes; null if no home moves.</summary>
    public WriteFence? Fence { get; init; }

    /// <summary>
    /// Brokers of another region's cluster, for writes to topics whose home is there; empty while they are unknown. Called whenever they are needed.
    /// </summary>
    public Func<RegionId, IReadOnlyList<DnsEndPoint>> ClusterOf { get; init; } = _ => [];

    /// <summary>
    /// The address of another region's link, through which the gateway reaches that region's brokers. Null: the gateway connects to the brokers directly.
    /// </summary>
    public Func<RegionId, Uri?>? LinkOf { get; init; }

    /// <summary>
    /// The address of a region's schema registry; null if it has none. Needed for policies that require registered schemas. Called for schemas that the gateway does not know.
    /// </summary>
    public Func<RegionId, Uri?> RegistryOf { get; init; } = _ => null;

    /// <summary>Completes when this process answers requests for schemas, or has started without doing so.</summary>
    public Task RegistryStarted { get; init; } = Task.CompletedTask;

    /// <summary>Sets up TLS for connections to other regions' links; null for connections without it.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    /// <summary>Gets a tenant and the bytes that were forwarded for it to another region, after compression. Null: not counted.</summary>
    public Action<string, long>? CountLinkBytes { get; init; }

    /// <summary>The gateways of another region, including stopped ones, for clients that are sent there.</summary>
    internal Func<RegionId, IReadOnlyList<GatewayPeer>> GatewaysOf { get; init; } = _ => [];

    /// <summary>The link through which the gateway reaches this cluster; null: it connects directly.</summary>
    internal HomeLink? Link { get; init; }

    /// <summary>Limits what clients may use; null: no limits.</summary>
    public IQuotaGate? Quotas { get; init; }

    /// <summary>
    /// How often the gateway reads the list of brokers. Clients' own Metadata requests keep the leaders up to date, so this only has to find new brokers.
    /// </summary>
    public TimeSpan RefreshInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a broker may take to accept a connection, or to answer the gateway's own requests.</summary>
    public TimeSpan UpstreamTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The largest round trip to another region, for timeouts of forwarded writes. Less than 300 ms counts as 300 ms.</summary>
    public TimeSpan MaxRoundTrip { get; init; }

    /// <summary>How long a client's connection may be idle before the gateway closes it; negative: for ever.</summary>
    public TimeSpan MaxIdle { get; init; } = TimeSpan.FromMilliseconds(Limits.ConnectionMaxIdleMs);

    /// <summary>
    /// New connections that each listener serves in a second; at least 1. One IP address gets at most a quarter of them. Further clients wait (KIP-612).
    /// </summary>
    public int MaxConnectionRate { get; init; } = DefaultMaxConnectionRate;

    /// <summary>How long the gateway waits for requests in progress when it stops.</summary>
    public TimeSpan Drain { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The gateway's clock.</summary>
    public Clock Clock { get; init; } = Clock.System;

    /// <summary>The gateway's log.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>The log of what clients change and of what is refused to them.</summary>
    public ILogger AccessLogger { get; init; } = NullLogger.Instance;

    /// <summary>Throws <see cref="GatewayStartException"/> for an invalid setting.</summary>
    internal void Check()
    {
        Require(TenantId.IsLegal(Tenant.Name), $"'{Tenant.Name}' is not a tenant's name");
        Require(RegionId.IsLegal(Region.Name), $"'{Region.Name}' is not a region's name");
        Require(RegionSlot is >= 0 and < Limits.MaxRegions, $"{RegionSlot} is not a region's slot");
        Require(Secret.Length >= 16, "the federation's secret must have at least 16 bytes");
        Require(Bootstrap.Count > 0, "no bootstrap address of the cluster behind the gateway");
        Require(ClusterId is not "", "the cluster id that tenants see is empty");
        Require(SignInListeners.All(static l => !l.ByCertificate || l.Tls is not null), "clients can sign in with certificates only on a listener with TLS");
        Require(Bind is not null || SignInListeners.Count > 0, "the gateway has no listener");
        Require(NodeId is >= 0 and < int.MaxValue, $"{NodeId} is not a broker's id");
        Require(AdvertisedPort is null or (> 0 and <= 65_535), $"{AdvertisedPort} is not a port");
        Require(MaxConnectionRate >= 1, "the rate of new connections must be at least 1");
    }

    private static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new GatewayStartException(message);
        }
    }

    /// <summary>A connection to a broker of the cluster. Throws what <see cref="FrameClient.ConnectAsync(string, int, string, CancellationToken)"/> throws.</summary>
    /// <param name="broker">The broker's id. Null: any broker will do, and the address is that of one of them.</param>
    /// <param name="isOfTenant">The connection is for one client, and the client id is its tenant's name.</param>
    internal Task<FrameClient> ConnectAsync(
        int? broker, string host, int port, string clientId, CancellationToken cancel, bool isOfTenant = false) =>
        Link is null ? FrameClient.ConnectAsync(host, port, Cluster.OptionsFor(clientId), cancel)
            : Link.ConnectAsync(broker, clientId, Cluster.Names, isOfTenant, cancel);
}

/// <summary>The gateway cannot start, for example because a port is in use or a setting is invalid. The message is for operators.</summary>
public sealed class GatewayStartException(string message, Exception? cause = null) : Exception(message, cause);
