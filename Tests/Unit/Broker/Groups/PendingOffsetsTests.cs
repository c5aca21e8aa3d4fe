using Broker.Core.Coordinators;
using Broker.Core.Groups;
using CsCheck;
using Kernel;
using Protocol.Wire;

namespace Tests.Unit.Groups;

public class PendingOffsetsTests
{
    private const long A = 100;
    private const long B = 200;

    private readonly GroupWorld _world = new();

    [Theory]
    [InlineData(true, 7)]
    [InlineData(false, 5)]
    public void An_offset_is_unstable_until_its_marker_and_counts_after_a_commit_also_over_restarts(bool isCommit, long after)
    {
        _world.Commit(5);
        Assert.Equal([ErrorCode.None], _world.CommitInTransaction(A, 7).Partitions);
        _world.Restart();
        Assert.Equal((5L, true, false), (_world.Fetch(), _world.IsUnstable(), _world.IsUnstable("other")));
        _world.EndTransaction(A, isCommit);
        Assert.Equal((after, false), (_world.Fetch(), _world.IsUnstable()));
        _world.Restart();
        Assert.Equal((after, false), (_world.Fetch(), _world.IsUnstable()));
    }

    [Fact]
    public void Neither_the_marker_nor_a_fetch_is_answered_before_the_marker_is_committed()
    {
        _world.CommitInTransaction(A, 7);
        _world.IsCommitting = false;
        var marker = _world.EndTransaction(A, isCommit: true);
        var fetch = _world.Send(r => new GroupInput.FetchOffsets(r, GroupWorld.Group, null));
        Assert.True(_world.IsWaiting(marker) && _world.IsWaiting(fetch));
        _world.CommitAll();
        Assert.Equal(ErrorCode.None, _world.ReplyTo<GroupReply.Plain>(marker)!.Error);
        Assert.Equal(7, Assert.Single(_world.ReplyTo<GroupReply.Fetched>(fetch)!.Found).Value!.Offset);
    }

    /// <summary>Compaction keeps the last record that is not aborted, so that one has to count.</summary>
    [Fact]
    public void The_last_record_that_is_committed_counts_in_any_order_of_commits_deletions_and_markers()
        => Gen.Select(Gen.Int[0, 4], Gen.Long[1, 3]).List[0, 30].Sample(steps =>
        {
            var world = new GroupWorld();
            var records = new List<(long? Offset, long? Open)>();
            var offset = 0L;
            foreach (var (kind, producer) in steps)
            {
                switch (kind)
                {
                    case 0:
                        world.Commit(++offset);
                        records.Add((offset, null));
                        break;
                    case 1:
                        world.CommitInTransaction(producer, ++offset);
                        records.Add((offset, producer));
                        break;
                    case 2:
                        world.DeleteOffsets("t");
                        records.Clear();
                        break;
                    default:
                        world.EndTransaction(producer, isCommit: kind == 3);
                        records = [.. records.Where(r => r.Open != producer || kind == 3).Select(r => (r.Offset, r.Open == producer ? null : r.Open))];
                        break;
                }

                Assert.Equal((records.LastOrDefault(r => r.Open is null).Offset, records.Exists(r => r.Open is not null)), (world.Fetch(), world.IsUnstable()));
            }

            var before = (world.Fetch(), world.IsUnstable());
            world.Restart();
            Assert.Equal(before, (world.Fetch(), world.IsUnstable()));
        });

