using Broker.Core.Sharing;
using Broker.Node.Sharing;
using Protocol.Wire.Records;
using Tests.Unit.Cleaning;
using Tests.Unit.Partitions;

namespace Tests.Unit.Sharing;

public class SharedBatchesTests
{
    [Fact]
    public async Task Offsets_that_compaction_has_removed_do_not_count_as_records()
    {
        await using var world = new PartitionWorld(settings: CompactedLog.Settings);
        await world.AppendAsync(CompactedLog.Batch("x=1 a=1 b=1 x=2 x=3 c=1 x=4", compression: CompressionType.Lz4));
        await world.WriteAsync("x=5", "y=1");
        world.Clean();

        using var batches = SharedBatches.Of(world.Partition.Read(0, 1000, minOneBatch: true), from: 0, records: 5)!;
        Assert.Equal([new(1, 2), new(5, 5), new(6, 6, IsDeliverable: false), new LoggedBatch(7, 7)], batches.Headers);
        var bytes = new byte[batches.Around(2, 5).LengthBytes];
        batches.CopyTo(0, bytes);
        Assert.Equal("a=1 b=1 c=1", CompactedLog.TextOf(bytes));
    }
}
