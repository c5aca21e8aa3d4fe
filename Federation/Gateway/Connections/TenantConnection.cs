using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Gateway.Apis;
using Federation.Gateway.Applications;
using Federation.Gateway.Grants;
using Federation.Gateway.Pipeline;
using Federation.Gateway.Quotas;
using Federation.Gateway.Steering;
using Federation.Gateway.Subscriptions;
using Federation.Gateway.Upstream;
using Federation.Gateway.Zones;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;

namespace Federation.Gateway.Connections;

/// <summary>
/// One client's connection. It passes requests to <see cref="RequestPipeline"/>, and holds the state between requests: its own upstream connections, fetch
/// sessions and the memory budget for answers. The listener creates one for each connection. When it closes, so do its upstream connections.
/// </summary>
/// <param name="principal">The client's principal within the tenant.</param>
/// <param name="signsIn">True if the client signed in; false on the open listener.</param>
/// <param name="away">Set if this is the counterpart of a connection for another region's cluster (<see cref="AwayStep"/>).</param>
internal sealed class TenantConnection(
    AcceptedConnection accepted, Tenant tenant, string principal, GatewayServices services, bool signsIn = false,
    (TenantConnection Owner, UpstreamCluster Cluster)? away = null) : IConnectionHandler
{
    /// <summary>Kafka's principal for clients of a listener without authentication.</summary>
    public const string Anonymous = "ANONYMOUS";

    /// <summary>
    /// For requests of at least this size, the gateway also reserves memory for the decoded objects. It handles Metadata requests and answers of this size on the thread pool.
    /// </summary>
    public const int LargeBytes = 16 * 1024;

    private readonly Dictionary<(RegionId Region, int NodeId), UpstreamLink> _links = [];
    private readonly Lock _gate = new();
    private readonly IConnectionQuota? _quota = away is { Owner: var owner } ? owner._quota
        : services.Options.Quotas?.Open(new(tenant.Names.Tenant, principal, accepted.Remote.Address, accepted.Id));

    // For each kind of use: the last one that was noted, with its day.
    private readonly (int Day, string? Name)[] _uses = new (int, string?)[(int)UseKind.Commit + 1];

    // The placements for which the connection was last checked. They are read before the cluster, so that no change is missed.
    private volatile FederationImage _placements = services.Clusters.Placements;
    private UpstreamBroker? _anyBroker;
    private AccessLog? _access;
    private volatile Translation? _withAttached;
    private bool _isClosed;

    /// <summary>The connection's limits; null if it has none.</summary>
    public IConnectionQuota? Quota => _quota;

    /// <inheritdoc />
    public ClientStatus Status => new(tenant.Names.Tenant.Name, principal);

    /// <summary>See <see cref="IConnectionQuota.Refusal"/>.</summary>
    public string? Refusal => _quota?.Refusal;

    /// <summary>See <see cref="IConnectionQuota.MayWait"/>.</summary>
    public bool MayWait => _quota?.MayWait == true;

    /// <summary>Adds to the tenant's bytes between zones, in its usage and its metric. Thread-safe.</summary>
    public void AddBetweenZones(long bytes)
    {
        if (bytes > 0)
        {
            TenantMetrics.CrossedZones(bytes);
            Traffic.CountBetweenZones(Tenant.Names.Tenant.Name, bytes);
        }
    }

    /// <summary>See <see cref="IConnectionQuota.WaitAsync"/>.</summary>
    public Task<string?> WaitAsync() => _quota is { } quota ? quota.WaitAsync() : Task.FromResult<string?>(null);

    /// <summary>See <see cref="IQuotaGate.PartitionsOf"/>.</summary>
    public long Partitions => services.Options.Quotas?.PartitionsOf(tenant.Names.Tenant.Name) ?? 0;

    public Tenant Tenant => tenant;

    /// <inheritdoc />
    public string TenantName { get; } = tenant.Names.Tenant.Name;

    /// <summary>The tenant's virtual cluster, with topic names as this client uses them.</summary>
    public TenantView View { get; } = tenant.View with { Names = tenant.Names.ForConnection() };

    /// <summary>Translates only the tenant's own topics.</summary>
    public Translation OwnTopics => tenant.SwappedIds is var swaps && field is { } last && last.Topics.Swaps == swaps
        ? last : field = new(View, tenant.TopicIds, swaps, AttachedTopics.None);

    /// <summary>Translates attached topics too.</summary>
    public Translation With(Translation own, AttachedTopics attached) =>
        _withAttached is { } last && last.Topics == (own.Topics.Swaps, attached) ? last : _withAttached = own.With(attached);

    /// <summary>See <see cref="GatewayServices.OtherNameOf"/>.</summary>
    public string? OtherNameOf(string topic) => services.OtherNameOf(tenant.Names.Tenant, tenant.View.Region, topic);

    /// <summary>The names by which the client writes to active-active topics.</summary>
    public WrittenNames WrittenNames => LazyInitializer.EnsureInitialized(ref field, static () => new());

    /// <summary>The tenant's cluster when the client connected. If that changes, the connection is closed: all its state is about this cluster's brokers.</summary>
    public UpstreamCluster Cluster { get; } = away?.Cluster ?? services.Clusters.Of(tenant.Names.Tenant.Name);

    /// <summary>The tenant's moves between clusters. They are read after <see cref="Cluster"/>, so they are not older.</summary>
    public ConnectionMoves Moves { get; } = new(services.Options, tenant.View.Region, tenant.Names.Tenant.Name);

    /// <summary>Which region serves the client.</summary>
    public ConnectionRoute Route => field ?? Interlocked.CompareExchange(ref field, away?.Owner.Route ?? NewRoute(), null) ?? field;

    /// <summary>The only tenant of <see cref="Cluster"/>, which is read first; null if that is not imported.</summary>
    private string? Owner { get; } = services.Clusters.Members.Of(tenant.Names.Tenant.Name).Address.ImportedTenant?.Name;

    public StalledProducer Producer { get; } = new(services.Options.Clock.Provider, services.CloseMoved);

    /// <summary>The clusters of other regions, for writes to topics whose home is there.</summary>
    public HomeClusters Homes => services.Homes;

    /// <summary>The schemas that tenants have registered.</summary>
    public RegisteredSchemas Schemas => services.Schemas;

    public GatewayMetrics Metrics => services.Metrics;

    public TrafficMeter Traffic => services.Traffic;

    /// <summary>The tenant's part of the metrics.</summary>
    public TenantMetrics TenantMetrics { get; } = services.Metrics.Of(tenant.Names.Tenant.Name);

    /// <summary>The tenant's present state in the control ledger; null when it is not there.</summary>
    public TenantAccount? Account => services.Directory.Find(tenant.Names.Tenant.Name);

    /// <summary>The tenant's present ACLs.</summary>
    public AclSet Acls => Account?.Acls ?? AclSet.Empty;

    /// <summary>The client as ACLs name it.</summary>
    public string AclPrincipal { get; } = Acl.UserPrefix + principal;

    /// <summary>The client's address as ACLs name it.</summary>
    public string Host { get; } = accepted.Remote.Address.ToString();

    /// <summary>The client's zone. The table of networks says nothing about the zones of another region.</summary>
    public ConnectionZone Zone { get; } =
        new(services.Options.Zone, away is null ? services.Options.ClientZones.Find(accepted.Remote.Address) : null);

    /// <summary>Changes the control ledger; null when the gateway cannot.</summary>
    public Func<FederationCommand, ValueTask<FederationReply>>? Execute => services.Options.Execute;

    /// <summary>The control ledger's image; null when the gateway has none.</summary>
    public FederationImage? Image => services.Options.Directory?.Image;

    /// <inheritdoc cref="GatewayOptions.RegistryStarted"/>
    public Task RegistryStarted => services.Options.RegistryStarted;

    public Hosting.Clock Clock => services.Options.Clock;

    /// <summary>How the client has last signed in; null on the open listener.</summary>
    public Core.Tenancy.Authentication.ClientIdentity? Identity { get; set; }

    /// <summary>The client's library.</summary>
    public ClientSoftware Software { get; set; } = ClientSoftware.Unknown;

    /// <inheritdoc />
    public FrameMemory Memory => tenant.Requests;

    public AnswerBudget Budget { get; } = new(tenant.Answers);

    /// <summary>The consumer groups that the client joined on this connection.</summary>
    public JoinedGroups Groups { get; } = new();

    /// <summary>What the client's application does on this connection.</summary>
    public ConnectionUse Use => field ?? Interlocked.CompareExchange(ref field, new(this, principal), null) ?? field;

    /// <summary>The subscriptions of the client's members that use the consumer protocol.</summary>
    public PatternSubscriptions Patterns => field ??= new();

    /// <inheritdoc cref="MemberTopics"/>
    public MemberTopics Members => field ??= new();

    /// <summary>The last producer id that was found to belong to its transactional id (<see cref="TxnOffsetCommitApi"/>).</summary>
    public (string? TransactionalId, long ProducerId) CheckedProducer { get; set; }

    /// <summary>The transactional id, with its tenant's prefix, to which the gateway has refused to add a topic or a group since the last EndTxn.</summary>
    public string? RefusedTransaction { get; set; }

    /// <summary>The transaction that the client has last tried to commit, if a <see cref="GuardedCommit"/> has described it.</summary>
    public Protocol.Wire.Messages.DescribeTransactionsResponse.DescribedTransaction? LastCommit { get; set; }

    /// <summary>The order of requests that wait for a look-up.</summary>
    public LookUps LookUps { get; } = new();

    /// <summary>The order of the connection's record batches. Lock it for each call.</summary>
    public ProduceOrder Writes => field ??= new()
    {
        PlainNameOf = View.Names.PlainNameOf,
        HasOtherGateways = () => !tenant.Brokers.IsAlone && !Software.IsOwn(),
        IsRebuilt = (name, id) => Moves.Arrival.IsRebuilt() || Homes.IsRebuilt(name, id),
    };

    /// <summary>The state of the connection's fetches.</summary>
    public FetchState Fetches { get; } = new(tenant.Fetches);

    public ValueTask<Answer> HandleAsync(ReceivedFrame frame, CancellationToken closed)
    {
        RequestHeader header;
        ReadOnlyMemory<byte> body;
        try
        {
            var reader = new WireReader(frame.Bytes);
            header = RequestHeader.Read(ref reader);
            body = frame.Bytes[reader.Position..];
        }
        catch (WireFormatException e)
        {
            frame.Dispose();
            return new(Refuse($"a request without a legible header: {e.Message}"));
        }

        if (HasMoved())
        {
            frame.Dispose();
            return new(Answer.Close);
        }

        if (header.ApiKey == (short)ApiKey.ApiVersions)
        {
            Metrics.Request(ApiKey.ApiVersions, frame.Bytes.Length);
            return VersionsAnswer.WriteAsync(services, Cluster, tenant.View, signsIn, header, frame, body, closed, Refuse, software => Software = software);
        }

        if (Owner is { } owner && owner != TenantName)
        {
            frame.Dispose();
            return new(Refuse($"tenant {TenantName} has no cluster here: the region's default cluster was imported as tenant {owner}"));
        }

        var isAway = Route.Place is { IsAway: true } && AwayStep.IsRouted(this, header);
        if ((Cluster.Apis ?? (isAway ? ApiVersionTable.Known : null)) is not { } apis)
        {
            return HandleWhenReachedAsync(frame, header.ApiKey == (short)ApiKey.Produce, closed);
        }

        if (!apis.Serves(header.ApiKey, header.ApiVersion) || GatewayApis.Find(header.ApiKey) is not { } api)
        {
            frame.Dispose();
            return new(Refuse($"API {header.ApiKey} version {header.ApiVersion} is not served here"));
        }

        Metrics.Request((ApiKey)header.ApiKey, frame.Bytes.Length);
        TenantMetrics.Request(frame.Bytes.Length);
        return ServeAsync(api, header, frame, body, closed);
    }

    /// <summary>Whether the tenant has got another cluster, in this region or in one to which this connection forwards requests. Thread-safe.</summary>
    public bool HasMoved()
    {
        var (before, now) = (_placements, services.Clusters.Placements);
        if (ReferenceEquals(before, now))
        {
            return false;
        }

        lock (_gate)
        {
            if (_links.Keys.Any(link => before.PlacementOf(link.Region, TenantName) != now.PlacementOf(link.Region, TenantName)))
            {
                return true;
            }
        }

        var hasMoved = (away is null ? services.Clusters.Of(TenantName) : Homes.Find(View.Region, TenantName)) != Cluster;
        _placements = hasMoved ? before : now;
        return hasMoved;
    }

    public void OnRefused() => Metrics.BadRequest();

    public void OnClosed()
    {
        List<UpstreamLink> links;
        lock (_gate)
        {
            _isClosed = true;
            links = [.. _links.Values];
            _links.Clear();
        }

        foreach (var link in links)
        {
            link.Dispose();
        }

        Fetches.Close();
        Budget.Close();
        Use.Close();
        if (away is null)
        {
            Route.Close();
            _quota?.Close();
        }
    }

    /// <summary>The connection's own connection to a broker. Throws <see cref="IOException"/> when the client is gone.</summary>
    public UpstreamLink Link(UpstreamBroker broker)
    {
        UpstreamLink? moved = null;
        UpstreamLink? link;
        lock (_gate)
        {
            if (_isClosed)
            {
                throw new IOException("the client is gone");
            }

            // A broker with a new address needs a new connection.
            var key = (broker.Region, broker.NodeId);
            if (!_links.TryGetValue(key, out link) || link.Broker.Address != broker.Address)
            {
                moved = link;
                link = new UpstreamLink(broker, tenant.Names.Tenant.Name, Budget, services.Answers);
                _links[key] = link;
                Budget.Released ??= Resume;
            }

            // A broker that left the cluster and came back has a new UpstreamBroker, and only that one is checked.
            link.Broker = broker;
        }

        moved?.Dispose();
        return link;
    }

    /// <summary>
    /// The broker for requests that any broker can answer. It stays the same while it is reachable, so that the client never sees older metadata after newer.
    /// Null: no broker is known.
    /// </summary>
    public UpstreamBroker? AnyBroker() => _anyBroker = Cluster.AnyBroker(_anyBroker);

    /// <summary>Logs an answer if the client changes something with the request, or if something was refused.</summary>
    /// <param name="answer">The answer; null if the client gets none, or if it only asked whether a change is possible.</param>
    /// <param name="refusal">Why something was refused; null if nothing was.</param>
    public void NoteAccess(ApiKey api, IWireMessage? answer, string? refusal)
    {
        var results = AccessLog.ResultsOf(answer);
        if (results is not null || refusal is not null)
        {
            (_access ??= new(services.Options.AccessLogger, Clock, tenant.Refusals, $"{tenant.Names.Tenant} {AclPrincipal} {Host}")).Write(api, results, refusal);
        }
    }

    /// <summary>Notes a use of the tenant, so that operators see its last day. Every request calls this: it only compares two values if the use was noted today.</summary>
    /// <param name="name">See <see cref="TenantUse.Name"/>.</param>
    public void NoteUse(UseKind kind, string name)
    {
        ref var last = ref _uses[(int)kind];
        var today = services.LastUses.Today;
        if (last.Day != today || last.Name != name)
        {
            last = (today, name);
            services.LastUses.Note(new(tenant.Names.Tenant.Name, kind, name));
        }
    }

    /// <summary>The client has signed in while only other clusters had answered. Writes do not wait here, because they could then overtake each other.</summary>
    private async ValueTask<Answer> HandleWhenReachedAsync(ReceivedFrame frame, bool isWrite, CancellationToken closed)
    {
        if (!isWrite)
        {
            await Cluster.ReachAsync(closed).ConfigureAwait(false);
        }

        if (isWrite || Cluster.Apis is null || closed.IsCancellationRequested)
        {
            frame.Dispose();
            return Answer.Close;
        }

        return await HandleAsync(frame, closed).ConfigureAwait(false);
    }

    private ConnectionRoute NewRoute() => new(services, TenantName, principal, (region, cluster) =>
        new(accepted, tenant.In(region), principal, services, signsIn, (this, cluster)) { Software = Software });

    private ProduceOrder.Request ReceiveWrite()
    {
        lock (Writes)
        {
            return Writes.Receive();
        }
    }

    private void Resume()
    {
        List<UpstreamLink> links;
        lock (_gate)
        {
            links = [.. _links.Values];
        }

        foreach (var link in links)
        {
            link.Resume();
        }
    }

    private async ValueTask<Answer> ServeAsync(IGatewayApi api, RequestHeader header, ReceivedFrame frame, ReadOnlyMemory<byte> body, CancellationToken closed)
    {
        using var request = new GatewayRequest(this, api, header, new FrameLease(frame), body) { Closed = closed, Written = header.ApiKey == (short)ApiKey.Produce ? ReceiveWrite() : null };
        NoteUse(request.Key switch { ApiKey.Fetch or ApiKey.ShareFetch => UseKind.Read, ApiKey.Produce => UseKind.Write, _ => UseKind.Other }, AclPrincipal);
        try
        {
            // The tenant may have moved just now. The request would then have the topic ids of another cluster.
            var answer = HasMoved() ? Answer.Close : await RequestPipeline.First.RunAsync(request).ConfigureAwait(false);
            return request.Throttle > TimeSpan.Zero ? answer with { Mute = request.Throttle } : answer;
        }
        catch (ForeignNameException e)
        {
            Metrics.ForeignName();
            services.Log.LogError("{Api} of {Remote}: an answer was withheld: {Problem}", api.Key, accepted.Remote, e.Message);
            return Answer.Close;
        }
        catch (Exception e) when (e is WireFormatException or OverflowException)
        {
            return Refuse($"{api.Key} version {header.ApiVersion}: {e.Message}");
        }
        catch (IOException e)
        {
            // It is unknown whether the broker executed the request. So close the connection, as the client would see it with a real broker.
            Metrics.LostUpstream();
            services.Log.LogDebug("{Api} of {Remote}: {Problem}", api.Key, accepted.Remote, e.Message);
            return Answer.Close;
        }
    }

    /// <summary>Closes the connection because of an invalid request.</summary>
    public Answer Refuse(string why)
    {
        Metrics.BadRequest();
        services.Log.LogInformation("closing the connection of {Remote}: {Why}", accepted.Remote, why);
        return Answer.Close;
    }
}
