using Broker.Node;
using Broker.Node.Journaling;
using Broker.Node.Partitions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Tests.Unit.Storage;

namespace Tests.Unit.Partitions;

/// <summary>Commits through the journal. The tests run the flushes themselves, so the counts of syncs are exact.</summary>
public class JournalTests
{
    private const string Guard = "/logs/.kafka_cleanshutdown";
    private const string Segment = "/logs/t-0/00000000000000000000.log";

    [Fact]
    public async Task One_sync_commits_the_batches_of_up_to_a_thousand_partitions()
    {
        await using var world = WithJournal(partitions: 1000);
        foreach (var partitions in (int[])[1, 10, 100, 1000])
        {
            Assert.True(IsJournal(Assert.Single(SyncsOf(world, () => Commit(world, partitions)))));
        }

        await using var after = new PartitionWorld(world.Disk.CutPower(new Random(1)), partitions: 1000);
        Assert.Equal(world.Topic.Partitions.Select(p => p.HighWatermark), after.Topic.Partitions.Select(p => p.HighWatermark));
    }

    [Fact]
    public async Task A_large_write_is_not_written_twice()
    {
        await using var world = WithJournal();
        Assert.Equal(Segment, Assert.Single(SyncsOf(world, () => Commit(world, valueBytes: JournalQueue.MaxEntryBytes))));
    }

    [Fact]
    public async Task A_checkpoint_that_waits_for_the_disk_delays_no_other_log()
    {
        await using var world = new PartitionWorld(partitions: 2);
        foreach (var index in (int[])[0, 1, 0, 1])
        {
            await PartitionWorld.AppendAsync(world.Topic.Find(index)!, PartitionWorld.Batch());
        }

        var waiting = new PartitionWorld.Committed();
        using var mayEnd = new ManualResetEventSlim();
        using var hasBegun = new SemaphoreSlim(0);
        var checkpoint = new Thread(() =>
        {
            lock (world.Partition.Log.FlushGate)
            {
                hasBegun.Release();
                mayEnd.Wait();
            }
        });
        checkpoint.Start();
        await hasBegun.WaitAsync();
        world.Partition.Append(PartitionWorld.Batch(), 13, waiting);
        var other = await PartitionWorld.AppendAsync(world.Topic.Find(1)!, PartitionWorld.Batch());
        mayEnd.Set();
        checkpoint.Join();
        Assert.Equal((ErrorCode.None, ErrorCode.None), (other.Error, await waiting.Task));
    }

