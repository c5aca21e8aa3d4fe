using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Federation.Core.ApacheKafka;
using Federation.Core.Recovery;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>A topic that the federation knows: whose it is, where it is written, where copies stand. Immutable.</summary>
/// <param name="Tenant">Whose topic it is.</param>
/// <param name="Name">The tenant's name for it.</param>
/// <param name="Partitions">At least one; it only grows.</param>
/// <param name="Home">The only region that accepts writes.</param>
/// <param name="Mirrors">Regions with a read-only copy at identical offsets; without the home.</param>
/// <param name="FencingEpoch">Rises whenever the home moves. Appends of a lower one are refused everywhere.</param>
/// <param name="Configs">The settings that the home's cluster last reported, or those with which it creates the topic.</param>
public sealed record FederatedTopic(
    TenantId Tenant,
    string Name,
    int Partitions,
    RegionId Home,
    ImmutableArray<RegionId> Mirrors,
    long FencingEpoch,
    ImmutableSortedDictionary<string, string> Configs)
{
    /// <summary>The tenant's name for the topic that its schema registry is made of.</summary>
    public const string SchemaLogName = "_schemas";

    /// <summary>Its records are the tenant's schemas: nobody is told to delete it.</summary>
    public bool IsSchemaLog => Name == SchemaLogName;

    /// <summary>It is the commit log of a bundle, and stands for the bundle in commands.</summary>
    public bool IsCommitLog => Bundles.FederatedBundle.IsLog(Name);

    /// <summary>Whether a region is the home or has a mirror.</summary>
    public bool IsIn(RegionId region) => Home == region || Mirrors.Contains(region);

    /// <summary>Those of the home's <see cref="Protocol.Wire.HomeDefaults"/> that are not standard; null if they are not known.</summary>
    public ImmutableSortedDictionary<string, string>? Defaults { get; init; }

    /// <summary>The last change of <see cref="Configs"/> that a home with mirrors has reported; null for none.</summary>
    public SettingsVersion? SettingsVersion { get; init; }

    /// <summary>A client has created the topic, and a policy has mirrored it. So clients can still delete it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ClientsMayDelete { get; init; }

    /// <summary>The mirrors that were removed and not added again.</summary>
    public ImmutableArray<FormerMirror> FormerMirrors { get; init; } = [];

    /// <summary>The removed mirror of a region; null if there is none.</summary>
    public FormerMirror? FormerMirrorIn(RegionId region) => FormerMirrors.FirstOrDefault(former => former.Region == region);

    /// <summary>The regions besides the home that may have records of the topic: its mirrors, and removed mirrors that are not deleted yet.</summary>
    public ImmutableArray<RegionId> Replicas() =>
        FormerMirrors.IsEmpty ? Mirrors : Mirrors.AddRange(FormerMirrors.Where(static former => former.HasReplica()).Select(static former => former.Region));

    /// <summary>Whether a region is the home or one of the <see cref="Replicas"/>, and so may have groups' offsets.</summary>
    internal bool HasReplicaIn(RegionId region) => IsIn(region) || FormerMirrorIn(region)?.HasReplica() == true;

    /// <summary>The topic id that the home's cluster gave it; null until the topic was made there. A home without that topic lost its records.</summary>
    public Guid? HomeId { get; init; }

    /// <summary>The id that clients saw before the topic was adopted, if a move of its tenant had given it another one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Guid? FirstId { get; init; }

    /// <summary>The replicas on Apache Kafka, also removed ones. Federation's brokers store every replica under <see cref="HomeId"/>.</summary>
    public ImmutableArray<KafkaReplica> KafkaReplicas { get; init; } = [];

    /// <summary>A home has had batches that were rebuilt for Apache Kafka. So no two replicas need have equal bytes.</summary>
    public bool IsRebuilt { get; init; }

    /// <summary>A region's replica if the ledger knows that it is on Apache Kafka; otherwise null.</summary>
    public KafkaReplica? KafkaReplicaIn(RegionId region) => KafkaReplicas.IsEmpty ? null : KafkaReplicas.FirstOrDefault(replica => replica.Region == region);

    public bool IsOnKafka(RegionId region) => KafkaReplicaIn(region) is not null;

    /// <summary>The topic's id on a region's cluster.</summary>
    public Guid? IdIn(RegionId region) => KafkaReplicaIn(region)?.TopicId ?? HomeId;

    /// <summary>Whether a region's replica has the home's batches unchanged. Otherwise only their records can be compared.</summary>
    public bool HasEqualBytes(RegionId region) => !IsRebuilt && (region == Home || !IsOnKafka(region));

    /// <summary>Whether the same record may have another leader epoch in each region.</summary>
    internal bool HasForeignEpochs() => IsRebuilt || KafkaReplicas.Any(replica => replica.Region != Home);

    /// <summary>Whether the topic's logs are compacted.</summary>
    internal bool IsCompacted() => (Configs.GetValueOrDefault("cleanup.policy") ?? Defaults?.GetValueOrDefault("cleanup.policy") ?? "")
        .Contains("compact", StringComparison.Ordinal);

    /// <summary>Whether gateways must refuse writes, because the home is changing or has old disks, and its brokers accept them.</summary>
    public bool IsFencedByGateways() =>
        IsOnKafka(Home) && (Move is { IsCancelled: false, AwaitedTransaction: null } || this.AwaitsRestore());

    /// <summary>Who decides that the home is lost.</summary>
    public FailoverMode Failover { get; init; }

    /// <summary>
    /// The home accepts writes only while its region has a lease, so control can give the topic another home once that has ended. False until the home's cluster
    /// has confirmed the mode.
    /// </summary>
    public bool IsLeased => Failover == FailoverMode.Auto && Move is not { IsCancelled: true };

    /// <summary>The current move of the home; null if there is none.</summary>
    public TopicMove? Move { get; init; }

    /// <summary>The last move if the old home has cancelled it; otherwise null.</summary>
    public RefusedMove? RefusedMove { get; init; }

    /// <summary>The last finished move; null if the home has never moved.</summary>
    public FinishedMove? LastMove { get; init; }

    /// <summary>The home before the first drain or failover, or the one that an operator has chosen since. Null before that.</summary>
    public string? PreferredHome { get; init; }

    /// <summary>Where `fed failback` takes the topic. An automatic failover records no <see cref="PreferredHome"/>.</summary>
    internal RegionId UsualHome()
    {
        if (PreferredHome is { } preferred && IsIn(new(preferred)))
        {
            return new(preferred);
        }

        return LastMove is { IsFailover: true } last && IsIn(last.From) ? last.From : Home;
    }

    /// <summary>
    /// The fencing epoch with which the present home took over; 0 if the home has never moved. Unlike <see cref="FencingEpoch"/>, it stays the same when a move is
    /// cancelled or the failover mode changes.
    /// </summary>
    public long HomeSince => Move is { Phase: MovePhase.Promoting, IsCancelled: false } ? FencingEpoch : LastMove?.FencingEpoch ?? 0;

    /// <summary>
    /// For each partition, the first offset that the current home wrote itself; empty if the home has never moved. After a failover, the old home may have
    /// other records from this offset on: those records are a fork.
    /// </summary>
    public ImmutableArray<long> HomeStart { get; init; } = [];

    /// <summary>The fencing epoch of the last home that took over without the old home's last records; 0 if there was no such failover.</summary>
    public long LastFailover { get; init; }

    /// <summary>Regions that must truncate their replica before they replicate from the home.</summary>
    public ImmutableArray<ReplicaCut> Cuts { get; init; } = [];

    /// <summary>When the last region has truncated its replica, in milliseconds since the Unix epoch; null if that is not known.</summary>
    [JsonInclude]
    internal long? TruncatedMs { get; init; }

    /// <summary>Where other records have taken the offsets of earlier ones, the oldest first; null if that has never happened.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<Terms.Term>? Terms { get; init; }

    /// <summary>
    /// By the name of each region that has yet to truncate: see <see cref="Core.Terms.TermRules.FollowedBy"/>. Null for none.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyDictionary<string, long>? Followed { get; init; }

    /// <summary>The forks that were deleted with a replica on Apache Kafka, until the new replica is ready; null for none.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<ReplicaCut>? Discarded { get; init; }

    /// <summary>Records that returned regions had and the home lacks, newest last.</summary>
    public ImmutableArray<TopicFork> Forks { get; init; } = [];

    /// <summary>The open and the recently closed loss reports that are not about <see cref="LastMove"/>. See <see cref="LossRules"/>.</summary>
    public ImmutableArray<LossFacts> EarlierLosses { get; init; } = [];

    /// <summary>Who has discarded forks and closed loss reports, newest last. See <see cref="AcceptedLosses"/>.</summary>
    public ImmutableArray<LossAcceptance> Acceptances { get; init; } = [];

    /// <summary>After the ledger was restored from a backup: the fencing epochs up to this one may have been used. Otherwise 0.</summary>
    public long ReservedEpoch { get; init; }

    /// <summary>The lowest fencing epoch that the topic has certainly never had.</summary>
    internal long NextFencingEpoch => Math.Max(FencingEpoch, ReservedEpoch) + 1;

    /// <summary>The ledger names a new home, whose cluster has not confirmed yet that it accepts writes.</summary>
    internal bool IsPromoting => Move is { Phase: MovePhase.Promoting, IsCancelled: false };

    /// <summary>A planned move has begun, and the ledger still names the old home, with the same fencing epoch as before.</summary>
    internal bool IsHandingOver => Move is { Phase: MovePhase.Fencing or MovePhase.Draining };

    /// <summary>After a failover, the new home must report its start offsets before it accepts writes. Later it could not tell its own records from replicated ones.</summary>
    internal bool IsStartUnknown => Move is { IsFailover: true, Phase: MovePhase.Promoting, FencedEnds.IsEmpty: true };

    /// <summary>Whether the new home of a failover, which still refuses writes, has more records than it has reported.</summary>
    internal bool StartsBefore(IReadOnlyList<long> ends) =>
        Move is { IsFailover: true, Phase: MovePhase.Promoting, FencedEnds: { IsEmpty: false } start }
        && ends.Where((end, i) => end > start.ElementAtOrDefault(i)).Any()
        && !start.Where((offset, i) => ends.ElementAtOrDefault(i) < offset).Any();

    /// <summary>What a region has to remove from its replica; null for nothing.</summary>
    public ReplicaCut? CutOf(RegionId region) => Cuts.FirstOrDefault(cut => cut.Region == region);

    /// <summary>Whether the region must not replicate from the home yet, because its log may have diverged.</summary>
    public bool IsCutDue(RegionId region) =>
        Move is { IsFailover: true, Phase: MovePhase.Promoting } || Cuts.Any(cut => cut.Region == region);

    /// <summary>Other topic ids that the home's cluster used for this deleted topic.</summary>
    public ImmutableArray<Guid> OtherIds { get; init; } = [];

    /// <summary>All known topic ids.</summary>
    public IEnumerable<Guid> Ids => (HomeId is { } home ? OtherIds.Prepend(home) : OtherIds).Union(KafkaReplicas.Select(static replica => replica.TopicId));

    /// <summary>Regions that have removed the deleted topic from their clusters.</summary>
    public ImmutableArray<RegionId> RemovedFrom { get; init; } = [];

    /// <summary>The topic's name on the clusters: the tenant's prefix and the name.</summary>
    public string ClusterName => QualifiedName.Of(Tenant, Name);

    /// <summary>A bug that the rules for this topic have. Only tests set it.</summary>
    internal PlantedBug Bug { get; init; }

    /// <inheritdoc cref="Bug"/>
    internal KafkaBug KafkaBug { get; init; }
}
