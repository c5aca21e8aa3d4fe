using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Gateway.Quotas;
using Federation.Gateway.Upstream;
using Kernel;
using Protocol.Wire;
using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>
/// One client request in progress: reads the request, sends requests to brokers and writes the answer. Create one for each request. Several threads may use it,
/// but only one at a time.
/// </summary>
/// <param name="frame">The client's frame, which the request releases.</param>
/// <param name="body">The part of the frame behind the header.</param>
internal sealed class GatewayRequest(TenantConnection connection, RequestHeader header, FrameLease frame, ReadOnlyMemory<byte> body) : IDisposable
{
    private static readonly TimeSpan MemoryPause = TimeSpan.FromMilliseconds(20);

    // Every cluster that a region may use supports this version.
    private const short MetadataVersion = 12;

    // Only replica assignments name brokers, and the cluster's errors may repeat them.
    private readonly UnknownBrokers? _unknownBrokers = (ApiKey)header.ApiKey is ApiKey.CreateTopics or ApiKey.CreatePartitions ? new() : null;
    private IConnectionQuota? _quota;
    private QuotaRequest _quotaRequest;
    private long _reservedBytes;
    private int _isFrameReleased;
    private bool _isTrial;

    // If this request is a part of another one: where its answer goes.
    private MetadataParts? _parts;

    public TenantConnection Connection => connection;

    /// <summary>The tenant in the control ledger, as it was when the request first needed it; null when it is not there.</summary>
    public TenantAccount? Account => field ??= connection.Account;

    /// <summary>The tenant's ACLs for this request and its answer; null when it has none.</summary>
    public RequestAccess? Access { get; } = connection.Acls is { IsEmpty: false } acls
        ? new(acls, connection.AclPrincipal, connection.Host, connection.Tenant.TopicIds.NameOf, connection.OtherNameOf) : null;

    public Tenant Tenant => connection.Tenant;

    /// <summary>The region's gateways as the client sees them: the brokers of its cluster.</summary>
    public VirtualBrokers Brokers { get; } = connection.Tenant.Brokers;

    /// <summary>How many brokers the client should see: as many as the cluster has, so that tools offer as many replicas. 0: only the gateways.</summary>
    public int ListedBrokers => connection.Software.AcceptsAliases ? Cluster.Routes.Brokers.Count : 0;

    public UpstreamCluster Cluster => connection.Cluster;

    public RequestHeader Header => header;

    public ApiKey Key => (ApiKey)header.ApiKey;

    public short Version => header.ApiVersion;

    /// <summary>The request without its header. Valid until <see cref="ReleaseFrame"/>.</summary>
    public ReadOnlyMemory<byte> Body => body;

    /// <summary>How long the client is throttled after the answer, because of the request or the answer.</summary>
    public TimeSpan Throttle { get; private set; }

    /// <summary>The homes in other regions when a part of the request was forwarded to them; null if none was.</summary>
    public RemoteHomes? ForwardedTo { get; set; }

    /// <summary>The most bytes that the tenant's quota allows for the answer to a fetch; null: any number.</summary>
    public long? MaxAnswerBytes { get; private set; }

    /// <summary>Why a quota or a policy refuses a part of the request; null if none does. ACLs have their own (<see cref="RequestAccess.Refusal"/>).</summary>
    public string? Refusal { get; set; }

    /// <summary>Cancelled when the client's connection is closed.</summary>
    public CancellationToken Closed { get; init; }

    /// <summary>The request in <see cref="TenantConnection.Writes"/>; null if it is not Produce.</summary>
    public ProduceOrder.Request? Written { get; init; }

    /// <summary>Whether a record batch is too large to be checked on the thread of an event loop (<see cref="LargeBatches"/>).</summary>
    public bool HasLargeBatch { get; set; }

    /// <summary>The answers for the record batches that a policy refuses because of their records; null if there are none.</summary>
    public Dictionary<ProduceRequest.TopicProduceData.PartitionProduceData, ProduceResponse.TopicProduceResponse.PartitionProduceResponse>? RecordRefusals { get; set; }

