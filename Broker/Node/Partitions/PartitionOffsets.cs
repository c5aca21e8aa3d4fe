using Broker.Core.Replication;
using Broker.Node.Storage;
using Kernel.Machines;

namespace Broker.Node.Partitions;

/// <summary>Finds offsets, timestamps and leader epochs.</summary>
internal sealed class PartitionOffsets(Partition partition) : PartitionPart(partition)
{
    /// <summary>How long after a start consumers wait for the end of the log's last epoch. Then those that are within the log must read, even if the region is cut off.</summary>
    private static readonly TimeSpan EpochEndLimit = TimeSpan.FromSeconds(10);

    private readonly Instant _createdAt = partition.Services.Options.Clock.Monotonic;

    /// <summary>
    /// The first record at or after a timestamp, exact within compressed batches, below the high watermark; null when there is none. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    public OffsetAtTime? FindByTimestamp(long timestampMs)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return null;
        }

        var interval = Topic.Settings.IndexIntervalBytes;
        var committed = Commits.End;
        var start = Log.StartOffset;
        foreach (var segment in log.Segments)
        {
            var end = PartitionReader.EndIn(segment, committed);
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
        if (Partition.OpenOrNull() is not { } log)
        {
            return null;
        }

        var interval = Topic.Settings.IndexIntervalBytes;
        var committed = Commits.End;
        var (best, max, offsetOfMax) = ((Segment?)null, -1L, -1L);
        foreach (var segment in log.Segments)
        {
            if (PartitionReader.EndIn(segment, committed) == 0)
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

        return best is not null && TimestampSearch.MaxOf(best, PartitionReader.EndIn(best, committed), offsetOfMax, interval) is var (offset, time)
            ? new OffsetAtTime(offset, time, log.Epochs.At(offset))
            : null;
    }

    /// <summary>
    /// The leader epoch of the record at the offset; -1 if it is unknown. At the log's end, this is the current leader epoch, which the next record will
    /// have. A mirror's next record has an epoch of its source, which is unknown yet. So for a mirror, this is the epoch of its last record.
    /// </summary>
    public int EpochAt(long offset) =>
        Partition.OpenOrNull() is not { } log ? -1 : offset >= Log.EndOffset && Topic.Mirror is null ? Partition.LeaderEpoch : log.Epochs.At(offset);

    /// <summary>
    /// Finds the largest epoch that is not above the requested one, and the offset where it ends (KIP-320). Returns (-1, -1) if the requested
    /// epoch is higher than all. The current leader epoch counts even if it has no records yet; then it begins and ends at the log's end.
    /// </summary>
    public (int Epoch, long EndOffset) EndOfEpoch(int epoch)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return (-1, -1);
        }

        // The epochs in a mirror come from its source, so this broker's epoch only counts if the mirror is empty.
        var (latest, end) = (log.Epochs.Latest, Log.EndOffset);
        if (Topic.Mirror is null || latest < 0)
        {
            return Partition.Mirror.BeforeRemoved(log, epoch, log.Epochs.EndOf(epoch, Partition.LeaderEpoch, end));
        }

        // A truncation may have removed all records of the consumer's epoch. Without an answer, it would reset its position and skip records.
        return Partition.Mirror.BeforeRemoved(log, epoch, log.Epochs.EndOf(epoch > latest && epoch < Partition.LeaderEpoch ? latest : epoch, -1, end));
    }

    /// <summary>Whether an offset is beyond the log's end, but may be valid in the topic. See <see cref="BrokerOptions.ExpectedEnd"/>.</summary>
    public bool IsExpected(long offset) => offset > Partition.LogEndOffset && offset <= Services.Options.ExpectedEnd?.Invoke(Topic.Id, Partition.Index);

    /// <summary>
    /// Whether a consumer must wait for a better result of <see cref="EndOfEpoch"/>, because the log may lack records that it has read. Without an end offset, it would reset
    /// its position and skip records. With one that is too low, it only reads records again.
    /// </summary>
    public bool IsEndExpectedOf(int epoch) => epoch >= 0 && Partition.LogEndOffset is var end && IsExpected(end + 1) && EndOfEpoch(epoch).EndOffset is var endOffset
        && (endOffset < 0 || (endOffset >= end && Services.Options.Clock.Monotonic - _createdAt < EpochEndLimit));

    /// <summary>
    /// As <see cref="EndOfEpoch"/>, for a follower: it must truncate its log if that continues above the returned end. If the requested epoch is higher than all
    /// epochs here, this log lacks the follower's last records; then the result is this log's last epoch. (-1, -1) if the follower's log ends before this one
    /// begins: then the follower must empty its log.
    /// </summary>
    public (int Epoch, long EndOffset) EndForFollower(int epoch, long fetchOffset)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return (-1, -1);
        }

        var (start, end) = Partition.FollowersRange;
        var found = log.Epochs.EndOf(epoch, Partition.LeaderEpoch, end);
        return found.Epoch >= 0 ? (found.Epoch, Math.Min(found.EndOffset, end))
            : fetchOffset < start ? (-1, -1)
            : (Math.Max(0, log.Epochs.Latest), end);
    }
}
