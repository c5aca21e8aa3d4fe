using System.Collections.Immutable;
using Federation.Core.Grants;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>All that the control ledger says, at one point of it. Immutable; read by any thread; swapped whole.</summary>
public sealed record FederationImage
{
    /// <summary>Before the first record.</summary>
    public static readonly FederationImage Empty = new();

    /// <summary>How many records led here.</summary>
    public long Version { get; init; }

    /// <summary>See <see cref="Recovery.LedgerHistory"/>.</summary>
    public ImmutableArray<Recovery.LedgerStamp> Generations { get; init; } = [];

    /// <summary>The ends of the generations that this ledger has lost. See <see cref="Recovery.LostChanges"/>.</summary>
    public ImmutableArray<Recovery.LedgerStamp> LostGenerations { get; init; } = [];

    /// <summary>The last changes that may have taken access away, oldest first.</summary>
    public ImmutableArray<Recovery.AccessChange> AccessChanges { get; init; } = [];

    /// <summary>The last stamps of the clusters, by their names. They change often, so they are not in <see cref="Clusters"/>.</summary>
    public ImmutableSortedDictionary<string, Recovery.RememberedStamps> ClusterStamps { get; init; } =
        ImmutableSortedDictionary.Create<string, Recovery.RememberedStamps>(StringComparer.Ordinal);

    /// <summary>The regions that take part, with their slots. A slot is the high part of a region's producer ids.</summary>
    public ImmutableSortedDictionary<string, int> Regions { get; init; } = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    /// <summary>The regions that were removed and have not joined again.</summary>
    public ImmutableSortedDictionary<string, Removal.RemovedRegion> RemovedRegions { get; init; } = ImmutableSortedDictionary.Create<string, Removal.RemovedRegion>(StringComparer.Ordinal);

    /// <summary>
    /// For each slot, a number that keeps the producer ids of its cluster apart from those of its earlier clusters; 0 for its first
    /// cluster. Empty until a slot is given a second time.
    /// </summary>
    public ImmutableArray<int> SlotRanges { get; init; } = [];

    /// <summary>The deleted topics that regions still have to delete, because they were removed before they had.</summary>
    public ImmutableArray<Removal.Leftover> Leftovers { get; init; } = [];

    /// <summary>The topics that were deleted last, the oldest first. A snapshot of an earlier release has none.</summary>
    public ImmutableArray<Removal.DeletedTopic> DeletedTopics { get; init; } = [];

    /// <summary>The further clusters, also removed ones, and the default clusters about which there is something to know, by name. See <see cref="ClustersOf"/>.</summary>
    public ImmutableSortedDictionary<string, FederatedCluster> Clusters { get; init; } = ImmutableSortedDictionary.Create<string, FederatedCluster>(StringComparer.Ordinal);

    /// <summary>The clusters of the tenants that do not live on a region's default cluster: by region, then by tenant. See <see cref="PlacementOf"/>.</summary>
    public ImmutableSortedDictionary<string, ImmutableSortedDictionary<string, string>> Placements { get; init => (field, PlacementSteps) = (value, new()); } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedDictionary<string, string>>(StringComparer.Ordinal);

    /// <summary>The tenants of the last changes of <see cref="Placements"/>, in any region.</summary>
    internal ChangeSteps PlacementSteps { get; init; } = new();

    /// <summary>The cluster whose tenants this image has; null if it has all tenants. See <see cref="Core.Clusters.ClusterImages"/>. Only in memory.</summary>
    internal (RegionId Region, string Cluster)? Scope { get; init; }

    /// <summary>The tenants with their credentials.</summary>
    public TenantDirectory Tenants { get; init; } = TenantDirectory.Initial;

