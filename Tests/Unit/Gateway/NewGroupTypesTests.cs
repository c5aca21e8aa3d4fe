using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Acls;
using Federation.Gateway;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Partitions;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>The consumer protocol and share groups through gateways with ACLs, in front of three real brokers.</summary>
public sealed class NewGroupTypesTests(RealClusterTests.Region region) : IClassFixture<RealClusterTests.Region>
{
    private const string Member = "AAAAAAAAAAAAAAAAAAAAAQ";

    private readonly LedgerView _ledger = new(Accounts.Ledger());

    [Fact]
    public async Task A_regular_expression_finds_only_topics_of_the_tenant_that_the_consumer_may_see_also_at_another_gateway()
    {
        await using var foreign = await region.StartGatewayAsync("other");
        await using var first = await region.StartGatewayAsync("demo", _ledger);
        await using var second = await region.StartGatewayAsync("demo", _ledger);
        await using var stranger = await ConnectAsync(foreign);
        await using var client = await ConnectAsync(first);
        await using var later = await ConnectAsync(second);
        await CreateAsync(stranger, "rx-foreign");
        var own = await CreateAsync(client, "rx-own");
        await CreateAsync(client, "rx-secret");
        Reserve("rx-secret");

        var (epoch, assigned) = (0, new HashSet<Guid>());
        await UntilAssignedAsync(client, ".*rx-.*", own);
        var added = await CreateAsync(client, "rx-new");
        await UntilAssignedAsync(later, null, own, added);
        var described = await Door.CallAsync<ConsumerGroupDescribeResponse>(later, 1, new ConsumerGroupDescribeRequest { GroupIds = ["rx"] });
        Assert.Equal(".*rx-.*", described.Groups[0].Members[0].SubscribedTopicRegex);

        Task UntilAssignedAsync(FrameClient connection, string? pattern, params Guid[] topics) => Wait.UntilAsync(async () =>
        {
            var answer = await Door.CallAsync<ConsumerGroupHeartbeatResponse>(connection, 1, new ConsumerGroupHeartbeatRequest
            {
                GroupId = "rx", MemberId = Member, MemberEpoch = epoch, RebalanceTimeoutMs = 60_000, SubscribedTopicRegex = pattern, TopicPartitions = epoch == 0 ? [] : null,
            });
            (epoch, assigned) = (answer.ErrorCode == 0 ? answer.MemberEpoch : epoch, answer.Assignment?.TopicPartitions.Select(static topic => topic.TopicId).ToHashSet() ?? assigned);
            Assert.Subset(topics.ToHashSet(), assigned);
            return assigned.Count == topics.Length;
        });
    }

    [Fact]
    public async Task A_new_topic_that_matches_a_pattern_causes_one_rebalance_for_all_members()
    {
        await using var client = await ConnectAsync(region.Gateway);
        var epochs = new Dictionary<string, int> { ["a"] = 0, ["b"] = 0, ["c"] = 0 };
        await BeatAllAsync();
        var before = (await DescribeAsync()).GroupEpoch;
        await CreateAsync(client, "once-1");
        await Wait.UntilAsync(() => region.Brokers.Nodes.Values.All(static node => node.Metadata.Image.Find("demo.once-1") is not null));
        await Wait.UntilAsync(async () => await BeatAsync("a") && (await DescribeAsync()).GroupEpoch > before);
        Assert.All((await DescribeAsync()).Members, static member => Assert.Equal(["once-1"], member.SubscribedTopicNames));
        await BeatAllAsync();
        Assert.Equal(before + 1, (await DescribeAsync()).GroupEpoch);

        async Task BeatAllAsync()
        {
            foreach (var member in epochs.Keys.ToList())
            {
                await Wait.UntilAsync(() => BeatAsync(member));
            }
        }

        async Task<bool> BeatAsync(string member)
        {
            var answer = await Door.CallAsync<ConsumerGroupHeartbeatResponse>(client, 1, new ConsumerGroupHeartbeatRequest
            {
                GroupId = "once", MemberId = member, MemberEpoch = epochs[member], RebalanceTimeoutMs = 60_000, TopicPartitions = [],
                SubscribedTopicRegex = epochs[member] == 0 ? "once-.*" : null,
            });
            epochs[member] = Math.Max(epochs[member], answer.MemberEpoch);
            return answer.ErrorCode == 0;
        }

        async Task<ConsumerGroupDescribeResponse.DescribedGroup> DescribeAsync() => (await Door.CallAsync<ConsumerGroupDescribeResponse>(
            client, 1, new ConsumerGroupDescribeRequest { GroupIds = ["once"] })).Groups[0];
    }

    [Theory]
    [InlineData("dlq.missing", ErrorCode.InvalidConfig, "dlq.missing does not exist")]
    [InlineData("dlq.plain", ErrorCode.InvalidConfig, "Give it the setting errors.deadletterqueue.group.enable=true")]
    [InlineData("other.dlq.theirs", ErrorCode.InvalidConfig, "must be one of tenant demo")]
    [InlineData("dlq.secret", ErrorCode.TopicAuthorizationFailed, "allows Write")]
    public async Task A_group_cannot_get_a_dead_letter_topic_that_it_must_not_use(string topic, ErrorCode error, string reason)
    {
        await using var gateway = await region.StartGatewayAsync("demo", _ledger);
        await using var client = await ConnectAsync(gateway);
        await CreateAsync(client, "dlq.plain");
        Reserve("dlq.secret");
        var result = await SetDeadLetterTopicAsync(client, "refused", topic);
        Assert.Equal(error, (ErrorCode)result.ErrorCode);
        Assert.Contains(reason, result.ErrorMessage, StringComparison.Ordinal);

        // The value of a deletion means nothing.
        Assert.Equal(0, (await SetDeadLetterTopicAsync(client, "refused", topic, operation: 1)).ErrorCode);
    }

