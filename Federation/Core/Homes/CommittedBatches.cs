using Protocol.Wire.Records;

namespace Federation.Core.Homes;

/// <summary>
/// Finds the batches of a log that count when a fork is appended to its topic: those outside transactions, and those of committed transactions. Markers, and the batches of
/// aborted and open transactions, do not count. Pure.
/// </summary>
/// <param name="found">Called for each batch that counts, with its base offset. For a batch of a transaction, that is when its marker is added.</param>
internal sealed class CommittedBatches(Action<long, BatchIdentity> found)
{
    private readonly Dictionary<long, List<(long Offset, BatchIdentity Identity)>> _open = [];

    /// <summary>
    /// A batch as it is appended to the topic. One of a transaction loses its producer: the new home has fenced that, and no coordinator there would end the transaction.
    /// </summary>
    public static byte[] ToAppend(ReadOnlySpan<byte> batch)
    {
        var copy = batch.ToArray();
        if (new RecordBatchHeader(batch).IsTransactional)
        {
            RecordBatch.RemoveProducer(copy);
        }

        return copy;
    }

    /// <summary>Adds the log's next batch. Throws <see cref="IOException"/> if it belongs to a transaction and is damaged.</summary>
    public void Add(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        if (!header.IsTransactional && !header.IsControl)
        {
            found(header.BaseOffset, BatchIdentity.Of(header));
        }
        else if (!RecordBatch.HasValidCrc(batch))
        {
            // A new checksum would hide the damage from the broker.
            throw new IOException($"the batch at offset {header.BaseOffset} is damaged");
        }
        else if (!header.IsControl)
        {
            if (!_open.TryGetValue(header.ProducerId, out var batches))
            {
                _open.Add(header.ProducerId, batches = []);
            }

            batches.Add((header.BaseOffset, BatchIdentity.Of(new RecordBatchHeader(ToAppend(batch)))));
        }
        else if (_open.Remove(header.ProducerId, out var ended) && TransactionMarker.TryRead(batch, out var marker) && marker.IsCommit)
        {
            ended.ForEach(committed => found(committed.Offset, committed.Identity));
        }
    }
}
