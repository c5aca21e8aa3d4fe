using Broker.Core.Metadata;
using Protocol.Wire;
using Tests.Unit.Metadata;

namespace Tests.Unit.Partitions;

/// <summary>Two replicas of a mirror that was the home before. Its new home lacks the records from offset 3 on.</summary>
public class ReplicatedMirrorTests
{
    private const long FencingEpoch = 2;

    [Fact]
    public async Task The_followers_remove_records_before_the_leader_does()
    {
        await using var pair = await MirrorAsync();
        Assert.Null(pair[1].BeginCut(3, FencingEpoch));
        LeadAlone(pair);
        Assert.False(pair[1].TryCut(FencingEpoch, out _), "the follower has not fetched yet");
        await pair.FetchAsync(2);
        Assert.Equal((7, 3), (pair[1].LogEndOffset, pair[2].LogEndOffset));
        Assert.False(pair[1].TryCut(FencingEpoch, out _), "the leader does not know yet what the follower has");

        await pair.FetchAsync(2);
        Assert.True(pair[1].TryCut(FencingEpoch, out var refused));
        Assert.Null(refused);
        Assert.Equal((3, 3), (pair[1].LogEndOffset, pair[1].HighWatermark));

        // Records of the home take their place, here with the same leader epoch.
        var copied = new PartitionWorld.Committed();
        Assert.Equal(ErrorCode.None, pair[1].AppendMirrored(PartitionWorld.Batch(5, baseOffset: 3, leaderEpoch: 0, seed: 9), FencingEpoch, 0, copied).Error);
        Assert.Equal(ErrorCode.None, await copied.Task);
        await pair.FetchAsync(2);
        Assert.Equal(8, pair[2].LogEndOffset);
        Assert.Equal(PartitionWorld.Bytes(pair[1].ReadForFollower(0, 9999, true)), PartitionWorld.Bytes(pair[2].ReadForFollower(0, 9999, true)));
    }

    [Fact]
    public async Task After_an_interrupted_removal_all_replicas_have_the_records_again()
    {
        await using var pair = await MirrorAsync();
        Assert.Null(pair[1].BeginCut(3, FencingEpoch));
        LeadAlone(pair);
        await pair.FetchAsync(2);
        pair[1].EndCut();
        await pair.FetchAsync(2);
        Assert.Equal((7, 7), (pair[1].LogEndOffset, pair[2].LogEndOffset));
    }

    [Fact]
    public async Task The_log_may_begin_after_the_offset_that_it_has_to_end_at()
    {
        await using var pair = await MirrorAsync();
        Assert.Equal(ErrorCode.None, pair[1].AppendMirrored(PartitionWorld.Batch(3, baseOffset: 10, leaderEpoch: 0), FencingEpoch, 10).Error);
        Assert.Equal(ErrorCode.None, pair[2].RestartAtLeaderStart(pair[2].NextFetch()!.Value.LeaderEpoch, 10));
        await pair.FetchAsync(2);
        Assert.Equal((10, 13), (pair[2].LogStartOffset, pair[2].LogEndOffset));

        Assert.Null(pair[1].BeginCut(5, FencingEpoch));
        LeadAlone(pair);
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        Assert.True(pair[1].TryCut(FencingEpoch, out var refused));
        Assert.Null(refused);
        Assert.Equal((5, 5), (pair[1].LogStartOffset, pair[1].LogEndOffset));
        Assert.Equal((5, 5), (pair[2].LogStartOffset, pair[2].LogEndOffset));
    }

    [Fact]
    public async Task A_follower_removes_records_of_a_home_s_epoch_that_the_leader_does_not_know()
    {
        await using var pair = await MirrorAsync();
        pair.Elect(2, 1, 2);
        Assert.Equal(ErrorCode.None, pair[2].AppendMirrored(PartitionWorld.Batch(baseOffset: 7, leaderEpoch: 40), FencingEpoch, 0).Error);
        pair.Elect(1, 1);
        await pair.FetchAsync(2);
        Assert.Equal(7, pair[2].LogEndOffset);
    }

    [Fact]
    public async Task A_replica_that_was_down_while_the_home_moved_removes_the_records_that_only_it_has()
    {
        await using var pair = new ReplicaPair();
        pair[1].Append(PartitionWorld.Batch(3), 13);
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        pair.Elect(2, 1, 2);
        var synced = new PartitionWorld.Committed();
        pair[2].Append(PartitionWorld.Batch(5), 13, synced, acksAll: false);
        Assert.Equal(ErrorCode.None, await synced.Task);

        // Broker 2 stops before any replica or mirror has its last records. The new home writes other records at these offsets.
        pair.Mirror = new MirrorOrigin("us", FencingEpoch);
        pair.Elect(1, 1);
        var home = Ledgers.Started();
        home.Run(new ClusterCommand.OpenMirror(PartitionWorld.TopicId, "t", 1, "eu", 1, []));
        home.Run(new ClusterCommand.AlterHome(PartitionWorld.TopicId, null, FencingEpoch, [0]));
        var epoch = home.Image.LeaderEpochOf(home.Image.Find("t")!, 0);
        var copied = new PartitionWorld.Committed();
        Assert.Equal(
            ErrorCode.None, pair[1].AppendMirrored(PartitionWorld.Batch(5, baseOffset: 3, leaderEpoch: epoch, seed: 9), FencingEpoch, 0, copied).Error);
        Assert.Equal(ErrorCode.None, await copied.Task);

        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        Assert.Equal(PartitionWorld.Bytes(pair[1].ReadForFollower(0, 9999, true)), PartitionWorld.Bytes(pair[2].ReadForFollower(0, 9999, true)));
    }

    /// <summary>Both replicas have 7 committed records, in batches of 3 and 4.</summary>
    private static async Task<ReplicaPair> MirrorAsync()
    {
        var pair = new ReplicaPair();
        var synced = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(3), 13);
        pair[1].Append(PartitionWorld.Batch(4), 13, synced, acksAll: false);
        Assert.Equal(ErrorCode.None, await synced.Task);
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        Assert.Equal((7, 7), (pair[1].HighWatermark, pair[2].HighWatermark));
        pair.Mirror = new MirrorOrigin("us", FencingEpoch);
        pair.Elect(1, 1, 2);
        return pair;
    }

    /// <summary>The controller makes broker 1 the only member of the ISR.</summary>
    private static void LeadAlone(ReplicaPair pair) => pair.Elect(1, isUnclean: true, 1);
}
