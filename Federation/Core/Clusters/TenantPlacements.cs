using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using static Federation.Core.Clusters.ClusterRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Clusters;

/// <summary>
/// The control ledger's rules for the cluster on which a tenant lives in each region. A tenant has one in every region, also where its clients may not connect: it can have
/// mirrors there, and get the region later. A deleted tenant keeps its clusters, so that they remove its topics and groups. Pure.
/// </summary>
public static class TenantPlacements
{
    /// <summary>A tenant counts as this many partitions, so that many new tenants are spread before they have topics.</summary>
    public const int PartitionsPerTenant = 10;

    internal static readonly ImmutableSortedDictionary<string, string> None = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>The tenants that live on a cluster, by name, and the deleted ones whose topics and groups it may still have.</summary>
    public static IEnumerable<TenantAccount> On(FederationImage image, FederatedCluster cluster)
    {
        var region = cluster.Region;
        var leaving = image.Leaving.Values.Where(topic => topic.IsIn(region) && !topic.RemovedFrom.Contains(region)).Select(static topic => topic.Tenant).ToHashSet();
        return image.Tenants.Tenants.Values.Where(account => image.PlacementOf(region, account.Id.Name) == cluster.Name
            && (account.State != TenantState.Deleted || account.IsSweepDue(region) || leaving.Contains(account.Id)));
    }

    /// <summary>A tenant's clusters in the regions that have several.</summary>
    public static IReadOnlyList<FederatedCluster> Of(FederationImage image, TenantId tenant) =>
        [.. image.Regions.Keys.Select(static name => new RegionId(name)).Where(image.HasSeveralClusters).Select(region => image.ClusterOf(region, tenant))];

    /// <summary>Why an existing tenant is not on a cluster; null if it is.</summary>
    public static string? WhyNotOn(FederationImage image, TenantId tenant, string? name) => image.FindCluster(name ?? "") is not { } cluster ? Unknown(image, name)
        : image.PlacementOf(cluster.Region, tenant.Name) is var present && present != name ? $"tenant {tenant} is on cluster {present}, and this does not move it to {name}"
        : null;

    /// <summary>The cluster that the next new tenant gets, among those of one region: the one with the fewest partitions per broker. One that does not answer is the last choice.</summary>
    public static FederatedCluster? LeastLoaded(IEnumerable<FederatedCluster> clusters) => clusters.Where(static cluster => cluster.TakesTenants)
        .MinBy(static cluster => (!cluster.Load.IsReachable, (cluster.Load.Partitions + ((cluster.Tenants + 1.0) * PartitionsPerTenant)) / Math.Max(1, cluster.Load.Brokers)));

    /// <summary>Why a cluster cannot get a tenant; null if it can.</summary>
    public static string? WhyRefused(FederatedCluster cluster, string tenant) =>
        cluster.Owner is { } owner && owner != tenant ? $"cluster {cluster.Name} was imported as tenant {owner}, and takes no other tenant"
        : cluster.State == ClusterState.Draining ? $"cluster {cluster.Name} gets no new tenants; `fed cluster drain {cluster.Name} --cancel` changes that"
        : null;

