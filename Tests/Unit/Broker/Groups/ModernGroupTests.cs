using System.Collections.Immutable;
using Broker.Core.Configs;
using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Broker.Core.Metadata;
using Broker.Core.Sharing;
using Protocol.Wire;

namespace Tests.Unit.Groups;

/// <summary>A consumer group (KIP-848) that reads the topic t, which has four partitions.</summary>
public class ModernGroupTests
{
    private readonly GroupWorld _world = new();

    public ModernGroupTests() => SetTopics(("t", 4));

    [Fact]
    public void A_member_gets_a_partition_only_after_its_owner_has_given_it_up()
    {
        var a = Join("a");
        var b = Join("b");
        Assert.Equal((4, 0), (a.Partitions!.Count, b.Partitions!.Count));

        var revoking = Beat("a", a.MemberEpoch);
        Assert.Equal((a.MemberEpoch, 2), (revoking.MemberEpoch, revoking.Partitions!.Count));
        Assert.Null(Beat("b", b.MemberEpoch, b.Partitions).Partitions);
        Assert.Equal(GroupState.Reconciling, Describe().State);

        Assert.Equal(b.MemberEpoch, Beat("a", a.MemberEpoch, revoking.Partitions).MemberEpoch);
        Assert.Equal(a.Partitions.Except(revoking.Partitions).ToHashSet(), [.. Beat("b", b.MemberEpoch).Partitions!]);
        Assert.Equal(GroupState.Stable, Describe().State);
    }

    [Fact]
    public void A_member_that_joins_within_the_assignment_interval_waits_for_its_end()
    {
        var a = Join("a");
        Send(Joining("b"));
        _world.Advance(TimeSpan.FromMilliseconds(999));
        Assert.Null(Beat("a", a.MemberEpoch, a.Partitions).Partitions);
        Assert.Equal(GroupState.Assigning, Describe().State);

        _world.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(2, Beat("a", a.MemberEpoch).Partitions!.Count);
    }

