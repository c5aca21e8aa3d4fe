using Kernel.Ids;
using Protocol.Wire;

namespace Tests.Unit.Partitions;

/// <summary>A producer's first batch has met a partition that was not ready, and its second one arrives (KAFKA-19880).</summary>
public sealed class FirstBatchTests
{
    [Theory]
    [InlineData(0, ErrorCode.OutOfOrderSequenceNumber)]
    [InlineData(1, ErrorCode.NotLeaderOrFollower)]
    public async Task Later_batches_do_not_overtake_the_first_one(int otherRecords, ErrorCode refusal)
    {
        await using var world = await WithRecordsAsync(otherRecords);
        Assert.Equal(refusal, (await AppendAsync(world, sequence: 1)).Error);
        Assert.Equal(refusal, (await AppendAsync(world, sequence: 2)).Error);
        for (var sequence = 0; sequence < 3; sequence++)
        {
            Assert.Equal((ErrorCode.None, otherRecords + sequence), await AppendAsync(world, sequence));
        }
    }

    /// <summary>Its topic was created again, or the partition has forgotten it.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_producer_without_earlier_batches_continues_with_the_one_that_it_repeats(int otherRecords)
    {
        await using var world = await WithRecordsAsync(otherRecords);
        await AppendAsync(world, sequence: 500);
        await AppendAsync(world, sequence: 501);
        Assert.Equal((ErrorCode.None, otherRecords), await AppendAsync(world, sequence: 500));
        Assert.Equal((ErrorCode.None, otherRecords + 1), await AppendAsync(world, sequence: 501));
        Assert.Equal(otherRecords + 2, world.Partition.LogEndOffset);
    }

    [Fact]
    public async Task Idempotency_keys_and_aliases_begin_at_any_sequence()
    {
        await using var world = new PartitionWorld();
        Assert.Equal((ErrorCode.None, 0), await AppendAsync(world, sequence: 77, KeyedProducerIds.Of(5)));
        Assert.Equal((ErrorCode.None, 1), await AppendAsync(world, sequence: 77, AliasProducerIds.Of(5)));
    }

    private static async Task<PartitionWorld> WithRecordsAsync(int records)
    {
        var world = new PartitionWorld();
        for (var i = 0; i < records; i++)
        {
            await AppendAsync(world, sequence: i, producerId: 8);
        }

        return world;
    }

    private static async Task<(ErrorCode Error, long Offset)> AppendAsync(PartitionWorld world, int sequence, long producerId = 7)
    {
        var outcome = await world.AppendAsync(PartitionWorld.Batch(producerId: producerId, sequence: sequence));
        return (outcome.Error, outcome.BaseOffset);
    }
}
