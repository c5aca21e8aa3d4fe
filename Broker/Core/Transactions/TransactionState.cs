namespace Broker.Core.Transactions;

/// <summary>The state of a transactional id's latest transaction. The names and numbers are those of Kafka's tools and records.</summary>
public enum TransactionState : sbyte
{
    /// <summary>The producer has not started a transaction yet.</summary>
    Empty = 0,

    /// <summary>The producer has added partitions, and has not ended the transaction.</summary>
    Ongoing = 1,

    /// <summary>The transaction is committed, but some partitions may lack their marker.</summary>
    PrepareCommit = 2,

    /// <summary>The transaction is aborted, but some partitions may lack their marker.</summary>
    PrepareAbort = 3,

    /// <summary>All partitions have the commit marker.</summary>
    CompleteCommit = 4,

    /// <summary>All partitions have the abort marker.</summary>
    CompleteAbort = 5,
}
