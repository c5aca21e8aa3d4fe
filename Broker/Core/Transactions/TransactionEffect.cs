namespace Broker.Core.Transactions;

/// <summary>What the <see cref="TransactionMachine"/> asks its shard to do. A closed hierarchy.</summary>
public abstract record TransactionEffect
{
    private TransactionEffect()
    {
    }

    /// <summary>Append these records. The machine has applied them already. So if that fails, the shard must discard the machine and load the log again.</summary>
    /// <param name="Sequence">Rises by one with each append. <see cref="TransactionInput.Committed"/> refers to it.</param>
    public sealed record Append(long Sequence, IReadOnlyList<TransactionRecord> Records) : TransactionEffect;

    /// <summary>Answer the request.</summary>
    public sealed record Answer(long Request, TransactionReply Reply) : TransactionEffect;

    /// <summary>Send the markers until all partitions have them, then report <see cref="TransactionInput.MarkersWritten"/>.</summary>
    public sealed record WriteMarkers(TransactionMarkers Markers) : TransactionEffect;

    /// <summary>Tell the operator that a transaction is aborted because of its timeout.</summary>
    public sealed record TimedOut(string TransactionalId, int TimeoutMs) : TransactionEffect;
}
