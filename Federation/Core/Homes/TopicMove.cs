using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>How far the move of a topic's home has come. A move only goes forward; until <see cref="Promoting"/> it can be cancelled.</summary>
public enum MovePhase
{
    /// <summary>The old home stops accepting writes. Producers get a retriable error.</summary>
    Fencing,

    /// <summary>The old home accepts no writes, and the new home replicates up to the old home's end offsets.</summary>
    Draining,

    /// <summary>The new home is recorded in the ledger, and its cluster turns the replica into a topic that accepts writes.</summary>
    Promoting,
}

/// <summary>A move of a topic's home that is in progress. Immutable; part of the topic in the control ledger.</summary>
/// <param name="From">The home when the move began.</param>
/// <param name="To">The region that becomes the home.</param>
/// <param name="StartedMs">When it began, in milliseconds since the Unix epoch by the control node's clock.</param>
/// <param name="IsFailover">The new home did not wait for the old one, so acknowledged records may be missing.</param>
public sealed record TopicMove(RegionId From, RegionId To, MovePhase Phase, long StartedMs, bool IsFailover = false)
{
    /// <summary>The home stays where it is, and must confirm that it accepts writes: the move was cancelled, or the fencing epoch was raised for a <see cref="Cause"/>.</summary>
    public bool IsCancelled => Phase == MovePhase.Promoting && !IsFailover && From == To;

    /// <summary>The home has lost records, and copies them back from its mirrors.</summary>
    internal bool IsRestore => IsFailover && From == To;

    /// <summary>For a failover: what the mirror link last knew about the old home.</summary>
    public FailoverEvidence? AtRisk { get; init; }

    /// <summary>For a failover: the homes that unfinished failovers before it gave up. They may have records that the new home lacks, too.</summary>
    public ImmutableArray<LostHome> LostBefore { get; init; } = [];

    /// <summary>Why the move began without an operator's request for it; null if there was one.</summary>
    public string? Cause { get; init; }

    /// <summary>For each partition, the old home's committed end offset after the fence; after a failover, the new home's before its first write. Empty until known.</summary>
    public ImmutableArray<long> FencedEnds { get; init; } = [];

    /// <summary>For a planned move: the operator's choice for open transactions; null for the default.</summary>
    public TransactionWait? Transactions { get; init; }

    /// <summary>The tenant's id of a transaction for which the old home still accepts writes; null if it waits for none.</summary>
    public string? AwaitedTransaction { get; init; }

    /// <summary>How often <see cref="AwaitedTransaction"/> has changed. End offsets from before a change are not final.</summary>
    public int Round { get; init; }

    /// <summary>See <see cref="AbortedIds"/>; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Aborted { get; init; }

    /// <summary>Compares the contents of the offset array, which the generated equality would not.</summary>
    public bool Equals(TopicMove? other) =>
        other is not null && (From, To, Phase, StartedMs, IsFailover) == (other.From, other.To, other.Phase, other.StartedMs, other.IsFailover)
        && (Transactions, AwaitedTransaction, Round) == (other.Transactions, other.AwaitedTransaction, other.Round)
        && Aborted?.Count == other.Aborted?.Count && FencedEnds.AsSpan().SequenceEqual(other.FencedEnds.AsSpan());

    public override int GetHashCode() => (int)(StartedMs ^ (StartedMs >> 32)) * 31 + (int)Phase;
}

/// <summary>A finished move.</summary>
/// <param name="TookMs">Milliseconds from its start until the new home accepted writes. Producers waited at most this long.</param>
public sealed record FinishedMove(RegionId From, RegionId To, bool IsFailover, long TookMs, FailoverEvidence? AtRisk)
{
    /// <summary>Why control moved the home by itself; null if an operator requested it.</summary>
    public string? Cause { get; init; }

    /// <summary>The new home's fencing epoch; 0 if an older version recorded the move.</summary>
    public long FencingEpoch { get; init; }

    /// <summary>See <see cref="AbortedIds"/>; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Aborted { get; init; }