    /// <summary>Checks the request against the connection's quota. Called once, before the request is handled.</summary>
    public QuotaVerdict Admit(IConnectionQuota quota)
    {
        _quota = quota;
        var verdict = quota.Admit(_quotaRequest = new(Key, Version, header.ClientId, frame.Length));
        (Throttle, MaxAnswerBytes) = (verdict.Throttle, verdict.MaxAnswerBytes);
        return verdict;
    }

    /// <summary>
    /// Counts memory that the request needs beside its frame, until the request is disposed. Waits while the tenant's other requests use too much. Returns false if
    /// that takes too long, or if the tenant may never use so much.
    /// </summary>
    public async ValueTask<bool> ReserveAsync(long bytes)
    {
        var memory = Tenant.Requests;
        if (!memory.CanEverTake(bytes))
        {
            return false;
        }

        var clock = connection.Clock;
        var end = clock.Monotonic + TimeSpan.FromMilliseconds(Limits.MaxMemoryWaitMs);
        while (!memory.TryTake(bytes))
        {
            if (clock.Monotonic > end)
            {
                return false;
            }

            await Task.Delay(MemoryPause, clock.Provider).ConfigureAwait(false);
        }

        _reservedBytes += bytes;
        return true;
    }

    /// <summary>Checks a large record batch, one at a time for each tenant. Throws <see cref="OperationCanceledException"/> if the client closes the connection before.</summary>
    public Task CheckLargeBatchAsync(Action check) => LargeBatches.RunAsync(Tenant.LargeBatchTurn, check, Closed);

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

    /// <summary>Releases the frame, and gives back what <see cref="ReserveAsync"/> has counted.</summary>
    public void Dispose()
    {
        ReleaseFrame();
        if (_reservedBytes > 0)
        {
            Tenant.Requests.Give(_reservedBytes);
            _reservedBytes = 0;
        }
    }

    /// <summary>A part of this request. <see cref="Write(IWireMessage, ReadOnlySpan{IDisposable})"/> adds its answer to the others instead of writing a frame.</summary>
    public GatewayRequest PartOf(ReadOnlyMemory<byte> part, MetadataParts parts)
    {
        // Each request releases the frame once.
        frame.Retain();
        return new(connection, header, frame, part) { Closed = Closed, _parts = parts };
    }

    /// <summary>Reads the request, which has the tenant's names. Its bytes are slices of the frame. Throws <see cref="WireFormatException"/>.</summary>
    public TRequest Read<TRequest>()
        where TRequest : IWireMessage<TRequest>, new()
    {
        var request = new TRequest();
        var reader = new WireReader(body);
        request.Read(ref reader, Version);
        _isTrial = AccessLog.IsTrial(request);
        return request;
    }

    /// <summary>Translates a request to the cluster's names and ids.</summary>
    /// <param name="nodeId">The real broker's id, for requests that name the virtual broker.</param>
    /// <param name="protocolType">The group's protocol type, if the request does not have it.</param>
    public void ToCluster(IWireMessage request, int nodeId = ToClusterVisitor.NoBroker, string? protocolType = null) =>
        request.Visit(new ToClusterVisitor(connection.View, Key, nodeId, Tenant.TopicIds.ToCluster, protocolType, _unknownBrokers, Brokers, Cluster.Routes), Version);

    /// <summary>Translates the cluster's answer to the tenant's names and ids. Resources of other tenants must have been removed before.</summary>
    /// <param name="protocolType">The group's protocol type, if the answer does not have it.</param>
    /// <param name="said">Whether the request has this word. Error messages may then repeat it.</param>
    public void ToTenant(IWireMessage answer, string? protocolType = null, Func<string, bool>? said = null) =>
        answer.Visit(new ToTenantVisitor(connection.View, Tenant.TopicIds.ToTenant, protocolType, said, _unknownBrokers), Version);

