using Protocol.Wire;

namespace Tests.Unit.Partitions;

/// <summary>A follower that has to truncate its log, or to begin it at another offset, while its disk is full.</summary>
public class FullDiskFollowerTests
{
    /// <summary>The disk refuses the first small file that the truncation writes, or the second one.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task It_truncates_its_log_when_there_is_space_again(int writesBefore)
    {
        await using var pair = new ReplicaPair();
        pair[1].Append(PartitionWorld.Batch(2), 13);
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        pair.Elect(1, 1, 2);
        var synced = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(4), 13, synced, acksAll: false);
        Assert.Equal(ErrorCode.None, await synced.Task);
        pair[1].Checkpoint(isDurable: true, isClosing: false);
        pair[1].NoteRecoveryPoint();
        pair.RunUpkeep(1);

        // Broker 2 lacks the last batch, and writes another one.
        pair.Elect(2, 1, 2);
        Assert.Equal(ErrorCode.None, pair[2].Append(PartitionWorld.Batch(3, seed: 9), 13).Error);
        var writes = 0;
        pair.Disk(1).OnWrite = (_, _) => writes++ < writesBefore ? null : 0;
        var position = pair[1].NextFetch()!.Value;
        var (epoch, end) = pair[2].EndForFollower(position.LastEpoch, position.Offset);
        Assert.Equal(ErrorCode.KafkaStorageError, pair[1].CutTo(position.LeaderEpoch, epoch, end));
        Assert.Equal((false, 6), (pair[1].HasFailed, pair[1].LogEndOffset));
        Assert.True(pair[1].MustLeave, "acks=all waits for a follower that cannot store records");

        // It still knows that its last records are of another epoch, so the leader finds the difference again.
        Assert.Equal(position, pair[1].NextFetch());
        pair.Disk(1).OnWrite = null;
        await pair.FetchAsync(1);
        Assert.Equal((2, false), (pair[1].LogEndOffset, pair[1].MustLeave));
        await pair.FetchAsync(1);
        await pair.CutPowerAsync(1);
        Assert.Equal(PartitionWorld.Bytes(pair[2].ReadForFollower(0, 9999, true)), PartitionWorld.Bytes(pair[1].ReadForFollower(0, 9999, true)));
    }

    [Fact]
    public async Task A_new_replica_begins_at_the_leader_s_log_start_when_there_is_space_again()
    {
        await using var pair = new ReplicaPair();
        var epoch = pair[2].NextFetch()!.Value.LeaderEpoch;
        pair.Disk(2).OnWrite = static (_, _) => 0;
        Assert.Equal(ErrorCode.KafkaStorageError, pair[2].RestartAtLeaderStart(epoch, 10));
        pair.Disk(2).OnWrite = null;
        Assert.Equal(ErrorCode.None, pair[2].RestartAtLeaderStart(epoch, 10));

        // A log that has a folder needs no space to begin elsewhere.
        pair.Disk(2).OnWrite = static (_, _) => 0;
        Assert.Equal(ErrorCode.None, pair[2].RestartAtLeaderStart(epoch, 20));
        Assert.Equal((20, 20), (pair[2].LogStartOffset, pair[2].LogEndOffset));
    }
}
