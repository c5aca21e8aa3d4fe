using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Topic = Protocol.Wire.Messages.ProduceRequest.TopicProduceData;
using TopicAnswer = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// Produce: record batches are forwarded unchanged to the leaders, as slices of the client's frame. All requests of a client connection to one broker use the
/// same upstream connection, in their order. Idempotent producers with several requests in flight need that. <see cref="ProduceOrder"/> keeps the order when batches are
/// refused or get another broker.
/// </summary>
internal sealed class ProduceApi : LeaderApi<ProduceRequest, ProduceResponse, Topic, Topic.PartitionProduceData, TopicAnswer>
{
    protected override ErrorCode InternalTopicError => ErrorCode.InvalidTopicException;

    protected override bool GoesToHome => true;

    public override Answer Refuse(GatewayRequest r, ErrorCode error, string? reason) => Refuse(r, r.Read<ProduceRequest>(), error, reason);

    protected override ProduceResponse Refused(GatewayRequest r, ProduceRequest request, ErrorCode error, string? reason)
    {
        var response = base.Refused(r, request, error, reason);
        foreach (var partition in response.Responses.SelectMany(topic => topic.PartitionResponses))
        {
            partition.ErrorMessage = reason;
        }

        return response;
    }

    /// <summary>
    /// Writes also wait while the home of one of their topics moves. The operator's policies need the names of the topics, and can need a check of the records that takes long.
    /// </summary>
    protected override bool Knows(GatewayRequest r, ProduceRequest request) =>
        base.Knows(r, request) && NextStep(r, request) is null && FirstLookUps(r, request) is null && (!NeedsNames(r, request) || KnowsNames(r, request))
        && GuardedWrites.FetchLeases(r, request) is null && (!TopicPolicies.Exist(r) || ProducedRecords.TryCheck(r, request))
        && RepeatedBatches.Knows(r, request);

    protected override async ValueTask LookUpAsync(GatewayRequest r, ProduceRequest request)
    {
        await base.LookUpAsync(r, request).ConfigureAwait(false);
        if (NeedsNames(r, request))
        {
            await r.LookUpTopicsAsync([.. request.TopicData.Where(topic => !r.KnowsName(topic.TopicId)).Select(static topic => ("", topic.TopicId))]).ConfigureAwait(false);
        }

        if (TopicPolicies.Exist(r))
        {
            await ProducedRecords.CheckAsync(r, request).ConfigureAwait(false);
        }

        await Task.WhenAll(FirstLookUps(r, request) ?? []).ConfigureAwait(false);
        while (NextStep(r, request) is { } step)
        {
            await step.ConfigureAwait(false);
        }

        await RepeatedBatches.LookUpAsync(r, request).ConfigureAwait(false);
        await (GuardedWrites.FetchLeases(r, request) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Clients retry after the error for a read-only tenant. So they lose nothing if the operator soon decides to keep the tenant.</summary>
    public override Answer? RefuseByPolicy(GatewayRequest r) =>
        r.Account?.WhyReadOnly() is { } why ? Refuse(r, (ProduceRequest)r.Message!, ErrorCode.NotEnoughReplicas, why) : null;

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, ProduceRequest request)
    {
        var answer = request.Acks == 0 ? ServeUnansweredAsync(r, request) : base.ServeAsync(r, request);

        // The batches are in the queues to the brokers. Once they are sent, the next frame gets their memory, which is still in the processor's cache. If the frame waited
        // for the answer, each request in flight would need memory of its own.
        r.ReleaseFrame();
        return answer;
    }

    protected override List<TopicAnswer>? TakeRefused(GatewayRequest r, ProduceRequest request)
    {
        var refused = base.TakeRefused(r, request);
        refused = KafkaHomeWrites.TakeFenced(r, request) is { } fenced ? [.. refused ?? [], .. fenced] : refused;
        refused = GuardedWrites.TakeRefused(r, request) is { } guarded ? [.. refused ?? [], .. guarded] : refused;
        var mayBreakRules = TopicPolicies.Exist(r) || HasRefusedProducer(r, request);
        refused = mayBreakRules && TopicPolicies.TakeRefused(r, request) is { } others ? [.. refused ?? [], .. others] : refused;
        return RepeatedBatches.Take(r, request) is { } repeated ? [.. refused ?? [], .. repeated] : refused;
    }

    protected override List<Topic> Topics(ProduceRequest request) => request.TopicData;

    protected override ProduceRequest With(ProduceRequest request, List<Topic> topics) =>
        new() { TransactionalId = request.TransactionalId, Acks = request.Acks, TimeoutMs = request.TimeoutMs, TopicData = topics };

    protected override string Name(Topic topic) => topic.Name;

    protected override Guid Id(Topic topic) => topic.TopicId;

    protected override List<Topic.PartitionProduceData> Partitions(Topic topic) => topic.PartitionData;

    protected override Topic With(Topic topic, List<Topic.PartitionProduceData> partitions) =>
        new() { Name = topic.Name, TopicId = topic.TopicId, PartitionData = partitions };

    protected override int Index(Topic.PartitionProduceData partition) => partition.Index;

    protected override List<TopicAnswer> Answers(ProduceResponse response) => response.Responses;

    protected override TopicAnswer Refused(Topic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        TopicId = topic.TopicId,
        PartitionResponses = topic.PartitionData.ConvertAll(
            p => new TopicAnswer.PartitionProduceResponse { Index = p.Index, ErrorCode = (short)error, BaseOffset = -1 }),
    };

    protected override (string Name, Guid Id) TopicOf(TopicAnswer answer) => (answer.Name, answer.TopicId);

    protected override bool HasMoved(TopicAnswer answer) => answer.PartitionResponses.Exists(static p => IsElsewhere(p.ErrorCode));

    protected override void AddPartitions(TopicAnswer into, TopicAnswer more) => into.PartitionResponses.AddRange(more.PartitionResponses);

    protected override void Merge(ProduceResponse into, ProduceResponse part)
    {
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);
        into.NodeEndpoints.AddRange(part.NodeEndpoints);
    }