    [Fact]
    public async Task A_rejected_record_is_not_skipped_while_its_dead_letter_topic_is_missing()
    {
        await using var client = await ConnectAsync(region.Gateway);
        var id = await CreateAsync(client, "jobs");
        await CreateAsync(client, "dlq.jobs", DeadLetter.EnableSetting);
        await Wait.UntilAsync(async () => (await SetDeadLetterTopicAsync(client, "workers", "dlq.jobs")).ErrorCode == 0);
        await Door.CallAsync<DeleteTopicsResponse>(client, 5, new DeleteTopicsRequest { TimeoutMs = 30_000, TopicNames = ["dlq.jobs"] });
        var start = new AlterShareGroupOffsetsRequest { GroupId = "workers", Topics = [new() { TopicName = "jobs", Partitions = [new()] }] };
        await Wait.UntilAsync(async () => await Door.CallAsync<AlterShareGroupOffsetsResponse>(client, 0, start) is { ErrorCode: 0, Responses: [{ Partitions: [{ ErrorCode: 0 }] }] });

        // Real brokers apply retention five seconds after their start, and would delete a record with an old timestamp.
        var batch = PartitionWorld.Batch(timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var produce = new ProduceRequest { Acks = -1, TimeoutMs = 30_000 };
        produce.TopicData.Add(new() { Name = "jobs", PartitionData = [new() { Records = new(batch) }] });
        await Wait.UntilAsync(async () => (await Door.CallAsync<ProduceResponse>(client, 9, produce)).Responses[0].PartitionResponses[0].ErrorCode == 0);

        var epoch = 0;
        await Wait.UntilAsync(async () => await FetchAsync([]) is { AcquiredRecords.Count: > 0 });
        Assert.Equal((short)0, (await FetchAsync([new() { AcknowledgeTypes = [3] }]))!.AcknowledgeErrorCode);
        await Wait.UntilAsync(() => region.Brokers.Nodes.Values.Any(static broker => broker.Problems().Any(static problem => problem.Text.Contains("does not exist", StringComparison.Ordinal))));
        Assert.Equal(0, await StartOffsetAsync());

        await CreateAsync(client, "dlq.jobs", DeadLetter.EnableSetting);
        await Wait.UntilAsync(async () => await StartOffsetAsync() == 1);
        var end = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = "dlq.jobs", Partitions = [new() { Timestamp = -1 }] }] };
        await Wait.UntilAsync(async () => (await Door.CallAsync<ListOffsetsResponse>(client, 7, end)).Topics[0].Partitions[0].Offset == 1);

        async Task<ShareFetchResponse.PartitionData?> FetchAsync(List<ShareFetchRequest.AcknowledgementBatch> batches) => (await Door.CallAsync<ShareFetchResponse>(client, 2, new ShareFetchRequest
        {
            GroupId = "workers", MemberId = Member, ShareSessionEpoch = epoch++, MaxWaitMs = 100, MinBytes = 1, MaxBytes = 1000, MaxRecords = 1, BatchSize = 1,
            Topics = [new() { TopicId = id, Partitions = [new() { AcknowledgementBatches = batches }] }],
        })).Responses.FirstOrDefault()?.Partitions[0];

        // Like every client, this one asks again while the group has no coordinator.
        async Task<long> StartOffsetAsync()
        {
            var question = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = "workers", Topics = null }] };
            var group = new DescribeShareGroupOffsetsResponse.GroupResult();
            await Wait.UntilAsync(async () =>
            {
                group = (await Door.CallAsync<DescribeShareGroupOffsetsResponse>(client, 1, question)).Groups[0];
                return (ErrorCode)group.ErrorCode
                    is not (ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress);
            });
            Assert.Equal(ErrorCode.None, (ErrorCode)group.ErrorCode);
            return Assert.Single(Assert.Single(group.Topics).Partitions).StartOffset;
        }
    }

    private static Task<FrameClient> ConnectAsync(GatewayNode gateway) => FrameClient.ConnectAsync("127.0.0.1", gateway.EndPoint.Port, "test");

    private static async Task<Guid> CreateAsync(FrameClient client, string name, string? enabled = null) => (await Door.CallAsync<CreateTopicsResponse>(client, 7, new CreateTopicsRequest
    {
        TimeoutMs = 30_000,
        Topics = [new() { Name = name, NumPartitions = 1, ReplicationFactor = 3, Configs = enabled is null ? [] : [new() { Name = enabled, Value = "true" }] }],
    })).Topics[0].TopicId;

    private static async Task<IncrementalAlterConfigsResponse.AlterConfigsResourceResponse> SetDeadLetterTopicAsync(FrameClient client, string group, string topic, sbyte operation = 0) =>
        (await Door.CallAsync<IncrementalAlterConfigsResponse>(client, 1, new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = ResourceTypes.Group, ResourceName = group, Configs = [new() { Name = DeadLetter.TopicSetting, Value = topic, ConfigOperation = operation }] }],
        })).Responses[0];

    /// <summary>Only another user may use the topic from now on.</summary>
    private void Reserve(string topic) =>
        _ledger.Do(new FederationCommand.ChangeAcls("demo", [new(AclResource.Topic, topic, AclPattern.Literal, "User:admin", Acl.Wildcard, AclOperation.All, AclPermission.Allow)], [])
        {
            Default = AclDefault.Allow,
        });
}