    /// <summary>
    /// Sends a request, which has the cluster's names, to a broker. Null: the broker cannot be reached, and nothing was sent. Throws <see cref="IOException"/>
    /// when the broker closed the connection without answering. When the call returns, the request is in the queue to the broker.
    /// </summary>
    /// <param name="reservedBytes">The largest possible size of the answer, if that is much; else 0.</param>
    public ValueTask<UpstreamReply<TResponse>?> AskAsync<TResponse>(UpstreamBroker broker, IWireMessage request, long reservedBytes = 0)
        where TResponse : class, IWireMessage<TResponse>, new() =>
        SendAsync<TResponse>(connection.Link(broker), new UpstreamRequest(Key, Version, header.ClientId, request, frame, reservedBytes));

    /// <summary>Like <see cref="AskAsync"/>, for information that the gateway itself needs before it can forward the client's request.</summary>
    public ValueTask<UpstreamReply<TResponse>?> AskFirstAsync<TResponse>(UpstreamBroker broker, IWireMessage question, short version)
        where TResponse : class, IWireMessage<TResponse>, new() =>
        SendAsync<TResponse>(connection.Link(broker), new UpstreamRequest(TResponse.Key!.Value, version, header.ClientId, question));

    /// <summary>Whether the gateway knows the name of a topic, by the tenant's id. ACLs need it. The empty id stands for a topic that the request names.</summary>
    public bool KnowsName(Guid id) => id == Guid.Empty || Tenant.TopicIds.NameOf(id) is not null;

    /// <summary>Whether the gateway knows the leaders of a topic, found by the tenant's id or, if that is empty, by the tenant's name. With one broker, it needs none.</summary>
    public bool KnowsLeaders(string name, Guid id) => Cluster.Routes is var routes
        && (routes.IsSingle || (id == Guid.Empty ? routes.Knows(connection.View.Names.TopicToCluster(name), id) : routes.Knows("", Tenant.TopicIds.ToCluster(id))));

