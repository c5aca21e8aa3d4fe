using Broker.Node.Storage;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>
/// Finds records of a segment by their timestamps. Reads only the headers of most batches, and the records of the one that has the result. Throws
/// <see cref="IOException"/>.
/// </summary>
internal static class TimestampSearch
{
    /// <summary>The first record with at least this timestamp and offset, before the position <paramref name="end"/>; null if there is none.</summary>
    public static (long Offset, long TimestampMs)? FirstAtOrAfter(Segment segment, int end, long timestampMs, long fromOffset, int indexIntervalBytes)
    {
        using var held = segment.File.Hold();
        var from = Math.Max(fromOffset, FromTimeIndex(segment, timestampMs, indexIntervalBytes));
        var start = SegmentSearch.FindBatch(segment, held.File, from, end, indexIntervalBytes);
        if (start < 0)
        {
            return null;
        }

        using var walk = new BatchWalk(held.File, start, end, segment.BaseOffset, BatchWalk.LookupBufferBytes);
        while (walk.MoveNext())
        {
            if (walk.Header.MaxTimestamp >= timestampMs && walk.Header.LastOffset >= fromOffset && FirstIn(walk.ReadBatch(), timestampMs, fromOffset) is { } found)
            {
                return found;
            }
        }

        return walk.IsBroken ? throw new IOException($"{segment.File.Path} holds no batch at {walk.Position}") : null;
    }

    /// <summary>The first record of a batch with at least this timestamp and offset; null if there is none.</summary>
    public static (long Offset, long TimestampMs)? FirstIn(ReadOnlySpan<byte> batch, long timestampMs, long fromOffset)
    {
        using var records = new RecordReader(batch);
        while (records.MoveNext())
        {
            if (records.Timestamp >= timestampMs && records.Offset >= fromOffset)
            {
                return (records.Offset, records.Timestamp);
            }
        }

        return null;
    }

    /// <summary>
    /// The first record with the largest timestamp in a batch. With LogAppendTime, all records have the same one; then this is the last record, as in
    /// Kafka.
    /// </summary>
    public static (long Offset, long TimestampMs)? MaxOf(Segment segment, int end, long offsetInBatch, int indexIntervalBytes)
    {
        using var held = segment.File.Hold();
        var start = SegmentSearch.FindBatch(segment, held.File, offsetInBatch, end, indexIntervalBytes);
        if (start < 0)
        {
            return null;
        }

        using var walk = new BatchWalk(held.File, start, end, segment.BaseOffset, BatchWalk.LookupBufferBytes);
        if (!walk.MoveNext())
        {
            return null;
        }

        var header = walk.Header;
        var (lastOffset, max) = (header.LastOffset, header.MaxTimestamp);
        if (header.TimestampType == TimestampType.LogAppendTime)
        {
            return (lastOffset, max);
        }

        using var records = new RecordReader(walk.ReadBatch());
        while (records.MoveNext())
        {
            if (records.Timestamp == max)
            {
                return (records.Offset, max);
            }
        }

        return (lastOffset, max);
    }

    /// <summary>The offset from which to search: by the time index, all records before it are older. The segment's start if the index has no such entry.</summary>
    private static long FromTimeIndex(Segment segment, long timestampMs, int indexIntervalBytes)
    {
        while (true)
        {
            var index = segment.Index;
            try
            {
                return index.FloorOfTime(timestampMs) is { } entry ? segment.BaseOffset + entry.RelativeOffset : segment.BaseOffset;
            }
            catch (IndexDamagedException)
            {
                segment.RepairIndex(index, indexIntervalBytes);
            }
        }
    }
}
