using Broker.Core.Append;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>Finds offsets, timestamps and leader epochs, and raises the log start.</summary>
public sealed partial class Partition
{
    /// <summary>How long after a start consumers wait for the end of the log's last epoch. Then those that are within the log must read, even if the region is cut off.</summary>
    private static readonly TimeSpan EpochEndLimit = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The first record at or after a timestamp, exact within compressed batches, below the high watermark; null when there is none. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    public OffsetAtTime? FindByTimestamp(long timestampMs)
    {
        if (OpenOrNull() is not { } log)
        {
            return null;
        }

        var interval = Topic.Settings.IndexIntervalBytes;
        var committed = _committed!;
        var start = Volatile.Read(ref _logStartOffset);
        foreach (var segment in log.Segments)
        {
            var end = EndIn(segment, committed);
            if (end == 0 || (segment != committed.Segment && segment.NextOffset <= start))
            {
                continue;
            }

            segment.LearnTimes(interval);
            if (segment.MaxTimestamp >= timestampMs && TimestampSearch.FirstAtOrAfter(segment, end, timestampMs, start, interval) is var (offset, time))
            {
                return new OffsetAtTime(offset, time, log.Epochs.At(offset));
            }
        }

        return null;
    }

    /// <summary>
    /// The first record with the largest timestamp (ListOffsets -3); null for an empty log. As in Kafka it may lie below the log start after
    /// DeleteRecords, as long as its segment is there. Throws <see cref="IOException"/>.
    /// </summary>
    public OffsetAtTime? FindMaxTimestamp()
    {
        if (OpenOrNull() is not { } log)
        {
            return null;
        }

        var interval = Topic.Settings.IndexIntervalBytes;
        var committed = _committed!;
        var (best, max, offsetOfMax) = ((Segment?)null, -1L, -1L);
        foreach (var segment in log.Segments)
        {
            if (EndIn(segment, committed) == 0)
            {
                continue;
            }

            segment.LearnTimes(interval);
            var (segmentMax, segmentOffset) = segment == committed.Segment
                ? (committed.MaxTimestamp, committed.OffsetOfMaxTimestamp)
                : (segment.MaxTimestamp, segment.OffsetOfMaxTimestamp);
            if (segmentMax > max)
            {
                (best, max, offsetOfMax) = (segment, segmentMax, segmentOffset);
            }
        }

        return best is not null && TimestampSearch.MaxOf(best, EndIn(best, committed), offsetOfMax, interval) is var (offset, time)
            ? new OffsetAtTime(offset, time, log.Epochs.At(offset))
            : null;
    }

    /// <summary>
    /// The leader epoch of the record at the offset; -1 if it is unknown. At the log's end, this is the current leader epoch, which the next record will
    /// have. A mirror's next record has an epoch of its source, which is unknown yet. So for a mirror, this is the epoch of its last record.
    /// </summary>
    public int EpochAt(long offset) =>
        OpenOrNull() is not { } log ? -1 : offset >= Volatile.Read(ref _logEndOffset) && Topic.Mirror is null ? LeaderEpoch : log.Epochs.At(offset);

    /// <summary>
    /// Finds the largest epoch that is not above the requested one, and the offset where it ends (KIP-320). Returns (-1, -1) if the requested
    /// epoch is higher than all. The current leader epoch counts even if it has no records yet; then it begins and ends at the log's end.
    /// </summary>
    public (int Epoch, long EndOffset) EndOfEpoch(int epoch)
    {
        if (OpenOrNull() is not { } log)
        {
            return (-1, -1);
        }

        // The epochs in a mirror come from its source, so this broker's epoch only counts if the mirror is empty.
        var (latest, end) = (log.Epochs.Latest, Volatile.Read(ref _logEndOffset));
        if (Topic.Mirror is null || latest < 0)
        {
            return BeforeRemoved(log, epoch, log.Epochs.EndOf(epoch, LeaderEpoch, end));
        }

        // A truncation may have removed all records of the consumer's epoch. Without an answer, it would reset its position and skip records.
        return BeforeRemoved(log, epoch, log.Epochs.EndOf(epoch > latest && epoch < LeaderEpoch ? latest : epoch, -1, end));
    }

    /// <summary>Whether an offset is beyond the log's end, but may be valid in the topic. See <see cref="BrokerOptions.ExpectedEnd"/>.</summary>
    internal bool IsExpected(long offset) => offset > LogEndOffset && offset <= _services.Options.ExpectedEnd?.Invoke(Topic.Id, Index);

    /// <summary>
    /// Whether a consumer must wait for a better result of <see cref="EndOfEpoch"/>, because the log may lack records that it has read. Without an end offset, it would reset
    /// its position and skip records. With one that is too low, it only reads records again.
    /// </summary>
    internal bool IsEndExpectedOf(int epoch) => epoch >= 0 && LogEndOffset is var end && IsExpected(end + 1) && EndOfEpoch(epoch).EndOffset is var endOffset
        && (endOffset < 0 || (endOffset >= end && _services.Options.Clock.Monotonic - _createdAt < EpochEndLimit));

