using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Journaling;
using Broker.Node.Partitions;
using Protocol.Wire;

namespace Tests.Unit.Partitions;

/// <summary>What happens between the sync of a checkpoint and the writing of its files.</summary>
public class CheckpointFilesTests
{
    /// <summary>Responses on a connection keep their order, so a partition with a slow disk would hold back the acknowledgements of all others.</summary>
    [Fact]
    public async Task Records_are_acknowledged_before_the_files_are_written()
    {
        await using var world = new PartitionWorld(flusherThreads: 1);
        using var busy = new BusyFlusher(world);
        var committed = new PartitionWorld.Committed();
        var whenWritten = new List<bool>();
        world.Disk.OnWrite = (path, _) =>
        {
            if (path.StartsWith(PartitionWorld.Folder, StringComparison.Ordinal) && !path.EndsWith(".log", StringComparison.Ordinal))
            {
                whenWritten.Add(committed.Task.IsCompleted);
            }

            return null;
        };
        world.Partition.Append(PartitionWorld.Batch(producerId: 1), 13, committed);
        whenWritten.Clear();
        world.Partition.Checkpoint(isDurable: true, isClosing: false);
        Assert.NotEmpty(whenWritten);
        Assert.DoesNotContain(false, whenWritten);
    }

    [Fact]
    public async Task A_checkpoint_writes_nothing_into_the_folder_of_a_topic_that_was_deleted_meanwhile()
    {
        await using var world = new PartitionWorld(flusherThreads: 1);
        using var busy = new BusyFlusher(world);
        world.Partition.Append(PartitionWorld.Batch(producerId: 1), 13, new Deletion(world));
        world.Partition.Checkpoint(isDurable: true, isClosing: false);
        Assert.DoesNotContain(world.Disk.Files, static path => path.StartsWith(PartitionWorld.Folder + "/", StringComparison.Ordinal));
    }

    /// <summary>The file with the leader epochs may already be shorter, although the log still has all records.</summary>
    [Fact]
    public async Task A_truncation_that_the_disk_refused_meanwhile_does_not_lose_leader_epochs()
    {
        var origin = new MirrorOrigin("eu", FencingEpoch: 1);
        var settings = new LogSettings { IndexIntervalBytes = 1 };
        await using var world = new PartitionWorld(settings: settings, mirror: origin, flusherThreads: 1);
        await world.MirrorAsync(PartitionWorld.Batch(baseOffset: 0, leaderEpoch: 1));
        await world.MirrorAsync(PartitionWorld.Batch(baseOffset: 1, leaderEpoch: 2));
        world.Time.Now += TimeSpan.FromMinutes(2);
        world.Table.RunUpkeep();

        // The other topic is too new for a checkpoint, which would wait for its sync.
        await world.MirrorAsync(PartitionWorld.Batch(baseOffset: 2, leaderEpoch: 2));
        world.Time.Now += TimeSpan.FromMinutes(2);
        using var busy = new BusyFlusher(world);
        var cut = new RefusedCut(world);
        var tooLargeForJournal = PartitionWorld.Batch(baseOffset: 3, leaderEpoch: 2, valueBytes: JournalQueue.MaxEntryBytes);
        world.Partition.AppendMirrored(tooLargeForJournal, 1, 0, cut);
        world.Table.RunUpkeep();
        Assert.Equal(ErrorCode.KafkaStorageError, cut.Error);

        await using var again = new PartitionWorld(world.Disk.Kill(), settings: settings, mirror: origin);
        Assert.Equal((1, 1), again.Partition.EndOfEpoch(1));
        Assert.Equal((2, 4), again.Partition.EndOfEpoch(2));
    }

    private sealed class RefusedCut(PartitionWorld world) : ICommitWaiter
    {
        public ErrorCode? Error { get; private set; }

        public void OnCommitted(int tag, ErrorCode error)
        {
            world.Disk.OnSync = static path =>
            {
                if (path == PartitionWorld.Folder)
                {
                    throw new IOException("No space left on device");
                }
            };
            Error = world.Partition.CutMirror(1, 1)?.Error;
            world.Disk.OnSync = null;
        }
    }

    private sealed class Deletion(PartitionWorld world) : ICommitWaiter
    {
        public void OnCommitted(int tag, ErrorCode error) => world.Table.Remove(PartitionWorld.TopicId);
    }

    /// <summary>Keeps the only flusher thread busy with another topic, so that only the checkpoint syncs the log.</summary>
    private sealed class BusyFlusher : IDisposable
    {
        private readonly ManualResetEventSlim _isOver = new();

        public BusyFlusher(PartitionWorld world)
        {
            using var syncs = new ManualResetEventSlim();
            world.Disk.OnSync = path =>
            {
                if (path.Contains("busy", StringComparison.Ordinal))
                {
                    syncs.Set();
                    _isOver.Wait();
                }
            };
            var topic = world.Table.Put(new TopicImage(Guid.NewGuid(), "busy", 1, ImmutableSortedDictionary<string, string>.Empty), world.Settings, leaderEpoch: 0);
            topic.Find(0)!.Append(PartitionWorld.Batch(), 13, new PartitionWorld.Committed());
            syncs.Wait();
        }

        public void Dispose() => _isOver.Set();
    }
}
