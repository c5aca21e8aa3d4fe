using System.Buffers;
using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>Mirrors have the same batches at the same offsets as their source.</summary>
public sealed partial class Partition
{
    /// <summary>
    /// Appends a source's committed batches at their own offsets and leader epochs (see <see cref="Protocol.Wire.Messages.MirrorAppendRequest"/> for what is refused).
    /// Each batch's CRC is checked. The waiter is called once all is committed, unless the outcome is an error. On success BaseOffset is the log end offset.
    /// </summary>
    /// <param name="batches">Whole batches as in the source's log.</param>
    /// <param name="sourceLogStartOffset">The source has no records below this offset, so the mirror may delete its own, and an empty mirror may begin here.</param>
    /// <param name="completeFrom">
    /// From this offset on, the batches are everything that the source has, so gaps between them are not missing records; -1: nowhere.
    /// </param>
    public AppendOutcome AppendMirrored(
        ReadOnlyMemory<byte> batches, long fencingEpoch, long sourceLogStartOffset, ICommitWaiter? waiter = null, int tag = 0, long completeFrom = -1)
    {
        if (CheckMirrored(batches.Span, out _) is { } damage)
        {
            return AppendOutcome.Refused(ErrorCode.CorruptMessage, damage);
        }

        if (OpenOrNull() is not { } log)
        {
            return Unavailable();
        }

        if (NeedsRestart(log, batches.Span, sourceLogStartOffset, fencingEpoch) && RestartAt(log, batches.Span, fencingEpoch, sourceLogStartOffset) is { } refused)
        {
            return refused;
        }

        AppendOutcome outcome;
        AfterAppend after;
        lock (_gate)
        {
            if (RefuseMirrored(fencingEpoch) is { } fenced)
            {
                return fenced;
            }

            // Batches that were written before an error stay in the log and become readable, because the source has them too.
            var refusal = StoreMirrored(log, batches.Span, completeFrom, out var stored);
            var waiting = refusal is null ? waiter : null;
            after = stored ? Appended(log, waiting, tag) : Await(log.NextOffset, waiting, tag);
            if (refusal is null)
            {
                RaiseLogStart(Math.Min(sourceLogStartOffset, _committed!.Offset));
            }

            outcome = refusal ?? new AppendOutcome(ErrorCode.None, log.NextOffset, LogStartOffset: _logStartOffset);
        }

        Complete(after);
        return outcome;
    }

    /// <summary>
    /// Adds batches that only a former home had to the end of this home's log. They keep their producers' ids and sequences. A batch that its producer has sent again
    /// is left out, if it is among the producer's last ones. The waiter is called once all is committed, unless the outcome is an error. On success BaseOffset is the
    /// log end offset.
    /// </summary>
    /// <param name="present">How many records were left out.</param>
    public AppendOutcome AppendFork(ReadOnlyMemory<byte> batches, long fencingEpoch, ICommitWaiter waiter, int tag, out int present)
    {
        present = 0;
        if (CheckMirrored(batches.Span, out _) is { } damage)
        {
            return AppendOutcome.Refused(ErrorCode.CorruptMessage, damage);
        }

        if (Topic.Mirror is not null || fencingEpoch != Topic.Image.HomeEpoch || !IsWritable)
        {
            return AppendOutcome.Refused(ErrorCode.FencedLeaderEpoch, $"This cluster accepts no writes to topic {Topic.Name} with fencing epoch {fencingEpoch}.");
        }

        var walk = new RecordBatchReader(batches.Span);
        while (walk.MoveNext())
        {
            var (end, count) = (LogEndOffset, walk.Header.RecordCount);
            var outcome = Store(walk.Current.ToArray(), Topic.Settings, _services.WallMs, Sender.FormerHome, waiter: null, tag, acksAll: true);
            if (outcome.Error != ErrorCode.None)
            {
                return outcome;
            }

            present += outcome.BaseOffset < end ? count : 0;
        }

        return AwaitCommit(waiter, tag);
    }

    /// <summary>
    /// Removes this mirror's records from an offset on, because the home's log has other records there. The removal is durable on return. Call this only for
    /// records that are kept elsewhere: they may be committed. Returns null on success, also if there is nothing to remove. Refused if other brokers have replicas:
    /// see <see cref="BeginCut"/>.
    /// </summary>
    public AppendOutcome? CutMirror(long offset, long fencingEpoch)
    {
        if (OpenOrNull() is not { } log)
        {
            return Unavailable();
        }

        FailedLog failed;
        lock (_flushing)
        {
            lock (_gate)
            {
                if (RefuseMirrored(fencingEpoch) is { } refused)
                {
                    return refused;
                }

                if (log.NextOffset <= offset)
                {
                    return null;
                }

                if (_replica is not null)
                {
                    return AppendOutcome.Refused(ErrorCode.OperationNotAttempted, $"{Name} has other replicas, which have to remove the records first.");
                }

                try
                {
                    return TruncateTo(log, replica: null, offset);
                }
                catch (Exception failure)
                {
                    failed = Fail(failure);
                }
            }
        }

        Report(failed);
        return Failed();
    }