    protected override bool Sends(GatewayRequest r, UpstreamBroker? broker, ProduceRequest part)
    {
        bool sends;
        lock (r.Connection.Writes)
        {
            sends = r.Connection.Writes.Forward(r.Written!, part, broker is null ? null : new ProduceTarget(broker.Region, broker.NodeId));
        }

        if (broker is not null)
        {
            GuardedWrites.NoteSent(r, broker.Region, part);
        }

        TrafficMeter.NoteSent(r.SentBatches, part);
        return sends;
    }

    protected override ProduceRequest WithIdsOf(GatewayRequest r, UpstreamBroker broker, ProduceRequest part)
    {
        if (part.Acks == 1 && r.Guarded is { NeedsAllReplicas: true })
        {
            part = With(part, part.TopicData);
            part.Acks = -1;
        }

        var topics = broker.Region == r.Tenant.View.Region ? null : KafkaHomeWrites.WithHomeIds(r, part.TopicData);
        return topics is null ? part : With(part, topics);
    }

    protected override Task HoldAsync(GatewayRequest r, ProduceResponse response) =>
        r.Guarded?.ConfirmAsync(r, response) ?? Task.CompletedTask;

    protected override void Clean(GatewayRequest r, ProduceResponse response)
    {
        KafkaHomeWrites.RestoreIds(r, response);
        Count(r, response);
        foreach (var topic in response.Responses)
        {
            var forwarded = r.ForwardedTo?.Find(topic.Name, topic.TopicId);
            foreach (var partition in topic.PartitionResponses)
            {
                if (forwarded is not null && partition.ErrorCode == (short)ErrorCode.None)
                {
                    r.Connection.Homes.NoteAcknowledged(forwarded, partition.Index, partition.BaseOffset);
                }

                // The home has moved, but this gateway or the cluster does not know it yet. With this error, the client retries, and its next attempt goes to
                // the new home. A fork stays read-only, so its error is passed on.
                if (partition.ErrorCode == (short)ErrorCode.PolicyViolation && r.Tenant.IsFederated(r.Connection.Homes.NameOf(topic.Name, topic.TopicId)))
                {
                    partition.ErrorCode = (short)ErrorCode.NotLeaderOrFollower;
                    partition.ErrorMessage = "the topic's home is moving to another region";
                }

                // The topic may have been created again, or the earlier batches are in another region's topic. librdkafka would stop for
                // good, and an alias would let a later connection store a batch again under the producer's own id.
                if (partition.LogStartOffset == Sequences.StartOfUnwrittenLog)
                {
                    (partition.ErrorCode, partition.LogStartOffset) = ((short)ErrorCode.NotLeaderOrFollower, -1);
                    partition.ErrorMessage = "the partition has none of the producer's earlier batches: send them again in their order";
                }

                // The batches before this one may be at a new home that this gateway does not know. Some clients stop for good after OUT_OF_ORDER_SEQUENCE_NUMBER. With
                // this error, they try again until they reach the new home.
                if (partition.ErrorCode == (short)ErrorCode.OutOfOrderSequenceNumber && r.Connection.Homes.MayHaveMoved(topic.Name, topic.TopicId))
                {
                    partition.ErrorCode = (short)ErrorCode.NotLeaderOrFollower;
                    partition.ErrorMessage = "the producer's earlier batches are not here; the topic may have another home, which this region cannot know at present";
                }

                if (partition.ErrorCode == (short)ErrorCode.NotLeaderOrFollower && r.Connection.Homes.Topics.HomeOf(topic.Name, topic.TopicId) is { } home)
                {
                    r.Connection.Homes.Find(home, r.Connection.TenantName)?.Refresh();
                }
            }
        }

        lock (r.Connection.Writes)
        {
            r.Connection.Writes.Answer(r.Written!, response);
        }
    }

