using System.Runtime.CompilerServices;
using Kernel;
using Protocol.Wire.Records;

namespace Broker.Core.Append;

/// <summary>A batch that a retry is compared with.</summary>
/// <param name="LeaderEpoch">-1 if the batch comes from a snapshot without leader epochs.</param>
internal readonly record struct RememberedBatch(int LastSequence, long LastOffset, int OffsetDelta, long MaxTimestamp, int LeaderEpoch)
{
    public int BaseSequence => Sequences.Subtract(LastSequence, OffsetDelta);

    public long BaseOffset => LastOffset - OffsetDelta;
}

/// <summary>
/// One producer of one partition: its epoch, its last batches of that epoch, and its open transaction. Owned by <see cref="ProducerStates"/>,
/// which also links the entries in the order in which their producers were last heard of.
/// </summary>
internal sealed class ProducerEntry(long producerId)
{
    /// <summary>The epoch before the first.</summary>
    public const short NoEpoch = -1;

    private Batches _batches;

    public long ProducerId { get; } = producerId;

    public short Epoch { get; private set; } = NoEpoch;

    /// <summary>Batches that are remembered, 0 to five; 0 after a marker of a new epoch.</summary>
    public int BatchCount { get; private set; }

    /// <summary>When the producer was last heard of, ms since the epoch.</summary>
    public long LastSeenMs { get; set; }

    /// <summary>Largest timestamp of the last batch or marker; what Kafka keeps in its snapshots.</summary>
    public long LastTimestamp { get; set; } = -1;

    /// <summary>First offset of the open transaction, or -1.</summary>
    public long OpenTransactionOffset { get; set; } = -1;

    /// <summary>The open transaction's place in <see cref="UnstableTransactions"/>.</summary>
    public LinkedListNode<ProducerEntry>? OpenNode { get; set; }

    /// <summary>Its place among the producers, or among the idempotency keys, in the order of their last writes.</summary>
    public LinkedListNode<ProducerEntry>? OrderNode { get; set; }

    /// <summary>Offset of the last transaction marker, or -1. This entry does not know the producer's state before the marker.</summary>
    public long MarkerOffset { get; set; } = -1;

    /// <summary>Epoch of the coordinator that wrote the last marker; -1 when not known.</summary>
    public int CoordinatorEpoch { get; set; } = -1;

    /// <summary>Sequence of the last record; -1 when none is known in this epoch.</summary>
    public int LastSequence => BatchCount == 0 ? -1 : Batch(BatchCount - 1).LastSequence;

    /// <summary>Leader epoch of the last batch; int.MaxValue if the producer has no batch in its current epoch, only a transaction marker.</summary>
    public int LastLeaderEpoch => BatchCount == 0 ? int.MaxValue : Batch(BatchCount - 1).LeaderEpoch;

    /// <summary>A remembered batch, the oldest at 0.</summary>
    public ref readonly RememberedBatch Batch(int index) => ref _batches[index];

    /// <summary>Finds the batch that a retry repeats: same epoch, same first and last sequence. -1 when there is none.</summary>
    public int IndexOf(in ProducerBatch batch)
    {
        if (batch.Epoch == Epoch)
        {
            for (var i = 0; i < BatchCount; i++)
            {
                if (_batches[i].LastSequence == batch.LastSequence && _batches[i].BaseSequence == batch.BaseSequence)
                {
                    // No producer repeats a batch after its transaction has ended. But a coordinator with an old disk gives out
                    // an epoch again, and that producer's new records must not be acknowledged as the old ones.
                    var hasEnded = OpenTransactionOffset < 0 || _batches[i].BaseOffset < OpenTransactionOffset;
                    return batch.IsTransactional && hasEnded ? -1 : i;
                }
            }
        }

        return -1;
    }

    /// <summary>Sets the epoch. If it changes, the batches of the old epoch are forgotten.</summary>
    public void EnterEpoch(short epoch)
    {
        if (Epoch != epoch)
        {
            Epoch = epoch;
            BatchCount = 0;
        }
    }

    /// <summary>Remembers a batch. If there are five already, the oldest is forgotten.</summary>
    public void Add(RememberedBatch batch)
    {
        if (BatchCount == Limits.RememberedBatchesPerProducer)
        {
            Span<RememberedBatch> all = _batches;
            all[1..].CopyTo(all);
            BatchCount--;
        }

        _batches[BatchCount++] = batch;
        LastTimestamp = batch.MaxTimestamp;
    }

    /// <summary>
    /// Forgets the batches that reach the offset, because the log is truncated there. Returns false if the producer's state at that offset
    /// is unknown.
    /// </summary>
    public bool TruncateTo(long endOffset, UnstableTransactions unstable)
    {
        if (MarkerOffset >= endOffset)
        {
            return false;
        }

        if (OpenTransactionOffset >= endOffset)
        {
            unstable.Close(this);
        }

        var had = BatchCount;
        while (BatchCount > 0 && _batches[BatchCount - 1].LastOffset >= endOffset)
        {
            BatchCount--;

            // The transaction began with this batch or a later one, so it is no longer in the log.
            if (_batches[BatchCount].BaseOffset <= OpenTransactionOffset)
            {
                unstable.Close(this);
            }
        }

        if (BatchCount > 0 && BatchCount < had)
        {
            LastTimestamp = _batches[BatchCount - 1].MaxTimestamp;
        }

        return had == 0 || BatchCount > 0;
    }

    [InlineArray(Limits.RememberedBatchesPerProducer)]
    private struct Batches
    {
        private RememberedBatch _first;
    }
}
