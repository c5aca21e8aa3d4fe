using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Federation.Core.Homes;

namespace Federation.Core.TenantMoves;

/// <summary>The phases of a tenant's move. From Committing to Holding, a failure leads back to Copying. The control ledger stores the numbers.</summary>
public enum TenantMovePhase
{
    /// <summary>The region checks the target, and waits until an old copy there is deleted.</summary>
    Preparing,

    /// <summary>Records and offsets are copied. Clients notice nothing.</summary>
    Copying,

    /// <summary>Gateways return no records, so that consumers commit all that they have got.</summary>
    Committing,

    /// <summary>Gateways also keep back the answers to EndTxn, so that producers end their transactions and begin no new ones.</summary>
    Draining,

    /// <summary>Gateways hold all writes, commits and changes. The rest is copied and compared.</summary>
    Holding,

    /// <summary>The target's topics begin to accept writes. Gateways still hold them.</summary>
    Switching,

    /// <summary>The tenant is on its new cluster. Gateways return no records until the members of its groups have joined there.</summary>
    Rejoining,

    /// <summary>The tenant stays where it is, and the copies on the target are deleted.</summary>
    Cancelling,
}

/// <summary>What an operator says about a move.</summary>
/// <param name="CommitWaitMs">The longest wait for consumers to commit before the switch, and to join again after it. The default is above the clients' intervals for both.</param>
/// <param name="MaxPauseMs">If open transactions and the last records take longer, the writes continue, and the move tries again later.</param>
/// <param name="WatchMs">How long the old cluster must stay unchanged while gateways hold the writes. A change shows a client that bypasses them.</param>
public sealed record TenantMoveOptions(long CommitWaitMs = 6_000, long MaxPauseMs = 5_000, long WatchMs = 500)
{
    /// <summary>Transactions that stay open for half of <see cref="MaxPauseMs"/> are aborted, which fences their producers.</summary>
    public bool AbortsTransactions { get; init; }

    /// <summary>The old copy on Federation's brokers stays until an operator has it deleted. One on Apache Kafka always does.</summary>
    public bool KeepsOld { get; init; }

    /// <summary>How gateways create the tenant's topics after the move; null: as the target does.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TopicCreation? NewTopics { get; init; }

    /// <summary>The old copy that an earlier move has left on the target is deleted first.</summary>
    public bool Replaces { get; init; }

    /// <summary>The move appends to the old copy on Apache Kafka. The ledger sets this when the move begins.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Continues { get; init; }

    /// <summary>Those topics of the old copy that cannot be continued are deleted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ReplacesOutdated { get; init; }
}

/// <summary>A tenant's move from one cluster of a region to another one. Immutable.</summary>
/// <param name="Number">The ledger's version when it began.</param>
public sealed record TenantMove(long Number, string From, string To, ClusterKind SourceKind, ClusterKind TargetKind, TenantMoveOptions Options)
{
    public TenantMovePhase Phase { get; init; }

    /// <summary>The ledger's version when the phase began. A late report about an earlier attempt has another one.</summary>
    public long Step { get; init; } = Number;

    /// <summary>The target had no topics of the tenant, so the move may delete those that it finds there.</summary>
    public bool IsPrepared { get; init; }

    /// <summary>Until when gateways return no records, in milliseconds since the Unix epoch. So consumers continue also if the region's control node is lost.</summary>
    public long ReadsPausedUntilMs { get; init; }

    /// <summary>When the last attempt began to let producers wait, in milliseconds since the Unix epoch.</summary>
    public long HeldSinceMs { get; init; }

    /// <summary>After the switch: for how long producers have waited at gateways.</summary>
    public long HeldMs { get; init; }

    /// <summary>Why the last attempt has failed, or why the move is cancelled; null if there is no such reason.</summary>
    public string? Reason { get; init; }

    /// <summary>The topics that have a copy on the target, or are about to get one.</summary>
    public ImmutableSortedDictionary<string, MovedTopic> Topics { get; init; } = ImmutableSortedDictionary.Create<string, MovedTopic>(StringComparer.Ordinal);

    /// <summary>Before the switch: see <see cref="OldCopy.Groups"/>.</summary>
    public ImmutableSortedDictionary<string, long> Groups { get; init; } = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <summary>Before the switch: see <see cref="Arrival.Ids"/>.</summary>
    public ImmutableSortedDictionary<string, MovedId> Ids { get; init; } = Arrival.None.Ids;

    /// <summary>Before the switch: what to add to <see cref="Arrival.EpochShift"/>.</summary>
    public int EpochShift { get; init; }

    /// <summary>See <see cref="AbortedIds"/>; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Aborted { get; init; }

