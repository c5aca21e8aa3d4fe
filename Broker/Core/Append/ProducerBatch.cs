using Protocol.Wire.Records;

namespace Broker.Core.Append;

/// <summary>What the producer states need to know of a batch.</summary>
/// <param name="ProducerId">-1 if the producer is not idempotent. <see cref="ProducerStates"/> does not check such a batch.</param>
/// <param name="BaseSequence">Sequence of its first record, 0 to int.MaxValue; -1 for a control batch, and for the offsets that a group coordinator writes.</param>
/// <param name="LastOffsetDelta">The offset of its last record, relative to its first.</param>
/// <param name="MaxTimestamp">Largest timestamp as stored, ms since the epoch.</param>
/// <param name="LeaderEpoch">The leader epoch of the stored batch. Has no meaning before the batch is stored.</param>
public readonly record struct ProducerBatch(
    long ProducerId, short Epoch, int BaseSequence, int LastOffsetDelta, long MaxTimestamp, bool IsTransactional, bool IsControl, int LeaderEpoch = -1)
{
    /// <summary>The marker of a control batch; null for other batches, and if compaction has removed the marker.</summary>
    public TransactionMarker? Marker { get; init; }

    /// <summary>Reads a complete batch that is stored or checked, including its marker.</summary>
    public static ProducerBatch Of(ReadOnlySpan<byte> batch)
    {
        var read = Of(new RecordBatchHeader(batch));
        return read.IsControl && TransactionMarker.TryRead(batch, out var marker) ? read with { Marker = marker } : read;
    }

    /// <summary>Reads the header of a stored or checked batch. That is not enough to apply a control batch.</summary>
    public static ProducerBatch Of(RecordBatchHeader header) => new(
        header.ProducerId,
        header.ProducerEpoch,
        header.BaseSequence,
        header.LastOffsetDelta,
        header.MaxTimestamp,
        header.IsTransactional,
        header.IsControl,
        header.PartitionLeaderEpoch);

    /// <summary>Whether the producer is idempotent, so that retries of the batch are recognised.</summary>
    public bool HasProducerId => ProducerId >= 0;

    /// <summary>Sequence of its last record.</summary>
    public int LastSequence => Sequences.Add(BaseSequence, LastOffsetDelta);
}
