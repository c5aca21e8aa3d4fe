using System.Collections.Concurrent;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Federation.Gateway.Applications;
using Federation.Gateway.Peers;
using Federation.Gateway.SignIn;
using Federation.Gateway.Tokens;
using Federation.Gateway.Upstream;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Gateway;

/// <summary>The state that all listeners and connections of a gateway share. The gateway owns it. Thread-safe.</summary>
internal sealed class GatewayServices(GatewayOptions options, GatewayMetrics metrics, GatewayClusters clusters) : IAsyncDisposable
{
    /// <summary>The memory that this process may use: that of the machine, or the runtime's limit.</summary>
    private static readonly long ProcessBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes is > 0 and var bytes ? bytes : long.MaxValue;

    private readonly ConcurrentDictionary<(string Tenant, int Incarnation), TopicIdTable> _topicIds = new();
    private readonly FrameMemory _requests = new(ProcessBytes / 4);
    private readonly FrameMemory _answers = new(ProcessBytes / 4);
    private readonly FrameMemory _fetches = new(ProcessBytes / 16);

    public GatewayOptions Options => options;

    /// <summary>Has all listeners run <see cref="GatewayListener.CloseMoved"/>.</summary>
    public Action CloseMoved { get; init; } = static () => { };

    /// <summary>Verifies bearer tokens; null: clients cannot sign in with them.</summary>
    public TokenVerifier? Tokens { get; } = options.Tokens is { } tokens ? TokenVerifier.Open(tokens, options.Clock, options.Logger) : null;

    public GatewayMetrics Metrics => metrics;

    /// <summary>Counts the records of each partition.</summary>
    public TrafficMeter Traffic { get; } = new();

    public GatewayApplications Applications { get; } = new(options);

    /// <summary>The clusters behind the gateway.</summary>
    public GatewayClusters Clusters => clusters;

    /// <summary>The clusters of other regions, for writes to topics whose home is there.</summary>
    public HomeClusters Homes { get; } = new(options, metrics, clusters.Members);

    /// <summary>The imported clusters that check passwords.</summary>
    public PasswordClusters PasswordClusters { get; } = new(options, clusters.Members);

    /// <summary>The schemas that tenants have registered.</summary>
    public RegisteredSchemas Schemas { get; } = new(options);

    /// <summary>Closes a client's connection to a broker when the broker no longer answers on it.</summary>
    public AnswerWatch Answers { get; } = new(options);

    /// <summary>The other gateways of the region.</summary>
    public PeerWatch Peers { get; } = new(options);

    /// <summary>The regions to which clients are sent. The gateway's start creates it.</summary>
    public Steering.RouteWatch Routes => field ??= new(options, Homes, CloseMoved);

    /// <summary>Notes in the control ledger who uses the tenants.</summary>
    public LastUses LastUses { get; } = new(options);

    /// <summary>Whether other gateways should send clients to this one. If not, it still serves the clients that are connected to it.</summary>
    public bool IsServing => clusters.Trouble is null && !Peers.Serving.IsLeaving;

    public ILogger Log => options.Logger;

    /// <summary>The present tenants in the control ledger.</summary>
    public TenantDirectory Directory => options.Directory?.Image.Tenants ?? TenantDirectory.Initial;

    /// <summary>The tenants, the time and the secret that a sign-in is checked against now.</summary>
    public SignInContext SignInContext() => new(Directory, options.Region, options.Clock.WallMs, options.Secret)
    {
        Image = options.Directory?.Image ?? FederationImage.Empty,
        HasOperator = options.HasOperator,
    };

    /// <summary>The tenant's virtual cluster behind one listener.</summary>
    /// <param name="host">The listener's advertised host.</param>
    /// <param name="listener">The listener's name.</param>
    public Tenant TenantOf(TenantId tenant, string? clusterId, string host, int port, string listener)
    {
        var account = Directory.Find(tenant.Name) ?? new(tenant);
        var secret = account.SecretOf(options.Secret);
        var view = new TenantView(
            NamesIn(options.Region, tenant), clusterId ?? TenantView.ClusterIdOf(secret.Span, tenant),
            options.NodeId, host, port, options.Region) { Zone = options.Zone };
        var topicIds = _topicIds.GetOrAdd((tenant.Name, account.Incarnation), _ => new TopicIdTable(new TopicIdCipher(secret.Span, tenant)));
        return new Tenant(view, topicIds, options.IsFederated, options.HomeOfCopy, this, listener)
        {
            Incarnation = account.Incarnation,
            Applications = Applications.Of(tenant.Name, account.Incarnation),
            ProducerIds = new(secret.Span, tenant, options.RegionSlot),
            Requests = new(ProcessBytes / 8, _requests),
            Answers = new(ProcessBytes / 8, _answers),
            Fetches = new(ProcessBytes / 32, _fetches),
            Refusals = new(options.Clock),
        };
    }

    /// <summary>Drops the table of a tenant's topic ids. Requests that are still in progress may use it, so it is not disposed.</summary>
    public void ForgetTopicIds(string tenant, int incarnation) => _topicIds.TryRemove((tenant, incarnation), out _);

    /// <summary>
    /// The other name of a tenant's topic in a region: the regional name for a plain name, or the plain name for a regional one.
    /// Null for a topic with one name.
    /// </summary>
    public string? OtherNameOf(TenantId tenant, RegionId region, string name) => RegionalNameOf(tenant, region, name)
        ?? (options.Directory is { } directory ? ActiveActiveTopic.WholeOf(directory.Image, tenant, name) : null);

    /// <summary>The names that a tenant's clients have in a region.</summary>
    public TenantNames NamesIn(RegionId region, TenantId tenant) => new(tenant, name => RegionalNameOf(tenant, region, name));

    /// <summary>The regional name of an active-active topic in a region, by its plain name; null for every other name.</summary>
    private string? RegionalNameOf(TenantId tenant, RegionId region, string name) =>
        options.Directory is { } directory ? ActiveActiveTopic.NameIn(region, directory.Image, tenant, name) : null;

    public async ValueTask DisposeAsync()
    {
        Answers.Dispose();
        Schemas.Dispose();
        PasswordClusters.Dispose();
        await LastUses.DisposeAsync().ConfigureAwait(false);
        await Routes.DisposeAsync().ConfigureAwait(false);
        await Peers.DisposeAsync().ConfigureAwait(false);
        await clusters.DisposeAsync().ConfigureAwait(false);
        await Homes.DisposeAsync().ConfigureAwait(false);
        if (Tokens is not null)
        {
            await Tokens.DisposeAsync().ConfigureAwait(false);
        }

        foreach (var table in _topicIds.Values)
        {
            table.Dispose();
        }
    }
}
