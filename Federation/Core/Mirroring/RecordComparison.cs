using System.Buffers;
using System.Buffers.Binary;
using Protocol.Wire.Records;

namespace Federation.Core.Mirroring;

/// <summary>Compares two logs whose batches may differ, because Apache Kafka has had the records of one of them. Pure.</summary>
public static class RecordComparison
{
    /// <summary>
    /// Whether two logs have the same record at an offset. Null if that does not show whether the logs are equal: neither has a record there, or compaction or an
    /// aborted transaction can explain why only one has. Throws <see cref="InvalidDataException"/> for a damaged batch.
    /// </summary>
    /// <param name="own">One log's batches from the one with the offset on, or from the next one.</param>
    /// <param name="isOtherCommitted">The other batches have no open or aborted transactions.</param>
    public static bool? At(long offset, ReadOnlySpan<byte> own, ReadOnlySpan<byte> other, bool isCompacted, bool isOtherCommitted = false)
    {
        var (ours, theirs) = (Find(own, offset, out var isOursInTransaction), Find(other, offset, out var isTheirsInTransaction));
        return ours is not null && theirs is not null ? ours.AsSpan().SequenceEqual(theirs)
            : isCompacted || (ours ?? theirs) is null || (ours is not null ? isOursInTransaction : isTheirsInTransaction && !isOtherCommitted) ? null
            : false;
    }

    /// <summary>Writes the headers of a record, so that equal bytes mean equal headers.</summary>
    internal static void WriteHeaders(RecordHeaderReader headers, ArrayBufferWriter<byte> to)
    {
        while (headers.MoveNext())
        {
            Write(headers.Key, to);
            Write(headers.Value, to);
        }
    }

    /// <summary>All that a consumer sees of a record, except its offset.</summary>
    internal static byte[] ContentOf(in RecordReader record)
    {
        var content = new ArrayBufferWriter<byte>();
        BinaryPrimitives.WriteInt64BigEndian(content.GetSpan(sizeof(long)), record.Timestamp);
        content.Advance(sizeof(long));
        Write(record.Key, content);
        Write(record.Value, content);
        WriteHeaders(record.Headers, content);
        return content.WrittenSpan.ToArray();
    }

    /// <summary>The content of the record at an offset; null if there is none.</summary>
    private static byte[]? Find(ReadOnlySpan<byte> batches, long offset, out bool isInTransaction)
    {
        var walk = new RecordBatchReader(batches);
        isInTransaction = false;
        while (walk.MoveNext() && walk.Header.BaseOffset <= offset)
        {
            if (walk.Header.NextOffset <= offset || walk.Header.IsControl)
            {
                continue;
            }

            isInTransaction = walk.Header.IsTransactional;
            using var record = new RecordReader(walk.Current);
            while (record.MoveNext())
            {
                if (record.Offset == offset)
                {
                    return ContentOf(record);
                }
            }

            return record.IsMalformed ? throw new InvalidDataException($"the batch at offset {walk.Header.BaseOffset} is damaged") : null;
        }

        return null;
    }

    private static void Write(NullableBytes bytes, ArrayBufferWriter<byte> to)
    {
        BinaryPrimitives.WriteInt32BigEndian(to.GetSpan(sizeof(int)), bytes.IsNull ? -1 : bytes.Span.Length);
        to.Advance(sizeof(int));
        to.Write(bytes.Span);
    }
}
