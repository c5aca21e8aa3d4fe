using Broker.Core.Cleaning;
using Broker.Core.Metadata;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Unit.Partitions;
using static Tests.Unit.Cleaning.CompactedLog;

namespace Tests.Unit.Cleaning;

public class CleaningTests
{
    private static readonly MirrorOrigin Origin = new("eu", 1);

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public async Task A_rewritten_batch_keeps_its_codec_offsets_times_and_headers(CompressionType codec)
    {
        await using var world = new PartitionWorld(settings: Settings);
        await world.AppendAsync(Batch("a=1 b c=1", timestampMs: 777, compression: codec));
        await world.WriteAsync("a=2 c=2", "a=3");
        Assert.Equal(2, world.Clean()!.RemovedRecords);
        Assert.Equal("b a=2 c=2 a=3", world.Text());

        var bytes = world.ReadAll();
        var header = new RecordBatchHeader(bytes);
        Assert.Equal((codec, 0, 2, true, 777), (header.Compression, header.BaseOffset, header.LastOffset, header.HasDeleteHorizon, header.MaxTimestamp));
        using var record = new RecordReader(bytes.AsSpan(0, (int)header.BatchLengthBytes));
        Assert.True(record.MoveNext());
        Assert.Equal((1, 777, 1), (record.Offset, record.Timestamp, record.Headers.Count));
        Assert.Equal(1, world.Partition.FindByTimestamp(0)!.Value.Offset);
    }

    [Fact]
    public async Task A_tombstone_stays_for_delete_retention_also_over_a_restart_and_then_goes_without_new_records()
    {
        var first = new PartitionWorld(settings: Settings);
        await first.WriteAsync("a=1 b=1", "a", "c=1");
        first.Clean();
        await first.DisposeAsync();

        await using var world = new PartitionWorld(first.Disk, settings: Settings, time: first.Time);
        Assert.Equal("b=1 a c=1", world.Text());
        world.Time.Now += Settings.DeleteRetention - TimeSpan.FromSeconds(1);
        Assert.Null(world.Clean());
        world.Time.Now += TimeSpan.FromSeconds(1);
        world.Clean();
        Assert.Equal("b=1 c=1", world.Text());
        Assert.Null(world.Clean());

        // The tombstone's batch is the last of its segment, and is empty now. A fetch does not end with it.
        Assert.Equal("c=1", TextOf(PartitionWorld.Bytes(world.Partition.Read(2, 1000, minOneBatch: true))));
    }

    [Fact]
    public async Task A_tombstone_stays_for_delete_retention_although_it_is_found_after_a_jump_of_the_clock()
    {
        await using var world = new PartitionWorld(settings: Settings);
        await world.WriteAsync("a=1", "a", "c=1");
        world.Time.Error = TimeSpan.FromDays(100);
        world.Clean();
        world.Time.Now += TimeSpan.FromMinutes(61);
        world.Clean();
        Assert.Equal("a c=1", world.Text());
    }

    [Fact]
    public async Task A_tombstone_stays_while_a_replica_is_out_of_sync()
    {
        await using var world = new PartitionWorld(settings: Settings);
        await world.WriteAsync("a=1", "a", "c=1");
        world.Clean();
        world.Time.Now += TimeSpan.FromDays(2);
        string CleanWith(NodeList inSync, int partitionEpoch)
        {
            var partition = new PartitionImage { Replicas = [1, 2], InSync = inSync, Leader = 1, PartitionEpoch = partitionEpoch };
            world.Table.Put(world.Image with { Partitions = [partition] }, Settings, 0);
            world.Clean();
            return world.Text();
        }

        Assert.Equal("a c=1", CleanWith([1], 1));
        Assert.Equal("c=1", CleanWith([1, 2], 2));
    }

    [Fact]
    public async Task Records_wait_for_the_minimum_lag_and_for_the_dirty_ratio_but_not_beyond_the_maximum_lag()
    {
        var settings = Settings with { MinCompactionLag = TimeSpan.FromHours(1), MaxCompactionLag = TimeSpan.FromHours(5), MinCleanableDirtyRatio = 0.9 };
        await using var world = new PartitionWorld(settings: settings);
        await world.WriteAsync("a=1", "a=2", "a=3");
        Assert.Null(world.Clean());
        world.Time.Now += TimeSpan.FromHours(1);
        world.Clean();
        Assert.Equal("a=2 a=3", world.Text());

        await world.WriteAsync("a=4");
        world.Time.Now += TimeSpan.FromHours(2);
        Assert.Null(world.Clean());

        // This also closes the active segment.
        world.Time.Now += TimeSpan.FromHours(4);
        world.Clean();
        Assert.Equal("a=4", world.Text());
    }

    [Fact]
    public async Task More_keys_than_the_memory_holds_take_several_passes_even_within_one_batch()
    {
        await using var world = new PartitionWorld(settings: Settings);
        string All(int value) => string.Join(' ', Enumerable.Range(0, 50).Select(key => $"{key}={value}"));
        await world.WriteAsync(All(1), All(2), "z=1");
        var passes = 1;
        for (; world.Clean(mapBytes: 10 * OffsetMap.EntryBytes)!.HasMore; passes++)
        {
        }

        Assert.Equal((12, $"{All(2)} z=1"), (passes, world.Text()));
    }

    [Fact]
    public async Task A_record_without_a_key_is_refused_and_one_from_before_compaction_stays()
    {
        await using var world = new PartitionWorld(settings: Settings with { IsCompacted = false });
        await world.WriteAsync("=1 a=1", "=2 a=2", "b=1");
        Assert.Null(world.Clean());
        world.Topic.Settings = Settings;
        Assert.Equal(ErrorCode.InvalidRecord, (await world.AppendAsync(Batch("=3"))).Error);
        world.Clean();
        Assert.Equal("=1 =2 a=2 b=1", world.Text());
    }

