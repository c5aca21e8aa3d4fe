using Broker.Core.Metadata;

namespace Tests.Unit.Partitions;

public sealed class RemovedEpochsTests
{
    [Fact]
    public async Task A_consumer_goes_back_to_a_removal_also_if_the_new_records_have_a_lower_epoch()
    {
        await using var world = new PartitionWorld(mirror: new MirrorOrigin("eu", 1));
        await world.MirrorAsync([.. PartitionWorld.Batch(3, leaderEpoch: 0), .. PartitionWorld.Batch(2, baseOffset: 3, leaderEpoch: 66)]);
        Assert.Null(world.Partition.CutMirror(3, fencingEpoch: 1));
        await world.MirrorAsync([.. PartitionWorld.Batch(4, baseOffset: 3, leaderEpoch: 0, seed: 9), .. PartitionWorld.Batch(baseOffset: 7, leaderEpoch: 500)]);
        Assert.Equal((0, 3), world.Partition.EndOfEpoch(66));
        Assert.Equal((0, 7), world.Partition.EndOfEpoch(0));
    }
}
