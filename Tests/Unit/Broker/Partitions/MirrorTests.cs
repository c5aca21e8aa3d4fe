using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Unit.Storage;

namespace Tests.Unit.Partitions;

public class MirrorTests
{
    private static readonly MirrorOrigin Origin = new("eu", FencingEpoch: 5);

    [Fact]
    public async Task A_copy_has_the_sources_bytes_offsets_and_epochs()
    {
        await using var world = Copy();
        byte[] batches = [.. At(0, 3, epoch: 2), .. At(3, 1, epoch: 2), .. At(4, 2, epoch: 6)];
        var outcome = await world.MirrorAsync(batches, fencingEpoch: 5);
        Assert.Equal((ErrorCode.None, 6), (outcome.Error, outcome.BaseOffset));
        Assert.Equal(batches, world.ReadAll());
        Assert.Equal((2, 4), world.Partition.EndOfEpoch(3));
        Assert.Equal((6, 6), world.Partition.EndOfEpoch(6));
        Assert.Equal(6, world.Partition.LeaderEpoch);
    }

    [Fact]
    public async Task A_copy_refuses_producers_and_stale_or_foreign_links()
    {
        await using var world = Copy();
        var produced = await world.AppendAsync(PartitionWorld.Batch());
        Assert.Equal(ErrorCode.PolicyViolation, produced.Error);
        Assert.Contains("eu", produced.ErrorMessage, StringComparison.Ordinal);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, (await world.MirrorAsync(At(0), fencingEpoch: 4)).Error);
        Assert.Equal(ErrorCode.None, (await world.MirrorAsync(At(0), fencingEpoch: 6)).Error);
        await using var home = new PartitionWorld();
        Assert.Equal(ErrorCode.InvalidTopicException, (await home.MirrorAsync(At(0), fencingEpoch: 9)).Error);
    }

    [Fact]
    public async Task An_overlap_is_accepted_when_it_is_the_same()
    {
        await using var world = Copy();
        byte[] first = [.. At(0, 2), .. At(2, 2)];
        await world.MirrorAsync(first, 5);
        var again = await world.MirrorAsync([.. first, .. At(4, 1)], 5);
        Assert.Equal((ErrorCode.None, 5), (again.Error, again.BaseOffset));
        Assert.Equal(5, (await world.MirrorAsync(first, 5)).BaseOffset);
        Assert.Equal(ErrorCode.CorruptMessage, (await world.MirrorAsync(At(2, 2, seed: 9), 5)).Error);
        Assert.Equal(ErrorCode.CorruptMessage, (await world.MirrorAsync(At(1, 2), 5)).Error);
        Assert.Equal(ErrorCode.CorruptMessage, (await world.MirrorAsync(At(4, 4), 5)).Error);
        Assert.Equal(5, world.Partition.LogEndOffset);
    }

    [Fact]
    public async Task Damaged_and_cut_bytes_are_refused()
    {
        await using var world = Copy();
        byte[] batch = At(0, 2);
        batch[^1]++;
        Assert.Equal(ErrorCode.CorruptMessage, (await world.MirrorAsync(batch, 5)).Error);
        Assert.Equal(ErrorCode.CorruptMessage, (await world.MirrorAsync([.. At(0), .. At(1)[..30]], 5)).Error);
        Assert.Equal(ErrorCode.CorruptMessage, (await world.MirrorAsync([.. At(1), .. At(0)], 5)).Error);
        Assert.Equal(0, world.Partition.LogEndOffset);
    }

    [Fact]
    public async Task Gaps_that_compaction_left_at_the_source_are_kept()
    {
        var world = Copy();
        await world.MirrorAsync(At(0, 5), 5);
        byte[] compacted = [.. At(7, 2), .. At(12, 1)];
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await world.MirrorAsync(compacted, 5)).Error);

        // A mirror that lost the end of its log lacks more than the records that compaction removed.
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await world.MirrorAsync(compacted, 5, completeFrom: 6)).Error);
        var outcome = await world.MirrorAsync(compacted, 5, completeFrom: 5);
        Assert.Equal((ErrorCode.None, 13), (outcome.Error, outcome.BaseOffset));
        Assert.Equal([0, 7, 12], PartitionWorld.BaseOffsets(world.ReadAll()));
        Assert.Equal([12], PartitionWorld.BaseOffsets(world.ReadAll(10)));

        // The same batches are sent again if the response was lost.
        Assert.Equal(ErrorCode.None, (await world.MirrorAsync(compacted, 5, completeFrom: 5)).Error);
        Assert.Equal(13, world.Partition.LogEndOffset);

        // There was no clean shutdown, so the broker reads and checks the whole log.
        await using var again = new PartitionWorld(world.Disk.Kill(), mirror: Origin);
        Assert.Equal((0, 13), (again.Partition.LogStartOffset, again.Partition.LogEndOffset));
        Assert.Equal([0, 7, 12], PartitionWorld.BaseOffsets(again.ReadAll()));
    }

    [Fact]
    public async Task A_gap_is_refused_unless_the_source_has_dropped_what_lacks()
    {
        await using var world = Copy();
        await world.MirrorAsync(At(0, 5), 5);
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await world.MirrorAsync(At(6), 5)).Error);
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await world.MirrorAsync([.. At(5), .. At(7)], 5)).Error);
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await world.MirrorAsync(At(20), 5, sourceStart: 10)).Error);
        Assert.Equal(5, world.Partition.LogEndOffset);
        var outcome = await world.MirrorAsync(At(98, 5), 5, sourceStart: 100);
        Assert.Equal((ErrorCode.None, 103), (outcome.Error, outcome.BaseOffset));
        await world.MirrorAsync(At(103), 5, sourceStart: 100);
        Assert.Equal((100, 104), (world.Partition.LogStartOffset, world.Partition.LogEndOffset));
        Assert.Equal([98, 103], PartitionWorld.BaseOffsets(world.ReadAll()));
        await world.DisposeAsync();
        await using var again = Copy(world.Disk.CutPower(new Random(3)));
        Assert.Equal((100, 104), (again.Partition.LogStartOffset, again.Partition.LogEndOffset));
        Assert.Equal(104, (await again.MirrorAsync([], 5, sourceStart: 104)).BaseOffset);
        Assert.Equal(200, (await again.MirrorAsync([], 5, sourceStart: 200)).BaseOffset);
        Assert.Equal((200, 200, 200), (again.Partition.LogStartOffset, again.Partition.HighWatermark, again.Partition.LogEndOffset));
    }

    [Fact]
    public async Task Retention_of_a_copy_follows_its_source_only()
    {
        var settings = new LogSettings { SegmentBytes = 200, RetentionAge = TimeSpan.FromMilliseconds(1), RetentionBytes = 1 };
        await using var world = Copy(settings: settings);
        for (var i = 0; i < 20; i++)
        {
            await world.MirrorAsync(At(i), 5);
        }

        world.Time.Now += TimeSpan.FromDays(100);
        world.Table.RunUpkeep();
        Assert.Equal(0, world.Partition.LogStartOffset);
        Assert.Equal(20, PartitionWorld.BaseOffsets(world.ReadAll()).Count);
        await world.MirrorAsync([], 5, sourceStart: 11);
        Assert.Equal(11, world.Partition.LogStartOffset);
        var before = world.Partition.SizeBytes;
        world.Table.RunUpkeep();

        Assert.InRange(world.Partition.SizeBytes, 1, before - 1);
        Assert.Equal(11, world.Partition.LogStartOffset);
    }

    [Fact]
    public async Task A_copy_that_is_cut_below_its_start_has_no_producers_of_removed_records()
    {
        var before = Copy();
        await before.MirrorAsync(At(98, 5, producerId: 8), 5, sourceStart: 98);
        await before.DisposeAsync();
        Assert.Contains(before.Disk.Files, IsSnapshot);

        await using var world = Copy(before.Disk.Kill());
        Assert.Null(world.Partition.CutMirror(50, 5));
        Assert.Equal((50, 50), (world.Partition.LogStartOffset, world.Partition.LogEndOffset));
        Assert.DoesNotContain(world.Disk.Files, IsSnapshot);

        static bool IsSnapshot(string file) => file.EndsWith(".snapshot", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_that_begins_at_its_first_offset_again_keeps_its_file()
    {
        await using var world = Copy(settings: new LogSettings { FileDeleteDelay = TimeSpan.Zero });
        await world.MirrorAsync([], 5, sourceStart: 10);
        Assert.Null(world.Partition.CutMirror(0, 5));
        await world.MirrorAsync(At(0, 3), 5);
        world.Table.RunUpkeep();
        Assert.Contains("/logs/t-0/00000000000000000000.log", world.Disk.Files);
    }

    /// <summary>The home's log may have a lower epoch where the removed records had a higher one.</summary>
    [Fact]
    public async Task A_copy_that_was_cut_does_not_remember_the_epochs_of_removed_records()
    {
        var before = Copy();
        await before.MirrorAsync([.. At(0, epoch: 1), .. At(1, epoch: 3)], 5);
        before.Time.Now += TimeSpan.FromMinutes(5);
        before.Table.RunUpkeep();
        Assert.Null(before.Partition.CutMirror(1, 5));
        await before.MirrorAsync(At(1, epoch: 2), 5);

        await using var world = Copy(before.Disk.Kill());
        Assert.Equal((1, 2), (world.Partition.EpochAt(0), world.Partition.EpochAt(1)));
        await before.DisposeAsync();
    }

    [Fact]
    public async Task A_copy_that_becomes_a_home_goes_on_in_a_later_epoch()
    {
        await using var world = Copy();
        await world.MirrorAsync(At(0, 3, epoch: 40, producerId: 8), 5);
        world.Table.Put(world.Image with { Mirror = null }, world.Settings, leaderEpoch: 2);
        var duplicate = await world.AppendAsync(PartitionWorld.Batch(3, producerId: 8));
        Assert.Equal((ErrorCode.None, 0), (duplicate.Error, duplicate.BaseOffset));
        Assert.Equal(3, (await world.AppendAsync(PartitionWorld.Batch(1, producerId: 8, sequence: 3))).BaseOffset);
        Assert.Equal(40, world.Partition.EpochAt(3));
    }

    /// <summary>The old home had acknowledged sequences 3 to 9, which this copy lacks.</summary>
    [Fact]
    public async Task After_a_failover_a_producer_continues_once_without_its_lost_records()
    {
        var before = Copy();
        await before.MirrorAsync(At(0, 3, epoch: 40, producerId: 8), 5);
        await before.DisposeAsync();

        var settings = new LogSettings { FailoverEpoch = 100 };
        var home = new PartitionWorld(before.Disk, settings: settings, leaderEpoch: 100);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await home.AppendAsync(PartitionWorld.Batch(producerId: 8, sequence: 10))).Error);
        Assert.Equal(3, (await home.AppendAsync(PartitionWorld.Batch(producerId: 8, sequence: 10))).BaseOffset);
        await home.DisposeAsync();

        await using var restarted = new PartitionWorld(home.Disk, settings: settings, leaderEpoch: 101);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, (await restarted.AppendAsync(PartitionWorld.Batch(producerId: 8, sequence: 20))).Error);
        Assert.Equal(4, (await restarted.AppendAsync(PartitionWorld.Batch(producerId: 8, sequence: 11))).BaseOffset);
    }

    /// <summary>The producer has sent its last three records again after the failover, but not the two before.</summary>
    [Fact]
    public async Task A_home_appends_what_only_a_former_home_had()
    {
        await using var world = new PartitionWorld();
        await world.AppendRepeatedAsync(PartitionWorld.Batch(3, producerId: 8, sequence: 20));
        byte[] fork = [.. PartitionWorld.Batch(2, producerId: 8, sequence: 18, baseOffset: 5), .. PartitionWorld.Batch(3, producerId: 8, sequence: 20, baseOffset: 7)];
        var waiter = new PartitionWorld.Committed();
        Assert.Equal(ErrorCode.FencedLeaderEpoch, world.Partition.AppendFork(fork, fencingEpoch: 1, waiter, 0, out _).Error);
        var outcome = world.Partition.AppendFork(fork, fencingEpoch: 0, waiter, 0, out var present);
        Assert.Equal((ErrorCode.None, 5, 3), (outcome.Error, outcome.BaseOffset, present));
        Assert.Equal(ErrorCode.None, await waiter.Task);
        Assert.Equal([0L, 3L], PartitionWorld.BaseOffsets(world.ReadAll()));
        Assert.Equal(5, (await world.AppendAsync(PartitionWorld.Batch(producerId: 8, sequence: 23))).BaseOffset);
    }

    [Fact]
    public async Task A_batch_of_a_fork_is_refused_if_the_log_has_grown_since_it_was_read()
    {
        await using var world = new PartitionWorld();
        await world.AppendAsync(PartitionWorld.Batch(3));
        var (batch, waiter) = (PartitionWorld.Batch(2), new PartitionWorld.Committed());
        Assert.Equal(ErrorCode.OffsetOutOfRange, world.Partition.AppendFork(batch, 0, waiter, 0, out _, expectedEnd: 2).Error);
        Assert.Equal(ErrorCode.None, world.Partition.AppendFork(batch, 0, waiter, 0, out _, expectedEnd: 3).Error);
        Assert.Equal(ErrorCode.None, await waiter.Task);
        Assert.Equal([0L, 3L], PartitionWorld.BaseOffsets(world.ReadAll()));
    }

    [Fact]
    public async Task A_long_run_of_batches_is_spread_over_segments()
    {
        var settings = new LogSettings { SegmentBytes = 500 };
        await using var world = Copy(settings: settings);
        byte[] batches = [.. Enumerable.Range(0, 30).SelectMany(i => At(i))];
        Assert.Equal(30, (await world.MirrorAsync(batches, 5)).BaseOffset);
        Assert.Equal(batches, world.ReadAll());
        Assert.InRange(world.Disk.Files.Count(file => file.EndsWith(".log", StringComparison.Ordinal)), 3, 10);
    }

    private static PartitionWorld Copy(FaultyStorage? disk = null, LogSettings? settings = null) =>
        new(disk, FlushMode.Batch, settings, leaderEpoch: 1, mirror: Origin);

    private static byte[] At(long offset, int records = 1, int epoch = 1, long producerId = -1, int seed = 0) =>
        PartitionWorld.Batch(records, producerId: producerId, baseOffset: offset, leaderEpoch: epoch, seed: seed);
}