    /// <summary>The topics that tenants share, by reader. The image of one cluster has all of them.</summary>
    public ImmutableSortedDictionary<string, ImmutableArray<TopicGrant>> Grants { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableArray<TopicGrant>>(StringComparer.Ordinal);

    /// <summary>The rules for single sign-on, by name.</summary>
    public ImmutableSortedDictionary<string, SignOn.SignInRule> SignInRules { get; init; } =
        ImmutableSortedDictionary.Create<string, SignOn.SignInRule>(StringComparer.Ordinal);

    /// <summary>The sign-ins of people, by id. Expired ones stay until the next one begins.</summary>
    public ImmutableSortedDictionary<string, SignOn.OperatorSignIn> SignIns { get; init; } =
        ImmutableSortedDictionary.Create<string, SignOn.OperatorSignIn>(StringComparer.Ordinal);

    /// <summary>The console's sessions whose cookies are refused, by id. Expired ones stay until the next one ends.</summary>
    public ImmutableSortedDictionary<string, SignOn.EndedSession> EndedSessions { get; init; } =
        ImmutableSortedDictionary.Create<string, SignOn.EndedSession>(StringComparer.Ordinal);

    /// <summary>
    /// The last days on which tenants were used, in days since the Unix epoch: by tenant/<see cref="UseKind"/>, then by principal or consumer group. They change daily, so
    /// they are not in <see cref="Tenants"/>, whose changes make gateways check all connections.
    /// </summary>
    public ImmutableSortedDictionary<string, ImmutableSortedDictionary<string, int>> LastUses { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedDictionary<string, int>>(StringComparer.Ordinal);

    /// <summary>The processes of all regions, by region/name.</summary>
    public ImmutableSortedDictionary<string, RegionNode> Nodes { get; init; } = ImmutableSortedDictionary.Create<string, RegionNode>(StringComparer.Ordinal);

    /// <summary>The active processes for roles that several processes of a region run, by region/role.</summary>
    public ImmutableSortedDictionary<string, RoleHolder> Holders { get; init; } = ImmutableSortedDictionary.Create<string, RoleHolder>(StringComparer.Ordinal);

    /// <summary>The link processes that share a region's mirrors, by region. See <see cref="Core.Links.LinkRules.SharersOf"/>.</summary>
    public ImmutableSortedDictionary<string, ImmutableArray<string>> LinkProcesses { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableArray<string>>(StringComparer.Ordinal);

    /// <summary>The bandwidth limits of links, in bytes per second, by source/destination.</summary>
    public ImmutableSortedDictionary<string, long> LinkLimits { get; init; } = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <summary>The fingerprints of the encryption keys that clients may use, by tenant and by a hash of the key's id.</summary>
    public ImmutableSortedDictionary<string, ImmutableSortedDictionary<string, string>> KeyFingerprints { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedDictionary<string, string>>(StringComparer.Ordinal);

    /// <summary>The tenants that move between the clusters of a region, or have done so, by region/tenant.</summary>
    public ImmutableSortedDictionary<string, TenantMoves.MovedTenant> MovedTenants { get; init; } = ImmutableSortedDictionary.Create<string, TenantMoves.MovedTenant>(StringComparer.Ordinal);

    /// <summary>The producers' sequences in the topics that have lately moved to Apache Kafka. The image of one cluster has all.</summary>
    public ApacheKafka.FormerSequences FormerSequences { get; init; } = ApacheKafka.FormerSequences.None;

    /// <summary>The copies of shared topics on their readers' clusters, by cluster/topic. The image of one cluster has all.</summary>
    public ImmutableSortedDictionary<string, SharedCopy> SharedCopies { get; init; } =
        ImmutableSortedDictionary.Create<string, SharedCopy>(StringComparer.Ordinal);

    /// <summary>Topics that were given up and may still stand on some cluster, by the name that they have there. A name is free again when it is in neither list.</summary>
    public ImmutableSortedDictionary<string, FederatedTopic> Leaving { get; init; } = ImmutableSortedDictionary.Create<string, FederatedTopic>(StringComparer.Ordinal);

    /// <summary>Onboardings by tenant name, including the complete ones.</summary>
    public ImmutableSortedDictionary<string, Onboarding.TenantOnboarding> Onboardings { get; init; } =
        ImmutableSortedDictionary.Create<string, Onboarding.TenantOnboarding>(StringComparer.Ordinal);

    /// <summary>All limits, by <see cref="Core.Quotas.FederatedQuota.Key"/>.</summary>
    public ImmutableSortedDictionary<string, Core.Quotas.FederatedQuota> Quotas { get; init; } =
        ImmutableSortedDictionary.Create<string, Core.Quotas.FederatedQuota>(StringComparer.Ordinal);

    /// <summary>The last changes of <see cref="Quotas"/>, newest last. Only in memory.</summary>
    internal ImmutableArray<Core.Quotas.QuotaStep> QuotaSteps { get; init; } = [];

    /// <summary>Topics that several regions write to, by their plain names with the tenant's prefix. Their regional topics are among <see cref="Topics"/>.</summary>
    public ImmutableSortedDictionary<string, ActiveActiveTopic> ActiveActive { get; init; } =
        ImmutableSortedDictionary.Create<string, ActiveActiveTopic>(StringComparer.Ordinal);

    /// <summary>The bundles of the tenants that have some, by the tenant's name. See <see cref="Core.Bundles.BundleLookUps"/>.</summary>
    public ImmutableSortedDictionary<string, ImmutableArray<Core.Bundles.FederatedBundle>> Bundles { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableArray<Core.Bundles.FederatedBundle>>(StringComparer.Ordinal);

    /// <summary>For each cluster, how often its region has renewed its lease.</summary>
    public ImmutableSortedDictionary<string, long> Leases { get; init; } = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <summary>The events that wait to be published.</summary>
    public Core.Events.EventOutbox Events { get; init; } = Core.Events.EventOutbox.Empty;

    /// <summary>The last commands that were carried out, newest last.</summary>
    public ImmutableArray<CompletedCommand> CompletedCommands { get; init; } = [];

    /// <summary>All topics, by the name that they have on the clusters. See <see cref="TopicChanges"/> for changing one, and for finding those that have changed.</summary>
    public ImmutableSortedDictionary<string, FederatedTopic> Topics { get => TopicIndex.Topics; init => TopicIndex = new(value); }

    internal TopicIndex TopicIndex { get; init; } = TopicIndex.Empty;

    /// <summary>A region's default cluster.</summary>
    public FederatedCluster ClusterOf(RegionId region) => Clusters.GetValueOrDefault(region.Name) ?? new(region.Name, region, Incarnation: 0);

    /// <summary>The cluster on which a tenant lives in a region.</summary>
    public FederatedCluster ClusterOf(RegionId region, TenantId tenant) => Clusters.GetValueOrDefault(PlacementOf(region, tenant.Name)) ?? ClusterOf(region);

    /// <summary>The name of the cluster on which a tenant lives in a region. Allocates nothing.</summary>
    public string PlacementOf(RegionId region, string tenant) => PlacementsIn(region).TryGetValue(tenant, out var cluster) ? cluster : region.Name;

    /// <summary>The part of <see cref="Placements"/> for one region.</summary>
    public ImmutableSortedDictionary<string, string> PlacementsIn(RegionId region) =>
        Placements.TryGetValue(region.Name, out var placements) ? placements : Core.Clusters.TenantPlacements.None;

    /// <summary>The members of a region: its default cluster, and then the others by name.</summary>
    public IReadOnlyList<FederatedCluster> ClustersOf(RegionId region) =>
        [ClusterOf(region), .. Clusters.Values.Where(cluster => cluster.Region == region && cluster is { IsMember: true, IsDefault: false })];

    /// <summary>Whether a region has a further cluster.</summary>
    public bool HasSeveralClusters(RegionId region) => Clusters.Values.Any(cluster => cluster.Region == region && cluster is { IsMember: true, IsDefault: false });

    /// <summary>The member with this name; null if there is none. A removed region keeps its further clusters, because it may join again.</summary>
    public FederatedCluster? FindCluster(string name) => Regions.ContainsKey(name) ? ClusterOf(new(name))
        : Clusters.GetValueOrDefault(name) is { IsMember: true, IsDefault: false } cluster ? cluster : null;

    /// <summary>The high bits of a cluster's producer ids. No other cluster has them.</summary>
    public int SlotOf(FederatedCluster cluster) => cluster.Slot ?? Regions.GetValueOrDefault(cluster.Region.Name);

    /// <summary>Whether a tenant belongs to this image, also one without an account. In the image of one cluster, only the tenants that live there do.</summary>
    public bool Holds(string tenant) => Scope is not var (region, cluster) || PlacementOf(region, tenant) == cluster;

    /// <summary>The name of the cluster whose image this is; for a whole image, that of the region's default cluster.</summary>
    public string ViewedCluster(RegionId region) => Scope?.Cluster ?? region.Name;

    /// <summary>The error message for a name that no region has.</summary>
    public string UnknownRegion(string? name) => $"'{name}' is not a region here; there are {string.Join(", ", Regions.Keys)}";
}

/// <summary>Where a host reads the present image. The owner (the control host) swaps it; readers come from any thread.</summary>
public interface IFederationView
{
    /// <summary>The newest image.</summary>
    FederationImage Image { get; }

    /// <summary>Why <see cref="Image"/> may be outdated: changes of the ledger do not arrive at present. Null while they arrive.</summary>
    string? Trouble => null;

    /// <summary>Whether no process of release d0d43aa can run in the federation any more.</summary>
    bool HasSafeDefaults => true;

    /// <summary>Raised after <see cref="Image"/> was swapped. Handlers return at once and do not throw.</summary>
    event Action? Changed;
}
