using System.Buffers.Binary;
using Broker.Core.Groups;
using Federation.Core.Groups;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Groups;

namespace Tests.Unit.Mirroring;

/// <summary>Offsets that a group committed in another region.</summary>
public class ImportedOffsetsTests
{
    private readonly GroupWorld _world = new();

    [Fact]
    public void A_commit_of_unknown_age_replaces_only_a_lower_offset_from_before_it_was_seen()
    {
        Import(10, committedMs: 100);
        Import(9, committedMs: -200);
        Import(11, committedMs: -99);
        Assert.Equal(10, _world.Fetch());
        Import(11, committedMs: -200);
        Assert.Equal(11, _world.Fetch());
        Assert.Equal(200, _world.Machine.Ledger.FindOffset(GroupWorld.Group, "t", 0)!.CommitTimestampMs);
    }

    [Fact]
    public void A_group_that_comes_from_another_region_does_not_wait_for_further_members()
    {
        var world = new GroupWorld(new GroupSettings { InitialRebalanceDelay = TimeSpan.FromSeconds(3) });
        var position = new OffsetToCommit("t", GroupWorld.IdOf("t"), 0, 10, -1, null);
        world.Send(request => new GroupInput.ImportOffsets(request, GroupWorld.Group, [new(position, 100)]));

        var joined = world.ReplyTo<GroupReply.Joined>(world.BeginJoin());

        Assert.NotNull(joined);
        world.Leave(new LeavingMember(joined.MemberId, null));
        Assert.True(world.IsWaiting(world.BeginJoin()));
    }

    [Fact]
    public void The_latest_commit_counts_wherever_it_was_made()
    {
        Assert.Equal(ErrorCode.None, Import(10, committedMs: 100));
        Assert.Equal(10, _world.Fetch());
        Import(7, committedMs: 99);
        Assert.Equal(10, _world.Fetch());
        Import(7, committedMs: 101);
        Assert.Equal(7, _world.Fetch());

        // The same commit is imported again with a higher offset, after the mirror's log has grown.
        Import(9, committedMs: 101);
        Assert.Equal(9, _world.Fetch());
        Import(8, committedMs: 101);
        Assert.Equal(9, _world.Fetch());

        _world.Commit(3);
        Import(50, committedMs: 102);
        Assert.Equal(3, _world.Fetch());
    }

    /// <summary>The former home's commit comes back through Apache Kafka, so it has no fencing epoch.</summary>
    [Fact]
    public void The_commits_of_a_bundles_new_home_are_later_than_that_of_the_commit_log()
    {
        var aheadMs = _world.Now.WallMs + 3_600_000;
        var logged = new ImportedOffset(new OffsetToCommit("t", GroupWorld.IdOf("t"), 0, 10, -1, null), -aheadMs);
        _world.Send(r => new GroupInput.ImportOffsets(r, GroupWorld.Group, [logged]) { Replaces = true });
        _world.Commit(20);
        Import(10, aheadMs);
        Assert.Equal(20, _world.Fetch());
    }

    [Fact]
    public void A_commit_replaces_one_that_was_made_while_the_other_regions_clock_was_ahead()
    {
        var ahead = _world.Now.WallMs + 3_600_000;
        Import(10, ahead);
        _world.Commit(20);
        Import(10, ahead);
        Assert.Equal(20, _world.Fetch());

        // The other region receives this timestamp, and replaces its own offset, too.
        Assert.Equal(ahead + 1, _world.Machine.Ledger.FindOffset(GroupWorld.Group, "t", 0)!.CommitTimestampMs);
        Import(30, ahead + 2);
        Assert.Equal(30, _world.Fetch());
    }

    [Fact]
    public void A_deleted_group_does_not_return_when_the_log_reaches_its_commit()
    {
        Import(7, committedMs: 100);
        Assert.Equal(ErrorCode.None, Import(9, committedMs: 100, isStored: true));
        Assert.Equal(9, _world.Fetch());
        _world.Send(request => new GroupInput.DeleteGroup(request, GroupWorld.Group));
        Assert.Equal(ErrorCode.GroupIdNotFound, Import(12, committedMs: 100, isStored: true));
        Assert.Null(_world.Fetch());
        Assert.Equal(GroupState.Dead, _world.State);

        // The group commits again in the other region.
        Assert.Equal(ErrorCode.None, Import(13, committedMs: 101));
        Assert.Equal(13, _world.Fetch());
    }

