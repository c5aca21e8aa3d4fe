using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests.Unit.Partitions;

/// <summary>Broker 1 has missed that its replica was moved to broker 2, and reads only that it gets one again.</summary>
public class AddedReplicaTests
{
    private static readonly LogSettings Compacted = new() { IsCompacted = true };

    private static readonly PartitionImage Added =
        PartitionImage.New([2, 1], [2]) with { Adding = [1], LeaderChanges = 1, PartitionEpoch = 3 };

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 3)]
    public async Task A_broker_that_was_cut_off_copies_a_compacted_log_again(bool isCompacted, long end)
    {
        await using var world = new PartitionWorld();
        await world.AppendAsync(PartitionWorld.Batch(3));
        var (image, settings) = (world.Image with { Partitions = [Added] }, isCompacted ? Compacted : world.Settings);
        var replica = world.Table.Put(image, settings, leaderEpoch: 0).Find(0)!;
        Assert.Equal(end, replica.LogEndOffset);

        image = image with { Partitions = [Added with { LeaderChanges = 2, PartitionEpoch = 4 }] };
        Assert.Same(replica, world.Table.Put(image, settings, leaderEpoch: 0).Find(0));
    }

    [Theory]
    [InlineData("behind", 0)]
    [InlineData("in sync", 3)]
    [InlineData("eligible", 3)]
    [InlineData("without a leader", 3)]
    [InlineData("unconfirmed", 3)]
    public async Task A_broker_that_was_down_copies_it_again_unless_its_records_may_be_needed(string state, long end)
    {
        await using var world = new PartitionWorld();
        await world.AppendAsync(PartitionWorld.Batch(3));
        var table = new PartitionTable(new PartitionTableOptions(
            PartitionWorld.LogDirectory, FlushMode.Batch, new Clock(world.Time), NullLogger.Instance, Storage: world.Disk.Kill()));

        // Metadata from before the registration may be older than the log.
        Assert.Equal(3, EndAfter(Added, isRegistered: false));
        var present = state switch
        {
            "in sync" => Added with { InSync = [2, 1] },
            "eligible" => Added with { Eligible = [1] },
            "without a leader" => Added with { Leader = PartitionImage.NoLeader, InSync = [], LeaderChanges = 2 },
            "unconfirmed" => Added with { IsUnconfirmed = true },
            _ => Added,
        };
        Assert.Equal(end, EndAfter(present with { PartitionEpoch = 4 }, isRegistered: true));
        await table.CloseAsync();

        long EndAfter(PartitionImage partition, bool isRegistered) =>
            table.Put(world.Image with { Partitions = [partition] }, Compacted, leaderEpoch: 0, isRegistered).Find(0)!.LogEndOffset;
    }
}
