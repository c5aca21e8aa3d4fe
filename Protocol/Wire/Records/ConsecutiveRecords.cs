using System.Buffers;
using System.Buffers.Binary;
using Kernel;
using Protocol.Wire.Records.Compression;

namespace Protocol.Wire.Records;

/// <summary>
/// Records of a log with consecutive offsets, as one batch that Produce accepts: without gaps, without a transaction, and with the records' timestamps as their
/// create times. One owner, who disposes it.
/// </summary>
public sealed class ConsecutiveRecords : IDisposable
{
    // A broker takes one batch of a partition in a request, so small batches are joined. Compressing again pays only if many of them wait.
    private const int MaxJoinedBytes = 512 * 1024;
    private const int MaxJoinedRecords = 20_000;
    private const int LargePlainBytes = 128 * 1024;
    private const int LargeCompressedBytes = 64 * 1024;
    private const int ManyBatches = 16;
    private const int MaxVarLongBytes = 10;

    private readonly int _length;
    private byte[]? _array;

    private ConsecutiveRecords(long offset, int count, ReadOnlySpan<byte> body, CompressionType compression, long baseTimestamp, long maxTimestamp)
    {
        (Offset, Count, _length) = (offset, count, RecordBatchHeader.SizeBytes + body.Length);
        _array = ArrayPool<byte>.Shared.Rent(_length);
        var batch = _array.AsSpan(0, _length);
        body.CopyTo(batch[RecordBatchHeader.SizeBytes..]);
        RecordBatch.PatchOffsets(batch, 0, -1);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.LengthAt..], _length - RecordBatchHeader.LengthOverheadBytes);
        batch[RecordBatchHeader.MagicAt] = (byte)RecordBatchHeader.CurrentMagic;
        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchHeader.AttributesAt..], (short)compression);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.LastOffsetDeltaAt..], count - 1);
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.BaseTimestampAt..], baseTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.MaxTimestampAt..], maxTimestamp);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.RecordCountAt..], count);
    }

    /// <summary>The offset of the first record in its log.</summary>
    public long Offset { get; }

    /// <summary>The number of records; at least one.</summary>
    public int Count { get; }

    /// <summary>The first run from an offset on; null if the batches have no further record. Throws <see cref="InvalidDataException"/> if one of them is damaged.</summary>
    /// <param name="batches">Whole batches in the log's order. Those that end before the offset are removed.</param>
    public static ConsecutiveRecords? Next(Queue<ReadOnlyMemory<byte>> batches, long from)
    {
        for (; batches.TryPeek(out var first); batches.Dequeue())
        {
            var header = new RecordBatchHeader(first.Span);
            if (header.NextOffset <= from || header.IsControl || header.RecordCount == 0)
            {
                continue;
            }

            var joins = header.Compression == CompressionType.None ? batches.Count > 1 && first.Length < LargePlainBytes
                : batches.Count > ManyBatches && first.Length < LargeCompressedBytes;
            if (!joins && header.BaseOffset >= from && header.RecordCount - 1 == header.LastOffsetDelta
                && header is { TimestampType: TimestampType.CreateTime, HasDeleteHorizon: false })
            {
                Check(first.Span);
                return new(header.BaseOffset, header.RecordCount, first.Span[RecordBatchHeader.SizeBytes..], header.Compression, header.BaseTimestamp, header.MaxTimestamp);
            }

            if (Rebuild(batches.Take(joins ? batches.Count : 1), from, header.Compression) is { } run)
            {
                return run;
            }
        }

        return null;
    }

    /// <summary>
    /// A batch without its records before an offset, for a log that has these already. It begins at that offset, and keeps its producer and its gaps. Throws
    /// <see cref="InvalidDataException"/> if it is damaged.
    /// </summary>
    /// <param name="from">An offset within the batch.</param>
    public static byte[] Rest(ReadOnlySpan<byte> batch, long from)
    {
        Check(batch);
        var header = new RecordBatchHeader(batch);
        var (removed, count) = ((int)(from - header.BaseOffset), 0);
        using var plain = new PooledBuffer(Array.MaxLength);
        using var packed = new PooledBuffer(Array.MaxLength);
        using var records = new RecordReader(batch);
        while (records.MoveNext())
        {
            if (records.Offset >= from)
            {
                Write(records.RawRecord, timestampDelta: null, records.OffsetDelta - removed, plain);
                count++;
            }
        }

        ThrowIf(records.IsMalformed, header.BaseOffset);
        var compression = count == 0 ? CompressionType.None : header.Compression;
        byte[] rest = [.. batch[..RecordBatchHeader.SizeBytes], .. Pack(compression, plain, packed)];
        RecordBatch.PatchOffsets(rest, from, header.PartitionLeaderEpoch);
        BinaryPrimitives.WriteInt32BigEndian(rest.AsSpan(RecordBatchHeader.LengthAt), rest.Length - RecordBatchHeader.LengthOverheadBytes);
        BinaryPrimitives.WriteInt16BigEndian(rest.AsSpan(RecordBatchHeader.AttributesAt), (short)((header.Attributes & ~RecordBatchHeader.CompressionMask) | (int)compression));
        BinaryPrimitives.WriteInt32BigEndian(rest.AsSpan(RecordBatchHeader.LastOffsetDeltaAt), header.LastOffsetDelta - removed);
        BinaryPrimitives.WriteInt32BigEndian(rest.AsSpan(RecordBatchHeader.BaseSequenceAt), header.BaseSequence < 0 ? -1 : Sequences.Add(header.BaseSequence, removed));
        BinaryPrimitives.WriteInt32BigEndian(rest.AsSpan(RecordBatchHeader.RecordCountAt), count);
        RecordBatch.WriteCrc(rest);
        return rest;
    }

    /// <summary>Some records of a batch, as one without a producer. Throws <see cref="InvalidDataException"/> if it is damaged.</summary>
    /// <param name="chosen">Their positions in the batch, from 0; at least one.</param>
    public static byte[] Choose(ReadOnlySpan<byte> batch, IReadOnlySet<int> chosen)
    {
        Check(batch);
        var header = new RecordBatchHeader(batch);
        var (count, maxTimestamp, compression) = (0, long.MinValue, header.Compression);
        using var plain = new PooledBuffer(Array.MaxLength);
        using var packed = new PooledBuffer(Array.MaxLength);
        using var records = new RecordReader(batch);
        for (var position = 0; records.MoveNext(); position++)
        {
            if (chosen.Contains(position))
            {
                maxTimestamp = Math.Max(maxTimestamp, records.Timestamp);
                Write(records.RawRecord, unchecked(records.Timestamp - header.BaseTimestamp), count++, plain);
            }
        }

        ThrowIf(records.IsMalformed, header.BaseOffset);
        using var run = new ConsecutiveRecords(0, count, Pack(compression, plain, packed), compression, header.BaseTimestamp, maxTimestamp);
        return run.BatchOf(-1, -1, -1).ToArray();
    }

    /// <summary>The batch as that of a producer. It is valid until the next call, or until the run is disposed.</summary>
    public ReadOnlyMemory<byte> BatchOf(long producerId, short producerEpoch, int sequence)
    {
        var batch = _array.AsMemory(0, _length);
        BinaryPrimitives.WriteInt16BigEndian(batch.Span[RecordBatchHeader.ProducerEpochAt..], producerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(batch.Span[RecordBatchHeader.BaseSequenceAt..], sequence);
        RecordBatch.PatchProducerId(batch.Span, producerId);
        return batch;
    }

    public void Dispose()
    {
        if (_array is { } array)
        {
            _array = null;
            ArrayPool<byte>.Shared.Return(array);
        }
    }

    /// <summary>A result of <see cref="BatchOf"/> as it was before a broker gave it the time of its append.</summary>
    public static byte[] WithoutAppendTime(ReadOnlySpan<byte> stored)
    {
        var (batch, maxTimestamp) = (stored.ToArray(), long.MinValue);
        BinaryPrimitives.WriteInt16BigEndian(batch.AsSpan(RecordBatchHeader.AttributesAt), (short)new RecordBatchHeader(batch).Compression);
        using var records = new RecordReader(batch);
        while (records.MoveNext())
        {
            maxTimestamp = Math.Max(maxTimestamp, records.Timestamp);
        }

        BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(RecordBatchHeader.MaxTimestampAt), maxTimestamp);
        RecordBatch.WriteCrc(batch);
        return batch;
    }

    private static ConsecutiveRecords? Rebuild(IEnumerable<ReadOnlyMemory<byte>> batches, long from, CompressionType compression)
    {
        using var plain = new PooledBuffer(Array.MaxLength);
        var (offset, count, baseTimestamp, maxTimestamp, hasGap) = (-1L, 0, 0L, long.MinValue, false);
        foreach (var batch in batches)
        {
            var header = new RecordBatchHeader(batch.Span);
            if (hasGap || header.IsControl || header.Compression != compression
                || (count > 0 && (plain.Count + batch.Length > MaxJoinedBytes || count + header.RecordCount > MaxJoinedRecords)))
            {
                break;
            }

            Check(batch.Span);
            using var records = new RecordReader(batch.Span);
            while (!hasGap && records.MoveNext())
            {
                hasGap = count > 0 && records.Offset != offset + count;
                if (!hasGap && records.Offset >= from)
                {
                    (offset, baseTimestamp) = count == 0 ? (records.Offset, records.Timestamp) : (offset, baseTimestamp);
                    maxTimestamp = Math.Max(maxTimestamp, records.Timestamp);
                    Write(records.RawRecord, unchecked(records.Timestamp - baseTimestamp), count++, plain);
                }
            }

            ThrowIf(records.IsMalformed, header.BaseOffset);
        }

        using var packed = new PooledBuffer(Array.MaxLength);
        return count == 0 ? null : new(offset, count, Pack(compression, plain, packed), compression, baseTimestamp, maxTimestamp);
    }

    private static ReadOnlySpan<byte> Pack(CompressionType compression, PooledBuffer plain, PooledBuffer packed)
    {
        if (compression == CompressionType.None)
        {
            return plain.Written;
        }

        RecordCodec.Compress(compression, plain.Written, packed);
        return packed.Written;
    }

    /// <summary>A record begins with its length, a byte of attributes, and the deltas of its timestamp and its offset.</summary>
    /// <param name="timestampDelta">Null: as in the record.</param>
    private static void Write(ReadOnlySpan<byte> record, long? timestampDelta, int offsetDelta, PooledBuffer to)
    {
        var position = 0;
        var isRead = VarInt.TryRead(record, ref position, out _);
        var attributes = record[position++];
        isRead &= VarInt.TryReadLong(record, ref position, out var ownDelta) & VarInt.TryRead(record, ref position, out _);
        Ensure.That(isRead, "the record was read before");
        var rest = record[position..];
        var delta = timestampDelta ?? ownDelta;
        var target = RecordCodec.Reserve(to, rest.Length + 1 + (2 * VarInt.MaxBytes) + MaxVarLongBytes);
        var at = VarInt.Write(target, 1 + VarInt.SizeOf(delta) + VarInt.SizeOf(offsetDelta) + rest.Length);
        target[at++] = attributes;
        at += VarInt.Write(target[at..], delta);
        at += VarInt.Write(target[at..], offsetDelta);
        rest.CopyTo(target[at..]);
        to.Advance(at + rest.Length);
    }

    // A new checksum would hide the damage.
    private static void Check(ReadOnlySpan<byte> batch) =>
        ThrowIf(!RecordBatch.HasValidCrc(batch) || new RecordBatchHeader(batch).RecordCount < 0, new RecordBatchHeader(batch).BaseOffset);

    private static void ThrowIf(bool isDamaged, long offset)
    {
        if (isDamaged)
        {
            throw new InvalidDataException($"the batch at offset {offset} is damaged");
        }
    }
}
