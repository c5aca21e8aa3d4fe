using Broker.Core.Fetching;
using Broker.Core.Replication;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Fetching;

/// <summary>
/// Checks one partition for a fetch. <see cref="Survey"/> finds out, without I/O, whether there is something to return; <see cref="Read"/>
/// reads it. If there are several errors, both return the same one as Kafka. The caller holds the session's lock.
/// </summary>
internal static class PartitionFetch
{
    // Clients with an older version may not support zstd (KIP-110).
    private const short MinZstdVersion = 10;

    // An aborted transaction in a response: producer id, first offset, and the count of tagged fields.
    private const int AbortedBytes = 8 + 8 + 1;

    /// <summary>Finds the partition again if it is unknown or was deleted.</summary>
    public static void Resolve(WatchedPartition partition, PartitionTable partitions)
    {
        if (partition.Found is { IsDeleted: false })
        {
            return;
        }

        var topic = partition.Key.Topic is { } name ? partitions.FindTopic(name) : partitions.FindTopic(partition.Key.TopicId);
        partition.IsWatched = false;
        partition.Found = topic?.Find(partition.Key.Index);
        partition.Missing = topic is null && partition.Key.Topic is null ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
    }

    /// <summary>
    /// Returns how many bytes the client can read, up to its limit; -1 if the response must be sent now, for example because of an error.
    /// Notes the end of the readable records in <see cref="WatchedPartition.SeenEnd"/>.
    /// </summary>
    /// <param name="countAll">If false, the result is only 0 or 1, which takes less time.</param>
    public static long Survey(WatchedPartition partition, bool countAll)
    {
        if (partition.Found is not { IsDeleted: false } found)
        {
            return -1;
        }

        var (start, end) = partition.IsFollower ? found.FollowersRange : (found.LogStartOffset, ConsumersEnd(partition, found));
        var offset = partition.FetchOffset;
        (partition.SeenEnd, partition.AwaitsDownload) = (end, false);
        if (!IsServedHere(partition, found) || (partition.IsFollower && !found.HasFollowers) || IsWrongEpoch(partition, found) || offset < start ||
            partition.IsIgnored || partition.PreferredReplica >= 0 || MayDiverge(partition, found) ||
            (partition.IsFollower && found.FollowersHighWatermark > partition.KnownHighWatermark))
        {
            return -1;
        }

        // Above the high watermark, there are only records that are not committed yet: the client waits for them.
        if (offset >= end)
        {
            return (!IsExpected(partition, found) && offset > found.LogEndOffset) || (found.IsIsolated && !partition.IsFollower) ? -1 : 0;
        }

        if (partition.IsHeldBack || partition.AwaitsDisk || (!partition.IsFollower && !found.IsCaughtUp))
        {
            return 0;
        }

        // A download ends where its chunk does, so it does not pay to wait for min_bytes.
        if (offset < found.LocalStartOffset && partition.MaxBytes >= 0)
        {
            partition.AwaitsDownload = !partition.IsFollower && found.History.AwaitsDownload(offset, partition.ReadsCommitted);
            return partition.AwaitsDownload ? 0 : -1;
        }

        // At least 1, because the first batch is returned even if the limit is 0.
        return partition.MaxBytes < 0 ? -1
            : countAll && !partition.IsFollower ? Math.Clamp(found.AvailableBytes(offset) - (partition.ReadsCommitted ? found.AvailableBytes(end) : 0), 1, Math.Max(1, partition.MaxBytes))
            : 1;
    }

