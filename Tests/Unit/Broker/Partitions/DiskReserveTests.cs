using Broker.Node.Storage;
using Protocol.Wire;

namespace Tests.Unit.Partitions;

/// <summary>A disk of 100 MB, of which the last 5 MB are not for clients' records.</summary>
public sealed class DiskReserveTests
{
    private const long Megabyte = 1_000_000;

    [Fact]
    public async Task Producers_cannot_take_the_space_that_coordinators_need()
    {
        await using var world = new PartitionWorld();
        var free = 20 * Megabyte;
        world.Disk.Space = Disk(free);
        while (free > 0 && (await world.AppendAsync(PartitionWorld.Batch(valueBytes: 100_000))).Error == ErrorCode.None)
        {
            world.Disk.Space = Disk(free -= 100_000);
        }

        Assert.InRange(free, 4.8 * Megabyte, 5.2 * Megabyte);
        Assert.Equal(ErrorCode.KafkaStorageError, (await world.AppendAsync(PartitionWorld.Batch(valueBytes: 100_000))).Error);
        Assert.Equal(ErrorCode.None, world.Partition.AppendInternal(PartitionWorld.Batch(valueBytes: 100_000)).Error);
        Assert.Empty(world.Failures);
    }

    [Fact]
    public async Task The_problem_is_reported_until_there_is_space_again()
    {
        await using var world = new PartitionWorld();
        await world.AppendAsync(PartitionWorld.Batch(producerId: 7));
        world.Disk.Space = Disk(4 * Megabyte);
        world.Table.RunUpkeep();
        Assert.Equal(ErrorCode.KafkaStorageError, (await world.AppendAsync(PartitionWorld.Batch())).Error);

        // The retry of a stored batch needs no space.
        Assert.Equal(ErrorCode.None, (await world.AppendAsync(PartitionWorld.Batch(producerId: 7))).Error);
        world.Partition.AppendInternal(PartitionWorld.Batch());
        world.Table.RunUpkeep();
        world.Table.RunUpkeep();
        Assert.Contains("reserve", world.Table.RefusalReason, StringComparison.Ordinal);

        world.Disk.Space = Disk(6 * Megabyte);
        Assert.Equal(ErrorCode.None, (await world.AppendAsync(PartitionWorld.Batch())).Error);
        world.Table.RunUpkeep();
        Assert.Null(world.Table.RefusalReason);
    }

    [Fact]
    public async Task A_link_cannot_take_it_either()
    {
        await using var world = new PartitionWorld(mirror: new("eu", 1));
        world.Disk.Space = Disk(4 * Megabyte);
        Assert.Equal(ErrorCode.KafkaStorageError, (await world.MirrorAsync(PartitionWorld.Batch(leaderEpoch: 0))).Error);
        world.Disk.Space = Disk(6 * Megabyte);
        Assert.Equal(ErrorCode.None, (await world.MirrorAsync(PartitionWorld.Batch(leaderEpoch: 0))).Error);
    }

    /// <summary>Equal disks fill together. The leader then refuses first, and its followers stay in sync.</summary>
    [Theory]
    [InlineData(4, 1)]
    [InlineData(2, 0)]
    public async Task A_follower_keeps_half_of_it(long freeMegabytes, long copied)
    {
        await using var pair = new ReplicaPair();
        pair.Disk(2).Space = Disk(freeMegabytes * Megabyte);
        pair[1].Append(PartitionWorld.Batch(), 13);
        var position = pair[2].NextFetch()!.Value;
        var batches = PartitionWorld.Bytes(pair[1].ReadForFollower(position.Offset, 9999, true));
        pair[2].AppendFetched(batches, position.LeaderEpoch, position.Offset, 0, 0, new PartitionWorld.Committed());
        Assert.Equal((copied, copied == 0), (pair[2].LogEndOffset, pair[2].MustLeave));
    }

    private static DiskSpace Disk(long freeBytes) => new(100 * Megabyte, freeBytes);
}
