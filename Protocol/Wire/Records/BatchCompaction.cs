using System.Buffers;
using System.Buffers.Binary;
using Kernel;
using Protocol.Wire.Records.Compression;

namespace Protocol.Wire.Records;

/// <summary>
/// Writes a batch without some of its records, for log compaction. The batch keeps its first and last offset, its leader epoch and its producer's sequence, and each
/// record keeps its offset and timestamp.
/// </summary>
public static class BatchCompaction
{
    private const int MaxVarLongBytes = 10;

    /// <summary>Writes the batch's header without any record.</summary>
    public static void WriteEmpty(ReadOnlySpan<byte> batch, IBufferWriter<byte> to)
    {
        var empty = to.GetSpan(RecordBatchHeader.SizeBytes)[..RecordBatchHeader.SizeBytes];
        batch[..RecordBatchHeader.SizeBytes].CopyTo(empty);
        var attributes = new RecordBatchHeader(batch).Attributes & ~(RecordBatchHeader.CompressionMask | RecordBatchHeader.DeleteHorizonBit);
        Complete(empty, (short)attributes, baseTimestamp: -1, recordCount: 0);
        to.Advance(empty.Length);
    }

    /// <summary>Writes the batch with some of its records, compressed with the same codec.</summary>
    /// <param name="records">A reader of this batch, before its first record. The caller has read all records with a copy of it, and disposes it.</param>
    /// <param name="kept">The indexes of the records to keep, rising; at least one.</param>
    /// <param name="deleteHorizonMs">The time from which the batch's tombstones or its marker may be removed (KIP-534); null: as in the batch.</param>
    public static void Write(ReadOnlySpan<byte> batch, RecordReader records, ReadOnlySpan<int> kept, long? deleteHorizonMs, IBufferWriter<byte> to)
    {
        var header = new RecordBatchHeader(batch);
        var baseTimestamp = deleteHorizonMs ?? header.BaseTimestamp;
        var maxTimestamp = -1L;
        using var plain = new PooledBuffer(Array.MaxLength);
        using var packed = new PooledBuffer(Array.MaxLength);
        foreach (var index in kept)
        {
            while (records.Index < index)
            {
                Ensure.That(records.MoveNext(), "the records were read before");
            }

            maxTimestamp = Math.Max(maxTimestamp, records.Timestamp);
            WriteRecord(records.RawRecord, unchecked(header.BaseTimestamp - baseTimestamp), plain);
        }

        var body = plain.Written;
        if (header.Compression != CompressionType.None)
        {
            RecordCodec.Compress(header.Compression, body, packed);
            body = packed.Written;
        }

        var length = RecordBatchHeader.SizeBytes + body.Length;
        var written = to.GetSpan(length)[..length];
        batch[..RecordBatchHeader.SizeBytes].CopyTo(written);
        body.CopyTo(written[RecordBatchHeader.SizeBytes..]);
        BinaryPrimitives.WriteInt64BigEndian(written[RecordBatchHeader.MaxTimestampAt..], maxTimestamp);
        Complete(written, deleteHorizonMs is null ? header.Attributes : (short)(header.Attributes | RecordBatchHeader.DeleteHorizonBit), baseTimestamp, kept.Length);
        to.Advance(length);
    }

    /// <param name="shiftMs">What to add to the record's timestamp delta, because the batch has another base timestamp.</param>
    private static void WriteRecord(ReadOnlySpan<byte> record, long shiftMs, PooledBuffer to)
    {
        var target = RecordCodec.Reserve(to, record.Length + VarInt.MaxBytes + MaxVarLongBytes);
        if (shiftMs == 0)
        {
            record.CopyTo(target);
            to.Advance(record.Length);
            return;
        }

        // A record begins with its length, a byte of attributes and the timestamp delta.
        var position = 0;
        var isRead = VarInt.TryRead(record, ref position, out _);
        var attributes = record[position++];
        isRead &= VarInt.TryReadLong(record, ref position, out var delta);
        Ensure.That(isRead, "the record was read before");
        var rest = record[position..];
        delta = unchecked(delta + shiftMs);
        var at = VarInt.Write(target, 1 + VarInt.SizeOf(delta) + rest.Length);
        target[at++] = attributes;
        at += VarInt.Write(target[at..], delta);
        rest.CopyTo(target[at..]);
        to.Advance(at + rest.Length);
    }

    private static void Complete(Span<byte> batch, short attributes, long baseTimestamp, int recordCount)
    {
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.LengthAt..], batch.Length - RecordBatchHeader.LengthOverheadBytes);
        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchHeader.AttributesAt..], attributes);
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.BaseTimestampAt..], baseTimestamp);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.RecordCountAt..], recordCount);
        RecordBatch.WriteCrc(batch);
    }
}