    /// <summary>See <see cref="TopicMove.LostBefore"/>.</summary>
    public ImmutableArray<LostHome> LostBefore { get; init; } = [];

    /// <summary>After a failover: the partitions in which idempotent producers have left out records at the new home, or it has aborted transactions, ordered by number.</summary>
    public ImmutableArray<SkippedRecords> Skipped { get; init; } = [];

    /// <summary>After a failover: the lost homes whose reports an operator has closed.</summary>
    public ImmutableArray<RegionId> Closed { get; init; } = [];
}

/// <summary>
/// Idempotent producers have continued at the new home with gaps in their sequences. They have sent the records in the gaps, and will not send them again: the old home
/// has acknowledged them, or the producers have given up.
/// </summary>
/// <param name="Records">At least so many.</param>
public sealed record SkippedRecords(int Partition, long Records)
{
    /// <summary>The transactions that the new home has aborted in the partition; null if there are none.</summary>
    public AbortedAtFailover? Aborted { get; init; }
}

/// <summary>Transactions that were open in a partition of the new home at a failover. The old home may have committed them, but their markers had not arrived.</summary>
/// <param name="FirstOffset">Where the earliest one begins.</param>
public sealed record AbortedAtFailover(int Transactions, long FirstOffset);

/// <summary>A home that a failover gave up.</summary>
/// <param name="AtRisk">What the mirror link last knew about it.</param>
public sealed record LostHome(RegionId Region, FailoverEvidence? AtRisk);

/// <summary>
/// What the mirror link in the new home's region knew about the old home at the failover. It limits the loss of records up to the last message from the old home,
/// but does not include records that the old home acknowledged after that message. <see cref="Gateways"/> may have some of these.
/// </summary>
/// <param name="Ranges">For each partition, from the replica's end offset to the old home's committed end offset; both are equal if the replica lacked nothing.</param>
/// <param name="SilentMs">Milliseconds since the last message from the old home; -1 if there was none.</param>
public sealed record FailoverEvidence(IReadOnlyList<OffsetRange> Ranges, long SilentMs)
{
    /// <summary>The old home had stopped accepting writes and reported its end offsets, so the ranges are complete.</summary>
    public bool IsFenced { get; init; }

    /// <summary>
    /// The failover to the old home had not ended, so no region had replicated from it. Only the offsets from which it wrote are known: the ranges begin there and are empty.
    /// The next home may have other records at these offsets.
    /// </summary>
    public bool IsOfUnfinishedHome { get; init; }

    /// <summary>The failover to the old home was undone before it accepted a write. So it has at most records of the home before it, which is the home again.</summary>
    public bool HadNoWrites { get; init; }

    /// <summary>
    /// The <see cref="FederatedCluster.Incarnation"/> of the old home's cluster at the failover. Null if it had not begun to accept writes, or an older version recorded the failover.
    /// </summary>
    public int? Incarnation { get; init; }

    /// <summary>The time of that cluster's last <see cref="Recovery.ClusterStamp"/> at the failover; null if it had none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? StampMs { get; init; }

    /// <summary>What the gateways of other regions knew about the old home; null if they were not asked, for example by an older version.</summary>
    public GatewayEvidence? Gateways { get; init; }
}

/// <summary>What the gateways of other regions knew about the old home at the failover, because it had acknowledged writes that they had forwarded.</summary>
/// <param name="HomeSince">Which of the topic's homes it was: its <see cref="FederatedTopic.HomeSince"/>.</param>
/// <param name="Ends">The partitions with such writes.</param>
/// <param name="Missing">The gateways that could not be asked: a region's name for all of its gateways, or REGION/NODE for those of one process.</param>
public sealed record GatewayEvidence(long HomeSince, IReadOnlyList<PartitionEnd> Ends, IReadOnlyList<string> Missing);

/// <summary>The old home had all records of a partition before an offset.</summary>
public sealed record PartitionEnd(int Partition, long Offset);

/// <summary>Offsets [From, To) of a partition.</summary>
public sealed record OffsetRange(int Partition, long From, long To);
