using Broker.Core.Append;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>The result of a read for a fetch. As in Kafka's responses, all offsets are -1 if there is an error.</summary>
/// <param name="Error">None, OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION (deleted), KAFKA_STORAGE_ERROR.</param>
/// <param name="Records">Whole batches, as a range of the segment's file that the transport hands to sendfile; empty when there is nothing.</param>
public readonly record struct FetchSlice(ErrorCode Error, Protocol.Wire.Codec.WireRecords Records, long HighWatermark, long LogStartOffset)
{
    /// <summary>See <see cref="Partition.LastStableOffset"/>.</summary>
    public long LastStableOffset { get; init; } = HighWatermark;

    /// <summary>With read_committed: the aborted transactions that may have records in <see cref="Records"/>, by first offset. Otherwise, or if there are none, it may be null.</summary>
    public List<AbortedTransaction>? Aborted { get; init; }

    /// <summary>Where reading ends: at the high watermark or the last stable offset for a consumer, at the log's end for a follower.</summary>
    internal long ReadableEnd { get; init; } = HighWatermark;

    /// <summary>Whether the records are left out, because the caller may not wait for the disk. See <see cref="ColdReader"/>.</summary>
    internal bool IsCold { get; init; }
}

/// <summary>A record found by time.</summary>
public readonly record struct OffsetAtTime(long Offset, long TimestampMs, int LeaderEpoch);

/// <summary>Waits for new records in one or more partitions, for a fetch.</summary>
public interface IReadWaiter
{
    /// <summary>
    /// Called when there may be new records, or an error. Any thread may call this, for several partitions at the same time, and without the partition's lock. Must
    /// not block.
    /// </summary>
    void OnReadable();
}