    [Fact]
    public void A_group_with_members_keeps_its_own_offsets()
    {
        var member = _world.JoinAlone();
        _world.Commit(5, member, 1);
        Assert.Equal(ErrorCode.NonEmptyGroup, Import(9, committedMs: long.MaxValue));
        Assert.Equal(5, _world.Fetch());
    }

    [Fact]
    public void A_refused_commit_does_not_replace_later_ones_although_its_clock_was_ahead()
    {
        var (member, aheadMs) = (_world.JoinAlone(), _world.Now.WallMs + 3_600_000);
        _world.Commit(5, member, 1);
        Assert.Equal(ErrorCode.NonEmptyGroup, Import(4, aheadMs));
        _world.Commit(9, member, 1);
        _world.Advance(TimeSpan.FromMinutes(10));
        Assert.Equal(ErrorCode.None, Import(4, aheadMs));
        Assert.Equal(9, _world.Fetch());
    }

    [Fact]
    public void Offsets_do_not_expire_while_the_group_has_members_in_another_region()
    {
        Import(10, _world.Now.WallMs);
        for (var day = 0; day < 10; day++)
        {
            _world.Advance(TimeSpan.FromDays(1));
            Assert.Equal(ErrorCode.None, ReportMembers());
        }

        _world.Restart();
        _world.Advance(TimeSpan.FromDays(6));
        Assert.Equal(10, _world.Fetch());
        _world.Advance(TimeSpan.FromDays(2));
        Assert.Null(_world.Fetch());
        ReportMembers();
        Assert.Equal(GroupState.Dead, _world.State);
    }

    [Fact]
    public void An_import_restarts_the_retention_of_a_group_that_had_members_here()
    {
        _world.Leave(new LeavingMember(_world.JoinAlone(), null));
        _world.Commit(5);
        _world.Advance(TimeSpan.FromDays(6));
        Import(9, _world.Now.WallMs);
        _world.Advance(TimeSpan.FromDays(6));
        Assert.Equal(9, _world.Fetch());
    }

    [Fact]
    public void Commits_wait_until_they_are_taken_and_only_the_latest_of_a_partition_does()
    {
        var pending = new PendingCommits();
        foreach (var (offset, at) in new[] { (5L, 1L), (9L, 3L), (7L, 2L) })
        {
            pending.Add(new GroupCommit("g", "t", 0, offset, -1, "", at));
        }

        pending.Add(new GroupCommit("h", "t", 0, 1, -1, "", 1));
        Assert.Equal(2, pending.Count);
        var taken = pending.Take(1);
        Assert.Equal(9, Assert.Single(Assert.Single(taken)).Offset);
        Assert.Equal(1, pending.Count);
    }

    /// <summary>A region that returns after a failover removes the records that the new home lacks. Other records have their offsets now.</summary>
    [Fact]
    public void A_group_that_has_read_removed_records_continues_with_those_that_replace_them()
    {
        Import(120, committedMs: 1000);
        _world.Commit(50, group: "behind");
        var ends = new Dictionary<int, long> { [0] = 100 };
        var lowered = _world.Send(request => new GroupInput.LowerOffsets(request, new TopicKey("t", GroupWorld.IdOf("t")), ends));
        Assert.Equal(ErrorCode.None, _world.ReplyTo<GroupReply.Plain>(lowered)!.Error);
        Assert.Equal((100L, 50L), (_world.Fetch(), _world.Fetch(group: "behind")));

        // Another region still has the old offset. Then the group commits there.
        Import(120, committedMs: 1000);
        Assert.Equal(100, _world.Fetch());
        Import(130, committedMs: 2000);
        Assert.Equal(130, _world.Fetch());
    }

    [Fact]
    public void Pending_commits_are_limited_to_the_records_that_both_regions_have()
    {
        var pending = new PendingCommits();
        pending.Add(new GroupCommit("g", "t", 0, 120, 7, "", 1));
        pending.Add(new GroupCommit("g", "u", 0, 120, 7, "", 1));
        pending.Limit(commit => commit.Topic == "t" ? 100 : long.MaxValue);
        Assert.Equal([("t", 100L, -1), ("u", 120L, 7)], pending.Take(10).SelectMany(group => group).Select(commit => (commit.Topic, commit.Offset, commit.LeaderEpoch)).Order());
    }