    /// <summary>Calls the waiter once every record that is in the log now is committed. On success, BaseOffset is the log end offset.</summary>
    public AppendOutcome AwaitCommit(ICommitWaiter waiter, int tag)
    {
        if (OpenOrNull() is not { } log)
        {
            return Unavailable();
        }

        AppendOutcome outcome;
        AfterAppend after;
        lock (_gate)
        {
            if (_isDeleted || _failure is not null)
            {
                return Unavailable();
            }

            outcome = new AppendOutcome(ErrorCode.None, log.NextOffset, LogStartOffset: _logStartOffset);
            after = Await(log.NextOffset, waiter, tag);
        }

        Complete(after);
        return outcome;
    }

    /// <summary>Checks that the bytes are whole batches with valid checksums and rising offsets. Returns the problem; null if there is none.</summary>
    /// <param name="newestEpoch">The highest leader epoch of the batches; -1 if there are none.</param>
    private static string? CheckMirrored(ReadOnlySpan<byte> batches, out int newestEpoch)
    {
        newestEpoch = -1;
        var walk = new RecordBatchReader(batches);
        var next = 0L;
        while (walk.MoveNext())
        {
            var header = walk.Header;
            if (header.Magic != RecordBatchHeader.CurrentMagic || header.LastOffsetDelta < 0 || header.BaseOffset < next ||
                !RecordBatch.HasValidCrc(walk.Current))
            {
                return $"The batch at byte {walk.PositionBytes} (offset {header.BaseOffset}) is damaged.";
            }

            next = header.NextOffset;
            newestEpoch = Math.Max(newestEpoch, header.PartitionLeaderEpoch);
        }

        return walk.PositionBytes == batches.Length ? null : $"The bytes from {walk.PositionBytes} on are no whole batch.";
    }

    private AppendOutcome? RefuseMirrored(long fencingEpoch)
    {
        if (_isDeleted)
        {
            return Deleted;
        }

        if (_failure is not null)
        {
            return Failed();
        }

        if (_role != ReplicaRole.Leader)
        {
            return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
        }

        if (Topic.Mirror is not { } mirror)
        {
            return AppendOutcome.Refused(ErrorCode.InvalidTopicException, $"Topic {Topic.Name} is not a mirror.");
        }

        return fencingEpoch < mirror.FencingEpoch
            ? AppendOutcome.Refused(ErrorCode.FencedLeaderEpoch, $"The mirror is fenced at epoch {mirror.FencingEpoch}; the append has {fencingEpoch}.")
            : null;
    }

    /// <summary>Whether the source has deleted the records that this mirror needs next. Then the mirror must be emptied.</summary>
    private bool NeedsRestart(SegmentedLog log, ReadOnlySpan<byte> batches, long sourceLogStart, long fencingEpoch)
    {
        lock (_gate)
        {
            return RefuseMirrored(fencingEpoch) is null && RestartOffset(batches, log.NextOffset, sourceLogStart) >= 0;
        }
    }

    /// <summary>
    /// The offset where the emptied mirror must begin; -1 if it need not be emptied. This is the source's log start, or the start of the
    /// batch that contains it.
    /// </summary>
    private static long RestartOffset(ReadOnlySpan<byte> batches, long end, long sourceLogStart)
    {
        if (sourceLogStart <= end)
        {
            return -1;
        }

        if (batches.IsEmpty)
        {
            return sourceLogStart;
        }

        var first = new RecordBatchHeader(batches);
        return first.BaseOffset > end && first.BaseOffset <= sourceLogStart ? first.BaseOffset : -1;
    }

    /// <summary>Empties the mirror, which then begins at the source's log start. Returns the refusal if the disk is full; then the caller may try again.</summary>
    private AppendOutcome? RestartAt(SegmentedLog log, ReadOnlySpan<byte> batches, long fencingEpoch, long sourceLogStart)
    {
        CommitWait[]? waits;
        FailedLog? failed = null;
        lock (_flushing)
        {
            lock (_gate)
            {
                if (RefuseMirrored(fencingEpoch) is not null || RestartOffset(batches, log.NextOffset, sourceLogStart) is not (>= 0 and var offset))
                {
                    return null;
                }

                if (RefuseFolder(log) is { } refused)
                {
                    return refused;
                }

                try
                {
                    Restart(log, offset);
                }
                catch (Exception failure)
                {
                    failed = Fail(failure);
                }

                // These waited for the commit of records that were deleted now. The source had committed and deleted them, so this is a success.
                waits = failed is null ? _commitWaiters.TakeAll() : null;
            }
        }

        if (failed is not null)
        {
            Report(failed);
            return Failed();
        }

        CommitWaiters.Complete(waits, ErrorCode.None, _services.Options.Logger);
        _readWaiters.CallAll();
        return null;
    }