    [Fact]
    public void A_producer_that_names_a_member_is_fenced_with_it_and_one_that_names_none_is_not()
    {
        Assert.Equal(ErrorCode.GroupIdNotFound, _world.CommitInTransaction(A, 1, "member", generation: 1).Error);
        var joined = _world.Join();
        Assert.Equal(GroupState.CompletingRebalance, _world.State);
        Assert.Equal(ErrorCode.UnknownMemberId, _world.CommitInTransaction(A, 1, "other", joined.Generation).Error);
        Assert.Equal(ErrorCode.IllegalGeneration, _world.CommitInTransaction(A, 1, joined.MemberId, joined.Generation - 1).Error);
        Assert.False(_world.IsUnstable());
        Assert.Equal(ErrorCode.None, _world.CommitInTransaction(A, 1, joined.MemberId, joined.Generation).Error);
        Assert.Equal(ErrorCode.None, _world.CommitInTransaction(B, 2).Error);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_marker_does_not_bring_back_the_offsets_of_a_deleted_group_or_topic(bool deletesGroup)
    {
        _world.CommitInTransaction(A, 7);
        if (deletesGroup)
        {
            Assert.Equal(ErrorCode.None, _world.Delete());
        }
        else
        {
            _world.Step(new GroupInput.RemoveTopics([new TopicKey("t", GroupWorld.IdOf("t"))]));
        }

        _world.EndTransaction(A, isCommit: true);
        Assert.Null(_world.Fetch());
        _world.Restart();
        Assert.Equal(GroupState.Dead, _world.State);
    }

    [Fact]
    public void Removing_a_deleted_topic_keeps_the_pending_offset_of_a_new_one_with_its_name()
    {
        _world.Commit(5);
        _world.CommitInTransaction(A, 7, topicId: GroupWorld.IdOf("new"));
        _world.Step(new GroupInput.RemoveTopics([new TopicKey("t", GroupWorld.IdOf("t"))]));
        _world.EndTransaction(A, isCommit: true);
        Assert.Equal(7, _world.Fetch());
    }

    [Fact]
    public void Offsets_and_groups_do_not_expire_while_offsets_are_pending()
    {
        _world.Commit(5);
        _world.Commit(6, topic: "other");
        _world.CommitInTransaction(A, 7);
        _world.Advance(2 * _world.Settings.OffsetsRetention);
        Assert.Equal((5L, null), (_world.Fetch(), _world.Fetch("other")));

        _world.DeleteOffsets("t");
        _world.CommitInTransaction(A, 8);
        _world.Advance(2 * _world.Settings.OffsetsRetentionCheckInterval);
        _world.EndTransaction(A, isCommit: true);
        Assert.Equal(8, _world.Fetch());
    }

    [Theory]
    [InlineData(5, 20, true, 10)]
    [InlineData(15, 20, true, 10)]
    [InlineData(15, 8, true, 8)]
    [InlineData(15, 8, false, 10)]
    [InlineData(5, 20, false, 5)]
    public void Pending_offsets_are_lowered_with_the_end_of_their_partition_and_stay_pending(long committed, long pending, bool isCommit, long after)
    {
        _world.Commit(committed);
        _world.CommitInTransaction(A, pending);
        _world.Send(r => new GroupInput.LowerOffsets(r, new TopicKey("t", GroupWorld.IdOf("t")), new Dictionary<int, long> { [0] = 10 }));
        _world.EndTransaction(A, isCommit);
        Assert.Equal(after, _world.Fetch());
    }

    [Theory]
    [InlineData(true, 7)]
    [InlineData(false, 3)]
    public void An_older_commit_from_another_region_waits_for_the_end_of_a_pending_offset(bool isCommit, long after)
    {
        _world.CommitInTransaction(A, 7);
        var imported = new ImportedOffset(new OffsetToCommit("t", GroupWorld.IdOf("t"), 0, 3, -1, null), _world.Now.WallMs - 1);
        ErrorCode Import() =>
            _world.ReplyTo<GroupReply.Offsets>(_world.Send(r => new GroupInput.ImportOffsets(r, GroupWorld.Group, [imported])))!.Error;

        Assert.Equal(ErrorCode.UnstableOffsetCommit, Import());
        _world.EndTransaction(A, isCommit);
        Assert.Equal((ErrorCode.None, after), (Import(), _world.Fetch()));
    }

    [Fact]
    public void A_transaction_at_its_limit_can_only_replace_its_offsets_and_others_are_not_affected()
    {
        var offsets = Enumerable.Range(0, Limits.MaxPendingOffsetsPerTransaction).Select(p => new OffsetToCommit("t", Guid.Empty, p, 1, -1, null)).ToList();
        _world.Send(r => new GroupInput.CommitOffsets(r, GroupWorld.Group, "", null, -1, -1, offsets) { Producer = new TransactionalProducer(A, 0) });
        Assert.Equal([ErrorCode.InvalidCommitOffsetSize], _world.CommitInTransaction(A, 2, topic: "other").Partitions);
        Assert.Equal([ErrorCode.None], _world.CommitInTransaction(A, 2).Partitions);
        Assert.Equal([ErrorCode.None], _world.CommitInTransaction(B, 2, topic: "other").Partitions);
    }
}
