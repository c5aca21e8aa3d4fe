using System.Text.Json.Serialization;
using Kernel.Ids;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about the home of an existing topic. The rules ignore a repeated one, so the ledger does not remember its id.</summary>
    public abstract record OfMove(string Tenant, string Name) : FederationCommand
    {
        /// <summary>
        /// The id of the topic that the sender means; null for whichever has the name. A topic that is created again repeats the fencing
        /// epochs of the deleted one, and the sender's copy of the ledger may be old.
        /// </summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public Guid? SeenTopicId { get; init; }

        /// <summary>The same command, which the ledger refuses for any other topic with this name.</summary>
        internal OfMove About(FederatedTopic topic) => this with { SeenTopicId = topic.HomeId };
    }

    /// <summary>Moves a topic's home to a region that replicates it, without losing a record. The reconcilers of both regions carry it out. Repeating it changes nothing.</summary>
    public sealed record MoveTopic(string Tenant, string Name, string To) : OfMove(Tenant, Name)
    {
        /// <inheritdoc cref="TopicMove.Transactions"/>
        public TransactionWait? Transactions { get; init; }
    }

    /// <summary>Sets the <see cref="FederatedTopic.PreferredHome"/> of topics.</summary>
    /// <param name="Topics">Their names on the clusters.</param>
    public sealed record PreferHome(string Region, IReadOnlyList<string> Topics) : FederationCommand;

    /// <summary>Cancels a move whose new home is not in charge yet: the old home accepts writes again.</summary>
    public sealed record CancelMove(string Tenant, string Name) : OfMove(Tenant, Name)
    {
        /// <summary>Why the old home cancels the move; null if an operator does.</summary>
        public string? Reason { get; init; }
    }

    /// <summary>
    /// Makes a replica the home at once, because the old home is lost. Records that the old home acknowledged and the replica lacks are missing then.
    /// </summary>
    /// <param name="From">The lost home. The command is refused if another region is the home by now.</param>
    /// <param name="AtRisk">What the mirror link last knew about the old home.</param>
    public sealed record FailOverTopic(string Tenant, string Name, string From, string To, FailoverEvidence? AtRisk = null) : OfMove(Tenant, Name)
    {
        /// <summary>If control decided by itself: the number of the lost home's last lease, which has ended. Null for an operator's decision.</summary>
        public long? Lease { get; init; }

        /// <summary>If control decided by itself: the reason.</summary>
        public string? Cause { get; init; }

        /// <summary>For the commit log of a bundle: what is known about the other members, by their names.</summary>
        public IReadOnlyDictionary<string, FailoverEvidence>? MembersAtRisk { get; init; }

        /// <summary>The fencing epoch of the last move that had ended when the evidence was collected, or 0; null if unknown.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public long? SeenLastMove { get; init; }
    }

    /// <summary>The home's cluster refuses writes, and has committed all earlier ones. In a planned move this is the old home, after a failover the new one.</summary>
    /// <param name="FencingEpoch">The epoch of the home that was fenced; a report about an earlier one is ignored.</param>
    /// <param name="Ends">Committed end offset of each partition, by number.</param>
    public sealed record NoteFenced(string Tenant, string Name, long FencingEpoch, IReadOnlyList<long> Ends) : OfMove(Tenant, Name)
    {
        /// <summary>The report is about a failover.</summary>
        public bool IsFailover { get; init; }

        /// <summary>The <see cref="TopicMove.Round"/> in which the end offsets were read.</summary>
        public int Round { get; init; }
    }

    /// <summary>The old home of a planned move begins to wait for a transaction or, without an id, stops waiting.</summary>
    /// <param name="Round">The present <see cref="TopicMove.Round"/>.</param>
    public sealed record AwaitTransaction(string Tenant, string Name, long FencingEpoch, int Round, string? TransactionalId)
        : OfMove(Tenant, Name);

    /// <summary>The old home of a planned move aborts the open transactions of these ids.</summary>
    public sealed record NoteAborted(string Tenant, string Name, long FencingEpoch, IReadOnlyList<string> Ids) : OfMove(Tenant, Name);

    /// <summary>Stores the sequences of topics that move to Apache Kafka. Without topics, it only removes those that have ended.</summary>
    public sealed record NoteSequences(IReadOnlyList<ApacheKafka.TopicSequences> Topics) : FederationCommand;

    /// <summary>The new home's replica has reached the old home's end offsets in all partitions.</summary>
    public sealed record NoteDrained(string Tenant, string Name, RegionId Region, long FencingEpoch) : OfMove(Tenant, Name);

    /// <summary>A region that returned after a failover has copied its diverged records to a separate topic, and will now truncate its replica.</summary>
    /// <param name="Topic">The tenant's name for the separate topic.</param>
    public sealed record NoteFork(string Tenant, string Name, RegionId Region, long FencingEpoch, IReadOnlyList<OffsetRange> Ranges, string? Topic = null)
        : OfMove(Tenant, Name)
    {
        /// <summary>The records stay in the region's replica: see <see cref="TopicFork.InTopic"/>.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsInPlace { get; init; }
    }

    /// <summary>A region's cluster is Apache Kafka, and has the topic under an id of its own.</summary>
    /// <param name="TopicId">The topic's <see cref="FederatedTopic.HomeId"/>.</param>
    /// <param name="KafkaId">Null if the cluster is no longer Apache Kafka.</param>
    public sealed record NoteKafkaReplica(string Tenant, string Name, Guid TopicId, long FencingEpoch, RegionId Region, Guid? KafkaId, bool IsFilling) : OfMove(Tenant, Name);

    /// <summary>The region's replica has no diverged records, so it may replicate from the home.</summary>
    /// <param name="IsEmpty">The region returned without a replica, so records that only it had are lost.</param>
    public sealed record NoteRejoined(string Tenant, string Name, RegionId Region, long FencingEpoch, bool IsEmpty = false) : OfMove(Tenant, Name);

    /// <summary>An operator's decision about a fork: append its records to the topic, or delete them. Repeating it changes nothing.</summary>
    /// <param name="Fork">The name of the fork's topic.</param>
    /// <param name="Discard">Delete them.</param>
    public sealed record SettleFork(string Tenant, string Name, string Fork, bool Discard) : OfMove(Tenant, Name)
    {
        /// <summary>Who asks for it; null if that is not known.</summary>
        public string? Operator { get; init; }
    }

    /// <summary>The home has appended the fork's records of a partition to the topic.</summary>
    public sealed record NoteReconciled(string Tenant, string Name, string Fork, ReconciledRange Range) : OfMove(Tenant, Name)
    {
        /// <summary>The offsets that the home has read. A fork on Apache Kafka can grow meanwhile.</summary>
        public OffsetRange? Read { get; init; }
    }

    /// <summary>The region that kept the fork has deleted the fork's topic.</summary>
    public sealed record NoteDiscarded(string Tenant, string Name, string Fork) : OfMove(Tenant, Name);

    /// <summary>After a failover, producers have left out records at the new home. Repeating it changes nothing.</summary>
    /// <param name="FencingEpoch">That of the failover.</param>
    public sealed record NoteSkipped(string Tenant, string Name, long FencingEpoch, IReadOnlyList<SkippedRecords> Partitions) : OfMove(Tenant, Name);

    /// <summary>The home's cluster accepts writes.</summary>
    /// <param name="Ends">End offset of each partition, by number, before the first of these writes.</param>
    public sealed record NotePromoted(string Tenant, string Name, RegionId Region, long FencingEpoch, IReadOnlyList<long> Ends) : OfMove(Tenant, Name);
}