    [Fact]
    public void A_commit_is_only_for_the_topic_that_had_its_name_then()
    {
        var (deleted, created) = (Guid.NewGuid(), Guid.NewGuid());
        var commit = new GroupCommit("g", "t", 0, 30, -1, "", 1) { TopicId = deleted };
        Assert.Equal((true, false, true), (commit.MayBeFor(deleted), commit.MayBeFor(created), commit.MayBeFor(null)));

        var pending = new PendingCommits();
        pending.Add(commit);
        pending.Add(commit with { Group = "new", TopicId = created });
        pending.RemoveForOtherTopics(_ => created, TimeSpan.FromMinutes(1), commit.ReceivedAt);
        Assert.Equal(2, pending.Count);
        pending.RemoveForOtherTopics(_ => created, TimeSpan.FromMinutes(1), commit.ReceivedAt + TimeSpan.FromMinutes(1));
        Assert.Equal("new", Assert.Single(pending.Take(10)).Key);
    }

    /// <summary>Without topic ids, only the tombstone shows that the topic was deleted.</summary>
    [Fact]
    public void A_commit_that_a_tombstone_follows_is_not_sent()
    {
        var commit = new GroupCommit("g", "t", 0, 30, -1, "", 1);
        var (removal, later) = (commit with { IsRemoval = true }, commit with { Offset = 2 });
        Assert.Empty(GroupCommit.Remaining([commit, removal]));
        Assert.Equal([later, commit with { Partition = 1 }], GroupCommit.Remaining([commit, commit with { Partition = 1 }, removal, later]));
    }

    [Fact]
    public void Commits_that_cannot_be_imported_now_stay_pending()
    {
        var pending = new PendingCommits();
        pending.Add(new GroupCommit("g", "t", 0, 120, 7, "", 1));
        pending.Add(new GroupCommit("g", "u", 0, 120, 7, "", 1));
        Assert.Equal("u", Assert.Single(Assert.Single(pending.Take(10, commit => commit.Topic != "t"))).Topic);
        Assert.Empty(pending.Take(10, commit => commit.Topic != "t"));
        Assert.Equal("t", Assert.Single(Assert.Single(pending.Take(10))).Topic);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_commit_is_read_in_every_format_of_kafka(short version)
    {
        var key = Encode(1, 0, new OffsetCommitKey { Group = "g", Topic = "t", Partition = 3 });
        var value = Encode(version, version, new OffsetCommitValue { Offset = 42, Metadata = "m", CommitTimestamp = 1000 });
        Assert.Equal(new GroupCommit("g", "t", 3, 42, -1, "m", 1000), GroupCommit.Read(key, value));
        Assert.Null(GroupCommit.Read(key, null));
        Assert.Null(GroupCommit.Read(Encode(2, 0, new OffsetCommitKey()), value));
        Assert.Null(GroupCommit.Read(key, Encode(99, 0, new OffsetCommitKey())));
        Assert.Throws<WireFormatException>(() => GroupCommit.Read(key, value.AsMemory(0, value.Length - 1)));
    }

    private static byte[] Encode<T>(short type, short version, T message)
        where T : IWireMessage<T>, new()
    {
        using var writer = new FrameWriter();
        message.Write(writer, version);
        var bytes = new byte[2 + writer.TotalBytes];
        BinaryPrimitives.WriteInt16BigEndian(bytes, type);
        writer.Buffer.Span.CopyTo(bytes.AsSpan(2));
        return bytes;
    }

    private ErrorCode ReportMembers() => _world.ReplyTo<GroupReply.Offsets>(_world.Send(request => new GroupInput.ImportOffsets(request, GroupWorld.Group, [])))!.Error;

    private ErrorCode Import(long offset, long committedMs, bool isStored = false)
    {
        var position = new OffsetToCommit("t", GroupWorld.IdOf("t"), 0, offset, -1, null);
        var reply = _world.ReplyTo<GroupReply.Offsets>(
            _world.Send(request => new GroupInput.ImportOffsets(request, GroupWorld.Group, [new(position, committedMs, isStored)])))!;
        return reply.Error == ErrorCode.None ? reply.Partitions[0] : reply.Error;
    }
}