    [Fact]
    public async Task With_compact_and_delete_old_keys_expire_although_new_ones_are_added()
    {
        await using var world = new PartitionWorld(settings: Settings with { IsDeleted = true, RetentionAge = TimeSpan.FromDays(4) });
        for (var day = 0; day < 9; day++)
        {
            await world.WriteAsync($"{day}=1");
            world.Clean();
            world.Table.RunUpkeep();
            world.Time.Now += TimeSpan.FromDays(1);
        }

        Assert.Equal("3=1 4=1 5=1 6=1 7=1 8=1", world.Text());
    }

    [Fact]
    public async Task A_damaged_batch_is_not_given_a_new_checksum()
    {
        await using var world = new PartitionWorld(settings: Settings);
        await world.WriteAsync("a=1 b=1", "a=2", "c=1");
        using (var file = world.Disk.Open(Path.Combine(PartitionWorld.Folder, $"{0:D20}.log"), create: false))
        {
            file.Write([0xFF], file.LengthBytes - 1);
        }

        var before = world.ReadAll();
        Assert.Throws<InvalidDataException>(() => world.Clean());
        Assert.Equal(before, world.ReadAll());
        Assert.False(world.Partition.HasFailed);
    }

    [Fact]
    public async Task A_truncation_ends_a_pass_and_makes_the_offsets_after_it_dirty()
    {
        await using var world = new PartitionWorld(settings: Settings, mirror: Origin);
        await world.WriteAsync("a=1", "b=1", "a=2", "c=1");
        var calls = 0;
        Assert.Null(world.Clean(spend: _ => Assert.Null(++calls == 7 ? world.Partition.CutMirror(2, 1) : null)));
        Assert.Equal("a=1 b=1", world.Text());

        await world.WriteAsync("c=1", "d=1");
        world.Clean();
        Assert.Null(world.Partition.CutMirror(2, 1));
        await world.WriteAsync("a=3", "e=1");
        world.Clean();
        Assert.Equal("b=1 a=3 e=1", world.Text());
    }

    [Fact]
    public async Task A_consumer_reaches_the_last_stable_offset_after_a_failover_has_removed_a_marker()
    {
        await using var world = new PartitionWorld(settings: Settings, mirror: Origin);
        await world.WriteAsync("a=1", "b");
        var builder = new RecordBatchBuilder { BaseOffset = 2, PartitionLeaderEpoch = 0, ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };

        // With its old timestamp, the transaction is in the tombstone's segment.
        builder.Append(1000, "c"u8.ToArray(), "1"u8.ToArray());
        var marker = new TransactionMarker(IsCommit: true, 0).ToBatch(7, 0, world.Time.Now.ToUnixTimeMilliseconds());
        RecordBatch.PatchOffsets(marker, 3, 0);
        await world.MirrorAsync(builder.Build());
        await world.MirrorAsync(marker);
        world.Clean(limit: 3);
        world.Time.Now += Settings.DeleteRetention;
        Assert.Equal(1, world.Clean(limit: 3)!.RemovedRecords);

        Assert.Null(world.Partition.CutMirror(3, 1));
        Assert.Equal(2, world.Partition.LastStableOffset);
        Assert.Equal(2, new RecordBatchHeader(PartitionWorld.Bytes(world.Partition.Read(1, 1000, minOneBatch: true, readsCommitted: true))).NextOffset);
    }

    [Fact]
    public async Task A_mirror_that_is_more_compacted_than_its_home_accepts_the_homes_batches_again()
    {
        await using var world = new PartitionWorld(settings: Settings, mirror: Origin);
        await world.WriteAsync("a=1 b=1", "a=2", "a=3", "c=1");
        world.Clean(limit: 3);
        Assert.Equal("b=1 a=2 a=3 c=1", world.Text());
        world.Clean();
        Assert.Equal(ErrorCode.None, (await world.MirrorAsync([.. Batch("a=1 b=1"), .. Batch("a=2", 2), .. Batch("a=3", 3), .. Batch("c=1", 4), .. Batch("d=1", 5)])).Error);
        Assert.Equal("b=1 a=3 c=1 d=1", world.Text());
        Assert.Equal(ErrorCode.CorruptMessage, (await world.MirrorAsync(Batch("a=9", 3))).Error);
    }

    [Fact]
    public async Task A_mirror_starts_again_although_compaction_has_removed_the_first_records_of_its_source()
    {
        await using var world = new PartitionWorld(settings: Settings, mirror: Origin);
        await world.WriteAsync("a=1");
        Assert.Equal(ErrorCode.None, world.Partition.AppendMirrored(Batch("b=1", 9), Origin.FencingEpoch, sourceLogStartOffset: 5, completeFrom: 1).Error);
        Assert.Equal((5, 10), (world.Partition.LogStartOffset, world.Partition.LogEndOffset));
    }

    [Fact]
    public async Task Readers_see_every_key_while_segments_are_replaced()
    {
        await using var world = new PartitionWorld(settings: Settings);
        await world.WriteAsync("a=0 b=0", "c=0");
        var writing = Task.Run(
            async () =>
            {
                for (var i = 1; i <= 200; i++)
                {
                    await world.WriteAsync($"b={i}");
                    world.Clean();
                }
            },
            TestContext.Current.CancellationToken);
        while (!writing.IsCompleted)
        {
            Assert.Equal(["a", "b", "c"], world.Text().Split(' ').Select(static word => word[..1]).Distinct().Order());
        }

        await writing;
        Assert.Equal("a=0 c=0 b=199 b=200", world.Text());
    }
}
