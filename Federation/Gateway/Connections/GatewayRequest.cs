using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Terms;
using Federation.Gateway.Apis;
using Federation.Gateway.Grants;
using Federation.Gateway.Pipeline;
using Federation.Gateway.Quotas;
using Federation.Gateway.Upstream;
using Federation.Gateway.Zones;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>
/// The state of one client request on its way through <see cref="RequestPipeline"/>. Create one for each request. Several threads may use it, but only one at a time.
/// </summary>
/// <param name="frame">The client's frame, which the request releases.</param>
/// <param name="body">The part of the frame behind the header.</param>
internal sealed class GatewayRequest(TenantConnection connection, IGatewayApi api, RequestHeader header, FrameLease frame, ReadOnlyMemory<byte> body) : IDisposable
{
    private int _isFrameReleased;

    public TenantConnection Connection => connection;

    /// <summary>The tenant in the control ledger, as it was when the request first needed it; null when it is not there.</summary>
    public TenantAccount? Account => field ??= connection.Account;

    /// <summary>What the client may do in this request and see in its answer; null if nothing limits that.</summary>
    public RequestAccess? Access { get; } = AccessOf(connection, (ApiKey)header.ApiKey);

    /// <summary>The tenant's attached topics in the ledger, when the request arrived.</summary>
    public AttachedTopics Granted { get; } = connection.Tenant.Attachments.Granted;

    /// <summary>It has only the tenant's own topics, unless <see cref="Use"/> was called.</summary>
    public Translation Translation { get; private set; } = connection.OwnTopics;

    /// <summary>The names of <see cref="Translation"/>.</summary>
    public TenantNames Names => Translation.View.Names;

    /// <summary>The attached topics that this request may read.</summary>
    public AttachedTopics Attached => Names.Attached;

    /// <summary>Whether the sharing of a topic may have ended since the request arrived. Clients choose how long a fetch waits.</summary>
    public bool HaveGrantsChanged => !Granted.IsEmpty && Granted != Tenant.Attachments.Granted;

    public Tenant Tenant => connection.Tenant;

    /// <summary>The region's gateways as the client sees them: the brokers of its cluster.</summary>
    public VirtualBrokers Brokers { get; } = connection.Tenant.Brokers;

    /// <summary>The gateways that the client sees for partitions, by the brokers that were known when this was first read.</summary>
    public PartitionGateways Gateways => field ??= Brokers.For(Cluster.Routes, ClientZone);

    /// <inheritdoc cref="ConnectionZone.Of"/>
    public string? ClientZone => connection.Zone.Of(header.ClientId);

    /// <summary>How many brokers the client should see: as many as the cluster has, so that tools offer as many replicas. 0: only the gateways.</summary>
    public int ListedBrokers => connection.Software.AcceptsAliases ? Cluster.Routes.Brokers.Count : 0;

    public UpstreamCluster Cluster => connection.Cluster;

    /// <summary>The API that serves the request.</summary>
    public IGatewayApi Api => api;

    public RequestHeader Header => header;

    /// <summary>When a produce request has arrived; null for other requests.</summary>
    public Kernel.Machines.Instant? Arrived { get; } = (ApiKey)header.ApiKey == ApiKey.Produce ? connection.Clock.Monotonic : null;

    /// <summary>When <see cref="ApplicationStep"/> has counted the request, since the Unix epoch; null if it has not.</summary>
    public long? ServedMs { get; set; }

    /// <summary>The client's frame. A request to a broker holds it until it is sent.</summary>
    public FrameLease Frame => frame;

    /// <summary>The decoded request; null before it was first read.</summary>
    public IWireMessage? Message { get; private set; }

    /// <summary>Whether the client only asks if a change is possible.</summary>
    public bool IsTrial => Message is { } message && AccessLog.IsTrial(message);

    /// <summary>The brokers in replica assignments that do not exist. The cluster's errors may repeat them. Null for requests without assignments.</summary>
    public UnknownBrokers? UnknownBrokers { get; } = (ApiKey)header.ApiKey is ApiKey.CreateTopics or ApiKey.CreatePartitions ? new() : null;

    /// <summary>If this request is a part of another one: where its answer goes.</summary>
    public MetadataParts? Parts { get; private init; }

    /// <summary>The memory that the request needs beside its frame. It counts against the tenant until the request is disposed.</summary>
    public long ReservedBytes { get; set; }

    /// <summary>The request as the connection's quota has counted it; null if it has not.</summary>
    public QuotaRequest? Counted { get; set; }

    public ApiKey Key => (ApiKey)header.ApiKey;

    public short Version => header.ApiVersion;

    /// <summary>The version that brokers get. Another region's cluster may lack the one that this gateway has offered.</summary>
    public short UpstreamVersion => Key switch
    {
        ApiKey.Metadata when IsTooNew => RequestRoutes.MetadataVersion,
        ApiKey.FindCoordinator when IsTooNew => CoordinatorCalls.FindCoordinatorVersion,
        ApiKey.Fetch when Version < ZoneReads.FirstVersion && ZoneReads.UsesFollowers(this) => ZoneReads.FirstVersion,
        _ => Version,
    };

    /// <summary>
    /// How the client's leader epochs and members are translated. HTTP and gRPC readers compare the leader's epoch with that of their last
    /// record, so a switch does not shift it for them.
    /// </summary>
    public Core.TenantMoves.Arrival Arrival =>
        connection.Moves.ArrivalOf(connection.Software.IsOwn() ? null : connection.Route.Place?.Routing);

