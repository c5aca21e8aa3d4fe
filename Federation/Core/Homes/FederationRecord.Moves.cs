using System.Text.Json.Serialization;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A record about the home of a topic. Kinds are added, never changed.</summary>
    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(MoveBegun), "begun")]
    [JsonDerivedType(typeof(TransactionAwaited), "awaited")]
    [JsonDerivedType(typeof(TransactionsAborted), "aborted")]
    [JsonDerivedType(typeof(HomeFenced), "fenced")]
    [JsonDerivedType(typeof(HomeMoved), "moved")]
    [JsonDerivedType(typeof(MoveCancelled), "cancelled")]
    [JsonDerivedType(typeof(MoveEnded), "ended")]
    [JsonDerivedType(typeof(ForkKept), "forked")]
    [JsonDerivedType(typeof(ReplicaRejoined), "rejoined")]
    [JsonDerivedType(typeof(FailoverSet), "failover")]
    [JsonDerivedType(typeof(ForkSettled), "settled")]
    [JsonDerivedType(typeof(ForkReconciled), "reconciled")]
    [JsonDerivedType(typeof(EpochRaised), "raised")]
    [JsonDerivedType(typeof(LossClosed), "closed")]
    [JsonDerivedType(typeof(ForkMissing), "missing")]
    [JsonDerivedType(typeof(KafkaReplicaNoted), "kafka")]
    [JsonDerivedType(typeof(HomePreferred), "preferred")]
    public abstract record OfMove(string Tenant, string Name) : FederationRecord;

    /// <summary>Sets <see cref="FederatedTopic.PreferredHome"/>.</summary>
    public sealed record HomePreferred(string Tenant, string Name, string Region) : OfMove(Tenant, Name)
    {
        internal override bool NeedsSafeDefaults => true;
    }

    /// <summary>A topic's home is being moved to another region.</summary>
    public sealed record MoveBegun(string Tenant, string Name, string To, long StartedMs) : OfMove(Tenant, Name)
    {
        /// <inheritdoc cref="TopicMove.Transactions"/>
        public TransactionWait? Transactions { get; init; }
    }

    /// <summary>Changes <see cref="FederationImage.FormerSequences"/>.</summary>
    /// <param name="ReplacesAll">The earlier ones have ended.</param>
    public sealed record SequencesNoted(IReadOnlyList<ApacheKafka.TopicSequences> Topics, bool ReplacesAll) : FederationRecord
    {
        internal override bool NeedsSafeDefaults => true;
    }

    /// <summary>Sets <see cref="TopicMove.AwaitedTransaction"/>.</summary>
    public sealed record TransactionAwaited(string Tenant, string Name, string? TransactionalId) : OfMove(Tenant, Name);

    /// <summary>Adds to <see cref="TopicMove.Aborted"/>.</summary>
    public sealed record TransactionsAborted(string Tenant, string Name, IReadOnlyList<string> Ids) : OfMove(Tenant, Name)
    {
        internal override bool NeedsSafeDefaults => true;
    }

    /// <summary>The old home accepts no more writes; the new home must first replicate up to these end offsets. After a failover: the new home's start offsets.</summary>
    public sealed record HomeFenced(string Tenant, string Name, IReadOnlyList<long> Ends) : OfMove(Tenant, Name)
    {
        /// <summary>The new home of a failover corrects its earlier report.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool RaisesStart { get; init; }

        /// <summary>
        /// The offsets begin a term. Those of release d0d43aa do not: consumers may have read beyond them with any epoch of Apache Kafka.
        /// </summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool BeginsTerm { get; init; }
    }

    /// <summary>
    /// The home is now another region, with a higher fencing epoch. The old home becomes a mirror. In a failover, it may also be the same region: see
    /// <see cref="RepairRules"/>.
    /// </summary>
    /// <param name="AtRisk">After a failover: records that the old home may have acknowledged and the new home lacks, as far as known. Null for a planned move.</param>
    /// <param name="Cause">Why control decided on the failover by itself; null if an operator did.</param>
    public sealed record HomeMoved(
        string Tenant, string Name, string Home, long FencingEpoch, long StartedMs, bool IsFailover, FailoverEvidence? AtRisk = null, string? Cause = null)
        : OfMove(Tenant, Name);

    /// <summary>The home stays where it is, with a higher fencing epoch that its cluster has to confirm. This ends a planned move.</summary>
    /// <param name="Cause">Why, for operators.</param>
    public sealed record EpochRaised(string Tenant, string Name, long FencingEpoch, long StartedMs, string Cause) : OfMove(Tenant, Name)
    {
        /// <summary>The mirror that has to keep records as a fork of this epoch; null for none.</summary>
        public DivergedMirror? Diverged { get; init; }
    }

    /// <summary>An operator has closed the topic's loss reports about a region.</summary>
    public sealed record LossClosed(string Tenant, string Name, string Region) : OfMove(Tenant, Name)
    {
        /// <summary>Who has accepted the loss; null if that is not known.</summary>
        public string? Operator { get; init; }

        /// <summary>When, in milliseconds since the Unix epoch.</summary>
        public long? AtMs { get; init; }
    }

    /// <summary>The move was cancelled. The home does not change, and its cluster must accept writes again.</summary>
    public sealed record MoveCancelled(string Tenant, string Name) : OfMove(Tenant, Name)
    {
        /// <summary>Why the old home cancels the move; null if an operator does.</summary>
        public string? Reason { get; init; }
    }

    /// <summary>The move is over: the home's cluster accepts writes.</summary>
    /// <param name="HomeStart">For each partition, the first offset that the new home writes itself. Other records that another region has from there on are a fork.</param>
    /// <param name="TookMs">Duration of the move in milliseconds, by the control node's clock.</param>
    public sealed record MoveEnded(string Tenant, string Name, IReadOnlyList<long> HomeStart, long TookMs) : OfMove(Tenant, Name);

    /// <summary>A region returned after a failover. It had these records, which the home lacks, and keeps them in a separate topic.</summary>
    /// <param name="Topic">The tenant's name for the separate topic; null in records of older versions.</param>
    public sealed record ForkKept(string Tenant, string Name, string Region, long FencingEpoch, IReadOnlyList<OffsetRange> Ranges, string? Topic = null)
        : OfMove(Tenant, Name)
    {
        /// <inheritdoc cref="TopicFork.Incarnation"/>
        public int Incarnation { get; init; }

        /// <inheritdoc cref="FederationCommand.NoteFork.IsInPlace"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsInPlace { get; init; }
    }

    /// <summary>A region has the topic on Apache Kafka, under this id. Without an id, it no longer has.</summary>
    public sealed record KafkaReplicaNoted(string Tenant, string Name, string Region, Guid? KafkaId, bool IsFilling) : OfMove(Tenant, Name);

    /// <summary>The region that keeps a fork lacks these records of it. Replaces what earlier records say.</summary>
    public sealed record ForkMissing(string Tenant, string Name, string Fork, IReadOnlyList<OffsetRange> Ranges) : OfMove(Tenant, Name);

    /// <summary>What happens to a fork's records has changed.</summary>
    /// <param name="Fork">The name of the fork's topic.</param>
    public sealed record ForkSettled(string Tenant, string Name, string Fork, ForkState State) : OfMove(Tenant, Name)
    {
        /// <summary>Who has discarded the fork; null for other changes, and if that is not known.</summary>
        public string? Operator { get; init; }

        /// <summary>When, in milliseconds since the Unix epoch.</summary>
        public long? AtMs { get; init; }

        /// <summary>The fork of a compacted topic is to be appended. An earlier release would append all its records. Not stored.</summary>
        internal bool IsByKey { get; init; }

        internal override bool NeedsSafeDefaults => IsByKey;
    }

    /// <summary>A partition's records of a fork were appended to the topic.</summary>
    public sealed record ForkReconciled(string Tenant, string Name, string Fork, ReconciledRange Range) : OfMove(Tenant, Name);

    /// <summary>After a failover, producers have left out records at the new home.</summary>
    /// <param name="FencingEpoch">That of the failover.</param>
    /// <param name="Partitions">All that is known. Replaces what earlier records say.</param>
    public sealed record RecordsSkipped(string Tenant, string Name, long FencingEpoch, IReadOnlyList<SkippedRecords> Partitions) : FederationRecord;

    /// <summary>The region's replica matches the home's log again, and replicates from it.</summary>
    /// <param name="IsEmpty">The region returned without a replica, so records that only it had are lost.</param>
    public sealed record ReplicaRejoined(string Tenant, string Name, string Region, long FencingEpoch, bool IsEmpty = false) : OfMove(Tenant, Name)
    {
        /// <summary>When, in milliseconds since the Unix epoch; null if an older version has written the record.</summary>
        [JsonInclude]
        internal long? AtMs { get; init; }

        /// <inheritdoc cref="TopicFork.Incarnation"/>
        public int Incarnation { get; init; }
    }
}