    /// <summary>Where the records on disk and the committed records end, and whether the former include a position; null if the log cannot be read.</summary>
    internal (LogPosition End, LogPosition Committed, bool Contains)? Compare(LogPosition position)
    {
        if (OpenOrNull() is not { } log)
        {
            return null;
        }

        lock (_gate)
        {
            var committed = _committed!.Offset;
            var end = _replica?.Machine.DurableEnd ?? committed;
            var contains = position.Offset <= _logStartOffset || (position.Offset <= end && (position.Epoch < 0 || position.Epoch == log.Epochs.At(position.Offset - 1)));
            return _failure is null && !_isDeleted ? (new(log.Epochs.At(end - 1), end), new(log.Epochs.At(committed - 1), committed), contains) : null;
        }
    }

    /// <summary>
    /// As <see cref="EndOfEpoch"/>, for a follower: it must truncate its log if that continues above the returned end. If the requested epoch is higher than all
    /// epochs here, this log lacks the follower's last records; then the result is this log's last epoch. (-1, -1) if the follower's log ends before this one
    /// begins: then the follower must empty its log.
    /// </summary>
    internal (int Epoch, long EndOffset) EndForFollower(int epoch, long fetchOffset)
    {
        if (OpenOrNull() is not { } log)
        {
            return (-1, -1);
        }

        var (start, end) = FollowersRange;
        var found = log.Epochs.EndOf(epoch, LeaderEpoch, end);
        return found.Epoch >= 0 ? (found.Epoch, Math.Min(found.EndOffset, end))
            : fetchOffset < start ? (-1, -1)
            : (Math.Max(0, log.Epochs.Latest), end);
    }

    /// <summary>The idempotent producers that the partition knows (KIP-664). KAFKA_STORAGE_ERROR if its log cannot be opened.</summary>
    public (ErrorCode Error, List<ActiveProducer> Producers) DescribeProducers()
    {
        if (OpenOrNull() is null)
        {
            return (Unavailable().Error, []);
        }

        lock (_gate)
        {
            return (ErrorCode.None, _producers?.Describe() ?? []);
        }
    }

    /// <summary>How many records producers have left out since the last failover of the topic's home: see <see cref="ProducerStates.SkippedSince"/>.</summary>
    public long SkippedRecords()
    {
        lock (_gate)
        {
            return _producers?.SkippedSince(Topic.Settings.FailoverEpoch) ?? 0;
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
    internal (ErrorCode Error, long LogStartOffset) RaiseLogStartTo(long offset)
    {
        if (OpenOrNull() is null)
        {
            return (Unavailable().Error, -1);
        }

        lock (_gate)
        {
            if (_isDeleted || _failure is not null)
            {
                return (Unavailable().Error, -1);
            }

            if (_role != ReplicaRole.Leader)
            {
                return (ErrorCode.NotLeaderOrFollower, -1);
            }

            var highWatermark = _committed!.Offset;
            offset = offset == -1 ? highWatermark : offset;
            if (offset < 0 || offset > highWatermark)
            {
                return (ErrorCode.OffsetOutOfRange, -1);
            }

            offset = RaiseLogStart(offset);
        }

        // The response to each follower's present fetch then has the new log start.
        _replica?.FollowerWaiters.CallAll();
        return (ErrorCode.None, offset);
    }

    /// <summary>
    /// Whether the records before an offset are deleted for good. REQUEST_TIMED_OUT while a follower in the ISR still has them: it could become the leader. Another error
    /// if this broker does not lead any more.
    /// </summary>
    internal ErrorCode CheckDeletion(long offset)
    {
        lock (_gate)
        {
            return _isDeleted || _failure is not null ? Unavailable().Error
                : _role != ReplicaRole.Leader ? ErrorCode.NotLeaderOrFollower
                : _replica is { } replica && !replica.Machine.HaveFollowersDeleted(offset) ? ErrorCode.RequestTimedOut
                : ErrorCode.None;
        }
    }

    /// <summary>
    /// Deletes this partition's segments below its log start, and writes the raised log starts of all partitions to disk. Returns
    /// KAFKA_STORAGE_ERROR if the disk refuses it.
    /// </summary>
    internal ErrorCode KeepLogStart()
    {
        try
        {
            // Delete the segments first, because a full disk refuses the file with the log starts.
            DeleteOldSegments();
            _services.Directory.WriteLogStarts();
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            _services.Options.Logger.LogError(refused, "The log start of {Partition} could not be written", Name);
            return ErrorCode.KafkaStorageError;
        }

        return ErrorCode.None;
    }

    /// <summary>Raises the log start, unless it is higher already, and returns it. The directory writes it to disk later. The caller holds the lock.</summary>
    private long RaiseLogStart(long offset)
    {
        if (offset > _logStartOffset)
        {
            Volatile.Write(ref _logStartOffset, offset);
            _epochsChanged |= _log!.Epochs.RaiseStart(offset);
            _services.Directory.SetLogStart(Name, offset);
        }

        return _logStartOffset;
    }
}
