using Broker.Core.Metadata;
using Broker.Node.Storage;
using Tests.Unit.Partitions;

namespace Tests.Unit.Copies;

/// <summary>A follower keeps what it has to remove, if its leader was elected uncleanly.</summary>
public sealed class KeptRecordsTests
{
    [Fact]
    public void Only_an_unclean_election_is_unconfirmed_until_all_replicas_are_in_sync()
    {
        static PartitionImage Settle(PartitionImage before, NodeList inSync, params int[] alive) =>
            LeaderElection.Settle(before, before with { InSync = inSync }, new(alive.Contains, 2, false));

        var usual = Settle(PartitionImage.New([1, 2], [1, 2]), [2], 2);
        Assert.Equal((2, false), (usual.Leader, usual.IsUnconfirmed));

        // After a power cut, the first replica that returns has all committed records.
        var stopped = Settle(usual, []);
        Assert.Equal((1, false), (Settle(stopped, [], 1).Leader, Settle(stopped, [], 1).IsUnconfirmed));

        var alone = LeaderElection.Appoint(stopped with { Eligible = [] }, 1);
        Assert.Equal((1, true), (alone.Leader, alone.IsUnconfirmed));
        Assert.True(Settle(alone, [1], 1, 2).IsUnconfirmed);
        Assert.False(Settle(alone, [1, 2], 1, 2).IsUnconfirmed);
        Assert.Equal((true, false), (LeaderElection.LedAlone(alone).IsUnconfirmed, LeaderElection.LedAlone(usual).IsUnconfirmed));
    }

    [Fact]
    public async Task A_folder_is_deleted_when_the_partition_has_committed_all_its_batches_again()
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await AppendAsync(1, seed: 1);
        await pair.FetchAsync(2);
        await AppendAsync(1, seed: 10);
        await AppendAsync(1, seed: 20);
        pair.Elect(2, isUnclean: true, 2);
        await pair.FetchAsync(1);

        // Producers repeat the batches at other offsets and in another order.
        foreach (var seed in (int[])[30, 20, 10])
        {
            Assert.Single(pair.KeptFolders(1));
            pair.Elect(2, 2);
            await AppendAsync(2, seed);
            await pair.FetchAsync(1);
            pair.RunUpkeep(1);
            Assert.Single(pair.KeptFolders(1));
            pair.Elect(2, 1, 2);
            pair.RunUpkeep(1);
        }

        Assert.Empty(pair.KeptFolders(1));

        Task AppendAsync(int leader, int seed) => PartitionWorld.AppendAsync(pair[leader], PartitionWorld.Batch(2, seed: seed));
    }

    [Fact]
    public async Task A_replica_that_has_diverged_keeps_its_records_when_its_region_becomes_a_mirror()
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(10));
        pair.Elect(2, 2);
        Assert.Equal(Protocol.Wire.ErrorCode.OffsetOutOfRange, pair[1].CutTo(pair[1].NextFetch()!.Value.LeaderEpoch, 1, 0));
        pair.Mirror = new("us", 2);
        pair.Elect(2, isUnclean: true, 2);
        Assert.Equal(Protocol.Wire.ErrorCode.None, pair[1].CutTo(pair[1].NextFetch()!.Value.LeaderEpoch, 1, 0));
        Assert.EndsWith(".0-9-kept", Assert.Single(pair.KeptFolders(1)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reassignment_keeps_the_records_of_a_replica_that_has_diverged()
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(10));
        pair.Elect(2, 2);
        Assert.Equal(Protocol.Wire.ErrorCode.OffsetOutOfRange, pair[1].CutTo(pair[1].NextFetch()!.Value.LeaderEpoch, 1, 0));
        pair.ReassignTo(2);
        Assert.EndsWith(".0-9-kept", Assert.Single(pair.KeptFolders(1)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Records_above_the_stored_high_watermark_are_kept_only_after_such_an_election(bool isUnconfirmed)
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(3));
        await pair.FetchAsync(2);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(10, seed: 9));
        var acknowledged = PartitionWorld.Bytes(pair[1].ReadForFollower(3, 1_000_000, minOneBatch: true));

        pair.IsUnconfirmed = isUnconfirmed;
        pair.Elect(2, 2);
        await pair.KillAsync(1);
        await pair.FetchAsync(1);
        Assert.Equal(3, pair[1].LogEndOffset);

        await pair.CutPowerAsync(1);
        Assert.Equal(isUnconfirmed ? 1 : 0, pair.KeptFolders(1).Count());
        foreach (var folder in pair.KeptFolders(1))
        {
            Assert.EndsWith(".3-12-kept", folder, StringComparison.Ordinal);
            Assert.Equal(acknowledged, pair.Disk(1).TryReadAll(LogNames.File(folder, 3, LogNames.LogSuffix)));
            pair.Disk(1).DeleteDirectory(folder);
            Assert.Empty(pair.KeptFolders(1));
        }
    }
}
