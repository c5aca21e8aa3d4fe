namespace Broker.Core.Transactions;

/// <summary>Bugs that tests switch on, to show that the simulator finds them. Production code never sets one.</summary>
internal enum TransactionBug
{
    None,

    /// <summary>Markers are sent before the decision is committed.</summary>
    MarkersBeforePrepare,

    /// <summary>Requests are answered before their records are committed.</summary>
    AnsweredBeforeCommit,

    /// <summary>A new coordinator does not send the markers of prepared transactions.</summary>
    MarkersForgottenAfterLoading,

    /// <summary>A new coordinator does not watch the timeouts of ongoing transactions.</summary>
    TimeoutForgottenAfterLoading,

    /// <summary>A transaction that the coordinator aborts keeps its epoch.</summary>
    AbortWithoutFencing,

    /// <summary>EndTxn of version 2 keeps the epoch.</summary>
    EndWithoutBump,

    /// <summary>A new instance gets its epoch although a transaction is ongoing.</summary>
    InitIgnoresOngoing,

    /// <summary>Partitions are added while the markers of the previous transaction are being written.</summary>
    AddWhilePrepared,

    /// <summary>Requests of earlier epochs are accepted.</summary>
    OldEpochAccepted,

    /// <summary>A repeated EndTxn succeeds, whatever the result was.</summary>
    RepeatedEndIgnoresResult,

    /// <summary>Adding partitions forgets those that were added before.</summary>
    EarlierPartitionsForgotten,

    /// <summary>A request of version 1 that looks like a repeat is answered without a record.</summary>
    DeposedCoordinatorAnswers,

    /// <summary>An id expires although its transaction is open.</summary>
    OpenTransactionExpires,
}
