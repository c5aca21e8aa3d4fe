using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>Deletes the oldest records: those that the retention settings no longer require, and those that DeleteRecords names. For a tiered log,
/// <see cref="Core.Tiering.TierRetention"/> raises the log start instead.</summary>
internal sealed class PartitionRetention(Partition partition) : PartitionPart(partition)
{
    /// <summary>
    /// Deletes the oldest segments if they are below the log start, or if the retention settings no longer require them. Never deletes
    /// records above the high watermark. Fast if there is nothing to delete. Throws <see cref="IOException"/>.
    /// </summary>
    public void DeleteOldSegments()
    {
        if (Log.Current is not { } log || !Log.IsUsable)
        {
            return;
        }

        var settings = Topic.Settings;
        var expiryMs = Services.ExpiryClock.NowMs;
        if (CountDeletable(log, settings, expiryMs) == 0)
        {
            return;
        }

        // The flush lock prevents that the folder is renamed while it is synced. The partition's lock is not held during the sync, because appends would have to
        // wait.
        lock (Log.FlushGate)
        {
            if (TakeOldSegments(log, settings, expiryMs))
            {
                Services.Storage.SyncDirectory(log.Folder);
                Partition.Transactions.StoreAborted();
            }
        }
    }

    /// <summary>
    /// Raises the log start to an offset; -1 stands for the high watermark. Returns OFFSET_OUT_OF_RANGE if the offset is above the high watermark. The new log start
    /// is on disk when this returns.
    /// </summary>
    public (ErrorCode Error, long LogStartOffset) DeleteRecordsBefore(long offset)
    {
        var (error, start) = RaiseLogStartTo(offset);
        error = error == ErrorCode.None ? KeepLogStart() : error;
        return (error, error == ErrorCode.None ? start : -1);
    }

    /// <summary>The first part of <see cref="DeleteRecordsBefore"/>, which does not use the disk. The caller must then call <see cref="KeepLogStart"/>.</summary>
    /// <param name="isValid">Checked under the lock. If it is false, the result is OFFSET_OUT_OF_RANGE.</param>
    public (ErrorCode Error, long LogStartOffset) RaiseLogStartTo(long offset, Func<bool>? isValid = null)
    {
        if (Partition.OpenOrNull() is null)
        {
            return (Partition.Unavailable().Error, -1);
        }

        lock (Log.Gate)
        {
            if (!Log.IsUsable)
            {
                return (Partition.Unavailable().Error, -1);
            }

            if (Replication.Role != ReplicaRole.Leader)
            {
                return (ErrorCode.NotLeaderOrFollower, -1);
            }

            var highWatermark = Commits.End.Offset;
            offset = offset == -1 ? highWatermark : offset;
            if (offset < 0 || offset > highWatermark || isValid?.Invoke() == false)
            {
                return (ErrorCode.OffsetOutOfRange, -1);
            }

            offset = Log.RaiseStart(offset);
        }

        // The response to each follower's present fetch then has the new log start.
        Replication.State?.FollowerWaiters.CallAll();
        return (ErrorCode.None, offset);
    }

    /// <summary>
    /// Whether the records before an offset are deleted for good. REQUEST_TIMED_OUT while a follower in the ISR still has them: it could become the leader. Another error
    /// if this broker does not lead any more.
    /// </summary>
    public ErrorCode CheckDeletion(long offset)
    {
        lock (Log.Gate)
        {
            return !Log.IsUsable ? Partition.Unavailable().Error
                : Replication.Role != ReplicaRole.Leader ? ErrorCode.NotLeaderOrFollower
                : Replication.State is { } replica && !replica.Machine.HaveFollowersDeleted(offset) ? ErrorCode.RequestTimedOut
                : ErrorCode.None;
        }
    }

    /// <summary>
    /// Deletes this partition's segments below its log start, and writes the raised log starts of all partitions to disk. Returns
    /// KAFKA_STORAGE_ERROR if the disk refuses it.
    /// </summary>
    public ErrorCode KeepLogStart()
    {
        try
        {
            // Delete the segments first, because a full disk refuses the file with the log starts.
            DeleteOldSegments();
            Services.Directory.WriteLogStarts();
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            Services.Options.Logger.LogError(refused, "The log start of {Partition} could not be written", Name);
            return ErrorCode.KafkaStorageError;
        }

        return ErrorCode.None;
    }

    /// <summary>Removes old segments from the log, and renames their files, which are deleted later. Returns whether there were any.</summary>
    private bool TakeOldSegments(SegmentedLog log, LogSettings settings, long expiryMs)
    {
        lock (Log.Gate)
        {
            if (!Log.IsUsable)
            {
                return false;
            }

            var nowMs = Services.WallMs;
            var count = CountDeletable(log, settings, expiryMs);
            if (count == log.Segments.Length)
            {
                // Even the active segment has expired, so the log continues in a new one.
                Log.Roll(log, settings, nowMs);
            }

            if (count == 0)
            {
                return false;
            }

            Partition.Journaling.SyncJournaled(log.Segments.AsSpan(0, count));
            Log.DeleteOldest(log, count, settings, nowMs);
            return true;
        }
    }

    /// <summary>How many of the oldest segments can be deleted.</summary>
    private int CountDeletable(SegmentedLog log, LogSettings settings, long expiryMs)
    {
        var segments = log.Segments;
        var onlyBelowStart = Topic.Mirror is not null || settings.Remote is not null || Partition.Home.IsUnchecked;
        var rule = new RetentionRule(settings, onlyBelowStart, Commits.End.Offset, Log.StartOffset, log.SizeBytes, expiryMs);
        var count = 0;
        while (count < segments.Length && segments[count] is var segment && rule.Deletes(
            segment.NextOffset, segment.SizeBytes, isActive: count == segments.Length - 1, (segment, settings), static of => NewestMs(of.segment, of.settings)))
        {
            count++;
        }

        return count;
    }

    /// <summary>The time by which a segment expires. Throws <see cref="IOException"/>.</summary>
    public static long NewestMs(Segment segment, LogSettings settings)
    {
        segment.LearnTimes(settings.IndexIntervalBytes);
        return segment.MaxTimestamp >= 0 ? segment.MaxTimestamp : segment.ModifiedMs;
    }
}