    private Answer Refuse(GatewayRequest r, ProduceRequest request, ErrorCode error, string? reason)
    {
        if (request.Acks == 0)
        {
            return r.Close(reason ?? $"{error}");
        }

        foreach (var topic in request.TopicData)
        {
            topic.PartitionData.ForEach(partition => r.NoteRefused(topic, partition, error));
        }

        r.Refusal ??= reason;
        return r.Write(Refused(r, request, error, reason));
    }

    /// <inheritdoc cref="TrafficMeter.CountWritten"/>
    private static void Count(GatewayRequest r, ProduceResponse? response) => r.Connection.Traffic.CountWritten(
        new(r.Tenant.Names.Tenant.Name, r.Connection.AclPrincipal, r.Connection.Software, r.Header.ClientId ?? "", ((ProduceRequest)r.Message!).Acks), r.SentBatches, response);

    /// <summary>Whether a batch is refused because of its producer. Every request is checked, so this allocates nothing.</summary>
    private static bool HasRefusedProducer(GatewayRequest r, ProduceRequest request)
    {
        foreach (var topic in request.TopicData)
        {
            foreach (var partition in topic.PartitionData)
            {
                if (TopicPolicies.WhyProducerRefused(r, request, topic, partition.Records.Memory.Span) is not null)
                {
                    return true;
                }
            }
        }

        return false;
    }

    private static bool NeedsNames(GatewayRequest r, ProduceRequest request) =>
        TopicPolicies.Exist(r) || RepeatedBatches.MayExist(r) || (request.TransactionalId is not null && BundleRoutes.Exist(r));

    private static bool KnowsNames(GatewayRequest r, ProduceRequest request) => request.TopicData.TrueForAll(topic => r.KnowsName(topic.TopicId));

    /// <summary>See <see cref="HomeClusters.NextStep"/>. The request has the tenant's names.</summary>
    private static Task? NextStep(GatewayRequest r, ProduceRequest request)
    {
        var homes = r.Connection.Homes;
        if (!homes.AreMoving)
        {
            return null;
        }

        foreach (var topic in request.TopicData)
        {
            var name = topic.TopicId == Guid.Empty ? r.Connection.View.Names.TopicToCluster(topic.Name) : "";
            if (homes.NextStep(r.Connection.TenantName, name, r.Translation.IdToCluster(topic.TopicId)) is { } step)
            {
                return step;
            }
        }

        return null;
    }

    /// <summary>What to wait for if topics are forwarded for the first time; null for nothing. Without the leaders at the home, a client that does not retry would lose records.</summary>
    private static List<Task>? FirstLookUps(GatewayRequest r, ProduceRequest request)
    {
        var homes = r.Connection.Homes;
        if (homes.Topics is not { IsEmpty: false } remote)
        {
            return null;
        }

        List<Task>? lookUps = null;
        foreach (var topic in request.TopicData)
        {
            var (name, id) = topic.TopicId == Guid.Empty
                ? (r.Connection.View.Names.TopicToCluster(topic.Name), Guid.Empty)
                : ("", r.Translation.IdToCluster(topic.TopicId));
            if (remote.HomeOf(name, id) is { } home && homes.Find(home, r.Connection.TenantName)?.Follow(name, homes.IdAtHome(id)) is { } lookUp)
            {
                (lookUps ??= []).Add(lookUp);
            }
        }

        return lookUps;
    }

    // With acks=0, Kafka sends no answer and closes the connection on an error. To notice that upstream, the gateway sends an empty request after this one and
    // waits for its answer. That also stops a client that is faster than the broker from filling the gateway's memory.
    private async ValueTask<Answer> ServeUnansweredAsync(GatewayRequest r, ProduceRequest request)
    {
        if (TakeRefused(r, request) is [var refused, ..])
        {
            return r.Close(refused.PartitionResponses.FirstOrDefault()?.ErrorMessage ?? $"topic '{refused.Name}' is Kafka's own");
        }

        r.ToCluster(request);
        var parts = TakeElsewhere(r, request) ?? [];
        if (request.TopicData.Count > 0 || parts.Count == 0)
        {
            parts.AddRange(r.Cluster.Routes.IsSingle ? [(r.Connection.AnyBroker(), request)] : Split(r, request));
        }

        parts.ForEach(part => TrafficMeter.NoteSent(r.SentBatches, part.Request));
        var told = parts.ConvertAll(part => part.Broker is null ? Task.FromResult(false) : r.TellAsync(part.Broker, WithIdsOf(r, part.Broker, part.Request)).AsTask());
        var isTaken = false;
        try
        {
            isTaken = !(await Task.WhenAll(told).ConfigureAwait(false)).Contains(false);
            return isTaken ? Answer.None : Answer.Close;
        }
        finally
        {
            if (isTaken)
            {
                Count(r, response: null);
            }
            else
            {
                // A broker closes the connection also when it does not lead the partition.
                parts.SelectMany(static part => part.Request.TopicData).ToList().ForEach(topic => r.Cluster.Forget(topic.Name, topic.TopicId));
            }
        }
    }
}
