namespace Federation.Core.Cuts;

/// <summary>Bugs that tests switch on, to show that the simulator finds them. Production code never sets one.</summary>
internal enum CutBug
{
    None,

    /// <summary>A transaction is kept although the new home lacks the records that it has consumed.</summary>
    InputIgnored,

    /// <summary>A transaction is kept although the new home lacks some of its records.</summary>
    OutputIgnored,

    /// <summary>Commit markers of transactions beyond the cut stay in the partitions.</summary>
    MarkersKept,

    /// <summary>Transactions beyond the cut stay in the commit log.</summary>
    LogKept,

    /// <summary>Transactions before the cut that are still open get no commit markers.</summary>
    OpenNotCommitted,

    /// <summary>The offsets in the checkpoint are not given to the groups.</summary>
    CheckpointOffsetsIgnored,

    /// <summary>The commit log is trimmed before all mirrors have the records of the checkpoint.</summary>
    TrimmedEarly,

    /// <summary>A returned home keeps the offsets of its transactions beyond the cut.</summary>
    OffsetsNotUndone,
}
