using Protocol.Wire.Records;

namespace Federation.Core.Homes;

/// <summary>
/// Identifies a batch of records, wherever it is stored. An idempotent producer that sends a batch again uses the same sequence. Other batches are equal if their
/// contents are, including the timestamps.
/// </summary>
/// <param name="Crc">0 for a batch of an idempotent producer: a cluster may have compressed it again.</param>
internal readonly record struct BatchIdentity(long ProducerId, short ProducerEpoch, int BaseSequence, int LastOffsetDelta, uint Crc)
{
    public static BatchIdentity Of(RecordBatchHeader header) => header.HasProducerId
        ? new(header.ProducerId, header.ProducerEpoch, header.BaseSequence, header.LastOffsetDelta, 0)
        : new(-1, -1, -1, header.LastOffsetDelta, header.Crc);
}
