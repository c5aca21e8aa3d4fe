using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using Federation.Core.Verification;
using Protocol.Wire.Records;

namespace Federation.Core.Mirroring;

/// <summary>Compares two logs whose batches may differ, because Apache Kafka has had the records of one of them. Pure.</summary>
internal static class RecordComparison
{
    /// <summary>
    /// <see cref="LogProbe.HasRecordOf"/> for batches that the caller has. Throws <see cref="InvalidDataException"/> for a damaged batch.
    /// </summary>
    /// <param name="own">One log's batches from the one with the offset on, or from the next one.</param>
    /// <param name="isOtherCommitted">The other batches have no open or aborted transactions.</param>
    public static bool? At(long offset, ReadOnlySpan<byte> own, ReadOnlySpan<byte> other, bool isCompacted, bool isOtherCommitted = false)
    {
        var (ours, theirs) = (LogProbe.Of(own, offset, withRecord: true), LogProbe.Of(other, offset, withRecord: true));
        return ours.HasRecordOf(isOtherCommitted ? theirs with { IsInTransaction = false } : theirs, isCompacted);
    }

    /// <summary>Whether both logs have the same record at every offset of a range, and none of them is in a transaction.</summary>
    internal static bool AreEqual(long from, long to, IEnumerable<ReadOnlyMemory<byte>> own, IEnumerable<ReadOnlyMemory<byte>> other) =>
        DigestsOf(from, to, own) is var digests && digests.Count == to - from && digests.SequenceEqual(DigestsOf(from, to, other));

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

    /// <summary>A hash of <see cref="ContentOf"/>.</summary>
    internal static Guid DigestOf(in RecordReader record) => new(SHA256.HashData(ContentOf(record)).AsSpan(0, 16));

    private static List<Guid> DigestsOf(long from, long to, IEnumerable<ReadOnlyMemory<byte>> batches)
    {
        var digests = new List<Guid>();
        foreach (var batch in batches.Where(static batch => !new RecordBatchHeader(batch.Span).IsTransactional))
        {
            using var record = new RecordReader(batch.Span);
            while (record.MoveNext() && record.Offset < to)
            {
                if (record.Offset >= from)
                {
                    digests.Add(DigestOf(record));
                }
            }
        }

        return digests;
    }

    private static void Write(NullableBytes bytes, ArrayBufferWriter<byte> to)
    {
        BinaryPrimitives.WriteInt32BigEndian(to.GetSpan(sizeof(int)), bytes.IsNull ? -1 : bytes.Span.Length);
        to.Advance(sizeof(int));
        to.Write(bytes.Span);
    }
}
