using System.Buffers;
using System.Buffers.Binary;
using Broker.Core.Append;
using Broker.Node.Storage;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Files;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>Reads committed batches. Takes the partition's lock only if the segments change meanwhile, or to list aborted transactions.</summary>
internal sealed class PartitionReader(Partition partition) : PartitionPart(partition)
{
    private const int VisitBytes = 1024 * 1024;

    /// <summary>A read is repeated if segments were deleted meanwhile, which rarely happens twice. After this many attempts, the log must have a gap.</summary>
    private const int MaxReadAttempts = 16;

    /// <summary>See <see cref="Partition.Read"/>. A follower reads up to the log's end.</summary>
    /// <param name="mayBlock">If false, the result may be <see cref="FetchSlice.IsCold"/>.</param>
    public FetchSlice Read(long offset, int maxBytes, bool minOneBatch, bool isFollower, bool readsCommitted = false, bool mayBlock = true)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return Refused(Partition.Unavailable().Error);
        }

        try
        {
            using var scope = DiskReads.Forbid(!mayBlock);
            for (var attempt = 0; attempt < MaxReadAttempts; attempt++)
            {
                var generation = Partition.Transactions.Generation;
                var committed = Commits.End;

                // Read before the log start: if that passes the first record of an open transaction, the last stable offset rises with it.
                var stable = Partition.Transactions.StableOffsetAt(committed.Offset);
                var start = Log.StartOffset;
                var (end, highWatermark) = (committed, committed.Offset);
                if (isFollower && Replication.State is { } replica)
                {
                    // While a mirror removes records, followers do not get all that is committed.
                    end = replica.End;
                    (start, highWatermark) = (Math.Min(start, end.Offset), Math.Min(highWatermark, end.Offset));
                }

                if (Log.IsDeleted)
                {
                    return Refused(ErrorCode.UnknownTopicOrPartition);
                }

                if (offset < start || offset > Log.EndOffset)
                {
                    return Refused(ErrorCode.OffsetOutOfRange);
                }

                var slice = new FetchSlice(ErrorCode.None, WireRecords.Empty, highWatermark, start)
                {
                    LastStableOffset = Math.Min(stable, highWatermark),
                    ReadableEnd = readsCommitted ? stable : end.Offset,
                };
                if (offset >= slice.ReadableEnd || maxBytes < 0 || (maxBytes == 0 && !minOneBatch))
                {
                    return slice;
                }

                if (log.LocalStart is var localStart && offset < localStart && offset >= Log.StartOffset)
                {
                    if (isFollower)
                    {
                        return Refused(ErrorCode.OffsetOutOfRange);
                    }

                    var remote = Partition.History.Read(slice, offset, localStart, maxBytes, minOneBatch, readsCommitted);
                    if (remote is { } found && (!readsCommitted || generation == Partition.Transactions.Generation))
                    {
                        return found;
                    }

                    // Without a result, there is only a gap up to the local records, because the topic was once compacted.
                    remote?.Records.External?.Dispose();
                    offset = remote is null ? localStart : offset;
                    continue;
                }

                // If nothing is found although the offset is in range, segments were deleted or truncated meanwhile. Then try again.
                var listsAborted = readsCommitted && Partition.Transactions.MayBeAborted(offset);
                if (TryRead(log, end, (offset, slice.ReadableEnd), maxBytes, minOneBatch, listsAborted, out var records, out var aborted))
                {
                    if (!readsCommitted || generation == Partition.Transactions.Generation)
                    {
                        return slice with { Records = records, Aborted = aborted };
                    }

                    records.External?.Dispose();
                }

                // A truncation holds the lock until the segments and the committed end fit together again. If it fails, they do not until the log is opened again.
                lock (Log.Gate)
                {
                    if (Log.Failure is not null)
                    {
                        return Refused(ErrorCode.KafkaStorageError);
                    }
                }
            }

            throw new IOException($"offset {offset} lies below the high watermark, and no segment has it");
        }
        catch (ColdReadException)
        {
            return new LogRead(offset, maxBytes, minOneBatch, isFollower, readsCommitted).WithoutRecords(Partition);
        }
        catch (IOException failure)
        {
            if (Log.IsDeleted)
            {
                return Refused(ErrorCode.UnknownTopicOrPartition);
            }

            return offset < Partition.LogStartOffset ? Refused(ErrorCode.OffsetOutOfRange) : RefusedRead(failure);
        }
    }

    /// <summary>
    /// How many committed bytes there are from an offset on; 0 if it is out of range. Does no I/O, so the result is exact only near the log's
    /// end. Otherwise, it may be too high: by the distance between two index entries, or, if the index is not in memory, by all bytes from the
    /// segment's start on.
    /// </summary>
    public long AvailableBytes(long offset)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return 0;
        }

        var committed = Commits.End;
        if (offset < Log.StartOffset || offset >= committed.Offset)
        {
            return 0;
        }

        long available = 0;
        var segments = log.Segments;
        for (var i = segments.Length - 1; i >= 0; i--)
        {
            var segment = segments[i];
            var end = EndIn(segment, committed);
            if (segment.BaseOffset > offset)
            {
                available += end;
                continue;
            }

            var from = segment.Tail?.FindOffset(offset) ?? -1;
            from = from >= 0 ? from : segment.Index.FloorIfLoaded(segment.Relative(offset))?.Position ?? 0;
            return available + Math.Max(0, end - from);
        }

        return available;
    }

    /// <summary>Visits all committed batches from an offset on, in chunks of whole batches. For loading internal topics. Throws <see cref="IOException"/>.</summary>
    public void ReadCommitted(long fromOffset, BatchVisitor visitor)
    {
        var offset = Math.Max(fromOffset, Partition.LogStartOffset);
        while (true)
        {
            var slice = Read(offset, VisitBytes, minOneBatch: true, isFollower: false);
            if (slice.Error == ErrorCode.OffsetOutOfRange && offset < Partition.LogStartOffset)
            {
                offset = Partition.LogStartOffset;
                continue;
            }

            if (slice.Error != ErrorCode.None)
            {
                throw new IOException($"{Name} cannot be read from offset {offset}: {slice.Error}");
            }

            if (slice.Records.External is not { } external)
            {
                return;
            }

            offset = Visit(external, visitor);
        }
    }

    /// <summary>The index of the segment that contains an offset; -1 if the offset is below all segments.</summary>
    public static int SegmentOf(Segment[] segments, long offset)
    {
        var (low, high) = (0, segments.Length);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (segments[middle].BaseOffset <= offset)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }

    /// <summary>How many bytes of a segment are committed.</summary>
    public static int EndIn(Segment segment, LogEnd committed) =>
        segment == committed.Segment ? committed.Position
        : (segment.IsCleaned ? segment.NextOffset <= committed.Offset : segment.BaseOffset < committed.Segment.BaseOffset) ? segment.SizeBytes
        : 0;

    private static long Visit(IExternalBytes external, BatchVisitor visitor)
    {
        using (external)
        {
            var buffer = ArrayPool<byte>.Shared.Rent(external.LengthBytes);
            try
            {
                for (var read = 0; read < external.LengthBytes;)
                {
                    read += external.CopyTo(read, buffer.AsSpan(read, external.LengthBytes - read));
                }

                var batches = buffer.AsSpan(0, external.LengthBytes);
                var next = -1L;
                var walk = new RecordBatchReader(batches);
                while (walk.MoveNext())
                {
                    next = walk.Header.NextOffset;
                }

                visitor(batches);
                return next;
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }
    }

    /// <param name="range">The first offset to read, and the one before which reading ends, which may be below the committed end.</param>
    private bool TryRead(
        SegmentedLog log, LogEnd committed, (long From, long To) range, int maxBytes, bool minOneBatch, bool listsAborted, out WireRecords records,
        out List<AbortedTransaction>? aborted)
    {
        (records, aborted) = (WireRecords.Empty, null);
        var offset = range.From;
        var interval = Topic.Settings.IndexIntervalBytes;
        var segments = log.Segments;
        for (var i = SegmentOf(segments, offset); i >= 0 && i < segments.Length; i++)
        {
            var segment = segments[i];
            var end = EndIn(segment, committed);
            if (end == 0)
            {
                continue;
            }

            var file = segment.File.Hold();
            try
            {
                var position = SegmentSearch.FindBatch(segment, file.File, offset, end, interval);
                if (position < 0)
                {
                    continue;
                }

                var endsHere = range.To < committed.Offset && range.To < segment.NextOffset;
                var sliceEnd = endsHere && SegmentSearch.FindBatch(segment, file.File, range.To, end, interval) is >= 0 and var unstable ? unstable : end;
                var limit = (long)position + maxBytes;
                if (limit < sliceEnd)
                {
                    sliceEnd = SegmentSearch.FindBoundary(segment, file.File, position, (int)limit, end, interval);
                    if (sliceEnd == position && minOneBatch)
                    {
                        sliceEnd = position + SegmentSearch.BatchBytes(segment, file.File, position, end);
                    }
                }

                if (sliceEnd > position)
                {
                    if (listsAborted)
                    {
                        // Only the transactions that overlap the slice are listed. So the list is small beside the records, plus those that are open at its start.
                        aborted = Partition.FindAborted(offset, Math.Min(range.To, sliceEnd < end ? BaseOffsetAt(file.File, sliceEnd) : segment.NextOffset));
                        aborted.Sort(static (a, b) => a.FirstOffset.CompareTo(b.FirstOffset));
                    }

                    records = new WireRecords(file.File.Slice(position, sliceEnd - position, file));
                    file = null;
                }

                return true;
            }
            finally
            {
                file?.Dispose();
            }
        }

        return false;
    }

    private static long BaseOffsetAt(IStorageFile file, int position)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        return file.Read(bytes, position) == bytes.Length ? BinaryPrimitives.ReadInt64BigEndian(bytes) : long.MaxValue;
    }

    private FetchSlice RefusedRead(IOException failure)
    {
        Services.Options.Logger.LogError(failure, "{Partition} could not be read", Name);
        return Refused(ErrorCode.KafkaStorageError);
    }

    private static FetchSlice Refused(ErrorCode error) => new(error, WireRecords.Empty, -1, -1);
}
