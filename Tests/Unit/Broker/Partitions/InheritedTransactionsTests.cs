using Broker.Core.Metadata;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Tests.Unit.Partitions;

/// <summary>Mirrors that a version without transactions has begun. It copied markers and the records of committed transactions, but not those of aborted ones.</summary>
public class InheritedTransactionsTests
{
    private static readonly int NewEpoch = ClusterLedger.FirstLeaderEpochOf(2);

    [Fact]
    public async Task A_mirror_that_is_upgraded_within_transactions_shows_the_committed_ones_only()
    {
        await using var before = new PartitionWorld(mirror: new("eu", 1));
        await before.MirrorAsync([.. Data(0, producer: 1), .. Marker(2, producer: 2, isCommit: false), .. Marker(3, producer: 1, isCommit: true), .. Data(4, producer: 3)], completeFrom: 0);
        Assert.Equal(4, before.Partition.LastStableOffset);

        // The record of producer 4 at offset 5 was left out before the upgrade.
        await before.MirrorAsync([.. Data(6, producer: 4), .. Marker(7, producer: 4, isCommit: false), .. Marker(8, producer: 3, isCommit: true)], completeFrom: 0);
        Assert.Equal(9, before.Partition.LastStableOffset);
        Assert.Equal([new(4, 6, 7)], before.Partition.FindAborted(0, 9));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_transaction_that_was_open_at_a_failover_is_committed_only_if_an_older_version_has_carried_it_out(bool isOlder)
    {
        await using var world = new PartitionWorld(mirror: new("eu", 1));
        await world.MirrorAsync(Data(0, producer: 1));
        var configs = world.Image.Configs.Add("federation.failover", "2");
        var home = world.Image with { Mirror = null, HomeEpoch = 2, Configs = isOlder ? configs : configs.Add("federation.failover.aborts", "true") };
        var settings = world.Settings with { FailoverEpoch = NewEpoch };
        world.Table.Put(home, settings, leaderEpoch: 0);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, world.Partition.Home.EndInherited());

        world.Table.Put(home, settings, NewEpoch);
        world.Partition.AppendInternal(Data(1, producer: 2));
        world.Table.RunUpkeep();
        var committed = new PartitionWorld.Committed();
        Assert.Equal(3, world.Partition.AwaitCommit(committed, 0).BaseOffset);
        await committed.Task;
        Assert.Equal(1, world.Partition.LastStableOffset);
        Assert.Equal(isOlder ? [] : [new(1, 0, 2)], world.Partition.Home.AbortedAtFailover());
    }

    private static byte[] Data(long offset, long producer)
    {
        var builder = new RecordBatchBuilder { BaseOffset = offset, PartitionLeaderEpoch = 0, ProducerId = producer, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        builder.Append(1000, NullableBytes.Null, new byte[10]);
        return builder.Build();
    }

    private static byte[] Marker(long offset, long producer, bool isCommit)
    {
        var batch = new TransactionMarker(isCommit, 0).ToBatch(producer, 0, 1000);
        RecordBatch.PatchOffsets(batch, offset, 0);
        return batch;
    }
}
