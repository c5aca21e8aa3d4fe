using Broker.Node;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;

namespace Tests.Unit.Partitions;

/// <summary>How long a partition recognizes an idempotency key.</summary>
public sealed class KeyMemoryTests
{
    [Fact]
    public async Task A_partition_refuses_a_new_key_instead_of_forgetting_a_recent_one()
    {
        await using var world = new PartitionWorld(flush: FlushMode.Os);
        var batch = PartitionWorld.Batch(producerId: 1, sequence: 5);
        for (var key = 0; key < Limits.MaxProducersPerPartition; key++)
        {
            Assert.Equal((ErrorCode.None, key), Write(key));
        }

        world.Time.Now += TimeSpan.FromSeconds(119);
        Assert.Equal(ErrorCode.ThrottlingQuotaExceeded, Write(Limits.MaxProducersPerPartition).Error);
        Assert.Equal(ErrorCode.None, (await world.AppendAsync(PartitionWorld.Batch(producerId: 7))).Error);
        Assert.Equal((ErrorCode.None, 0), Write(0));

        world.Time.Now += TimeSpan.FromSeconds(1);
        Assert.Equal(ErrorCode.None, Write(Limits.MaxProducersPerPartition).Error);

        (ErrorCode Error, long Offset) Write(long key)
        {
            var keyed = batch.ToArray();
            Protocol.Wire.Records.RecordBatch.PatchProducerId(keyed, KeyedProducerIds.Of(key << 4));
            var outcome = world.Partition.Append(keyed, 13, waiter: null);
            return (outcome.Error, outcome.BaseOffset);
        }
    }
}
