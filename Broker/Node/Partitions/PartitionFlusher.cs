using Broker.Core.Bundles;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>Syncs the log to disk. One sync covers all appends until then (group commit).</summary>
internal sealed class PartitionFlusher(Partition partition) : PartitionPart(partition)
{
    /// <summary>If the disk takes longer, the broker logs it. Producers with acks=all wait for the disks of all brokers in the ISR.</summary>
    private static readonly TimeSpan SlowDisk = TimeSpan.FromSeconds(3);

    private FlushState _flushState;

    /// <summary>Whether the log is in the flush queue, or is being synced. Guarded by the partition's lock.</summary>
    private enum FlushState : byte
    {
        Clean,
        Queued,
        Running,
        RunningAndDirty,
    }

    /// <summary>Syncs and commits what was appended so far. The caller holds no lock.</summary>
    public void Flush()
    {
        Flushed flushed;
        lock (Log.FlushGate)
        {
            flushed = FlushOnce();
        }

        Complete(flushed);
        if (flushed.IsOver)
        {
            return;
        }

        FailedLog? failed;
        lock (Log.FlushGate)
        {
            SyncSealedIndexes(out failed);
        }

        Commits.Report(failed);
    }

    /// <summary>
    /// Notes that there are new bytes to sync. If it returns true, the caller must call <see cref="Enqueue"/>, after it has released
    /// the lock. The caller holds the lock.
    /// </summary>
    public bool WantFlush()
    {
        switch (_flushState)
        {
            case FlushState.Clean:
                _flushState = FlushState.Queued;
                return true;
            case FlushState.Running:
                _flushState = FlushState.RunningAndDirty;
                return false;
            default:
                return false;
        }
    }

    /// <summary>Lets another thread commit the new bytes: through the journal if they are few, or else by a sync of the log.</summary>
    /// <param name="startsRound">See <see cref="Journaling.JournalQueue.Enqueue"/>.</param>
    public void Enqueue(bool startsRound = true)
    {
        if (Partition.Journaling.IsSuitable)
        {
            Services.Journal.Queue.Enqueue(Partition.Journaling, startsRound);
        }
        else
        {
            Services.Flushes.Enqueue(Partition);
        }
    }

    /// <summary>Returns the end that a sync will cover. Later appends need another one. The caller holds both locks.</summary>
    public LogEnd BeginFlush(SegmentedLog log)
    {
        _flushState = FlushState.Running;
        return log.End();
    }

    /// <summary>Commits up to an end that is durable. The caller holds both locks, and must complete the result without them.</summary>
    public Flushed EndFlush(LogEnd end)
    {
        var again = _flushState == FlushState.RunningAndDirty;
        _flushState = again ? FlushState.Queued : FlushState.Clean;
        return new Flushed { MustEnqueue = again, Settled = Commits.Synced(end) };
    }

    /// <summary>Refuses clients' records if they would take the <see cref="DiskReserve"/>. The caller holds the lock.</summary>
    public AppendOutcome? RefuseAtReserve(int bytes)
    {
        var isOfCoordinator = Topic.IsInternal || CommitLogs.IsLog(Topic.Name);
        return !isOfCoordinator && Services.Reserve.WhyRefused(bytes, isFollower: Partition.Role == ReplicaRole.Follower) is { } why
            ? RefusedByDisk(new IOException(why))
            : null;
    }

    /// <summary>Notes that the disk refused to write. The caller holds the lock.</summary>
    public AppendOutcome RefusedByDisk(IOException refused)
    {
        Log.IsRefused = true;
        Services.Refusals.OnRefused(refused);
        if (Log.Current is { Active: var active } && active.SyncedTrims != active.Trims && WantFlush())
        {
            // The next segment can only begin after this sync.
            Services.Flushes.Enqueue(Partition);
        }

        return AppendOutcome.Refused(ErrorCode.KafkaStorageError, $"The disk refused to write: {refused.Message}");
    }

