using Federation.Core.Homes;
using Federation.Core.RegionControl;

namespace Federation.Core.Moves;

/// <summary>The open transactions of a moving unit, and the ledger's word to gateways that these may continue.</summary>
internal interface ITransactionGate
{
    TransactionWait Wait { get; }

    /// <summary>Whether gateways pass the writes of open transactions.</summary>
    bool IsOpen { get; }

    /// <param name="result">Is not called if the reading shows no transaction, but there may be one.</param>
    IEnumerable<RegionCall> Read(Action<TransactionReading> result);

    /// <summary>Opens the gate because of a transaction, or with null, closes it.</summary>
    IEnumerable<RegionCall> Admit(string? transactionalId);

    /// <summary>Tells the ledger which transactions are aborted. The move goes on if that fails, as during an upgrade.</summary>
    IEnumerable<RegionCall> NoteAborted(IReadOnlyList<string> transactionalIds);
}

/// <param name="IsLate">The time for them is over.</param>
internal sealed record TransactionReading(List<AwaitedTransaction> Open, bool IsLate);

/// <param name="MayWrite">False if only its markers are missing.</param>
/// <param name="Abort">The procedure that aborts it, and fences its producer.</param>
internal sealed record AwaitedTransaction(string Id, bool MayWrite, IEnumerable<RegionCall> Abort)
{
    /// <summary>False if it has begun to end, so that <see cref="Abort"/> does nothing.</summary>
    public bool IsOngoing { get; init; } = MayWrite;
}