    /// <summary>Whether gateways hold the tenant's writes, and links its mirrors.</summary>
    public bool IsHeld() => Phase is TenantMovePhase.Holding or TenantMovePhase.Switching;

    /// <summary>Whether gateways keep back the answers to EndTxn.</summary>
    public bool IsDraining() => Phase == TenantMovePhase.Draining || IsHeld();
}

/// <summary>A topic that a move copies. If one of these values changes on the source, the topic is copied again.</summary>
/// <param name="Name">Its qualified name.</param>
/// <param name="Id">Its id on Federation's brokers: the ledger's <see cref="FederatedTopic.HomeId"/>, or for a local topic, <paramref name="SourceId"/>.</param>
/// <param name="IsMirror">It accepts no writes: its home is another region, or it keeps a fork.</param>
public sealed record MovedTopic(string Name, Guid SourceId, Guid Id, long FencingEpoch, bool IsMirror)
{
    /// <summary>The id of its copy on Apache Kafka; null if there is none yet, or the target has Federation's brokers.</summary>
    public Guid? KafkaId { get; init; }

    /// <summary>The id that clients see for a local topic; null for a federated one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Guid? FirstId { get; init; }

    /// <summary>It uses tiered storage on each cluster that has a store. Set before the switch.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsTiered { get; init; }

    /// <summary>The copy on Apache Kafka has not reached the source's log start yet.</summary>
    public bool IsFilling { get; init; }

    /// <summary>The sum of the source's end offsets when gateways last held the writes.</summary>
    public long EndSum { get; init; }

    /// <summary>In an old copy: set while a move back may change the topic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public BorrowedTopic? Borrowed { get; init; }

    /// <summary>The source's values of the settings that its copy on Apache Kafka has otherwise. A take-over needs them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ImmutableSortedDictionary<string, string>? Replaced { get; init; }

    internal bool IsSameAs(MovedTopic other) => (SourceId, Id, FencingEpoch, IsMirror) == (other.SourceId, other.Id, other.FencingEpoch, other.IsMirror);
}

/// <summary>An old topic as it was before a move back began to append to it.</summary>
/// <param name="Settings">Its own settings.</param>
/// <param name="LeftOut">Those of them that the tenant's present cluster does not accept. The topic keeps them.</param>
/// <param name="Ends">The end offset of each partition.</param>
public sealed record BorrowedTopic(IReadOnlyDictionary<string, string> Settings, IReadOnlyList<string> LeftOut, IReadOnlyList<long> Ends);

/// <summary>What a region adds to a move with one command. <see cref="TenantMoveLimits"/> limits the lists.</summary>
/// <param name="RemovedTopics">The topics whose copies were deleted.</param>
/// <param name="EpochShift">See <see cref="TenantMove.EpochShift"/>; 0 leaves it as it is.</param>
public sealed record MoveNotes(IReadOnlyList<MovedTopic> Topics, IReadOnlyList<string> RemovedTopics, IReadOnlyList<MovedGroup> Groups, IReadOnlyList<MovedId> Ids, int EpochShift)
{
    internal static readonly MoveNotes None = new([], [], [], [], 0);

    /// <summary>See <see cref="AbortedIds"/>; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Aborted { get; init; }

    /// <summary>The topics and groups replace those of the old copy that the move continues, and are not added to the move.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AreOfOldCopy { get; init; }
}

/// <summary>A group, by its qualified name, with the sum of its committed offsets.</summary>
public sealed record MovedGroup(string Name, long OffsetSum);

/// <summary>Limits of what the ledger stores about a move.</summary>
internal static class TenantMoveLimits
{
    /// <summary>Maximum number of topics of a tenant that moves.</summary>
    public const int MaxTopics = 50_000;

    /// <summary>Maximum number of transactional ids whose producers continue after a move. The most recently used ones are chosen.</summary>
    public const int MaxIds = 5_000;

    /// <summary>Maximum number of groups whose commits to an old copy are noticed.</summary>
    public const int MaxGroups = 5_000;

    /// <summary>Maximum length of the name of such a group.</summary>
    public const int MaxGroupChars = 255;

    /// <summary>Maximum number of entries in each list of <see cref="MoveNotes"/>, so that a record stays below the ledger's limit.</summary>
    public const int MaxNotes = 100;

    /// <summary>Maximum number of earlier producer ids of a transactional id. A producer gets one more with each move during which it is idle.</summary>
    public const int MaxFormerProducers = 4;

    /// <summary>Maximum length of <see cref="TenantMove.Reason"/>. A longer one is cut.</summary>
    public const int MaxReasonChars = 1_000;

    /// <summary>Maximum of each time in <see cref="TenantMoveOptions"/>. Clients give up after about that time.</summary>
    public const long MaxWaitMs = 120_000;
}
