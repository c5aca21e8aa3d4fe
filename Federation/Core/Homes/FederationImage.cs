using System.Collections.Immutable;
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

    /// <summary>The regions that take part, with their slots. A slot is never given twice: it is the high part of a region's producer ids.</summary>
    public ImmutableSortedDictionary<string, int> Regions { get; init; } = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    /// <summary>The regions that were removed and have not joined again.</summary>
    public ImmutableSortedDictionary<string, Removal.RemovedRegion> RemovedRegions { get; init; } = ImmutableSortedDictionary.Create<string, Removal.RemovedRegion>(StringComparer.Ordinal);

    /// <summary>The deleted topics that regions still have to delete, because they were removed before they had.</summary>
    public ImmutableArray<Removal.Leftover> Leftovers { get; init; } = [];

    /// <summary>The clusters that are not in their first incarnation, by name. See <see cref="ClusterOf"/>.</summary>
    public ImmutableSortedDictionary<string, FederatedCluster> Clusters { get; init; } = ImmutableSortedDictionary.Create<string, FederatedCluster>(StringComparer.Ordinal);

    /// <summary>The tenants with their credentials.</summary>
    public TenantDirectory Tenants { get; init; } = TenantDirectory.Initial;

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

    /// <summary>For each region, how often it has renewed its lease.</summary>
    public ImmutableSortedDictionary<string, long> Leases { get; init; } = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <summary>The events that wait to be published.</summary>
    public Core.Events.EventOutbox Events { get; init; } = Core.Events.EventOutbox.Empty;

    /// <summary>The last commands that were carried out, newest last.</summary>
    public ImmutableArray<CompletedCommand> CompletedCommands { get; init; } = [];

    /// <summary>All topics, by the name that they have on the clusters.</summary>
    public ImmutableSortedDictionary<string, FederatedTopic> Topics { get; init; } = ImmutableSortedDictionary.Create<string, FederatedTopic>(StringComparer.Ordinal);

    /// <summary>A region's cluster.</summary>
    public FederatedCluster ClusterOf(RegionId region) => Clusters.GetValueOrDefault(region.Name) ?? new(region.Name, region, Incarnation: 0);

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

    /// <summary>Raised after <see cref="Image"/> was swapped. Handlers return at once and do not throw.</summary>
    event Action? Changed;
}
