using System.Buffers;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Core.Tiering;
using Broker.Node.Storage;
using Broker.Node.Tiering;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>Makes the log equal to another one: a follower's to its leader's, and a mirror's to its home's. <see cref="CopyRules"/> decides.</summary>
internal sealed class PartitionCopier(Partition partition) : PartitionPart(partition)
{
    /// <summary>
    /// Appends the new batches, and compares the others with those in the log. If it returns a refusal, it may have appended some batches.
    /// The caller holds the lock.
    /// </summary>
    public AppendOutcome? Store(SegmentedLog log, ReadOnlySpan<byte> batches, long completeFrom, out bool stored)
    {
        stored = false;
        var settings = Topic.Settings;
        var nowMs = Services.WallMs;
        try
        {
            if (CheckOverlapAndGaps(log, batches, completeFrom, settings, out var newFrom) is { } refused)
            {
                return refused;
            }

            if (HasRecords(batches[newFrom..]) && Partition.Flusher.RefuseAtReserve(batches.Length - newFrom) is { } full)
            {
                return full;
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
                    Log.Roll(log, settings, nowMs);
                }
            }

            StoreRun(log, batches[runFrom..], settings, nowMs, ref stored);
            return null;
        }
        catch (IOException failure)
        {
            return Partition.Flusher.RefusedByDisk(failure);
        }
    }

    /// <summary>
    /// Removes the batch that has an offset, and all batches after it. Durable on return. First writes everything that needs space on the disk. If the disk refuses
    /// that, returns the refusal: the log still has all records, and the caller may try again. Throws if the disk fails later. The caller holds both locks.
    /// </summary>
    /// <param name="replica">Null if this broker has the only replica.</param>
    public AppendOutcome? TruncateTo(SegmentedLog log, ReplicaState? replica, long offset)
    {
        var isRemote = Partition.History.Contains(offset);
        var remote = isRemote ? Partition.History.BaseForTruncation(offset) : null;
        if (isRemote && remote is null)
        {
            return AppendOutcome.Refused(ErrorCode.RequestTimedOut, $"The state of {Name} at offset {offset} has not been read from the object store yet.");
        }

        try
        {
            offset = remote?.Offset ?? Math.Min(offset, log.EndAt(offset, Topic.Settings.IndexIntervalBytes).Offset);
            Partition.Journaling.CancelEntries(log);
            if (Topic.Mirror is not null)
            {
                Partition.Mirror.NoteRemovedEpochs(log, offset);
            }

            Partition.History.PrepareTruncation(log, offset);
            Log.PrepareTruncation(log, offset);
            remote = offset > Math.Max(Log.StartOffset, remote?.Manifest.StartOffset ?? 0) ? remote : null;
            if (remote is not null)
            {
                Partition.History.PrepareToContinue(log, remote);
            }
        }
        catch (IOException refused)
        {
            // The next try writes new files. It never repeats a sync that has failed.
            return Partition.Flusher.RefusedByDisk(refused);
        }

        Log.LowerStart(offset);
        var before = log.NextOffset;
        if (offset < log.Segments[0].BaseOffset)
        {
            replica?.Machine.Truncated(offset);
            Restart(log, offset, remote);
        }
        else
        {
            Log.Truncate(log, offset);
            replica?.Machine.Truncated(log.NextOffset);
            Commits.Publish(replica is null ? log.End() : log.EndAt(replica.Machine.HighWatermark, Topic.Settings.IndexIntervalBytes));
            replica?.Replace(log.End());
        }

        Services.Options.Logger.LogInformation("{Partition} was truncated from {Before} to {Offset}: the log that it follows differs there", Name, before, log.NextOffset);
        Log.NoteAccepted();
        return null;
    }

    /// <summary>Creates the log's folder if there is none. Returns the refusal if the disk is full. The caller holds the lock.</summary>
    public AppendOutcome? RefuseFolder(SegmentedLog log)
    {
        try
        {
            log.EnsureFolder();
            return null;
        }
        catch (IOException refused)
        {
            return Partition.Flusher.RefusedByDisk(refused);
        }
    }

    /// <summary>Removes all local records, and lets the log continue at another offset. The caller holds both locks. Throws if the disk fails.</summary>
    /// <param name="remote">What the object store has before the offset, after <see cref="PartitionHistory.PrepareToContinue"/>. Null: the log starts at the offset.</param>
    public void Restart(SegmentedLog log, long offset, RemoteBase? remote = null)
    {
        // A later offset gives the next segments new names, so that case needs no space in the journal.
        Partition.Journaling.SyncJournaled(log.Segments);
        if (offset < log.NextOffset)
        {
            Partition.Journaling.CancelEntries(log);
        }

        if (remote is null)
        {
            Log.Restart(log, offset);
        }
        else
        {
            Partition.History.Continue(log, remote);
        }

        Commits.Publish(log.End());
        Log.RaiseStart(remote?.Manifest.StartOffset ?? offset);
        if (Replication.State is { } replica)
        {
            replica.Machine.Restarted(offset);
            replica.Replace(Commits.End);
        }
    }

    /// <summary>Transaction markers alone are never refused for the disk's reserve, because consumers wait for them.</summary>
    private static bool HasRecords(ReadOnlySpan<byte> batches)
    {
        for (var walk = new RecordBatchReader(batches); walk.MoveNext();)
        {
            if (!walk.Header.IsControl)
            {
                return true;
            }
        }

        return false;
    }

    private void StoreRun(SegmentedLog log, ReadOnlySpan<byte> run, LogSettings settings, long nowMs, ref bool stored)
    {
        if (!run.IsEmpty)
        {
            Log.Append(log, run, settings, nowMs);
            stored = true;
        }
    }

    private AppendOutcome? CheckOverlapAndGaps(SegmentedLog log, ReadOnlySpan<byte> batches, long completeFrom, LogSettings settings, out int newFrom)
    {
        newFrom = batches.Length;
        var next = log.NextOffset;
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            var place = CopyRules.Place(header, next, Math.Max(Log.StartOffset, log.LocalStart), completeFrom);
            if (place == BatchPlace.AfterMissing)
            {
                return AppendOutcome.Refused(
                    ErrorCode.OffsetOutOfRange, $"The mirror ends at {next}, the batch begins at {header.BaseOffset}.") with
                {
                    LogStartOffset = Log.StartOffset,
                };
            }

            if (place == BatchPlace.New)
            {
                newFrom = Math.Min(newFrom, walk.PositionBytes);
                next = header.NextOffset;
            }
            else if (place == BatchPlace.Stored ? !HasSameBatch(log, walk.Current, settings) : HasUploadedOther(log, header))
            {
                return AppendOutcome.Refused(ErrorCode.CorruptMessage, $"The mirror has other records at offset {header.BaseOffset}.");
            }
        }

        return null;
    }

    /// <summary>The last batch of an idle tiered log is only in the object store. Its manifest has the checksum.</summary>
    private static bool HasUploadedOther(SegmentedLog log, RecordBatchHeader batch) =>
        log.History?.Manifest is { } manifest && manifest.Segments.ElementAtOrDefault(manifest.IndexOf(batch.LastOffset)) is { } segment
        && segment.EndOffset == batch.NextOffset && (segment.LastBatchCrc, RemoteIndex.FingerprintOf(batch)) is ({ } own, { } other)
        && own != other;

    /// <summary>Whether the log has exactly these bytes at the batch's offset, or if the two differ only because one of the logs is more compacted.</summary>
    private static bool HasSameBatch(SegmentedLog log, ReadOnlySpan<byte> batch, LogSettings settings)
    {
        var offset = new RecordBatchHeader(batch).BaseOffset;
        var segments = log.Segments;
        if (PartitionReader.SegmentOf(segments, offset) is not (>= 0 and var index))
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
                && (stored.SequenceEqual(batch) || CopyRules.DifferByCompaction(new(batch), new(stored), settings.IsCompacted));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