    /// <summary>The leader epochs of the tenant's topics when the request first needed them. Its answer uses the same ones.</summary>
    public TenantEpochs Epochs => field ??= Tenant.Epochs();

    public EpochTranslation EpochTranslation => new(Arrival, Epochs);

    private bool IsTooNew => Cluster.Apis?.Serves(header.ApiKey, Version) == false;

    /// <summary>The request without its header. Valid until <see cref="ReleaseFrame"/>.</summary>
    public ReadOnlyMemory<byte> Body => body;

    /// <summary>How long the client is throttled after the answer, because of the request or the answer.</summary>
    public TimeSpan Throttle { get; set; }

    /// <summary>The homes in other regions when a part of the request was forwarded to them; null if none was.</summary>
    public RemoteHomes? ForwardedTo { get; set; }

    /// <summary>This region's topic ids, by the other ids with which they were forwarded; null if there are none.</summary>
    public Dictionary<Guid, Guid>? OwnTopicIds { get; set; }

    /// <summary>The most bytes that the tenant's quota allows for the answer to a fetch; null: any number.</summary>
    public long? MaxAnswerBytes { get; set; }

    /// <summary>Why a quota or a policy refuses a part of the request; null if none does. ACLs have their own (<see cref="RequestAccess.Refusal"/>).</summary>
    public string? Refusal { get; set; }

    /// <summary>Whether the coordinator has accepted this EndTxn request.</summary>
    public bool HasEndedTransaction { get; set; }

    /// <summary>Cancelled when the client's connection is closed.</summary>
    public CancellationToken Closed { get; init; }

    /// <summary>The request in <see cref="TenantConnection.Writes"/>; null if it is not Produce.</summary>
    public ProduceOrder.Request? Written { get; init; }

    /// <summary>The cluster's ids of the topics that <see cref="Apis.RepeatedBatches"/> has asked for; null without an answer.</summary>
    public List<Guid>? PresentTopicIds { get; set; }

    /// <summary>The record batches that were sent to brokers.</summary>
    public List<SentBatch> SentBatches => field ??= new(capacity: 1);

    /// <summary>Those of them whose acknowledgements wait for rpo.max or need a lease; null if there are none.</summary>
    public GuardedWrites? Guarded { get; set; }

    /// <summary>Whether a record batch is too large to be checked on the thread of an event loop (<see cref="LargeBatches"/>).</summary>
    public bool HasLargeBatch { get; set; }

    /// <summary>The answers for the record batches that a policy refuses because of their records; null if there are none.</summary>
    public Dictionary<ProduceRequest.TopicProduceData.PartitionProduceData, ProduceResponse.TopicProduceResponse.PartitionProduceResponse>? RecordRefusals { get; set; }

    /// <summary>
    /// Releases the client's frame before the request ends. Only requests in the queues to brokers may still need it: they hold it until they are sent. Further calls
    /// do nothing. Thread-safe.
    /// </summary>
    public void ReleaseFrame()
    {
        if (Interlocked.Exchange(ref _isFrameReleased, 1) == 0)
        {
            frame.Dispose();
        }
    }

    /// <summary>Releases the frame, and gives back <see cref="ReservedBytes"/>.</summary>
    public void Dispose()
    {
        ReleaseFrame();
        if (ReservedBytes > 0)
        {
            Tenant.Requests.Give(ReservedBytes);
            ReservedBytes = 0;
        }
    }

    /// <summary>A part of this request. Its answer is added to the others, and gets no frame of its own.</summary>
    public GatewayRequest PartOf(ReadOnlyMemory<byte> part, MetadataParts parts)
    {
        // Each request releases the frame once.
        frame.Retain();
        return new(connection, api, header, frame, part) { Closed = Closed, Parts = parts };
    }

    /// <summary>The same request for the counterpart of its connection.</summary>
    public GatewayRequest For(TenantConnection other)
    {
        frame.Retain();
        return new(other, api, header, frame, body) { Closed = Closed, Counted = Counted, Throttle = Throttle };
    }

    /// <summary>Lets the request's aliases mean these topics.</summary>
    public void Use(AttachedTopics attached) => Translation = connection.With(Translation, attached.For(Key));

    /// <summary>Reads the request, which has the tenant's names. Its bytes are slices of the frame. Throws <see cref="WireFormatException"/>.</summary>
    public TRequest Read<TRequest>()
        where TRequest : IWireMessage<TRequest>, new()
    {
        var request = new TRequest();
        var reader = new WireReader(body);
        request.Read(ref reader, Version);
        Message = request;
        return request;
    }

    private static RequestAccess? AccessOf(TenantConnection connection, ApiKey api)
    {
        // Fetches are most of a reader's requests, and only ACLs can refuse them.
        var attached = api is ApiKey.Fetch or ApiKey.ShareFetch ? AttachedTopics.None : connection.Tenant.Attachments.Granted;
        var acls = connection.Acls;
        if (acls.AllowsAll && attached.IsEmpty && !RequestAccess.Manages(api))
        {
            return null;
        }

        return new(acls, connection.AclPrincipal, connection.Host, connection.Tenant.NameOf, connection.OtherNameOf)
        {
            Attached = attached,

            // The tenant of the development ports begins without a credential, so its clients stand for its admin.
            IsOwner = acls.AllowsAll && connection.AclPrincipal == Acl.UserPrefix + TenantConnection.Anonymous
                && connection.TenantName == Kernel.Ids.TenantId.Development.Name,
        };
    }
}