    /// <summary>
    /// Appends the new batches, and compares the others with those in the log. If it returns a refusal, it may have appended some batches.
    /// The caller holds the lock.
    /// </summary>
    private AppendOutcome? StoreMirrored(SegmentedLog log, ReadOnlySpan<byte> batches, long completeFrom, out bool stored)
    {
        stored = false;
        var settings = Topic.Settings;
        var nowMs = _services.WallMs;
        try
        {
            if (CheckOverlapAndGaps(log, batches, completeFrom, settings, out var newFrom) is { } refused)
            {
                return refused;
            }

            // Successive batches for the same segment are written together.
            var runFrom = newFrom;
            var walk = new RecordBatchReader(batches);
            while (walk.MoveNext())
            {
                var at = walk.PositionBytes;
                if (at >= newFrom &&
                    log.NeedsRoll(at - runFrom, walk.Current.Length, walk.Header.LastOffset, walk.Header.MaxTimestamp, settings, nowMs))
                {
                    StoreRun(log, batches[runFrom..at], settings, nowMs, ref stored);
                    runFrom = at;
                    Roll(log, settings, nowMs);
                }
            }

            StoreRun(log, batches[runFrom..], settings, nowMs, ref stored);
            return null;
        }
        catch (IOException failure)
        {
            return RefusedByDisk(failure);
        }
    }

    private void StoreRun(SegmentedLog log, ReadOnlySpan<byte> run, LogSettings settings, long nowMs, ref bool stored)
    {
        if (run.IsEmpty)
        {
            return;
        }

        log.Append(run, settings, nowMs);
        stored = true;
        CountStored(run.Length, nowMs);
        var (records, count) = (0, 0);
        var walk = new RecordBatchReader(run);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            _epochsChanged |= log.Epochs.Assign(header.PartitionLeaderEpoch, header.BaseOffset);
            Remember(ProducerBatch.Of(header), header.BaseOffset, settings, nowMs);
            records += header.RecordCount;
            count++;
        }

        _services.Metrics.CountAppend(run.Length, records, count);
    }

    private AppendOutcome? CheckOverlapAndGaps(SegmentedLog log, ReadOnlySpan<byte> batches, long completeFrom, LogSettings settings, out int newFrom)
    {
        newFrom = batches.Length;
        var next = log.NextOffset;
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            if (header.BaseOffset > next && (completeFrom < 0 || completeFrom > next))
            {
                return AppendOutcome.Refused(
                    ErrorCode.OffsetOutOfRange, $"The mirror ends at {next}, the batch begins at {header.BaseOffset}.") with
                {
                    LogStartOffset = _logStartOffset,
                };
            }

            if (header.BaseOffset >= next)
            {
                newFrom = Math.Min(newFrom, walk.PositionBytes);
                next = header.NextOffset;
            }
            else if (header.NextOffset > _logStartOffset && !HasSameBatch(log, walk.Current, settings))
            {
                return AppendOutcome.Refused(ErrorCode.CorruptMessage, $"The mirror has other records at offset {header.BaseOffset}.");
            }
        }

        return null;
    }

    /// <summary>Whether the log has exactly these bytes at the batch's offset, or the same batch as it was before the source compacted it.</summary>
    private static bool HasSameBatch(SegmentedLog log, ReadOnlySpan<byte> batch, LogSettings settings)
    {
        var offset = new RecordBatchHeader(batch).BaseOffset;
        var segments = log.Segments;
        if (SegmentOf(segments, offset) is not (>= 0 and var index))
        {
            return false;
        }

        var segment = segments[index];
        using var held = segment.File.Hold();
        var position = SegmentSearch.FindBatch(segment, held.File, offset, segment.SizeBytes, settings.IndexIntervalBytes);
        if (position < 0)
        {
            return false;
        }

        // A compacted batch may be longer than the original if it is compressed in another way.
        var length = Math.Min(batch.Length, segment.SizeBytes - position);
        var buffer = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            var stored = buffer.AsSpan(0, length);
            return held.File.Read(stored, position) == length && length >= RecordBatchHeader.SizeBytes
                && (stored.SequenceEqual(batch) || IsCompactionOf(new(batch), new(stored)));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>
    /// Whether log compaction turned one batch into the other: both have the same offsets, epoch and producer, and records are missing or a delete horizon is
    /// set, which producers never do.
    /// </summary>
    private static bool IsCompactionOf(RecordBatchHeader compacted, RecordBatchHeader whole) =>
        (compacted.RecordCount <= compacted.LastOffsetDelta || compacted.HasDeleteHorizon)
        && compacted.BaseOffset == whole.BaseOffset && compacted.LastOffsetDelta == whole.LastOffsetDelta
        && compacted.PartitionLeaderEpoch == whole.PartitionLeaderEpoch
        && compacted.ProducerId == whole.ProducerId && compacted.ProducerEpoch == whole.ProducerEpoch && compacted.BaseSequence == whole.BaseSequence;
}
