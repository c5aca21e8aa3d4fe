using Federation.Core.Connections;
using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Kernel;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.FetchRequest.FetchTopic;
using TopicAnswer = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// Fetch: record batches are forwarded unchanged, as slices of the brokers' frames. With one broker, the whole request is forwarded and uses the client's fetch
/// session. With several brokers, <see cref="FetchGather"/> merges their answers, and there is no session.
/// </summary>
internal sealed class FetchApi : LeaderApi<FetchRequest, FetchResponse, Topic, Topic.FetchPartition, TopicAnswer>
{
    /// <summary>Every fetch may return this much: the default of max.partition.fetch.bytes in Kafka's consumers.</summary>
    private const long MinFetchBytes = 1024 * 1024;

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, FetchRequest request)
    {
        var isSingle = r.Cluster.Routes.IsSingle;
        switch (r.Tenant.DecideSession(request.SessionId, request.SessionEpoch, isSingle))
        {
            case FetchSessionVerdict.NotFound:
                return new(r.Write(new FetchResponse { ErrorCode = (short)ErrorCode.FetchSessionIdNotFound }));
            case FetchSessionVerdict.Forget:
                request.SessionId = 0;
                break;
            case FetchSessionVerdict.Sessionless:
                request.SessionId = 0;
                request.SessionEpoch = -1;
                break;
        }

        // Many clients that read slowly would otherwise fill the gateway's memory. Brokers always return at least one batch.
        var allowed = Math.Min(Math.Max(MinFetchBytes, r.Tenant.Answers.Left / 4), r.MaxAnswerBytes ?? long.MaxValue);
        request.MaxBytes = allowed < Math.Min(request.MaxBytes, Limits.MaxFetchBytes) ? (int)allowed : request.MaxBytes;
        request.MinBytes = Math.Min(request.MinBytes, request.MaxBytes);

        // With a rack, the broker could send the client to a follower (KIP-392). The client would look for it at the same virtual broker.
        request.RackId = "";
        r.ToCluster(request);
        return isSingle ? ServeWholeAsync(r, request) : ServePartsAsync(r, request);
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
        AnswerFilter.Endpoints(response);
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                r.Connection.Traffic.CountRead(r.Tenant.Names.Tenant.Name, topic.Topic, topic.TopicId, partition.PartitionIndex, partition.Records.LengthBytes);
            }
        }
    }

    private async ValueTask<Answer> ServeWholeAsync(GatewayRequest r, FetchRequest request)
    {
        var reply = r.Connection.AnyBroker() is { } broker
            ? await r.AskAsync<FetchResponse>(broker, request, Math.Clamp(request.MaxBytes, 0, Limits.MaxFetchBytes)).ConfigureAwait(false) : null;
        var response = reply?.Message ?? Unreached(request);
        try
        {
            r.Tenant.SessionOpened(response.SessionId);
            Clean(r, response);
            r.ToTenant(response);
        }
        catch
        {
            reply?.Dispose();
            throw;
        }

        return r.Write(response, reply is null ? [] : [reply]);
    }

    private async ValueTask<Answer> ServePartsAsync(GatewayRequest r, FetchRequest request)
    {
        var split = Split(r, request);
        var parts = split.ConvertAll(part => (part.Broker, Share(part.Request)));
        var gathered = await new FetchGather(r, parts, Unreached).RunAsync().ConfigureAwait(false);
        var merged = new FetchResponse();
        foreach (var (response, _) in gathered)
        {
            Answers(merged).AddRange(Answers(response));
            Merge(merged, response);
        }

        JoinTopics(merged);
        ForgetOldLeaders(r, merged);
        Clean(r, merged);
        r.ToTenant(merged);
        return r.Write(merged, [.. gathered.Select(part => part.Reply).OfType<IDisposable>()]);

        FetchRequest Share(FetchRequest part)
        {
            // Each broker that is asked gets a share of the limits, but always returns at least one whole batch. The shares of all brokers of the cluster together fit
            // into the bytes that a connection may hold. Otherwise, a broker that still waits for data for an earlier fetch would block the others.
            part.MaxBytes = Math.Min(request.MaxBytes / split.Count, Limits.MaxHeldAnswerBytes / Math.Max(split.Count, r.Cluster.Routes.Brokers.Count));
            part.MinBytes = request.MinBytes <= 0 ? request.MinBytes : Math.Max(1, request.MinBytes / split.Count);
            return part;
        }
    }
}
