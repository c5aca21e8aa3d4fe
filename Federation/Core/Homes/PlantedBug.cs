namespace Federation.Core.Homes;

/// <summary>Bugs that tests switch on, to show that the simulator finds them. Production code never sets one.</summary>
internal enum PlantedBug
{
    None,

    /// <summary>The old home of a planned move reports its end offsets, but still accepts writes.</summary>
    OldHomeNotFenced,

    /// <summary>In a planned move, the new home takes over before it has the old home's last records.</summary>
    DrainNotAwaited,

    /// <summary>After a failover, other regions keep the records that the new home lacks.</summary>
    NoCutAfterFailover,

    /// <summary>A region can become the home before it has removed the records that the present home lacks.</summary>
    DivergedRegionPromoted,

    /// <summary>The ledger does not remember the records that a returned region had and the home lacks.</summary>
    ForkNotRecorded,

    /// <summary>The loss report says that nothing is missing if the replica had everything at the old home's last message.</summary>
    GuessPresentedAsFact,

    /// <summary>Control gives up a region after two seconds without a renewal, while the region's brokers still have their lease.</summary>
    LeaseGivenUpTooEarly,

    /// <summary>The home of a topic with automatic failover accepts writes without a lease.</summary>
    HomeWithoutLease,

    /// <summary>A returned region removes the records that the home lacks, and does not copy them to a fork.</summary>
    ForkNotCopied,

    /// <summary>The new home of a failover does not copy the records that other mirrors have.</summary>
    MirrorsNotGathered,

    /// <summary>A broker that starts accepts writes before it is known that its disk is not older than the mirrors.</summary>
    WritesNotHeld,

    /// <summary>A home that lacks records, or the whole topic, does not copy them back from its mirrors.</summary>
    OldHomeTrusted,

    /// <summary>A mirror that has other records than the home stops for ever.</summary>
    DivergedMirrorStays,

    /// <summary>A restored ledger does not follow clusters that have higher fencing epochs.</summary>
    OldLedgerTrusted,

    /// <summary>A new mirror of a partition whose records were all deleted stays at offset 0.</summary>
    EmptyLogNotFollowed,

    /// <summary>No finding says that another topic has the name of a topic on its home's cluster.</summary>
    TakenNameNotReported,

    /// <summary>A removed mirror that an old disk brings back is not noticed.</summary>
    ReturnedMirrorIgnored,

    /// <summary>A failover begins no term.</summary>
    FailoverWithoutTerm,

    /// <summary>The records that only one cluster has had end without a term.</summary>
    CutWithoutTerm,

    /// <summary>A region that has yet to truncate gives its records the epoch of the present term.</summary>
    ForkLabelledAsTopic,

    /// <summary>A home that has been on Apache Kafka shows its cluster's epochs.</summary>
    HomeShowsOwnEpochs,

    /// <summary>A mirror serves consumers that have not checked their positions since the last term.</summary>
    OldTermNotFenced,

    /// <summary>A commit is not lowered to the end of its term.</summary>
    CommitPassesTerm,
}
