namespace Broker.Core.Cleaning;

/// <summary>Bugs that a simulation plants in the cleaner, to show that its checks find them.</summary>
public enum CleaningBug
{
    /// <summary>The cleaner of the product.</summary>
    None,

    /// <summary>The records of aborted transactions replace older values.</summary>
    AbortedRecordsReplace,

    /// <summary>The records of transactions that have not ended replace older values.</summary>
    OpenTransactionsReplace,

    /// <summary>A marker is removed while its transaction still has records.</summary>
    MarkerRemovedEarly,

    /// <summary>Tombstones expire although the keys before them did not fit into the memory.</summary>
    UnmappedTombstonesExpire,

    /// <summary>A producer's last batch is removed.</summary>
    LastBatchOfProducerRemoved,

    /// <summary>A segment's last batch is removed.</summary>
    LastBatchOfSegmentRemoved,

    /// <summary>Records above the high watermark replace older values. This bug and the next need several replicas.</summary>
    UncommittedRecordsReplace,

    /// <summary>Tombstones expire while a replica is outside the ISR.</summary>
    TombstonesExpireOutsideIsr,
}
