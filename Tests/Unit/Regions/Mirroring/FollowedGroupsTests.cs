using System.Collections.Concurrent;
using System.Collections.Immutable;
using Broker.Core.Groups;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Position = Protocol.Wire.Messages.OffsetFetchResponse.OffsetFetchResponseGroup.OffsetFetchResponseTopics.OffsetFetchResponsePartitions;

namespace Tests.Unit.Mirroring;

/// <summary>Consumer groups of two regions with real brokers.</summary>
public sealed class FollowedGroupsTests
{
    // The default of offsets.topic.num.partitions.
    private const int OffsetsPartitions = 50;

    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();

    [Fact]
    public async Task A_deleted_group_stays_deleted_after_a_restart_and_groups_of_a_topic_that_is_shared_later_are_copied()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var eu = await TestRegion.StartAsync("eu", _view, _links);
        await using var us = await TestRegion.StartAsync("us", _view, _links);
        await CommitAsync(eu, "demo.deleted", "demo.first");
        await CommitAsync(eu, "demo.early", "demo.second");
        Share("first");
        await UntilAsync(us, "demo.deleted", _ => true, limit.Token);
        var deleted = await us.AskAsync<DeleteGroupsRequest, DeleteGroupsResponse>(new() { GroupsNames = ["demo.deleted"] });
        Assert.Equal(0, deleted.Results[0].ErrorCode);

        // The mirror has saved that it read the group's only commit.
        var partition = GroupPartition.Of("demo.deleted", OffsetsPartitions);
        await UntilAsync(us, InternalGroups.FollowerOf("eu"), saved => saved.PartitionIndex == partition && saved.CommittedOffset > 0, limit.Token);
        await us.Mirror.StopAsync();
        await us.StartMirrorAsync();
        Share("second");
        await UntilAsync(us, "demo.early", _ => true, limit.Token);
        var listed = await us.AskAsync<ListGroupsRequest, ListGroupsResponse>(new());
        Assert.Equal("demo.early", Assert.Single(listed.Groups).GroupId);
    }

    [Fact]
    public async Task A_deleted_group_whose_commit_is_beyond_the_end_of_the_mirror_stays_deleted()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var eu = await TestRegion.StartAsync("eu", _view, _links);
        await using var us = await TestRegion.StartAsync("us", _view, _links);
        await CommitAsync(eu, "demo.deleted", "demo.first", offset: 5);
        Share("first");
        await UntilAsync(us, "demo.deleted", stored => stored.CommittedOffset == 0, limit.Token);
        var deleted = await us.AskAsync<DeleteGroupsRequest, DeleteGroupsResponse>(new() { GroupsNames = ["demo.deleted"] });
        Assert.Equal(0, deleted.Results[0].ErrorCode);

        // With each new commit, the mirror also sends the commits again whose offsets are beyond the end of its log.
        foreach (var name in (string[])["second", "third"])
        {
            await CommitAsync(eu, $"demo.{name}", $"demo.{name}");
            Share(name);
            await UntilAsync(us, $"demo.{name}", _ => true, limit.Token);
        }

        var listed = await us.AskAsync<ListGroupsRequest, ListGroupsResponse>(new());
        Assert.DoesNotContain(listed.Groups, group => group.GroupId == "demo.deleted");
    }

    [Fact]
    public async Task A_commit_that_a_group_with_members_refuses_is_stored_when_they_have_left()
    {
        const string Group = "demo.moving";
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var eu = await TestRegion.StartAsync("eu", _view, _links);
        await using var us = await TestRegion.StartAsync("us", _view, _links);
        await CommitAsync(eu, "demo.other", "demo.first");
        Share("first");
        await UntilAsync(us, "demo.other", _ => true, limit.Token);
        var joined = await us.AskAsync<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>(new()
        {
            GroupId = Group, MemberId = "member", RebalanceTimeoutMs = 60_000, SubscribedTopicNames = ["demo.first"], TopicPartitions = [],
        });
        Assert.Equal(0, joined.ErrorCode);

        // The link has offered the first commit when the second one has arrived.
        var id = await eu.TopicIdAsync("demo.first");
        foreach (var group in (string[])[Group, "demo.later"])
        {
            await eu.AskAsync<OffsetCommitRequest, OffsetCommitResponse>(
                new() { GroupId = group, Topics = [new() { TopicId = id, Partitions = [new()] }] });
        }

        await UntilAsync(us, "demo.later", _ => true, limit.Token);
        await us.AskAsync<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>(
            new() { GroupId = Group, MemberId = "member", MemberEpoch = -1 });
        await UntilAsync(us, Group, _ => true, limit.Token);
    }

    private void Share(string name)
    {
        var topic = new FederatedTopic(new TenantId("demo"), name, 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, topic) });
    }

    /// <summary>Creates the topic, and commits an offset for it.</summary>
    private static async Task CommitAsync(TestRegion region, string group, string topic, long offset = 0)
    {
        await region.CreateTopicAsync(topic, 1);
        var id = await region.TopicIdAsync(topic);
        var committed = await region.AskAsync<OffsetCommitRequest, OffsetCommitResponse>(
            new() { GroupId = group, Topics = [new() { TopicId = id, Partitions = [new() { CommittedOffset = offset }] }] });
        Assert.Equal(0, committed.Topics[0].Partitions[0].ErrorCode);
    }

    /// <summary>Waits until the group has a committed offset in the region that the predicate accepts.</summary>
    private static async Task UntilAsync(TestRegion region, string group, Predicate<Position> isWanted, CancellationToken limit)
    {
        while (true)
        {
            var answer = await region.AskAsync<OffsetFetchRequest, OffsetFetchResponse>(new() { Groups = [new() { GroupId = group, Topics = null }] });
            if (answer.Groups[0].Topics.Exists(topic => topic.Partitions.Exists(isWanted)))
            {
                return;
            }

            Assert.False(limit.IsCancellationRequested, $"{group} has no such offset in {region.Id}");
            await Task.Delay(20, CancellationToken.None);
        }
    }
}