    /// <summary>Adds a new tenant's clusters to the decision that creates it.</summary>
    internal static Decision Place(FederationImage image, FederationCommand.CreateTenant create, Decision created)
    {
        var chosen = new Dictionary<RegionId, FederatedCluster>();
        List<string> owned = create.Imports is null ? [] : [create.Imports, .. create.MirrorClusters.Select(static add => add.Cluster)];
        ForeignNames? ForeignOn(string name) => create.MirrorClusters.FirstOrDefault(add => add.Cluster == name)?.Foreign;
        if (create.Imports is not null && ForeignOn(create.Imports) is not null)
        {
            return Refuse(FederationError.Invalid, $"{create.Imports} is the cluster to import; a mirror cluster is in another region");
        }

        foreach (var name in create.Clusters.Union(owned))
        {
            if (name is null || image.FindCluster(name) is not { } cluster || !image.Regions.ContainsKey(cluster.Region.Name))
            {
                return Refuse(FederationError.Invalid, Unknown(image, name));
            }

            var why = owned.Contains(name) ? ClusterOwners.WhyNotOwned(image, cluster, create.Tenant, ForeignOn(name))
                : WhyRefused(cluster, create.Tenant);
            if (why is not null)
            {
                return Refuse(FederationError.Conflict, why);
            }

            if (!chosen.TryAdd(cluster.Region, cluster) && chosen[cluster.Region].Name is var other && other != name)
            {
                return Refuse(FederationError.Invalid, $"a tenant lives on one cluster in each region, but {other} and {name} are both in {cluster.Region}");
            }
        }

        List<FederationRecord> records = [.. created.Records];
        foreach (var region in image.Regions.Keys.Select(static name => new RegionId(name)))
        {
            if ((chosen.GetValueOrDefault(region) ?? LeastLoaded(image.ClustersOf(region))) is not { } cluster)
            {
                return Refuse(FederationError.Conflict, ClusterOwners.NoCluster(image, region));
            }

            if (owned.Contains(cluster.Name))
            {
                records.Add(ClusterOwners.Own(image, cluster, create.Tenant, ForeignOn(cluster.Name)));
            }

            if (cluster.Name != image.PlacementOf(region, create.Tenant))
            {
                records.Add(new FederationRecord.TenantPlaced(cluster.Name, region.Name, create.Tenant));
            }
        }

        return created with { Records = records };
    }

    internal static Decision Decide(FederationImage image, FederatedCluster cluster, FederationCommand.PlaceTenant place)
    {
        var present = image.PlacementOf(cluster.Region, place.Tenant);
        return image.Tenants.Find(place.Tenant) is not { State: not TenantState.Deleted } ? Refuse(FederationError.NotFound, $"there is no tenant {place.Tenant}")
            : !image.Regions.ContainsKey(cluster.Region.Name) ? Refuse(FederationError.Conflict, $"region {cluster.Region} was removed from the federation")
            : present == cluster.Name ? Accept()
            : present != (place.From ?? present) ? Refuse(FederationError.Conflict, $"tenant {place.Tenant} is on cluster {present}, not on {place.From}")
            : (WhyRefused(cluster, place.Tenant) ?? Importing.ImportRules.WhyNoBundles(image, cluster, place.Tenant)) is { } why ? Refuse(FederationError.Conflict, why)
            : Accept(new FederationRecord.TenantPlaced(cluster.Name, cluster.Region.Name, place.Tenant));
    }

    /// <summary>Gives the tenants of a lost cluster the other clusters of its region, or refuses if none of these could take a tenant's topics back.</summary>
    internal static Decision Spread(FederationImage image, FederatedCluster lost, IEnumerable<TenantAccount> tenants)
    {
        var (others, records) = (image.ClustersOf(lost.Region).Where(other => other.Name != lost.Name).ToList(), new List<FederationRecord>());
        foreach (var account in tenants)
        {
            var why = WhyNotBackOnKafka(image, lost, account.Id);
            if (TakeOverRules.OfNewestCopy(image, lost, account) is { } copy)
            {
                if (why is null || copy.ClusterKind != ClusterKind.ApacheKafka)
                {
                    records.Add(copy);
                    continue;
                }

                if (image.MoveOf(lost.Region, copy.Tenant)?.To == copy.Cluster)
                {
                    return Refuse(FederationError.Conflict, $"{copy.Cluster} has the copies of tenant {copy.Tenant}, but {why}");
                }
            }

            if (LeastLoaded(others) is null)
            {
                return Refuse(FederationError.Conflict, ClusterOwners.NoCluster(image, lost.Region));
            }

            // The readers' copies of its shared topics may be all that is left of them.
            var able = others.FindAll(other => why is null || other.Kind != ClusterKind.ApacheKafka);
            var copied = image.SharedCopies.Values.Where(one => one.Owner == account.Id).Select(static one => one.Cluster);
            if ((LeastLoaded(able.IntersectBy(copied, static other => other.Name)) ?? LeastLoaded(able)) is not { } cluster)
            {
                return Refuse(
                    FederationError.Conflict,
                    $"only Apache Kafka takes tenants in {lost.Region}, and {why}. A cluster of Federation's brokers could take the tenant: add one, or undo its drain");
            }

            others[others.IndexOf(cluster)] = cluster with { Tenants = cluster.Tenants + 1 };
            records.Add(new FederationRecord.TenantPlaced(cluster.Name, lost.Region.Name, account.Id.Name));
        }

        return Accept(records);
    }

