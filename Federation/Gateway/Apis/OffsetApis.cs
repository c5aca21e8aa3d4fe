using Federation.Core.ApacheKafka;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Federation.Gateway.Connections;
using Federation.Gateway.Grants;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using CommitAnswer = Protocol.Wire.Messages.OffsetCommitResponse.OffsetCommitResponseTopic;
using FetchAnswer = Protocol.Wire.Messages.OffsetFetchResponse.OffsetFetchResponseGroup;
using FetchTopicAnswer = Protocol.Wire.Messages.OffsetFetchResponse.OffsetFetchResponseTopic;
using FetchGroup = Protocol.Wire.Messages.OffsetFetchRequest.OffsetFetchRequestGroup;

namespace Federation.Gateway.Apis;

/// <summary>OffsetCommit.</summary>
internal sealed class OffsetCommitApi : CoordinatorApi<OffsetCommitRequest, OffsetCommitResponse>
{
    /// <summary>A tenant's new cluster lacks the groups that had no offsets. Their members have to join again, as those of other groups do.</summary>
    public static void ForMembers(Arrival arrival, OffsetCommitRequest request, OffsetCommitResponse response)
    {
        if (ReferenceEquals(arrival, Arrival.None))
        {
            return;
        }

        foreach (var partition in response.Topics.SelectMany(static topic => topic.Partitions))
        {
            partition.ErrorCode = ConsumerGroupHeartbeatApi.ForMember(partition.ErrorCode, request.GenerationIdOrMemberEpoch);
        }
    }

    protected override void Change(GatewayRequest r, OffsetCommitRequest request, OffsetCommitResponse response) =>
        ForMembers(r.Arrival, request, response);

    protected override string CoordinatorKey(OffsetCommitRequest request) => request.GroupId;

    protected override IEnumerable<Guid> TopicIds(OffsetCommitRequest request) => request.Topics.Select(static topic => topic.TopicId);

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, OffsetCommitRequest request)
    {
        r.Connection.NoteUse(UseKind.Commit, request.GroupId);
        return base.ServeAsync(r, request);
    }

    protected override short ErrorOf(OffsetCommitResponse response) => response.Topics.SelectMany(static topic => topic.Partitions).FirstOrDefault()?.ErrorCode ?? 0;

    protected override OffsetCommitResponse Refused(GatewayRequest r, OffsetCommitRequest request, ErrorCode error) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new CommitAnswer
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(
                p => new CommitAnswer.OffsetCommitResponsePartition { PartitionIndex = p.PartitionIndex, ErrorCode = (short)error }),
        }),
    };
}

/// <summary>OffsetDelete.</summary>
internal sealed class OffsetDeleteApi : CoordinatorApi<OffsetDeleteRequest, OffsetDeleteResponse>
{
    protected override string CoordinatorKey(OffsetDeleteRequest request) => request.GroupId;

    protected override short ErrorOf(OffsetDeleteResponse response) => response.ErrorCode;

    protected override OffsetDeleteResponse Refused(GatewayRequest r, OffsetDeleteRequest request, ErrorCode error) => new() { ErrorCode = (short)error };
}

/// <summary>OffsetFetch: of one group up to version 7, of many from version 8, each asked of its coordinator.</summary>
internal sealed class OffsetFetchApi : GroupsApi<OffsetFetchRequest, OffsetFetchResponse, FetchGroup, FetchAnswer>
{
    protected override List<FetchGroup> Groups(GatewayRequest r, OffsetFetchRequest request) =>
        r.Version >= 8 ? request.Groups : [new() { GroupId = request.GroupId }];

    protected override string GroupId(FetchGroup group) => group.GroupId;

    protected override IEnumerable<Guid> TopicIds(OffsetFetchRequest request) => request.Groups.SelectMany(static group => group.Topics ?? []).Select(static topic => topic.TopicId);

    protected override async ValueTask CleanIdsAsync(
        GatewayRequest r, UpstreamBroker? coordinator, OffsetFetchRequest part, OffsetFetchResponse response)
    {
        var unasked = response.Groups.SelectMany(static group => group.Topics).Select(static topic => topic.TopicId).Except(TopicIds(part));
        var foreign = await StoredTopicIds.FindForeignAsync(r, coordinator, unasked).ConfigureAwait(false);
        response.Groups.ForEach(group => group.Topics.RemoveAll(topic => foreign.Contains(topic.TopicId)));
    }

    protected override bool IsElsewhere(OffsetFetchResponse response) =>
        CoordinatorTable.IsElsewhere(response.ErrorCode) || response.Groups.Exists(static group => CoordinatorTable.IsElsewhere(group.ErrorCode))
        || response.Topics.Exists(static topic => topic.Partitions.Exists(static p => CoordinatorTable.IsElsewhere(p.ErrorCode)));

    /// <summary>
    /// After NOT_COORDINATOR or COORDINATOR_NOT_AVAILABLE, librdkafka does not repeat this request, and its consumer never reads (librdkafka's issue 5586). It does
    /// repeat it while a coordinator loads. The gateway then looks up the new coordinator.
    /// </summary>
    protected override void OnCoordinatorLost(OffsetFetchResponse response)
    {
        static short Repeatable(short error) => CoordinatorTable.IsElsewhere(error) ? (short)ErrorCode.CoordinatorLoadInProgress : error;

        response.ErrorCode = Repeatable(response.ErrorCode);
        response.Groups.ForEach(static group => group.ErrorCode = Repeatable(group.ErrorCode));
    }

    protected override OffsetFetchRequest With(OffsetFetchRequest request, List<FetchGroup> groups) =>
        new() { GroupId = request.GroupId, Topics = request.Topics, Groups = groups, RequireStable = request.RequireStable };

    protected override List<FetchAnswer> Answers(OffsetFetchResponse response) => response.Groups;

    protected override FetchAnswer Refused(FetchGroup group, ErrorCode error) => new() { GroupId = group.GroupId, ErrorCode = (short)error };

    protected override void Refuse(GatewayRequest r, OffsetFetchRequest request, OffsetFetchResponse response, ErrorCode error)
    {
        if (r.Version >= 2)
        {
            response.ErrorCode = (short)error;
            return;
        }

        // Version 1 has the error with every partition only.
        response.Topics = (request.Topics ?? []).ConvertAll(topic => new FetchTopicAnswer
        {
            Name = topic.Name,
            Partitions = topic.PartitionIndexes.ConvertAll(
                index => new FetchTopicAnswer.OffsetFetchResponsePartition { PartitionIndex = index, CommittedOffset = -1, ErrorCode = (short)error }),
        });
    }

    protected override void Clean(GatewayRequest r, OffsetFetchResponse response)
    {
        // On Apache Kafka, another region's commit has its time in the metadata.
        static string? Own(string? metadata) => metadata is null ? null : ImportedCommits.Read(metadata).Metadata;

        r.Translation.Filter.Offsets(response);
        response.Topics.ForEach(static topic => topic.Partitions.ForEach(static partition => partition.Metadata = Own(partition.Metadata)));
        response.Groups.ForEach(static group => group.Topics.ForEach(static topic => topic.Partitions.ForEach(static partition => partition.Metadata = Own(partition.Metadata))));
    }

    protected override void Merge(OffsetFetchResponse into, OffsetFetchResponse part) => into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);
}
