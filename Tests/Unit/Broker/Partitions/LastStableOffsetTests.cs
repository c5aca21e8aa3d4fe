using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Unit.Apis;

namespace Tests.Unit.Partitions;

/// <summary>The last stable offset and the aborted transactions of leaders, followers and mirrors.</summary>
public class LastStableOffsetTests
{
    private const int ManyAborts = (2 * Limits.AbortedTransactionsPerFile) + 10;
    private static readonly LogSettings Small = new() { SegmentBytes = 20_000, RetentionAge = null };

    [Fact]
    public async Task A_marker_counts_once_the_ISR_has_it()
    {
        await using var pair = new ReplicaPair();
        pair[1].Append(Batch(7), 13);
        await ReplicateAsync(pair, 2);
        Assert.Equal((1, 0, 1, 0), (pair[1].HighWatermark, pair[1].LastStableOffset, pair[2].HighWatermark, pair[2].LastStableOffset));

        var waiter = new PartitionWorld.Readable();
        pair[1].AddReadWaiter(waiter, 0, readsCommitted: true);
        var committed = pair[1].AppendMarkerAsync(Marker(7, commit: false));
        Assert.Equal((2, 0, 0, false), (pair[1].LogEndOffset, pair[1].LastStableOffset, waiter.Calls, committed.IsCompleted));
        await ReplicateAsync(pair, 2);
        Assert.Equal(ErrorCode.None, await committed);
        await waiter.Task;
        Assert.Equal((2, 2), (pair[1].LastStableOffset, pair[2].LastStableOffset));
        Assert.Equal([new AbortedTransaction(7, 0, 1)], pair[2].FindAborted(0, 2));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await pair[2].AppendMarkerAsync(Marker(7, commit: false)));
    }

    [Fact]
    public async Task A_truncated_marker_leaves_its_transaction_open()
    {
        await using var pair = new ReplicaPair();
        pair[1].Append(Batch(7), 13);
        await ReplicateAsync(pair, 2);
        pair[1].AppendMarker(Marker(7, commit: false));
        pair.Elect(2, 1, 2);
        pair[2].Append(PartitionWorld.Batch(), 13);
        await ReplicateAsync(pair, 1);
        Assert.Equal((2, 0), (pair[1].HighWatermark, pair[1].LastStableOffset));
        Assert.Empty(pair[1].FindAborted(0, 10));
    }

    [Fact]
    public async Task A_mirror_from_an_earlier_release_is_stable_and_aborts_nothing()
    {
        // Such a mirror has the committed records and all markers, and lacks the aborted records.
        await using var world = new PartitionWorld(mirror: new MirrorOrigin("eu", 1));
        byte[] copied = [.. At(0, Batch(7)), .. At(1, Control(7, commit: true)), .. At(5, Control(7, commit: false)), .. At(6, Batch(7, sequence: 4))];
        Assert.Equal(ErrorCode.None, (await world.MirrorAsync(copied, completeFrom: 0)).Error);
        Assert.Equal(6, world.Partition.LastStableOffset);
        Assert.Equal(ErrorCode.None, (await world.MirrorAsync(At(7, Control(7, commit: true)))).Error);
        Assert.Equal(8, world.Partition.LastStableOffset);
        Assert.Empty(world.Partition.FindAborted(0, 8));
    }

    [Fact]
    public async Task A_read_lists_only_the_transactions_of_its_batches()
    {
        await using var world = new PartitionWorld(flush: FlushMode.Os, settings: Small);
        AbortMany(world);
        var slice = world.Partition.Read(10, 1, minOneBatch: true, readsCommitted: true);
        Assert.Equal([10L], PartitionWorld.BaseOffsets(PartitionWorld.Bytes(slice)));
        Assert.Equal([new AbortedTransaction(7, 10, 11)], slice.Aborted!);
    }

    [Theory]
    [InlineData("")]
    [InlineData(".aborted")]
    [InlineData(".snapshot")]
    public async Task Aborted_transactions_survive_a_restart_also_without_some_files(string lostSuffix)
    {
        await using var world = new PartitionWorld(flush: FlushMode.Os, settings: Small);
        AbortMany(world);
        var before = world.Partition.FindAborted(0, long.MaxValue);
        Assert.Equal((ManyAborts, 2), (before.Count, Files(world, ".aborted").Count));
        var disk = world.Disk.Kill();
        foreach (var path in lostSuffix.Length == 0 ? [] : Files(world, lostSuffix))
        {
            disk.DeleteFile(path);
        }

        await using var next = new PartitionWorld(disk, settings: Small);
        Assert.Equal(before, next.Partition.FindAborted(0, long.MaxValue));
    }

    [Fact]
    public async Task A_damaged_file_gives_an_error_and_is_rebuilt_at_the_next_start()
    {
        await using var world = new PartitionWorld(flush: FlushMode.Os, settings: Small);
        AbortMany(world);
        world.Disk.Damage(Files(world, ".aborted")[0], static bytes => new byte[bytes.Length]);
        Assert.Equal(ErrorCode.KafkaStorageError, world.Partition.Read(0, 1000, minOneBatch: true, readsCommitted: true).Error);
        await using var next = new PartitionWorld(world.Disk.Kill(), settings: Small);
        Assert.Equal(ManyAborts, next.Partition.FindAborted(0, long.MaxValue).Count);
    }

    [Fact]
    public async Task The_index_is_trimmed_with_the_log_and_outlives_its_producers()
    {
        await using var world = new PartitionWorld(flush: FlushMode.Os, settings: Small);
        AbortMany(world);
        world.Partition.DeleteRecordsBefore(3000);
        Assert.Single(Files(world, ".aborted"));
        world.Time.Now += TimeSpan.FromDays(2);
        world.Partition.Log.ExpireProducers(world.Time.Now.ToUnixTimeMilliseconds());
        Assert.Empty(world.Partition.DescribeProducers().Producers);
        Assert.Equal(ManyAborts - 1500, world.Partition.FindAborted(3000, long.MaxValue).Count);
        await using var next = new PartitionWorld(world.Disk.Kill(), settings: Small);
        Assert.Equal(ManyAborts - 1500, next.Partition.FindAborted(3000, long.MaxValue).Count);
    }

    [Fact]
    public async Task What_compaction_has_removed_stays_forgotten_after_a_restart()
    {
        await using var world = new PartitionWorld(flush: FlushMode.Os, settings: Small);
        AbortMany(world);
        world.Partition.ForgetAbortedBefore(100);
        world.Partition.ForgetAbortedBefore(3000);
        Assert.Equal(3000, world.Partition.FindAborted(0, long.MaxValue)[0].FirstOffset);
        await using var next = new PartitionWorld(world.Disk.CutPower(new Random(1)), settings: Small);
        Assert.Equal(world.Partition.FindAborted(0, long.MaxValue), next.Partition.FindAborted(0, long.MaxValue));
    }

    [Fact]
    public async Task An_open_transaction_below_the_log_start_holds_the_last_stable_offset_there()
    {
        await using var world = new PartitionWorld(flush: FlushMode.Os);
        world.Partition.Append(Batch(7), 13);
        world.Partition.Append(PartitionWorld.Batch(3), 13);
        world.Partition.DeleteRecordsBefore(2);
        Assert.Equal(2, world.Partition.LastStableOffset);
        var nowMs = world.Time.Now.ToUnixTimeMilliseconds();
        Assert.Equal((false, true), (world.Partition.Transactions.HasTransactionSilentSince(nowMs), world.Partition.Transactions.HasTransactionSilentSince(nowMs + 1)));
    }

    /// <summary>One record of a transaction.</summary>
    internal static byte[] Batch(long producer, int sequence = 0, short epoch = 0) =>
        DataNode.Batch(set: b => (b.ProducerId, b.ProducerEpoch, b.BaseSequence, b.IsTransactional) = (producer, epoch, sequence, true));

    internal static MarkerWrite Marker(long producer, bool commit, short epoch = 0) => new(producer, epoch, commit, CoordinatorEpoch: 0, TransactionVersion: 1);

    private static byte[] Control(long producer, bool commit) => new TransactionMarker(commit, 0).ToBatch(producer, 0, 1000);

    private static byte[] At(long offset, byte[] batch)
    {
        RecordBatch.PatchOffsets(batch, offset, 0);
        return batch;
    }

    private static List<string> Files(PartitionWorld world, string suffix) => [.. world.Disk.Files.Where(path => path.EndsWith(suffix, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    private static void AbortMany(PartitionWorld world)
    {
        for (var i = 0; i < ManyAborts; i++)
        {
            Assert.Equal(ErrorCode.None, world.Partition.Append(Batch(7, i), 13).Error);
            Assert.Equal(ErrorCode.None, world.Partition.AppendMarker(Marker(7, commit: false)).Error);
        }

        world.Partition.Checkpoint(isDurable: true, isClosing: false);
    }

    /// <summary>Fetches until the follower has all records, and knows that they are committed.</summary>
    private static async Task ReplicateAsync(ReplicaPair pair, int follower)
    {
        ((Broker.Node.Storage.IFlushable)pair[3 - follower]).Flush();
        for (var i = 0; i < 4; i++)
        {
            await pair.FetchAsync(follower);
        }
    }
}