    /// <summary>Reads the partition into its answer fields.</summary>
    /// <param name="mayBlock">If false, the result may be <see cref="WatchedPartition.IsCold"/>.</param>
    public static void Read(WatchedPartition partition, ref FetchBudget budget, short version, bool mayBlock = true)
    {
        partition.IsCold = false;
        partition.Records = WireRecords.Empty;
        partition.Aborted = null;
        partition.Diverging = (-1, -1);
        partition.Error = ReadFound(partition, ref budget, version, mayBlock);
        if (partition.Error != ErrorCode.None)
        {
            partition.HighWatermark = partition.LastStableOffset = partition.ReadableEnd = partition.PreferredReplica = -1;

            // A follower that lacks deleted records must know where the leader's log starts.
            partition.LogStartOffset = partition is { Error: ErrorCode.OffsetOutOfRange, IsFollower: true, Found: { } found } ? found.FollowersRange.Start : -1;
            if (partition.LogStartOffset >= 0)
            {
                ReferToStore(partition, partition.Found!);
            }
        }

        if (partition.KnownHighWatermark != long.MaxValue)
        {
            // The follower still waits for a higher one. It sends its position again only if that has changed.
            partition.KnownHighWatermark = partition.HighWatermark;
        }

        budget.Spend(partition.Records.LengthBytes + (AbortedBytes * (partition.Aborted?.Count ?? 0)));
    }

    /// <summary>If the follower lacks records that are only in the object store, tells it where the local ones begin, and the leader epoch before them.</summary>
    private static void ReferToStore(WatchedPartition partition, Partition found)
    {
        var localStart = Math.Min(found.LocalStartOffset, found.FollowersRange.End);
        if (partition.FetchOffset < localStart && partition.LogStartOffset < localStart)
        {
            (partition.Error, partition.Diverging) = (ErrorCode.OffsetMovedToTieredStorage, (Math.Max(0, found.EpochAt(localStart - 1)), localStart));
        }
    }

    private static ErrorCode ReadFound(WatchedPartition partition, ref FetchBudget budget, short version, bool mayBlock)
    {
        if (partition.Found is not { } found)
        {
            return partition.Missing;
        }

        if (version < MinZstdVersion && found.Topic.Settings.StoredCompression == CompressionType.Zstd)
        {
            return ErrorCode.UnsupportedCompressionType;
        }

        // If this broker has the partition's only replica, there are no followers.
        if (found.Role == ReplicaRole.None || (partition.IsFollower && !found.HasFollowers))
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        if (IsWrongEpoch(partition, found))
        {
            return partition.CurrentLeaderEpoch < EpochOf(partition, found) ? ErrorCode.FencedLeaderEpoch : ErrorCode.UnknownLeaderEpoch;
        }

        if (!IsServedHere(partition, found))
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        // As in Kafka, the follower tries again after this error.
        if (partition.IsIgnored)
        {
            return ErrorCode.UnknownLeaderEpoch;
        }

        // A follower must not compare its log with one that is about to continue after the object store's records.
        if (partition.IsFollower ? found.History.IsEndUnknown : !found.IsCaughtUp)
        {
            return ErrorCode.OffsetNotAvailable;
        }

        if (partition.PreferredReplica >= 0)
        {
            return AnswerWithoutRecords(partition, found);
        }

        // The next records are at another leader.
        if (!partition.IsFollower && found.IsIsolated && partition.FetchOffset >= ConsumersEnd(partition, found))
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        if (MayDiverge(partition, found))
        {
            var end = partition.IsFollower
                ? found.EndForFollower(partition.LastFetchedEpoch, partition.FetchOffset)
                : found.EndOfEpoch(partition.LastFetchedEpoch);
            if (end.Epoch < 0 || end.EndOffset < 0)
            {
                return ErrorCode.OffsetOutOfRange;
            }

            if (end.Epoch < partition.LastFetchedEpoch || end.EndOffset < partition.FetchOffset)
            {
                partition.Diverging = end;
                return AnswerWithoutRecords(partition, found);
            }
        }

        // An error would do for other clients, but kafkajs then drops the records of all partitions in the response.
        if (IsExpected(partition, found))
        {
            return AnswerWithoutRecords(partition, found);
        }

        var limit = budget.LimitFor(partition.MaxBytes);
        if (limit < 0 && partition.FetchOffset < found.HighWatermark && partition.FetchOffset >= found.LogStartOffset)
        {
            return ErrorCode.UnknownServerError;
        }

        var (maxBytes, minOneBatch) = partition.IsHeldBack ? (0, false) : (limit, budget.MinOneBatch);
        var read = new LogRead(partition.FetchOffset, maxBytes, minOneBatch, partition.IsFollower, partition.ReadsCommitted);
        var slice = mayBlock ? read.From(found, mayBlock) : partition.Read(found, read);

        // No lock covers both the check above and the read. A log that was truncated between them may have other records at this offset.
        if (IsWrongEpoch(partition, found))
        {
            slice.Records.External?.Dispose();
            return ErrorCode.FencedLeaderEpoch;
        }

        if (slice.Error == ErrorCode.None)
        {
            partition.HighWatermark = slice.HighWatermark;
            partition.LastStableOffset = slice.LastStableOffset;
            partition.Aborted = slice.Aborted;
            partition.IsCold = slice.IsCold;
            partition.ReadableEnd = slice.ReadableEnd;
            partition.LogStartOffset = slice.LogStartOffset;
            partition.Records = slice.Records.IsNull ? WireRecords.Empty : slice.Records;
            if (!partition.NeedsEmptyBatches && ConsumerBatches.MayBeCompacted(found, partition.FetchOffset))
            {
                partition.Records = ConsumerBatches.Of(partition.Records);
            }
        }

        // This follower lacks records that its leader has. After OFFSET_OUT_OF_RANGE, some clients would reset the consumer's position.
        return slice.Error == ErrorCode.OffsetOutOfRange && !found.IsLeader && partition.FetchOffset > found.LogEndOffset
            ? ErrorCode.OffsetNotAvailable
            : slice.Error;
    }

