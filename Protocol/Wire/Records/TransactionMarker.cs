using System.Buffers.Binary;

namespace Protocol.Wire.Records;

/// <summary>The one record of the control batch that ends a transaction in a partition (KIP-98).</summary>
/// <param name="IsCommit">Whether the transaction is committed; otherwise it is aborted.</param>
/// <param name="CoordinatorEpoch">The leader epoch of the coordinator that decided, or -1 if an operator did.</param>
public readonly record struct TransactionMarker(bool IsCommit, int CoordinatorEpoch)
{
    // The key is a version and a type. The value is a version and the coordinator's epoch. Later versions may only add fields.
    private const int VersionBytes = sizeof(short);
    private const int KeyBytes = VersionBytes + sizeof(short);
    private const int ValueBytes = VersionBytes + sizeof(int);
    private const short AbortType = 0;
    private const short CommitType = 1;

    /// <summary>
    /// Reads the marker of a complete batch. False for a batch of records, for another kind of control batch, for a malformed one, and for one whose marker
    /// compaction has removed.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> batch, out TransactionMarker marker)
    {
        marker = default;
        if (batch.Length < RecordBatchHeader.SizeBytes || !new RecordBatchHeader(batch).IsControl)
        {
            return false;
        }

        using var record = new RecordReader(batch);
        if (!record.MoveNext() || record.Key.Span.Length < KeyBytes || record.Value.Span.Length < ValueBytes)
        {
            return false;
        }

        var type = BinaryPrimitives.ReadInt16BigEndian(record.Key.Span[VersionBytes..]);
        if (type is not (AbortType or CommitType))
        {
            return false;
        }

        marker = new TransactionMarker(type == CommitType, BinaryPrimitives.ReadInt32BigEndian(record.Value.Span[VersionBytes..]));
        return true;
    }

    /// <summary>The control batch with this marker, at offset 0.</summary>
    /// <param name="timestampMs">Its time, ms since the epoch.</param>
    public byte[] ToBatch(long producerId, short producerEpoch, long timestampMs)
    {
        var (key, value) = (new byte[KeyBytes], new byte[ValueBytes]);
        BinaryPrimitives.WriteInt16BigEndian(key.AsSpan(VersionBytes), IsCommit ? CommitType : AbortType);
        BinaryPrimitives.WriteInt32BigEndian(value.AsSpan(VersionBytes), CoordinatorEpoch);
        var builder = new RecordBatchBuilder { ProducerId = producerId, ProducerEpoch = producerEpoch, IsTransactional = true, IsControl = true };
        builder.Append(timestampMs, new NullableBytes(key), new NullableBytes(value));
        return builder.Build();
    }
}