    internal static FederationImage Apply(FederationImage image, FederationRecord.TenantPlaced placed)
    {
        var (region, tenant) = (new RegionId(placed.Region), placed.Tenant);
        var count = image.Tenants.Find(tenant) is { State: not TenantState.Deleted } ? 1 : 0;
        var placements = image.PlacementsIn(region);
        var after = With(Count(image, region, tenant, -count), region, placed.Cluster == region.Name ? placements.Remove(tenant) : placements.SetItem(tenant, placed.Cluster));
        return Count(after with { PlacementSteps = image.PlacementSteps.With(tenant, image.Tenants.Tenants.Count) }, region, tenant, count);
    }

    /// <summary>Counts a tenant that was created or deleted.</summary>
    /// <param name="change">1 or -1.</param>
    internal static FederationImage Count(FederationImage image, string tenant, int change) => image.Clusters.IsEmpty ? image
        : image.Clusters.Values.Where(static cluster => cluster is { IsMember: true, IsDefault: false }).Select(static cluster => cluster.Region).Distinct()
            .Aggregate(image, (before, region) => Count(before, region, tenant, change));

    /// <summary>Counts the tenants of all clusters of a region.</summary>
    internal static FederationImage Recount(FederationImage image, RegionId region)
    {
        var counts = image.Tenants.Tenants.Values.Where(static account => account.State != TenantState.Deleted)
            .CountBy(account => image.PlacementOf(region, account.Id.Name)).ToDictionary();
        return image.ClustersOf(region).Aggregate(image, (before, cluster) => ClusterRules.With(before, cluster with { Tenants = counts.GetValueOrDefault(cluster.Name) }));
    }

    /// <summary>Forgets the placements on a removed cluster.</summary>
    internal static FederationImage Without(FederationImage image, FederatedCluster cluster)
    {
        var placements = image.PlacementsIn(cluster.Region);
        return With(image, cluster.Region, placements.RemoveRange(placements.Where(placed => placed.Value == cluster.Name).Select(static placed => placed.Key)));
    }

    private static FederationImage With(FederationImage image, RegionId region, ImmutableSortedDictionary<string, string> placements) =>
        image with { Placements = placements.IsEmpty ? image.Placements.Remove(region.Name) : image.Placements.SetItem(region.Name, placements) };

    private static FederationImage Count(FederationImage image, RegionId region, string tenant, int change)
    {
        var cluster = image.ClusterOf(region, new(tenant));
        return ClusterRules.With(image, cluster with { Tenants = cluster.Tenants + change });
    }

    /// <summary>Why Apache Kafka cannot take the tenant of a lost cluster; null if it can.</summary>
    internal static string? WhyNotBackOnKafka(FederationImage image, FederatedCluster lost, TenantId tenant) =>
        image.TopicsOf(tenant).Select(topic => WhyNotBackOnKafka(image, lost, topic)).FirstOrDefault(static why => why is not null);

    private static string? WhyNotBackOnKafka(FederationImage image, FederatedCluster lost, FederatedTopic topic) =>
        !topic.IsIn(lost.Region) ? null
        : ClusterAbilities.Of(ClusterKind.ApacheKafka).WhyNoReplica(topic, image.BundleOf(topic) is not null) is { } why ? $"it cannot have {topic.ClusterName}: {why}"
        : topic.Home == lost.Region && !topic.Mirrors.IsEmpty
            ? $"it cannot copy {topic.ClusterName} back from its mirrors: first run `fed failover --region {lost.Region} --cluster {lost.Name} --accept-loss`"
        : null;
}