    private static ErrorCode AnswerWithoutRecords(WatchedPartition partition, Partition found)
    {
        partition.HighWatermark = found.HighWatermark;
        partition.LastStableOffset = found.Transactions.StableOffsetAt(partition.HighWatermark);
        partition.ReadableEnd = partition.ReadsCommitted ? partition.LastStableOffset : partition.HighWatermark;
        partition.LogStartOffset = found.LogStartOffset;
        return found.IsDeleted ? ErrorCode.UnknownTopicOrPartition : ErrorCode.None;
    }

    private static long ConsumersEnd(WatchedPartition partition, Partition found) => partition.ReadsCommitted ? found.LastStableOffset : found.HighWatermark;

    private static bool IsExpected(WatchedPartition partition, Partition found) => !partition.IsFollower && found.IsLeader && found.IsExpected(partition.FetchOffset);

    private static bool IsServedHere(WatchedPartition partition, Partition found) =>
        found.IsLeader || (partition.HasRack && found.Role == ReplicaRole.Follower);

    /// <summary>In a fetch, unlike elsewhere, any negative epoch means that the client does not say.</summary>
    private static bool IsWrongEpoch(WatchedPartition partition, Partition found) =>
        partition.CurrentLeaderEpoch >= 0 && partition.CurrentLeaderEpoch != EpochOf(partition, found);

    /// <summary>
    /// The leader epoch to compare with the request's. Followers have the epoch from the metadata. Clients have the log's epoch if it is higher, as in a
    /// mirrored log.
    /// </summary>
    private static int EpochOf(WatchedPartition partition, Partition found) => partition.IsFollower ? found.AssignedEpoch : found.LeaderEpoch;

    /// <summary>
    /// Whether the client's log may have diverged from this one: its last record has another epoch than the current one, or a follower's log is longer than what it
    /// may read here. A consumer whose last record is in this log has not diverged, and waits for new records.
    /// </summary>
    private static bool MayDiverge(WatchedPartition partition, Partition found) =>
        (partition.LastFetchedEpoch >= 0 && partition.LastFetchedEpoch != found.LeaderEpoch &&
            (partition.IsFollower || LeaderEpochs.HasDiverged(found.EndOfEpoch(partition.LastFetchedEpoch), partition.LastFetchedEpoch, partition.FetchOffset))) ||
        (partition.IsFollower && partition.FetchOffset > found.FollowersRange.End);
}
