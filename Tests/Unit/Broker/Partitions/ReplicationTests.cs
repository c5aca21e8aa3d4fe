using Broker.Core.Fetching;
using Broker.Core.Metadata;
using Broker.Node.Fetching;
using Broker.Node.Partitions;
using Protocol.Wire;

namespace Tests.Unit.Partitions;

public class ReplicationTests
{
    [Fact]
    public async Task A_batch_is_committed_once_all_in_sync_replicas_have_it_on_disk()
    {
        await using var pair = new ReplicaPair();
        var waiter = new PartitionWorld.Committed();
        Assert.Equal(ErrorCode.None, pair[1].Append(PartitionWorld.Batch(3), 13, waiter).Error);
        var local = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(2), 13, local, acksAll: false);
        Assert.Equal(ErrorCode.None, await local.Task);

        await pair.FetchAsync(2);
        Assert.False(waiter.Task.IsCompleted, "committed before the follower confirmed the batch");
        Assert.Equal(0, pair[1].HighWatermark);

        await pair.FetchAsync(2);
        Assert.Equal(ErrorCode.None, await waiter.Task);
        Assert.Equal(5, pair[1].HighWatermark);
        Assert.Equal(5, pair[2].HighWatermark);
    }

    [Fact]
    public async Task A_deposed_leader_gives_up_what_was_not_committed()
    {
        await using var pair = new ReplicaPair();
        pair[1].Append(PartitionWorld.Batch(2, producerId: 7), 13);
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        var lost = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(4, producerId: 7, sequence: 2), 13, lost);

        pair.Elect(2, 2);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await lost.Task);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, pair[1].Append(PartitionWorld.Batch(), 13).Error);
        Assert.Equal(ErrorCode.None, (await PartitionWorld.AppendAsync(pair[2], PartitionWorld.Batch(1, producerId: 7, sequence: 2, seed: 9))).Error);

        await pair.FetchAsync(1);
        Assert.Equal(2, pair[1].LogEndOffset);
        await pair.FetchAsync(1);
        await pair.FetchAsync(1);
        Assert.Equal((3, 3), (pair[1].LogEndOffset, pair[1].HighWatermark));
        Assert.Equal(PartitionWorld.Bytes(pair[2].Read(0, 9999, true)), PartitionWorld.Bytes(pair[1].ReadForFollower(0, 9999, true)));
        Assert.Equal(2, Assert.Single(pair[1].DescribeProducers().Producers).LastSequence);

        // Truncated records and their leader epochs do not come back.
        await pair.CutPowerAsync(1);
        Assert.Equal(3, pair[1].LogEndOffset);
        Assert.Equal((0, 2), pair[1].EndOfEpoch(0));
    }

    [Fact]
    public async Task With_too_small_an_ISR_producers_are_refused_and_what_waits_is_answered()
    {
        await using var pair = new ReplicaPair(minInSync: 2);
        var waiter = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(), 13, waiter);

        pair.Elect(1, 1);
        Assert.Equal(ErrorCode.NotEnoughReplicasAfterAppend, await waiter.Task);
        Assert.Equal(ErrorCode.NotEnoughReplicas, pair[1].Append(PartitionWorld.Batch(), 13).Error);

        // acks=1 needs only the leader.
        var local = new PartitionWorld.Committed();
        Assert.Equal(ErrorCode.None, pair[1].Append(PartitionWorld.Batch(), 13, local, acksAll: false).Error);
        Assert.Equal(ErrorCode.None, await local.Task);

        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        Assert.Equal(2, pair[1].HighWatermark);
        Assert.Equal(ErrorCode.None, pair[1].Append(PartitionWorld.Batch(), 13).Error);
    }

    /// <summary>The controller considers the other replica eligible as soon as the minimum is higher. So the leader must not commit anything alone.</summary>
    [Fact]
    public async Task A_leader_whose_ISR_shrinks_while_the_minimum_rises_commits_nothing()
    {
        await using var pair = new ReplicaPair();
        var waiter = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(), 13, waiter);
        var local = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(), 13, local, acksAll: false);
        Assert.Equal(ErrorCode.None, await local.Task);

        pair.MinInSync = 2;
        pair.Elect(1, 1);
        Assert.Equal(ErrorCode.NotEnoughReplicasAfterAppend, await waiter.Task);
        Assert.Equal(0, pair[1].HighWatermark);
    }

    /// <summary>The controller's answer may come before the metadata, in which the minimum may be higher, too.</summary>
    [Fact]
    public async Task A_leader_commits_without_a_follower_only_when_the_metadata_has_the_smaller_ISR()
    {
        await using var pair = new ReplicaPair(maxLag: TimeSpan.FromTicks(-1));
        var local = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(), 13, local, acksAll: false);
        Assert.Equal(ErrorCode.None, await local.Task);

        // The leader asks for an ISR without broker 2, and the controller accepts.
        pair[1].TickReplica(static _ => true, hasController: true);
        Assert.Equal(0, pair[1].HighWatermark);
        pair.Elect(1, 1);
        Assert.Equal(1, pair[1].HighWatermark);
    }

    [Fact]
    public async Task A_leader_without_controller_and_followers_sends_clients_away()
    {
        await using var pair = new ReplicaPair();
        var waiter = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(), 13, waiter);
        var local = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(), 13, local, acksAll: false);
        Assert.Equal(ErrorCode.None, await local.Task);
        pair[1].TickReplica(static _ => true, hasController: false);
        Assert.False(waiter.Task.IsCompleted, "refused before the followers had time to fetch");
        Assert.Equal(ErrorCode.None, FetchError(pair[1]));

        pair[1].TickReplica(static _ => true, hasController: false);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await waiter.Task);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, pair[1].Append(PartitionWorld.Batch(), 13).Error);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, FetchError(pair[1]));

        // With its followers, a leader needs no controller.
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        pair[1].TickReplica(static _ => true, hasController: false);
        Assert.Equal(ErrorCode.None, pair[1].Append(PartitionWorld.Batch(), 13).Error);
        Assert.Equal(ErrorCode.None, FetchError(pair[1]));
    }

    [Fact]
    public async Task A_replica_whose_log_failed_leaves_the_ISR_unless_no_other_has_all_committed_records()
    {
        await using var pair = new ReplicaPair();
        pair.Disk(1).OnSync = static _ => throw new IOException("EIO");
        Assert.Equal(ErrorCode.KafkaStorageError, (await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch())).Error);
        pair.Disk(1).OnSync = null;
        Assert.True(pair[1].MustLeave);
        Assert.False(pair[2].MustLeave);

        pair.Elect(1, 1);
        Assert.False(pair[1].MustLeave);
        pair.Eligible = [2];
        pair.Elect(1, 1);
        Assert.True(pair[1].MustLeave);
    }

    [Fact]
    public async Task Leaders_with_full_disks_hand_over_only_once_and_only_if_enough_replicas_remain()
    {
        await using var pair = new ReplicaPair(minInSync: 2);
        bool LeavesAfterRefusal(int leader)
        {
            pair.Elect(leader, 1, 2);
            Assert.False(pair[leader].MustLeave);
            pair.Disk(leader).OnWrite = static (_, _) => 0;
            Assert.Equal(ErrorCode.KafkaStorageError, pair[leader].Append(PartitionWorld.Batch(), 13).Error);
            return pair[leader].MustLeave;
        }

        Assert.False(LeavesAfterRefusal(1));
        pair.MinInSync = 1;
        Assert.Equal((true, true, false, false), (LeavesAfterRefusal(1), LeavesAfterRefusal(2), LeavesAfterRefusal(1), LeavesAfterRefusal(2)));

        pair.Disk(2).OnWrite = null;
        Assert.Equal(ErrorCode.None, pair[2].Append(PartitionWorld.Batch(), 13).Error);
        Assert.True(LeavesAfterRefusal(2));
    }

    [Fact]
    public async Task A_follower_takes_over_the_gaps_of_a_compacted_log()
    {
        await using var pair = new ReplicaPair();
        var position = pair[2].NextFetch()!.Value;
        byte[] compacted = [.. PartitionWorld.Batch(baseOffset: 3, leaderEpoch: 0), .. PartitionWorld.Batch(2, baseOffset: 7, leaderEpoch: 0)];
        var synced = new PartitionWorld.Committed();
        Assert.Equal(ErrorCode.None, pair[2].AppendFetched(compacted, position.LeaderEpoch, position.Offset, 9, 0, synced).Error);
        Assert.Equal(ErrorCode.None, await synced.Task);
        Assert.Equal(9, pair[2].LogEndOffset);

        // A fetch from beyond the log's end would skip records that compaction did not remove.
        var missing = PartitionWorld.Batch(baseOffset: 12, leaderEpoch: 0);
        Assert.Equal(ErrorCode.OffsetOutOfRange, pair[2].AppendFetched(missing, position.LeaderEpoch, 11, 13, 0).Error);
    }

    /// <summary>
    /// Broker 1 checks a fetch as the leader. Before it reads the records, it learns of a newer leader, truncates its log and copies the new leader's records. The
    /// follower still has a record that was truncated there, and would keep it before the new ones.
    /// </summary>
    [Fact]
    public async Task A_follower_refuses_records_that_are_newer_than_the_leader_it_asked()
    {
        await using var pair = new ReplicaPair();
        pair[1].Append(PartitionWorld.Batch(), 13);
        await pair.FetchAsync(2);
        var asked = pair[2].NextFetch()!.Value;
        var late = PartitionWorld.Batch(baseOffset: 1, leaderEpoch: asked.LeaderEpoch + 1);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, pair[2].AppendFetched(late, asked.LeaderEpoch, asked.Offset, 0, 0).Error);
        Assert.Equal(1, pair[2].LogEndOffset);
    }

    [Fact]
    public async Task A_new_leader_answers_consumers_when_it_has_committed_what_it_began_with()
    {
        await using var pair = new ReplicaPair();
        pair[1].Append(PartitionWorld.Batch(3), 13);
        await pair.FetchAsync(2);
        pair.Elect(2, 1, 2);
        Assert.False(pair[2].IsCaughtUp);
        await pair.FetchAsync(1);
        Assert.True(pair[2].IsCaughtUp);
        Assert.Equal(3, pair[2].HighWatermark);
    }

    /// <summary>A change of the ISR commits what the leader began with. But its log has failed, so consumers would still get the low high watermark.</summary>
    [Fact]
    public async Task A_new_leader_whose_log_has_failed_does_not_show_consumers_a_lower_high_watermark()
    {
        await using var world = new PartitionWorld();
        var led = new PartitionImage { Replicas = [1, 2], InSync = [1, 2], Leader = 1 };
        Put(led with { LeaderChanges = 1, PartitionEpoch = 1 });
        Assert.Equal(ErrorCode.None, await AppendAsync());
        Put(led with { LeaderChanges = 2, PartitionEpoch = 2 });
        world.Disk.OnSync = static _ => throw new IOException("EIO");
        Assert.Equal(ErrorCode.KafkaStorageError, await AppendAsync());

        Put(led with { LeaderChanges = 2, PartitionEpoch = 3, InSync = [1] });
        Assert.Equal((0, false), (world.Partition.HighWatermark, world.Partition.IsCaughtUp));

        void Put(PartitionImage partition) => world.Table.Put(world.Image with { Partitions = [partition] }, world.Settings, leaderEpoch: 0);

        async Task<ErrorCode> AppendAsync()
        {
            var synced = new PartitionWorld.Committed();
            Assert.Equal(ErrorCode.None, world.Partition.Append(PartitionWorld.Batch(), 13, synced, acksAll: false).Error);
            return await synced.Task;
        }
    }

    [Fact]
    public async Task A_leader_whose_disk_refused_records_stays_in_the_ISR_when_it_follows()
    {
        await using var pair = new ReplicaPair();
        Assert.Equal(ErrorCode.None, pair[1].Append(PartitionWorld.Batch(), 13).Error);
        pair.Disk(1).OnWrite = static (path, _) => path.EndsWith(".log", StringComparison.Ordinal) ? 0 : null;
        Assert.Equal(ErrorCode.KafkaStorageError, pair[1].Append(PartitionWorld.Batch(), 13).Error);
        pair.Disk(1).OnWrite = null;
        pair.Elect(2, 1, 2);
        Assert.False(pair[1].MustLeave);
    }

    [Fact]
    public async Task A_follower_with_waiting_consumers_learns_at_once_what_is_committed()
    {
        await using var pair = new ReplicaPair();
        var synced = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(), 13, synced, acksAll: false);
        Assert.Equal(ErrorCode.None, await synced.Task);
        Assert.Equal(long.MaxValue, pair[2].NextFetch()!.Value.HighWatermark);
        var consumer = new PartitionWorld.Readable();
        pair[2].AddReadWaiter(consumer, seenHighWatermark: 0, readsFollower: true);
        Assert.Equal(0, pair[2].NextFetch()!.Value.HighWatermark);

        await pair.FetchAsync(2);
        var fetch = new PartitionWorld.Readable();
        pair[1].AddFollowerWaiter(fetch, seenEnd: 1, knownHighWatermark: 0);
        Assert.Equal((0, 0), (fetch.Calls, consumer.Calls));

        // This fetch confirms the record, which commits it.
        await pair.FetchAsync(2);
        Assert.Equal((1, 1), (fetch.Calls, consumer.Calls));
    }

    [Fact]
    public async Task A_stored_high_watermark_does_not_cover_records_that_replace_truncated_ones()
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(4));
        pair.RunUpkeep(1);

        pair.Elect(2, isUnclean: true, 1, 2);
        pair[2].Append(PartitionWorld.Batch(3, seed: 9), 13);
        pair[2].Append(PartitionWorld.Batch(2, seed: 9), 13);
        await pair.FetchAsync(1);
        Assert.Equal(0, pair[1].LogEndOffset);
        await pair.FetchAsync(1);
        await pair.KillAsync(1);
        Assert.Equal((5, 0), (pair[1].LogEndOffset, pair[1].HighWatermark));
    }

    [Fact]
    public async Task A_stored_high_watermark_does_not_cover_records_that_replace_damaged_ones()
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(4));
        pair.RunUpkeep(1);
        pair.Disk(1).Damage(Path.Combine(PartitionWorld.Folder, "00000000000000000000.log"), _ => []);
        await pair.KillAsync(1);
        Assert.Equal(0, pair[1].LogEndOffset);

        pair.Elect(1, isUnclean: true, 1, 2);
        var local = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(3, seed: 9), 13);
        pair[1].Append(PartitionWorld.Batch(2, seed: 9), 13, local, acksAll: false);
        Assert.Equal(ErrorCode.None, await local.Task);
        await pair.KillAsync(1);
        Assert.Equal((5, 0), (pair[1].LogEndOffset, pair[1].HighWatermark));
    }

    [Fact]
    public async Task After_an_unclean_election_a_log_may_end_before_its_old_start()
    {
        await using var pair = new ReplicaPair();
        var epoch = pair[2].NextFetch()!.Value.LeaderEpoch;
        Assert.Equal(ErrorCode.None, pair[2].RestartAtLeaderStart(epoch, 10));
        var synced = new PartitionWorld.Committed();
        Assert.Equal(ErrorCode.None, pair[2].AppendFetched(PartitionWorld.Batch(2, baseOffset: 10, leaderEpoch: 0), epoch, 10, 12, 10, synced).Error);
        Assert.Equal(ErrorCode.None, await synced.Task);
        Assert.Equal((10, 12, 12), (pair[2].LogStartOffset, pair[2].LogEndOffset, pair[2].HighWatermark));

        pair[1].Append(PartitionWorld.Batch(5), 13);
        pair.Elect(1, isUnclean: true, 1, 2);
        pair[1].Append(PartitionWorld.Batch(3), 13);
        await pair.FetchAsync(2);
        Assert.Equal((5, 5, 5), (pair[2].LogStartOffset, pair[2].LogEndOffset, pair[2].HighWatermark));
        await pair.FetchAsync(2);
        Assert.Equal((5, 8, 5), (pair[2].LogStartOffset, pair[2].LogEndOffset, pair[2].HighWatermark));
        await pair.KillAsync(2);
        Assert.Equal((5, 8, 5), (pair[2].LogStartOffset, pair[2].LogEndOffset, pair[2].HighWatermark));
    }

    [Fact]
    public async Task After_an_unclean_election_a_log_may_end_before_records_that_were_deleted()
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(4));
        Assert.Equal((ErrorCode.None, 3), pair[1].DeleteRecordsBefore(3));

        pair.Elect(2, isUnclean: true, 1, 2);
        pair[2].Append(PartitionWorld.Batch(2, seed: 9), 13);
        await pair.FetchAsync(1);
        Assert.Equal((0, 0), (pair[1].LogStartOffset, pair[1].LogEndOffset));
        await pair.FetchAsync(1);
        await pair.KillAsync(1);
        Assert.Equal((0, 2), (pair[1].LogStartOffset, pair[1].LogEndOffset));
    }

    [Fact]
    public async Task A_broker_whose_replica_was_moved_away_says_that_it_does_not_lead()
    {
        await using var world = new PartitionWorld();
        await world.AppendAsync(PartitionWorld.Batch());
        world.Table.Put(world.Image with { Partitions = [PartitionImage.On(2)] }, world.Settings, leaderEpoch: 0);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await world.AppendAsync(PartitionWorld.Batch())).Error);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, world.Partition.DeleteRecordsBefore(0).Error);
    }

    [Fact]
    public async Task The_replication_of_a_deleted_partition_ends()
    {
        await using var pair = new ReplicaPair();
        var partition = pair[2];
        pair.Assigned.Clear();
        pair.Delete(2);
        Assert.Same(partition, Assert.Single(pair.Assigned));
        Assert.True(partition.IsDeleted);
    }

    /// <summary>The error that a consumer gets when it has read everything.</summary>
    private static ErrorCode FetchError(Partition partition)
    {
        var fetched = new WatchedSession(reusesPartitions: false).Put(new FetchKey("t", Guid.Empty, 0));
        (fetched.Found, fetched.FetchOffset, fetched.MaxBytes) = (partition, partition.HighWatermark, 1000);
        var budget = new FetchBudget(1000, 1000);
        PartitionFetch.Read(fetched, ref budget, version: 13);
        return fetched.Error;
    }
}