    [Fact]
    public async Task The_journal_reuses_two_files()
    {
        await using var world = new PartitionWorld(flusherThreads: 0, journalFileBytes: 4000);
        for (var i = 0; i < 500; i++)
        {
            Commit(world);
        }

        Assert.Equal(2, world.Disk.Files.Count(IsJournal));
        Assert.All(world.Disk.Files.Where(IsJournal), path => Assert.InRange(world.Disk.TryReadAll(path)!.Length, 2000, 8000));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task If_the_journal_fails_logs_sync_their_own_files_until_it_is_tried_again(bool isFull)
    {
        await using var world = WithJournal();
        world.Disk.OnWrite = (path, bytes) => isFull && IsJournal(path) ? bytes / 2 : null;
        world.Disk.OnSync = static path => FailIf(IsJournal(path));
        Commit(world);
        world.Table.RunFlushes();
        Assert.DoesNotContain(world.Disk.Files, IsJournal);
        Assert.Equal(Segment, Assert.Single(SyncsOf(world, () => Commit(world))));

        world.Disk.OnWrite = null;
        world.Time.Now += TimeSpan.FromMinutes(2);
        world.Table.RunUpkeep();
        Assert.Contains(SyncsOf(world, () => Commit(world)), IsJournal);
        Assert.Empty(world.Failures);
    }

    [Fact]
    public async Task The_journal_keeps_the_records_of_a_log_whose_sync_has_failed()
    {
        var world = WithJournal();
        var records = world.ReadAll();
        world.Disk.OnSync = static path => FailIf(path == Segment);
        await world.DisposeAsync();
        Assert.Single(world.Failures);

        world.Disk.OnSync = null;
        world.Disk.Damage(Segment, static bytes => bytes[..(bytes.Length / 2)]);
        await using var after = new PartitionWorld(world.Disk);
        Assert.False(after.Table.WasCleanlyShutDown);
        Assert.Equal(records, after.ReadAll());
    }

    [Fact]
    public async Task A_replay_that_fails_stops_the_start_and_can_be_repeated()
    {
        await using var world = WithJournal();
        world.Partition.Append(PartitionWorld.Batch(), 13);
        var disk = world.Disk.Kill();
        disk.OnSync = static path => FailIf(path == Segment);
        Assert.Contains("could not be replayed", RefusalOf(disk), StringComparison.Ordinal);

        disk.OnSync = null;
        await using var second = new PartitionWorld(disk);
        Assert.Equal(3, second.Partition.HighWatermark);
        for (var seed = 0; seed < 10; seed++)
        {
            await using var third = new PartitionWorld(disk.CutPower(new Random(seed)));
            Assert.Equal(second.ReadAll(), third.ReadAll());
        }
    }

    [Fact]
    public async Task A_damaged_journal_or_one_that_may_be_outdated_stops_the_start()
    {
        await using var world = WithJournal();
        Commit(world);
        var (damaged, unguarded) = (world.Disk.Kill(), world.Disk.Kill());
        damaged.Damage(damaged.Files.Single(IsJournal), static bytes => [(byte)~bytes[0], .. bytes[1..]]);
        Assert.Contains("the block at byte 0 is damaged", RefusalOf(damaged), StringComparison.Ordinal);
        unguarded.DeleteDirectory(Guard);
        Assert.Contains("was removed", RefusalOf(unguarded), StringComparison.Ordinal);
    }

    /// <summary>At their start, they read the mark of a clean shutdown, and accept only that it is there or missing.</summary>
    [Fact]
    public async Task Older_releases_can_open_the_folder_only_after_a_clean_stop()
    {
        await using var world = new PartitionWorld();
        var folder = Directory.CreateTempSubdirectory("federation-journal-");
        var mark = Path.Combine(folder.FullName, Path.GetFileName(Guard));
        try
        {
            var table = new PartitionTable(new(folder.FullName, FlushMode.Batch, Clock.System, NullLogger.Instance) { FlusherThreads = 0 });
            var log = table.Put(world.Image, world.Settings, 0).Find(0)!;
            for (var i = 0; i < 2; i++)
            {
                log.Append(PartitionWorld.Batch(), 13);
                table.RunFlushes();
            }

            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => File.ReadAllBytesAsync(mark));
            await table.CloseAsync();
            Assert.NotEmpty(await File.ReadAllBytesAsync(mark));
            Assert.Empty(folder.GetFiles("*.journal"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static bool IsJournal(string path) => path.EndsWith(".journal", StringComparison.Ordinal);

    private static string RefusalOf(FaultyStorage disk) => Assert.Throws<IOException>(() => new PartitionWorld(disk)).Message;

    private static void FailIf(bool fails)
    {
        if (fails)
        {
            throw new IOException("EIO");
        }
    }

    /// <summary>The first batch of each log is synced in its segment, and the second one only in the journal.</summary>
    private static PartitionWorld WithJournal(int partitions = 1)
    {
        var world = new PartitionWorld(partitions: partitions, flusherThreads: 0);
        Commit(world, partitions);
        Commit(world, partitions);
        return world;
    }

    private static void Commit(PartitionWorld world, int partitions = 1, int valueBytes = 10)
    {
        var logs = world.Topic.Partitions.Take(partitions).ToArray();
        Assert.All(logs, log => Assert.Equal(ErrorCode.None, log.Append(PartitionWorld.Batch(valueBytes: valueBytes), 13).Error));
        Assert.All(logs, static log => Assert.Equal(log.LogEndOffset - 1, log.HighWatermark));
        world.Table.RunFlushes();
        Assert.All(logs, static log => Assert.Equal(log.LogEndOffset, log.HighWatermark));
    }

    private static List<string> SyncsOf(PartitionWorld world, Action action)
    {
        var paths = new List<string>();
        world.Disk.OnSync = paths.Add;
        action();
        world.Disk.OnSync = null;
        return paths;
    }
}
