using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Tests.Unit.Gateway.SharingTenants;

namespace Tests.Unit.Gateway;

/// <summary>The reader's groups of all three kinds.</summary>
public sealed partial class AttachedTopicTests
{
    private const string Group = "g";
    private const string Member = "AAAAAAAAAAAAAAAAAAAAAQ";

    [Fact]
    public async Task A_group_keeps_only_its_other_offsets_after_a_revocation()
    {
        var (shared, own) = (await _tenants.AttachAsync(), (await Reader.FindAsync("own")).TopicId);
        await Reader.CallAsync<OffsetCommitResponse>(9, new OffsetCommitRequest
        {
            GroupId = Group, Topics = [new() { Name = Alias, Partitions = [new()] }, new() { Name = "own", Partitions = [new()] }],
        });
        await AssertOffsetsAsync(["own", Alias], [own, shared]);
        Assert.Empty((await Owner.CallAsync<ListGroupsResponse>(4, new ListGroupsRequest())).Groups);

        _tenants.Revoke();
        await AssertOffsetsAsync(["own"], [own]);

        async Task AssertOffsetsAsync(string[] names, Guid[] ids)
        {
            var all = new OffsetFetchRequest { Groups = [new() { GroupId = Group, Topics = null }] };
            var byName = await Reader.CallAsync<OffsetFetchResponse>(9, all);
            var byId = await Reader.CallAsync<OffsetFetchResponse>(10, all);
            Assert.Equal(names, byName.Groups[0].Topics.Select(static topic => topic.Name).Order());
            Assert.Equal(ids.Order(), byId.Groups[0].Topics.Select(static topic => topic.TopicId).Order());
        }
    }

