using Federation.Core.Fetching;
using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Steering;
using Kernel;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.FetchRequest.FetchTopic;
using TopicAnswer = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// Fetch: record batches are forwarded as slices of the brokers' frames. With one broker, a request without a fetch session is forwarded
/// whole. <see cref="FetchGather"/> serves all others, so a client's session id never reaches a broker.
/// </summary>
internal sealed class FetchApi : LeaderApi<FetchRequest, FetchResponse, Topic, Topic.FetchPartition, TopicAnswer>
{
    /// <summary>Every fetch may return this much: the default of max.partition.fetch.bytes in Kafka's consumers.</summary>
    private const long MinFetchBytes = 1024 * 1024;

    /// <summary>Clients accept an answer without partitions only as that of a broker that throttles them (KIP-219).</summary>
    public static FetchResponse Nothing() => new() { ThrottleTimeMs = 1 };

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, FetchRequest request)
    {
        // Many clients that read slowly would otherwise fill the gateway's memory. Brokers always return at least one batch.
        var allowed = Math.Min(Math.Max(MinFetchBytes, r.Tenant.Answers.Left / 4), r.MaxAnswerBytes ?? long.MaxValue);
        request.MaxBytes = allowed < Math.Min(request.MaxBytes, Limits.MaxFetchBytes) ? (int)allowed : request.MaxBytes;
        request.MinBytes = Math.Min(request.MinBytes, request.MaxBytes);

        // The gateway chooses the replica itself. Gateways without a zone show the region as their rack.
        var isZone = request.RackId.Length is > 0 and <= Kernel.ZoneNetworks.MaxNameChars
            && request.RackId != r.Tenant.View.Region.Name;
        r.Connection.Zone.Rack = isZone ? request.RackId : null;
        request.RackId = "";
        r.ToCluster(request);
        if (r.EpochTranslation.TakeLastEpochs(request) is { } diverged)
        {
            return new(AnswerDiverged(r, request, diverged));
        }

        if (r.Version <= SkippedMarkers.LastVersion)
        {
            r.Connection.Fetches.Markers.Skip(r, request);
        }

        // Any broker refuses an unknown isolation level, with an error for each partition.
        var isWhole = r.Cluster.Routes.IsSingle || request.IsolationLevel is not (0 or 1);
        return isWhole && request is { SessionId: 0, SessionEpoch: -1 } ? ServeWholeAsync(r, request) : GatherAsync(r, request);
    }

    protected override bool Knows(GatewayRequest r, FetchRequest request) => base.Knows(r, request) && (ClientFetches.IsFull(request) || WithoutLeaders(r) is []);

    protected override async ValueTask LookUpAsync(GatewayRequest r, FetchRequest request)
    {
        await base.LookUpAsync(r, request).ConfigureAwait(false);
        await r.LookUpTopicsAsync(ClientFetches.IsFull(request) ? [] : WithoutLeaders(r)).ConfigureAwait(false);
    }

    protected override List<Topic> Topics(FetchRequest request) => request.Topics;

    protected override FetchRequest With(FetchRequest request, List<Topic> topics) => new()
    {
        ClusterId = request.ClusterId,
        ReplicaId = request.ReplicaId,
        ReplicaState = request.ReplicaState,
        MaxWaitMs = request.MaxWaitMs,
        MinBytes = request.MinBytes,
        MaxBytes = request.MaxBytes,
        IsolationLevel = request.IsolationLevel,
        SessionId = request.SessionId,
        SessionEpoch = request.SessionEpoch,
        Topics = topics,
        RackId = request.RackId,
    };

    protected override string Name(Topic topic) => topic.Topic;

    protected override Guid Id(Topic topic) => topic.TopicId;

    protected override List<Topic.FetchPartition> Partitions(Topic topic) => topic.Partitions;

    protected override Topic With(Topic topic, List<Topic.FetchPartition> partitions) =>
        new() { Topic = topic.Topic, TopicId = topic.TopicId, Partitions = partitions };

    protected override int Index(Topic.FetchPartition partition) => partition.Partition;

    protected override List<TopicAnswer> Answers(FetchResponse response) => response.Responses;

    protected override TopicAnswer Refused(Topic topic, ErrorCode error) => new()
    {
        Topic = topic.Topic,
        TopicId = topic.TopicId,
        Partitions = topic.Partitions.ConvertAll(
            p => new TopicAnswer.PartitionData { PartitionIndex = p.Partition, ErrorCode = (short)error, HighWatermark = -1, Records = WireRecords.Empty }),
    };

    /// <summary>Above the quota, the answer has no partitions, and the client fetches again after the throttle time (KIP-219).</summary>
    protected override FetchResponse Refused(GatewayRequest r, FetchRequest request, ErrorCode error, string? reason) =>
        error == ErrorCode.ThrottlingQuotaExceeded ? new() : base.Refused(r, request, error, reason);

    protected override (string Name, Guid Id) TopicOf(TopicAnswer answer) => (answer.Topic, answer.TopicId);

    protected override bool HasMoved(TopicAnswer answer) => answer.Partitions.Exists(static p => IsElsewhere(p.ErrorCode));

    protected override void AddPartitions(TopicAnswer into, TopicAnswer more) => into.Partitions.AddRange(more.Partitions);

    protected override void Merge(FetchResponse into, FetchResponse part)
    {
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);
        into.NodeEndpoints.AddRange(part.NodeEndpoints);
        if (into.ErrorCode == 0)
        {
            into.ErrorCode = part.ErrorCode;
        }
    }

    protected override void Clean(GatewayRequest r, FetchResponse response)
    {
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                if (r.Version <= SkippedMarkers.LastVersion)
                {
                    r.Connection.Fetches.Markers.Remove(r, topic.Topic, partition);
                }

                r.Connection.Traffic.CountRead(r.Tenant.Names.Tenant.Name, topic.Topic, topic.TopicId, partition.PartitionIndex, partition.Records.LengthBytes);
            }
        }
    }

    /// <summary>The session's topics whose leaders were forgotten after an error, with the tenant's names.</summary>
    private static List<(string Name, Guid Id)> WithoutLeaders(GatewayRequest r) =>
        r.Cluster.Routes.IsSingle || r.Connection.Fetches.Translation?.Topics != r.Translation.Topics ? [] :
    [
        .. r.Connection.Fetches.FailedTopics.Where(topic => !r.Cluster.Routes.Knows(topic.Name, topic.Id))
            .Select(topic => (r.Names.TopicToTenant(topic.Name), r.Translation.IdToTenant(topic.Id))),
    ];

    /// <summary>
    /// A fetch can wait at a broker for long. Meanwhile, a switch or a move may pause reads, a grant may end, or a term begin.
    /// </summary>
    private static bool WithholdsRecords(GatewayRequest r) =>
        LeaveStep.PausesReads(r) || r.Connection.Moves.AreReadsPaused || r.HaveGrantsChanged || !r.Tenant.Epochs().Continues(r.Epochs);

    /// <summary>No broker was asked. So a client with a session has to name all its partitions again, and then gets none.</summary>
    private Answer AnswerDiverged(GatewayRequest r, FetchRequest request, List<TopicAnswer> diverged)
    {
        FetchResponse response = ClientFetches.IsFull(request) ? new() { Responses = diverged }
            : new() { ErrorCode = (short)ErrorCode.FetchSessionIdNotFound };
        JoinTopics(response);
        r.NamesToTenant(response);
        return r.Write(response);
    }

    private async ValueTask<Answer> ServeWholeAsync(GatewayRequest r, FetchRequest request)
    {
        var reply = r.Connection.AnyBroker() is { } broker ? await r.FetchAsync(broker, request).ConfigureAwait(false) : null;
        var response = reply?.Message ?? Unreached(request);
        try
        {
            AnswerFilter.Endpoints(response);
            await LaggingMirrors.WaitAsync(r, response, request, session: null).ConfigureAwait(false);
            Clean(r, response);
            r.ToTenant(response);
        }
        catch
        {
            reply?.Dispose();
            throw;
        }

        return r.Write(WithholdsRecords(r) ? Nothing() : response, reply is null ? [] : [reply]);
    }

    private async ValueTask<Answer> GatherAsync(GatewayRequest r, FetchRequest request)
    {
        var state = r.Connection.Fetches;
        var gather = state.Take() ?? new(new(r.Version, request.IsolationLevel), r.Translation);
        List<UpstreamReply<FetchResponse>> replies = [];
        FetchResponse response;
        try
        {
            if (gather.Translation.Topics != r.Translation.Topics || !r.Epochs.Continues(gather.Epochs ?? r.Epochs))
            {
                // The client finds no session, and names all its partitions again.
                gather.End(r);
                gather = new(new(r.Version, request.IsolationLevel), r.Translation);
            }

            var error = gather.Fetches.Check(request, r.Version);
            if (error == ErrorCode.None && !gather.Fetches.Fits(request, r.Version))
            {
                gather.End(r);
                gather = new(new(r.Version, request.IsolationLevel), r.Translation);
            }

            gather.Epochs = r.Epochs;
            response = error == ErrorCode.None ? await gather.RunAsync(r, request, replies).ConfigureAwait(false) : new() { ErrorCode = (short)error };
            JoinTopics(response);
            ForgetOldLeaders(r, response);
            await LaggingMirrors.WaitAsync(r, response, request, gather.Fetches).ConfigureAwait(false);
            Clean(r, response);
            r.ToTenant(response);
            if (!state.TryKeep(gather))
            {
                // The client then sends full requests, as it does when a broker has no room for its session.
                response.SessionId = 0;
                gather.End(r);
            }
        }
        catch
        {
            gather.Dispose();
            replies.ForEach(static reply => reply.Dispose());
            throw;
        }

        return r.Write(WithholdsRecords(r) ? Nothing() : response, [.. replies]);
    }
}