    /// <summary>Asks a broker for the names and leaders of topics. Topics that have an id are looked up by id, other topics by name.</summary>
    public async ValueTask LookUpTopicsAsync(List<(string Name, Guid Id)> topics)
    {
        if (topics.Count == 0 || connection.AnyBroker() is not { } broker)
        {
            return;
        }

        var asked = topics.Select(topic => new MetadataRequest.MetadataRequestTopic
        {
            Name = topic.Id == Guid.Empty ? connection.View.Names.TopicToCluster(topic.Name) : null,
            TopicId = Tenant.TopicIds.ToCluster(topic.Id),
        });
        try
        {
            foreach (var question in TopicLookUp.Requests(asked))
            {
                using var reply = await AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false);
                if (reply is not null)
                {
                    Cluster.Learn(reply.Message);
                    Tenant.Filter.Metadata(reply.Message);
                    reply.Message.Visit(new ToTenantVisitor(connection.View, Tenant.TopicIds.ToTenant), MetadataVersion);
                    Tenant.TopicIds.Learn(reply.Message);
                }
            }
        }
        catch (IOException)
        {
            // The broker is gone. The request finds another one, or reports it.
        }
    }

    /// <summary>Asks another region's cluster for the leaders of topics, by the cluster's names. Waits for the first connection to it, with a limit.</summary>
    public async ValueTask LookUpLeadersAsync(UpstreamCluster home, IEnumerable<string> topics)
    {
        await home.ReachAsync(Closed).ConfigureAwait(false);
        if (home.Routes.IsSingle || home.AnyBroker(null) is not { } broker)
        {
            return;
        }

        try
        {
            foreach (var question in TopicLookUp.Requests(topics.Select(static name => new MetadataRequest.MetadataRequestTopic { Name = name })))
            {
                using var reply = await AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false);
                if (reply is not null)
                {
                    home.Learn(reply.Message);
                }
            }
        }
        catch (IOException)
        {
            // The broker is gone. The request finds another one, or reports it.
        }
    }

    /// <summary>Notes that the gateway itself refuses a record batch, so that later ones do not overtake it. The topic has the tenant's name or id.</summary>
    public void NoteRefused(ProduceRequest.TopicProduceData topic, ProduceRequest.TopicProduceData.PartitionProduceData partition, ErrorCode error)
    {
        var (name, id) = (connection.View.Names.TopicToCluster(topic.Name), Tenant.TopicIds.ToCluster(topic.TopicId));
        lock (connection.Writes)
        {
            connection.Writes.Refuse(Written!, name, id, partition, error);
        }
    }

    /// <summary>Sends a request that has no answer. Returns true when the broker has received it, false when the broker cannot be reached.</summary>
    public async ValueTask<bool> TellAsync(UpstreamBroker broker, IWireMessage request)
    {
        var link = connection.Link(broker);
        using var behind = await link.SendAsync(new(Key, Version, header.ClientId, request, frame, OneWay: true)).ConfigureAwait(false);
        if (behind is null)
        {
            return false;
        }

        link.Answered(throttleMs: 0);
        return true;
    }

    /// <summary>Changes the control ledger, for all regions. Returns an error that clients know.</summary>
    /// <param name="onReply">Gets the ledger's reply, if there is one.</param>
    public async ValueTask<(ErrorCode Error, string? Reason)> ExecuteAsync(FederationCommand command, Action<FederationReply>? onReply = null)
    {
        if (connection.Execute is not { } execute)
        {
            return (ErrorCode.SecurityDisabled, "This gateway cannot change the control ledger.");
        }

        try
        {
            var reply = await execute(command).ConfigureAwait(false);
            onReply?.Invoke(reply);
            return Outcome(reply);
        }
        catch (IOException e)
        {
            // Clients retry after this error.
            return (ErrorCode.RequestTimedOut, $"The control ledger cannot be reached: {e.Message}");
        }
    }

    /// <summary>
    /// Waits until this gateway has all earlier changes of the control ledger, also those made through other gateways. A command without effect does that. Returns an error
    /// if the ledger is unreachable.
    /// </summary>
    public async ValueTask<(ErrorCode Error, string? Reason)> CatchUpAsync() =>
        await ExecuteAsync(new FederationCommand.ChangeAcls(Tenant.Names.Tenant.Name, [], [])).ConfigureAwait(false) is (ErrorCode.RequestTimedOut, _) unreachable
            ? unreachable
            : (ErrorCode.None, null);

    /// <summary>The result that <see cref="ExecuteAsync"/> would have now. Changes nothing.</summary>
    public (ErrorCode Error, string? Reason) Preview(FederationCommand command) => connection.Image is { } image
        ? Outcome(FederationLedger.Preview(image, command, connection.Clock.Now))
        : (ErrorCode.SecurityDisabled, "This gateway cannot change the control ledger.");

    /// <summary>Why the cluster must not create a topic, by the tenant's name: the federation has it. Null if the cluster may.</summary>
    public string? WhyTaken(string? name) =>
        name is not null && connection.Image is { } image ? RemoteHomes.WhyTaken(image, Tenant.View.Region, Tenant.Names.Tenant, name) : null;

    /// <summary>Writes the answer's frame. If it has slices of the brokers' frames, those stay in memory until it was sent.</summary>
    /// <param name="answer">The answer, with the tenant's names.</param>
    /// <param name="replies">The brokers' answers whose frames have the slices.</param>
    public Answer Write(IWireMessage answer, params ReadOnlySpan<IDisposable> replies)
    {
        Tenant.TopicIds.Learn(answer);
        Access?.Complete(answer);
        if (_parts is not null)
        {
            _parts.Add((MetadataResponse)answer);
            return Answer.None;
        }

        return Write(answer, parts: null, replies);
    }

    /// <summary>Writes the frame of an answer that was put together from parts.</summary>
    public Answer Write(MetadataParts parts) => Write(parts.Whole, parts, []);

    private Answer Write(IWireMessage answer, MetadataParts? parts, ReadOnlySpan<IDisposable> replies)
    {
        var refusal = Refusal ?? Access?.Refusal;
        connection.NoteAccess(Key, _isTrial ? null : answer, refusal);
        if (_quota is not null)
        {
            Count(_quota, answer);
        }

        var writer = new FrameWriter();
        try
        {
            writer.BeginFrame();
            ResponseHeader.Write(writer, Key, Version, header.CorrelationId);
            if (parts is null)
            {
                answer.Write(writer, Version);
            }
            else
            {
                parts.Write(writer);
            }

            writer.EndFrame();
        }
        catch
        {
            writer.Dispose();
            DisposeAll(replies);
            throw;
        }

        if (writer.Splices.Count > 0)
        {
            foreach (var reply in replies)
            {
                writer.Own(reply);
            }
        }
        else
        {
            DisposeAll(replies);
        }

        writer.Own(connection.Budget.Hold(writer.Buffer.Length));
        connection.Metrics.Answered(writer.TotalBytes);
        connection.TenantMetrics.Answered(writer.TotalBytes, refusal is not null);
        return new Answer(writer);
    }

    /// <summary>Closes the connection, for a refused request that has no answer. The access log has the reason.</summary>
    public Answer Close(string refusal)
    {
        connection.NoteAccess(Key, answer: null, refusal);
        connection.TenantMetrics.Answered(0, isRefused: true);
        return Answer.Close;
    }

    private void Count(IConnectionQuota quota, IWireMessage answer)
    {
        var throttle = quota.Counts(_quotaRequest) ? quota.Answered(_quotaRequest, answer.SizeOf(Version)) : TimeSpan.Zero;
        Throttle = throttle > Throttle ? throttle : Throttle;
        if (Throttle > TimeSpan.Zero && answer is IThrottledResponse throttled)
        {
            throttled.ThrottleTimeMs = (int)Math.Clamp(Throttle.TotalMilliseconds, throttled.ThrottleTimeMs, int.MaxValue);
        }
    }

    private static (ErrorCode Error, string? Reason) Outcome(FederationReply reply) => reply.Error switch
    {
        FederationError.None => (ErrorCode.None, null),
        FederationError.NotFound => (ErrorCode.ResourceNotFound, reply.Message),
        FederationError.Conflict => (ErrorCode.DuplicateResource, reply.Message),
        _ => (ErrorCode.InvalidRequest, reply.Message),
    };

    private static void DisposeAll(ReadOnlySpan<IDisposable> replies)
    {
        foreach (var reply in replies)
        {
            reply.Dispose();
        }
    }

    private static async ValueTask<UpstreamReply<TResponse>?> SendAsync<TResponse>(UpstreamLink link, UpstreamRequest asked)
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        ReceivedFrame? received = null;
        try
        {
            received = await link.SendAsync(asked).ConfigureAwait(false);
            link.Budget.Take(received?.Bytes.Length ?? 0);
        }
        finally
        {
            // Count the answer before releasing the reservation for it, so that the budget never seems larger than it is.
            link.Budget.Give(asked.TakeReservation());
        }

        if (received is null)
        {
            return null;
        }

        if (asked.Key is not (ApiKey.Fetch or ApiKey.Produce) && received.Bytes.Length >= TenantConnection.LargeBytes)
        {
            // The answer may have all topics of the cluster or all members of a group, and other clients would wait for the thread of the event loop.
            await Task.Yield();
        }

        var reply = new UpstreamReply<TResponse>(new TResponse(), received, link.Budget);
        try
        {
            var reader = new WireReader(received.Bytes);
            ResponseHeader.ReadCorrelationId(ref reader, asked.Key, asked.Version);
            reply.Message.Read(ref reader, asked.Version);
            link.Answered(reply.Message is IThrottledResponse throttled ? throttled.ThrottleTimeMs : 0);
            return reply;
        }
        catch
        {
            reply.Dispose();
            throw;
        }
    }
}

/// <summary>A broker's answer, and the frame that has its slices. Disposed when the client's answer was sent, or when this answer is not used.</summary>
internal sealed class UpstreamReply<TResponse>(TResponse message, ReceivedFrame frame, AnswerBudget budget) : IDisposable
{
    private long _heldBytes = frame.Bytes.Length;

    public TResponse Message => message;

    public void Dispose()
    {
        budget.Give(Interlocked.Exchange(ref _heldBytes, 0));
        frame.Dispose();
    }
}