    /// <summary>
    /// Syncs everything that was appended so far, and commits it. If the sync fails, the log has failed before this returns, so no other thread can
    /// repeat the sync: it would succeed although the records are lost, because the kernel reports a failed write only once. The caller holds the
    /// flush lock. After it has released all locks, it must complete the result.
    /// </summary>
    public Flushed FlushOnce()
    {
        var log = Log.Current!;
        LogEnd end;
        UnsyncedSegment[] unsynced;
        try
        {
            lock (Log.Gate)
            {
                if (Log.IsDeleted)
                {
                    Services.Journal.Contents.Release(Partition.Journaling);
                }

                if (!Log.IsUsable)
                {
                    _flushState = FlushState.Clean;
                    return new Flushed { IsOver = true };
                }

                end = BeginFlush(log);
                unsynced = HoldUnsynced(log);
            }

            var since = Services.Options.Clock.Monotonic;
            try
            {
                foreach (var segment in unsynced)
                {
                    segment.File.File.Sync();
                }

                log.SyncNames();
                WarnIfSlow("sync", since);
            }
            finally
            {
                foreach (var segment in unsynced)
                {
                    segment.File.Dispose();
                }
            }
        }
        catch (Exception failure)
        {
            // After any exception, it is unknown what is on disk. Catch all, because the thread must go on to sync the other logs.
            return new Flushed { IsOver = true, Failed = Commits.Fail(failure) };
        }

        lock (Log.Gate)
        {
            foreach (var (segment, _, sizeBytes, trims) in unsynced)
            {
                segment.SyncedBytes = Math.Max(segment.SyncedBytes, sizeBytes);
                segment.SyncedTrims = Math.Max(segment.SyncedTrims, trims);
                if (segment.IsSynced)
                {
                    segment.ReleaseWriter();
                }
            }

            Services.Journal.Contents.Release(Partition.Journaling);
            return EndFlush(end);
        }
    }

    public void WarnIfSlow(string what, Instant since)
    {
        if (Services.Options.Clock.Monotonic - since is var time && time > SlowDisk)
        {
            Services.Options.Logger.LogWarning("{Partition}: the disk took {Seconds:0.0} s for a {What}", Name, time.TotalSeconds, what);
        }
    }

    /// <summary>Puts the log in the flush queue again if there are newer appends, then calls the waiters. The caller holds no lock.</summary>
    public void Complete(in Flushed flushed)
    {
        if (flushed.MustEnqueue)
        {
            Enqueue();
        }

        Commits.Complete(flushed.Settled);
        Commits.Report(flushed.Failed);
    }

    /// <summary>
    /// Writes and syncs the indexes of closed segments, also of those whose records were synced earlier. The recovery point may pass a segment only after this, because
    /// an opening trusts the indexes below it. Returns false if the log failed, or if the disk is full: then the next call writes the indexes again. The caller
    /// holds the flush lock.
    /// </summary>
    public bool SyncSealedIndexes(out FailedLog? failed)
    {
        failed = null;
        try
        {
            // Hold the flush lock until these indexes are on disk. Otherwise, a checkpoint could set the recovery point above them.
            Segment[] closed;
            lock (Log.Gate)
            {
                closed = !Log.IsUsable ? [] : Log.Current!.TakeSealed();
            }

            try
            {
                Array.ForEach(closed, static segment => segment.Index.Store());
            }
            catch (IOException)
            {
                // Nothing was synced yet, so the indexes can be written again.
                lock (Log.Gate)
                {
                    Log.Current!.ReturnSealed(closed);
                }

                return false;
            }

            Array.ForEach(closed, static segment => segment.Index.StoreAndSync());
            return true;
        }
        catch (Exception failure)
        {
            failed = Commits.Fail(failure);
            return false;
        }
    }

    /// <summary>Returns the segments with bytes that are not on disk, and keeps their files open. The caller holds the lock.</summary>
    private static UnsyncedSegment[] HoldUnsynced(SegmentedLog log)
    {
        var segments = log.Segments;
        var first = segments.Length;
        while (first > 0 && segments[first - 1] is var before && (!before.IsSynced || before.SizeBytes == 0))
        {
            first--;
        }

        var unsynced = new UnsyncedSegment[segments.Length - first];
        var count = 0;
        foreach (var segment in segments.AsSpan(first))
        {
            if (!segment.IsSynced)
            {
                unsynced[count++] = new UnsyncedSegment(segment, segment.HoldForSync(), segment.SizeBytes, segment.Trims);
            }
        }

        return count == unsynced.Length ? unsynced : unsynced[..count];
    }

    private readonly record struct UnsyncedSegment(Segment Segment, OpenFile File, int SizeBytes, int Trims);
}

/// <summary>The work that a sync leaves to do without locks.</summary>
internal readonly record struct Flushed
{
    /// <summary>Nothing was committed, because the log was deleted or has failed.</summary>
    public bool IsOver { get; init; }

    public FailedLog? Failed { get; init; }

    public bool MustEnqueue { get; init; }

    public Settled Settled { get; init; }
}
