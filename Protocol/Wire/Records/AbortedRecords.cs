using Aborted = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData.AbortedTransaction;

namespace Protocol.Wire.Records;

/// <summary>
/// Finds the batches of a fetch response that belong to aborted transactions. With read_committed, a broker still sends these batches, together with a list of
/// the aborted transactions; the client must skip them. Used for one partition of one response.
/// </summary>
/// <param name="transactions">The list of aborted transactions from the response.</param>
public sealed class AbortedRecords(IReadOnlyCollection<Aborted>? transactions)
{
    private readonly Queue<Aborted> _ahead = new((transactions ?? []).OrderBy(static t => t.FirstOffset));
    private readonly HashSet<long> _producers = [];

    /// <summary>Whether the batch belongs to an aborted transaction. The markers that end a transaction do not. Pass complete batches, in order.</summary>
    public bool Contains(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        while (_ahead.TryPeek(out var next) && next.FirstOffset <= header.LastOffset)
        {
            _producers.Add(_ahead.Dequeue().ProducerId);
        }

        if (_producers.Count == 0 || !header.IsTransactional)
        {
            return false;
        }

        if (!header.IsControl)
        {
            return _producers.Contains(header.ProducerId);
        }

        if (TransactionMarker.TryRead(batch, out var marker) && !marker.IsCommit)
        {
            _producers.Remove(header.ProducerId);
        }

        return false;
    }
}