    [Fact]
    public void A_member_that_does_not_revoke_in_time_is_removed_although_it_sends_heartbeats()
    {
        var (a, b) = (Join("a"), Join("b"));
        Beat("a", a.MemberEpoch);
        _world.Advance(TimeSpan.FromSeconds(19));
        Beat("a", a.MemberEpoch, a.Partitions);
        _world.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ErrorCode.UnknownMemberId, Send(Heartbeat("a", a.MemberEpoch)).Error);
        Assert.Equal(4, Beat("b", b.MemberEpoch).Partitions!.Count);
    }

    [Fact]
    public void A_late_commit_counts_only_for_partitions_that_the_member_has_had_since_its_epoch()
    {
        var (a, b) = (Join("a"), Join("b"));
        var kept = Beat("a", a.MemberEpoch).Partitions!;
        Beat("a", a.MemberEpoch, kept);
        var moved = Beat("b", b.MemberEpoch).Partitions!;
        Assert.Equal(ErrorCode.None, _world.Commit(1, "a", a.MemberEpoch, partition: kept.First().Index).Error);
        Assert.Equal(ErrorCode.StaleMemberEpoch, _world.Commit(1, "a", a.MemberEpoch, partition: moved.First().Index).Error);
    }

    [Fact]
    public void A_member_that_is_still_revoking_cannot_commit_a_partition_that_has_a_new_owner()
    {
        var a = Join("a");
        Join("b");
        var kept = Beat("a", a.MemberEpoch).Partitions!;
        Join("c");
        Join("d");

        // It has given up two partitions, and must give up a third one. So it stays in its epoch.
        Assert.Equal(a.MemberEpoch, Beat("a", a.MemberEpoch, kept).MemberEpoch);
        var taken = Describe().Members.Where(static member => member.MemberId != "a").SelectMany(member => Beat(member.MemberId, member.Current.Epoch).Partitions ?? []).First();
        Assert.Equal(ErrorCode.StaleMemberEpoch, _world.Commit(1, "a", a.MemberEpoch, partition: taken.Index).Error);
    }

    [Fact]
    public void A_static_member_that_returns_has_its_partitions_without_a_rebalance()
    {
        var first = Join("a", "instance");
        Assert.Equal(ErrorCode.UnreleasedInstanceId, Send(Joining("b", "instance")).Error);
        Send(Heartbeat("a", -2) with { InstanceId = "instance" });
        var second = Join("b", "instance");
        Assert.Equal((first.MemberEpoch, 4), (second.MemberEpoch, second.Partitions!.Count));
        Assert.Equal(ErrorCode.FencedInstanceId, Send(Heartbeat("a", first.MemberEpoch) with { InstanceId = "instance" }).Error);
    }

    [Fact]
    public void A_crash_during_the_return_of_a_static_member_leaves_one_member_with_its_instance_id()
    {
        Join("a", "instance");
        Send(Heartbeat("a", -2) with { InstanceId = "instance" });
        var kept = _world.Log.Count + 1;
        Join("b", "instance");
        _world.Log.RemoveRange(kept, _world.Log.Count - kept);
        _world.Restart();
        SetTopics(("t", 4));
        Assert.Equal("b", Assert.Single(Describe().Members).MemberId);
        Assert.Equal(4, Join("b", "instance").Partitions!.Count);
    }

    [Fact]
    public void A_group_has_the_type_of_its_members_and_keeps_its_offsets()
    {
        var classic = _world.Join();
        _world.Sync(classic.MemberId, classic.Generation);
        _world.Commit(7, classic.MemberId, classic.Generation);
        Join("modern");
        Assert.Equal(2, Describe().Members.Count);
        Assert.Equal(ErrorCode.RebalanceInProgress, _world.Heartbeat(classic.MemberId, classic.Generation));

        Send(Heartbeat("modern", -1));
        Assert.Equal(classic.MemberId, _world.Join(classic.MemberId).Leader);
        Assert.Equal(ErrorCode.GroupIdNotFound, Send(new GroupInput.DescribeModern(0, GroupWorld.Group, GroupType.Consumer)).Error);
        Assert.Equal(7, _world.Fetch());
    }

    [Fact]
    public void A_downgraded_group_rebalances_although_its_coordinator_restarts()
    {
        Join("modern");
        var classic = _world.Join();
        _world.Sync(classic.MemberId, classic.Generation);
        Send(Heartbeat("modern", -1));
        _world.Restart();
        _world.Advance(TimeSpan.FromSeconds(9));
        _world.Heartbeat(classic.MemberId, classic.Generation);
        _world.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(ErrorCode.RebalanceInProgress, _world.Heartbeat(classic.MemberId, classic.Generation));
    }

    [Fact]
    public void A_regular_expression_follows_new_topics_and_partitions()
    {
        var joined = (GroupReply.Assigned)Send(Joining("a") with { Topics = [], Pattern = "t.*" });
        SetTopics(("t", 5), ("t2", 2), ("xt", 9));
        _world.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((4, 7), (joined.Partitions!.Count, Beat("a", joined.MemberEpoch).Partitions!.Count));
    }

    [Fact]
    public void An_invalid_expression_or_an_unknown_assignor_is_refused_with_its_reason()
    {
        var (pattern, assignor) = ((GroupReply.Denied)Send(Joining("a") with { Pattern = "(" }), (GroupReply.Denied)Send(Joining("a") with { Assignor = "sticky" }));
        Assert.Equal((ErrorCode.InvalidRegularExpression, ErrorCode.UnsupportedAssignor), (pattern.Error, assignor.Error));
        Assert.Contains("RE2", pattern.Message, StringComparison.Ordinal);
        Assert.Contains("uniform, range", assignor.Message, StringComparison.Ordinal);
        Assert.Empty(_world.Log);
    }

    [Fact]
    public void A_share_group_and_a_consumer_group_cannot_have_the_same_id()
    {
        Assert.Equal(4, ((GroupReply.Assigned)Send(Joining("worker") with { Type = GroupType.Share, Owned = null })).Partitions!.Count);
        Assert.Equal(ErrorCode.GroupIdNotFound, Send(Joining("a")).Error);
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _world.Join().Error);
        Assert.Equal(ErrorCode.GroupIdNotFound, _world.Commit(1).Error);
    }

    [Fact]
    public void The_heartbeat_interval_is_the_configured_one_during_a_rebalance()
    {
        Join("a");
        Assert.Equal(5000, Join("b").HeartbeatIntervalMs);
    }

    [Fact]
    public void An_assignment_is_repeated_until_the_member_confirms_it()
    {
        var a = Join("a");
        Assert.Equal(a.Partitions, Beat("a", a.MemberEpoch).Partitions);
        Assert.Null(Beat("a", a.MemberEpoch, a.Partitions).Partitions);
        Assert.Null(Beat("a", a.MemberEpoch).Partitions);

        Join("b");
        var kept = Beat("a", a.MemberEpoch).Partitions;
        Assert.Equal(kept, Beat("a", a.MemberEpoch, a.Partitions).Partitions);
        _world.Restart();
        SetTopics(("t", 4));
        Assert.Equal(kept, Beat("a", a.MemberEpoch).Partitions);
        Assert.Null(Beat("a", a.MemberEpoch, kept).Partitions);
    }

    [Fact]
    public void A_member_of_a_share_group_confirms_its_assignment_with_its_epoch()
    {
        var first = JoinShareGroup().MemberEpoch;
        SetTopics(("t", 5));
        _world.Advance(TimeSpan.FromSeconds(1));
        var lost = BeatWith(first);
        Assert.Equal(5, BeatWith(first).Partitions?.Count);
        Assert.Null(BeatWith(lost.MemberEpoch).Partitions);

        GroupReply.Assigned BeatWith(int epoch) => (GroupReply.Assigned)Send(Heartbeat("worker", epoch) with { Type = GroupType.Share });
    }

    [Fact]
    public void A_share_group_begins_an_added_partition_at_0_also_if_it_had_no_members_then()
    {
        JoinShareGroup();
        Assert.Equal(70, StartOffsetOf("t", 0, latest: 70));
        Send(Heartbeat("worker", -1) with { Type = GroupType.Share });
        _world.Restart();
        SetTopics(("t", 6), ("other", 6));
        Assert.Equal(0, StartOffsetOf("t", 5, latest: 70));
        Assert.Equal(0, StartOffsetOf("t", 4, latest: 70));
        Assert.Equal(70, StartOffsetOf("t", 3, latest: 70));
        Assert.Equal(70, StartOffsetOf("other", 5, latest: 70));
    }

    [Fact]
    public void Members_whose_sessions_end_are_counted_and_those_that_leave_are_not()
    {
        _world.Join(group: "classic");
        Join("crashes");
        Join("leaves");
        Send(Heartbeat("leaves", -1));
        _world.Advance(TimeSpan.FromMinutes(1));
        var listed = _world.ReplyTo<GroupReply.Listed>(_world.Send(static request => new GroupInput.List(request)))!;
        Assert.Equal([1, 1], listed.Groups.Select(static group => group.ExpiredMembers));
    }

    [Fact]
    public void The_matches_of_a_pattern_reach_only_members_with_the_same_scope()
    {
        foreach (var (member, scope) in ((string, string)[])[("a", "app"), ("b", "app"), ("c", "guest")])
        {
            Send(Joining(member) with { Pattern = "#[x]", PatternScope = scope });
        }

        Send(Joining("a") with { Pattern = "#[x]", PatternScope = "app", Topics = ["t", "secret"] });
        Assert.Equal([2, 2, 1], Describe().Members.Select(static member => member.Subscription.Topics.Count));
    }

    private GroupReply.Assigned JoinShareGroup() =>
        (GroupReply.Assigned)Send(Joining("worker") with { Type = GroupType.Share, Owned = null });

    /// <summary>Reads and then writes a partition's state, as its leader does.</summary>
    private long StartOffsetOf(string topic, int partition, long latest)
    {
        var read = Call(new(IsRead: true, latest, new(0, 0, []), WantsTurn: false));
        Call(new(IsRead: false, read.StartOffset, new(read.State!.Epoch, 1, []), WantsTurn: false));
        return read.StartOffset;

        ShareAnswer Call(ShareCall call) => _world.ReplyTo<GroupReply.Shared>(_world.Send(
            id => new GroupInput.AccessShareState(id, GroupWorld.Group, new(topic, GroupWorld.IdOf(topic)), partition, call)))!.Answer;
    }

    private static GroupInput.ModernHeartbeat Heartbeat(string member, int epoch) => new(0, GroupWorld.Group, GroupType.Consumer, member, epoch, "client", "/host");

    private static GroupInput.ModernHeartbeat Joining(string member, string? instance = null) =>
        Heartbeat(member, 0) with { InstanceId = instance, RebalanceTimeoutMs = 20_000, Topics = ["t"], Owned = new HashSet<PartitionId>() };

    private GroupReply Send(GroupInput.ModernHeartbeat input) => _world.ReplyTo<GroupReply>(_world.Send(request => input with { Request = request }))!;

    private GroupReply Send(GroupInput.DescribeModern input) => _world.ReplyTo<GroupReply>(_world.Send(request => input with { Request = request }))!;

    /// <summary>Joins late enough to get an assignment of its own.</summary>
    private GroupReply.Assigned Join(string member, string? instance = null)
    {
        _world.Advance(TimeSpan.FromSeconds(1));
        return Assert.IsType<GroupReply.Assigned>(Send(Joining(member, instance)));
    }

    private GroupReply.Assigned Beat(string member, int epoch, IEnumerable<PartitionId>? owned = null) =>
        Assert.IsType<GroupReply.Assigned>(Send(Heartbeat(member, epoch) with { Owned = owned?.ToHashSet() }));

    private GroupReply.DescribedModern Describe() => Assert.IsType<GroupReply.DescribedModern>(Send(new GroupInput.DescribeModern(0, GroupWorld.Group, GroupType.Consumer)));

    private void SetTopics(params (string Name, int Partitions)[] topics)
    {
        var images = topics.Select(static topic => new TopicImage(GroupWorld.IdOf(topic.Name), topic.Name, topic.Partitions, ImmutableSortedDictionary<string, string>.Empty));
        var cluster = images.Aggregate(ClusterImage.Empty, static (image, topic) => image with { Topics = image.Topics.Add(topic.Name, topic), TopicsById = image.TopicsById.Add(topic.Id, topic) });
        _world.Step(new GroupInput.ClusterChanged(new(cluster, StaticBrokerConfigs.Default)));
    }
}