    [Fact]
    public async Task A_consumer_waits_for_its_offset_while_the_cluster_has_another_topic_with_the_name()
    {
        _tenants.Offer(Guid.NewGuid(), "secret");
        await _tenants.AttachAsync("secret");
        var request = new OffsetFetchRequest { GroupId = Group, Topics = [new() { Name = Alias, PartitionIndexes = [0] }] };
        var topic = Assert.Single((await Reader.CallAsync<OffsetFetchResponse>(7, request)).Topics);
        Assert.Equal((Alias, ErrorCode.UnstableOffsetCommit), (topic.Name, (ErrorCode)topic.Partitions[0].ErrorCode));

        var start = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = Alias, Partitions = [new() { Timestamp = -2 }] }] };
        var listed = await Reader.CallAsync<ListOffsetsResponse>(7, start);
        Assert.Equal(ErrorCode.LeaderNotAvailable, (ErrorCode)listed.Topics[0].Partitions[0].ErrorCode);
    }

    [Fact]
    public async Task A_classic_member_keeps_only_its_other_partitions_after_a_revocation()
    {
        await _tenants.AttachAsync();
        byte[] subscription = [0, 0, .. WireTypes.Bytes(new ConsumerProtocolSubscription { Topics = [Alias, "own"] }, 0)];
        var joined = await Reader.CallAsync<JoinGroupResponse>(3, new JoinGroupRequest
        {
            GroupId = Group, ProtocolType = "consumer", SessionTimeoutMs = 60_000, RebalanceTimeoutMs = 60_000,
            Protocols = [new() { Name = "range", Metadata = subscription }],
        });
        Assert.Equal(subscription, joined.Members[0].Metadata.ToArray());
        var sync = new SyncGroupRequest { GroupId = Group, GenerationId = joined.GenerationId, MemberId = joined.MemberId };
        sync.Assignments = [new() { MemberId = joined.MemberId, Assignment = Assign(Alias, "own") }];
        Assert.Equal(Assign(Alias, "own"), (await Reader.CallAsync<SyncGroupResponse>(3, sync)).Assignment.ToArray());

        _tenants.Revoke();
        var described = await Reader.CallAsync<DescribeGroupsResponse>(5, new DescribeGroupsRequest { Groups = [Group] });
        Assert.Equal(Assign("own"), described.Groups[0].Members[0].MemberAssignment.ToArray());

        static byte[] Assign(params string[] topics)
        {
            var assignment = new ConsumerProtocolAssignment();
            Array.ForEach(topics, topic => assignment.AssignedPartitions.Add(new() { Topic = topic, Partitions = [0] }));
            return [0, 0, .. WireTypes.Bytes(assignment, 0)];
        }
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData(null, true)]
    [InlineData(".*", false)]
    public async Task A_running_consumer_gets_and_loses_the_topic_without_joining_again(string? pattern, bool reconnects)
    {
        var own = (await Reader.FindAsync("own")).TopicId;
        var beat = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group, MemberId = Member, RebalanceTimeoutMs = 60_000, TopicPartitions = [],
            SubscribedTopicNames = pattern is null ? [Alias, "own"] : [], SubscribedTopicRegex = pattern,
        };
        await UntilAssignedAsync(own);
        await (reconnects ? Reader.DisconnectAsync() : Task.CompletedTask);
        await UntilAssignedAsync(own, await _tenants.AttachAsync());

        _tenants.Revoke();
        var group = await Reader.CallAsync<ConsumerGroupDescribeResponse>(0, new ConsumerGroupDescribeRequest { GroupIds = [Group] });
        Assert.Equal(own, Assert.Single(group.Groups[0].Members[0].Assignment.TopicPartitions).TopicId);
        await UntilAssignedAsync(own);

        // No assignment may have another id, not even for a moment.
        Task UntilAssignedAsync(params Guid[] topics) => Wait.UntilAsync(async () =>
        {
            var answer = await Reader.CallAsync<ConsumerGroupHeartbeatResponse>(1, beat);
            Assert.Equal(0, answer.ErrorCode);
            (beat.MemberEpoch, beat.SubscribedTopicNames, beat.SubscribedTopicRegex) = (answer.MemberEpoch, null, null);
            beat.TopicPartitions = answer.Assignment?.TopicPartitions.ConvertAll(
                static topic => new ConsumerGroupHeartbeatRequest.OwnedTopic { TopicId = topic.TopicId, Partitions = topic.Partitions });
            Assert.All(beat.TopicPartitions ?? [], topic => Assert.Contains(topic.TopicId, topics));
            return beat.TopicPartitions?.Count == topics.Length;
        });
    }

    [Fact]
    public async Task A_member_that_is_still_subscribed_never_gets_the_id_of_a_topic_that_is_not_attached()
    {
        await _tenants.AttachAsync();
        var beat = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group, MemberId = Member, RebalanceTimeoutMs = 60_000, TopicPartitions = [], SubscribedTopicNames = [Alias],
        };
        ConsumerGroupHeartbeatResponse answer = new();
        await Wait.UntilAsync(async () => (await BeatAsync()).Assignment?.TopicPartitions.Count == 1);

        // The new connection does not know the subscription, and the new partition causes a new assignment.
        await Reader.DisconnectAsync();
        _tenants.Ledger.Do(new FederationCommand.DetachTopic(Reader.Name, Alias));
        var grow = new CreatePartitionsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "orders", Count = 2, Assignments = null }] };
        await Owner.CallAsync<CreatePartitionsResponse>(3, grow);
        await Wait.UntilAsync(async () => (await BeatAsync()).Assignment is not null);
        Assert.Empty(answer.Assignment!.TopicPartitions);

        await _tenants.AttachAsync();
        Assert.Equal(ErrorCode.FencedMemberEpoch, (ErrorCode)(await BeatAsync()).ErrorCode);

        async Task<ConsumerGroupHeartbeatResponse> BeatAsync()
        {
            answer = await Reader.CallAsync<ConsumerGroupHeartbeatResponse>(1, beat);
            beat = new() { GroupId = Group, MemberId = Member, MemberEpoch = answer.MemberEpoch };
            return answer;
        }
    }

    [Fact]
    public async Task A_share_group_parks_records_under_the_alias_and_its_session_loses_a_revoked_topic()
    {
        const sbyte reject = 3;
        var id = await _tenants.AttachAsync();
        await Reader.CreateAsync("dlq.g", DeadLetter.EnableSetting);
        var settings = new IncrementalAlterConfigsRequest.AlterConfigsResource { ResourceType = ResourceTypes.Group, ResourceName = Group };
        settings.Configs = [new() { Name = DeadLetter.TopicSetting, Value = "dlq.g" }];
        var alter = new IncrementalAlterConfigsRequest { Resources = [settings] };
        Assert.Null((await Reader.CallAsync<IncrementalAlterConfigsResponse>(1, alter)).Responses[0].ErrorMessage);

        // All brokers know the setting when they have a later topic.
        await Reader.CreateAsync("later");
        var join = new ShareGroupHeartbeatRequest { GroupId = Group, MemberId = Member, SubscribedTopicNames = [Alias] };
        await Wait.UntilAsync(async () =>
            (await Reader.CallAsync<ShareGroupHeartbeatResponse>(1, join)).Assignment?.TopicPartitions is [var one] && one.TopicId == id);
        var fetch = new ShareFetchRequest { GroupId = Group, MemberId = Member, MaxRecords = 1, MaxWaitMs = 100, ShareSessionEpoch = -1 };
        fetch.Topics = [new() { TopicId = id, Partitions = [new()] }];
        long? offset = null;
        await Wait.UntilAsync(async () => (offset = (await FetchAsync())?.AcquiredRecords.FirstOrDefault()?.FirstOffset) is not null);
        fetch.Topics[0].Partitions[0].AcknowledgementBatches =
            [new() { FirstOffset = offset!.Value, LastOffset = offset.Value, AcknowledgeTypes = [reject] }];
        Assert.Equal(0, (await FetchAsync())!.AcknowledgeErrorCode);
        await Wait.UntilAsync(async () =>
            Encoding.Latin1.GetString((await Reader.ReadAsync("dlq.g")).Records.Memory.Span).Contains(Alias, StringComparison.Ordinal));

        _tenants.Revoke();
        fetch.Topics = [];
        await Wait.UntilAsync(async () => (await FetchAsync())?.ErrorCode == (short)ErrorCode.UnknownTopicId);
        var group = await Reader.CallAsync<ShareGroupDescribeResponse>(1, new ShareGroupDescribeRequest { GroupIds = [Group] });
        Assert.Empty(group.Groups[0].Members[0].Assignment.TopicPartitions);
        var all = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = Group, Topics = null }] };
        Assert.Empty((await Reader.CallAsync<DescribeShareGroupOffsetsResponse>(0, all)).Groups[0].Topics);

        async Task<ShareFetchResponse.PartitionData?> FetchAsync()
        {
            await Owner.WriteAsync("orders");
            fetch.ShareSessionEpoch++;
            var answer = await Reader.CallAsync<ShareFetchResponse>(1, fetch);
            Assert.All(answer.Responses, topic => Assert.Equal(id, topic.TopicId));
            return answer.Responses.FirstOrDefault()?.Partitions[0];
        }
    }
}
