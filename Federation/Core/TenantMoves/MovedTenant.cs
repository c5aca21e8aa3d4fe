using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.TenantMoves;

/// <summary>What the control ledger knows about a tenant's moves between the clusters of one region. Immutable.</summary>
public sealed record MovedTenant(TenantId Tenant, RegionId Region)
{
    /// <summary>The move that runs; null if none does.</summary>
    public TenantMove? Move { get; init; }

    /// <summary>The last move that has ended, in the phase Rejoining or Cancelling; null if there is none.</summary>
    public TenantMove? Last { get; init; }

    public Arrival Arrival { get; init; } = Arrival.None;

    /// <summary>That of the last move that has switched; see <see cref="TenantMoveOptions.NewTopics"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TopicCreation? NewTopics { get; init; }

    /// <summary>The ids of the topics that arrived with <see cref="MovedTopic.IsTiered"/>, by name; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ImmutableSortedDictionary<string, Guid>? Tiered { get; init; }

    /// <summary>The ids that clients see for local topics, by the other ids that these have on the cluster; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ImmutableSortedDictionary<Guid, Guid>? FirstIds { get; init; }

    /// <summary>What moves have left on other clusters.</summary>
    public ImmutableArray<OldCopy> OldCopies { get; init; } = [];

    /// <summary>Its key in <see cref="FederationImage.MovedTenants"/>.</summary>
    public static string KeyOf(RegionId region, string tenant) => $"{region}/{tenant}";

    /// <summary>Null if clients see the cluster's id.</summary>
    internal Guid? FirstIdOf(Guid id) => FirstIds?.TryGetValue(id, out var first) == true ? first : null;

    /// <summary>The tenant after it has got these topics, with the ids that they have on its new cluster.</summary>
    internal MovedTenant WithTopics(IEnumerable<MovedTopic> topics, Func<MovedTopic, Guid> idOf)
    {
        var changed = topics.Where(topic => topic.FirstId is { } first && first != idOf(topic))
            .ToImmutableSortedDictionary(idOf, static topic => topic.FirstId!.Value);
        return this with { FirstIds = changed.IsEmpty ? null : changed };
    }

    /// <summary>The old copy to which the running move appends; null if there is none.</summary>
    internal OldCopy? ContinuedCopy() => Move is { Options.Continues: true } ? OldCopies.FirstOrDefault(o => o.Cluster == Move.To) : null;
}

/// <summary>What gateways need to let the clients of a tenant continue on the cluster to which it has moved. Immutable.</summary>
/// <param name="EpochShift">What gateways add to the cluster's leader epochs, so that clients never see them go back.</param>
/// <param name="IsOnKafka">The tenant has moved to Apache Kafka, so its records have other leader epochs than before.</param>
/// <param name="Ids">The transactional ids at the switch, by the tenant's names. See <see cref="MovedProducers"/>.</param>
public sealed record Arrival(int EpochShift, bool IsOnKafka, ImmutableSortedDictionary<string, MovedId> Ids)
{
    /// <summary>That of a tenant that has never moved.</summary>
    public static readonly Arrival None = new(0, IsOnKafka: false, ImmutableSortedDictionary.Create<string, MovedId>(StringComparer.Ordinal));

    /// <summary>An earlier move has gone to Apache Kafka.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WasOnKafka { get; init; }

    /// <summary>Like <see cref="FederatedTopic.IsRebuilt"/>, for all topics of the tenant in the region.</summary>
    internal bool IsRebuilt() => IsOnKafka || WasOnKafka;
}

/// <summary>A transactional id after a move.</summary>
/// <param name="Name">The tenant's name for it.</param>
/// <param name="ProducerId">What the move has got for it from the new cluster, with <paramref name="Epoch"/>.</param>
/// <param name="Formers">The producers that get these in exchange for their own. All others had been fenced.</param>
public sealed record MovedId(string Name, long ProducerId, short Epoch, IReadOnlyList<FormerProducer> Formers);

/// <summary>The producer that had a transactional id on an earlier cluster.</summary>
/// <param name="HasCommitted">Whether its last transaction was committed or aborted; null if it had none.</param>
public sealed record FormerProducer(long ProducerId, short Epoch, bool? HasCommitted);

/// <summary>The topics and groups that a tenant has left on a cluster, as they were at the switch. Immutable.</summary>
/// <param name="Number">That of the move.</param>
/// <param name="Groups">The sum of each group's committed offsets, by its qualified name.</param>
public sealed record OldCopy(long Number, string Cluster, ClusterKind Kind, ImmutableSortedDictionary<string, MovedTopic> Topics, ImmutableSortedDictionary<string, long> Groups)
{
    /// <summary>The region has to delete it, unless clients have used it since.</summary>
    public bool IsGivenUp { get; init; }

    /// <summary>The region deletes it even then.</summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>Whether a topic of its cluster belongs to it, and is no later one with the same name.</summary>
    internal bool Has(SampledTopic topic) => Topics.GetValueOrDefault(topic.Name)?.SourceId == topic.Id;

    /// <summary>Whether a move to its cluster appends to it, instead of deleting it first.</summary>
    internal bool IsContinuedBy(TenantMoveOptions options) => Kind == ClusterKind.ApacheKafka && !IsGivenUp && !options.Replaces;
}

/// <summary>Finds moves in the ledger. Pure.</summary>
public static class TenantMoveLookUps
{
    /// <summary>Null if the tenant has never begun to move in the region.</summary>
    public static MovedTenant? MovesOf(this FederationImage image, RegionId region, string tenant) =>
        image.MovedTenants.IsEmpty ? null : image.MovedTenants.GetValueOrDefault(MovedTenant.KeyOf(region, tenant));

    /// <summary>The tenant's running move in a region; null if there is none.</summary>
    public static TenantMove? MoveOf(this FederationImage image, RegionId region, string tenant) => image.MovesOf(region, tenant)?.Move;

    /// <inheritdoc cref="TenantMove.IsHeld"/>
    public static bool IsHeld(this FederationImage image, RegionId region, TenantId tenant) => image.MoveOf(region, tenant.Name)?.IsHeld() == true;

    /// <summary>What a tenant has left on a cluster; null for nothing.</summary>
    public static OldCopy? OldCopyOn(this FederationImage image, FederatedCluster cluster, string tenant) =>
        image.MovesOf(cluster.Region, tenant)?.OldCopies.FirstOrDefault(copy => copy.Cluster == cluster.Name);
}
