using Broker.Node.Journaling;
using Broker.Node.Storage;
using Kernel.Machines;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>
/// Commits small appends through the <see cref="Journal"/>. The journal only holds bytes at the end of a segment file that was synced
/// before. For all other changes, <see cref="PartitionFlusher"/> syncs the log's own files.
/// </summary>
internal sealed class PartitionJournaling(Partition partition) : PartitionPart(partition), IJournaledLog
{
    /// <summary>A thread that holds the partition's lock longer may be waiting for the disk. The round goes on without this log.</summary>
    private const int LockTimeoutMs = 2;

    // Of the running round. Guarded by the flush lock.
    private LogEnd? _end;
    private Instant _since;

    public LogKey Key => Log.JournalKey;

    /// <summary>Whether an entry would make all appends durable. Without both locks, this is only a hint.</summary>
    public bool IsSuitable => Services.CommitsWhenDurable && Services.Journal.AcceptsEntries && Log.IsUsable
        && Log.Current is { HasUnsyncedNames: false, Active: { SyncedBytes: > 0 } active } && active.SyncedTrims == active.Trims
        && active.SizeBytes - active.DurableBytes is > 0 and <= JournalQueue.MaxEntryBytes;

    public void Flush() => Partition.Flusher.Flush();

    public JournalEntry? Begin(Memory<byte> buffer)
    {
        // A log is in the queue twice if a checkpoint has synced it while it waited there.
        if (Monitor.IsEntered(Log.FlushGate))
        {
            return null;
        }

        if (Monitor.TryEnter(Log.FlushGate))
        {
            if (TakeEnd() is { } end && Read(end, buffer) is { } entry)
            {
                (_end, _since) = (end, Services.Options.Clock.Monotonic);
                return entry;
            }

            Monitor.Exit(Log.FlushGate);
        }

        Services.Flushes.Enqueue(Partition);
        return null;
    }

    public Action? End(bool isDurable)
    {
        (var end, _end) = (_end!, null);
        Partition.Flusher.WarnIfSlow("sync", _since);
        if (!isDurable || !Log.Gate.TryEnter(LockTimeoutMs))
        {
            Monitor.Exit(Log.FlushGate);
            Services.Flushes.Enqueue(Partition);
            return null;
        }

        end.Segment.JournaledBytes = end.Position;
        var flushed = Partition.Flusher.EndFlush(end);
        Log.Gate.Exit();
        Monitor.Exit(Log.FlushGate);
        return () => Partition.Flusher.Complete(flushed);
    }

    /// <summary>
    /// Call this before a segment file is truncated, or before another file gets its name. The caller holds the flush lock until that is
    /// done. Throws <see cref="IOException"/>; then the caller may try again, unless the log has failed.
    /// </summary>
    public void CancelEntries(SegmentedLog log)
    {
        SyncJournaled(log.Segments);
        Services.Journal.Cancel(Key);
    }

    /// <summary>
    /// Call this before segments are removed. A power cut may bring their files back, and an opening would drop all segments after an
    /// incomplete one. The caller holds the flush lock. If this throws <see cref="IOException"/>, the log has failed.
    /// </summary>
    public void SyncJournaled(ReadOnlySpan<Segment> segments)
    {
        try
        {
            foreach (var segment in segments)
            {
                if (segment.JournaledBytes > segment.SyncedBytes)
                {
                    using var held = segment.File.Hold();
                    held.File.Sync();
                    lock (Log.Gate)
                    {
                        segment.SyncedBytes = segment.JournaledBytes;
                        if (segment.IsSynced)
                        {
                            segment.ReleaseWriter();
                        }
                    }
                }
            }
        }
        catch (IOException failure)
        {
            // A second sync would prove nothing. The caller holds locks, so another thread answers the waiters.
            var failed = Commits.Fail(failure);
            Services.Opening.NoteFailure(Services.Directory.FolderOf(Name));
            Services.Flushes.Enqueue(new FlushAction(() => Commits.Report(failed)));
            throw;
        }
    }

    /// <summary>If the kernel has failed to write a page and has dropped it, a read returns other bytes than those appended.</summary>
    private static bool AreIntact(ReadOnlySpan<byte> batches)
    {
        var intactBytes = 0;
        for (var walk = new RecordBatchReader(batches); walk.MoveNext() && RecordBatch.HasValidCrc(walk.Current);)
        {
            intactBytes += walk.Current.Length;
        }

        return intactBytes == batches.Length;
    }

    private LogEnd? TakeEnd()
    {
        if (!Log.Gate.TryEnter(LockTimeoutMs))
        {
            return null;
        }

        var end = IsSuitable && Services.Journal.Contents.TryAdmit(this) ? Partition.Flusher.BeginFlush(Log.Current!) : null;
        Log.Gate.Exit();
        return end;
    }

    /// <summary>The bytes were just written, so they come from the kernel's cache. Appends need not keep a copy.</summary>
    private JournalEntry? Read(LogEnd end, Memory<byte> buffer)
    {
        var from = end.Segment.DurableBytes;
        var bytes = buffer[..(end.Position - from)];
        try
        {
            using var held = end.Segment.File.Hold();
            var isRead = held.File.Read(bytes.Span, from) == bytes.Length && AreIntact(bytes.Span);
            return isRead ? new(Key, end.Segment.BaseOffset, from, bytes) : null;
        }
        catch (IOException)
        {
            // The sync of the log's own file shows whether the records are lost.
            return null;
        }
    }
}
