using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Kernel;
using Kernel.Ids;
using static Federation.Core.Clusters.ClusterRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Clusters;

/// <summary>The control ledger's rules for giving a cluster its <see cref="FederatedCluster.Owner"/>. Pure.</summary>
internal static class ClusterOwners
{
    /// <summary>The size of a cluster's <see cref="ForeignNames"/> as JSON. They are in one record.</summary>
    private const int MaxForeignBytes = Limits.MaxControlEntryBytes / 2;

    /// <summary>Why a tenant cannot become a cluster's owner; null if it can.</summary>
    public static string? WhyNotOwned(FederationImage image, FederatedCluster cluster, string tenant, ForeignNames? foreign)
    {
        if (cluster.Owner is { } owner)
        {
            return $"cluster {cluster.Name} was already imported as tenant {owner}";
        }

        if (foreign?.Topics.Concat(foreign.Groups).Sum(MaxJsonBytes) > MaxForeignBytes)
        {
            return $"cluster {cluster.Name} has too many topics and groups of its own: their names may have {MaxForeignBytes} bytes";
        }

        if (image.Tenants.Tenants.Keys.FirstOrDefault(name => image.MoveOf(cluster.Region, name)?.To == cluster.Name) is { } moving)
        {
            return $"tenant {moving} is moving to cluster {cluster.Name}";
        }

        if (image.SharedCopies.Values.FirstOrDefault(copy => copy.Cluster == cluster.Name) is { } shared)
        {
            return $"cluster {cluster.Name} has a copy of the shared topic {shared.Topic}";
        }

        // Every federation has the development tenant, and the schema registries create their logs when a region starts.
        bool IsUnused(TenantAccount account) =>
            cluster.IsDefault && account.Id == TenantId.Development && account is { Credentials.Count: 0, State: not TenantState.Deleted };
        if (TenantPlacements.On(image, cluster).FirstOrDefault(account => account.Id.Name != tenant && !IsUnused(account)) is { } other)
        {
            return $"cluster {cluster.Name} has the tenant {other.Id}, and an imported cluster belongs to one tenant";
        }

        return TopicsOn(image, cluster).FirstOrDefault(static topic => topic.Name != FederatedTopic.SchemaLogName) is { } used
            ? $"cluster {cluster.Name} has the topic {used.Name} of tenant {used.Tenant}: first remove it from {cluster.Region}"
            : null;
    }

    /// <summary>The record that gives a cluster its owner. The schema logs of the registry's own tenants stay where they are.</summary>
    /// <param name="foreign">For a mirror cluster: what it has. Null for the cluster that is imported.</param>
    public static FederationRecord Own(FederationImage image, FederatedCluster cluster, string tenant, ForeignNames? foreign)
    {
        var record = new FederationRecord.ClusterImported(cluster.Name, cluster.Region.Name, tenant) { IsForMirrors = foreign is not null };
        if (cluster.IsDefault)
        {
            var logs = TopicsOn(image, cluster).Select(static topic => topic.Tenant).Append(TenantId.Development)
                .Where(other => other.Name != tenant).Select(static other => QualifiedName.Of(other, FederatedTopic.SchemaLogName));
            foreign = new([.. logs.Union(foreign?.Topics ?? [])], foreign?.Groups ?? []);
        }

        return record with { Foreign = foreign };
    }

    /// <summary>The tenant stays on its present cluster of that region, which may have its records.</summary>
    public static Decision Decide(FederationImage image, FederatedCluster cluster, FederationCommand.AddMirrorCluster add)
    {
        if (cluster.Owner == add.Tenant && cluster.IsForMirrors)
        {
            return Accept();
        }

        if (ImportRules.OriginOf(image, add.Tenant) is null)
        {
            return Refuse(FederationError.NotFound, $"no cluster was imported as tenant {add.Tenant}");
        }

        if (image.ClustersOf(cluster.Region).FirstOrDefault(other => other.Owner == add.Tenant) is { } own)
        {
            return Refuse(FederationError.Conflict, $"tenant {add.Tenant} already has the cluster {own.Name} in {own.Region}");
        }

        return WhyNotOwned(image, cluster, add.Tenant, add.Foreign) is { } why ? Refuse(FederationError.Conflict, why)
            : Accept(Own(image, cluster, add.Tenant, add.Foreign));
    }

    /// <summary>Why a region cannot have a topic, because its default cluster belongs to another tenant; null if it can.</summary>
    public static string? WhyNoTopic(FederationImage image, RegionId region, TenantId tenant, string name)
    {
        var cluster = image.ClusterOf(region, tenant);
        var isKeptLog = name == FederatedTopic.SchemaLogName && cluster.Foreign?.Topics.Contains(QualifiedName.Of(tenant, name)) == true;
        return cluster.Owner is null || cluster.Owner == tenant.Name || isKeptLog ? null
            : $"cluster {cluster.Name} was imported as tenant {cluster.Owner}, and takes no topic of tenant {tenant}";
    }

    /// <summary>The refusal for a new tenant, if no cluster of a region takes it.</summary>
    public static string NoCluster(FederationImage image, RegionId region)
    {
        var cluster = image.ClusterOf(region);
        return $"a tenant needs a cluster in each region, and none of {region} takes new tenants: add one with `fed cluster add`. "
            + (cluster.Owner is { } owner ? $"Cluster {cluster.Name} belongs to tenant {owner}"
                : $"If no application uses cluster {cluster.Name}, `fed cluster drain {cluster.Name} --cancel` lets it take tenants");
    }

    /// <summary>Two quotes and a comma. A character that JSON escapes takes six bytes.</summary>
    private static long MaxJsonBytes(string name) =>
        3 + name.Sum(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' ? 1 : 6);

    private static IEnumerable<FederatedTopic> TopicsOn(FederationImage image, FederatedCluster cluster) =>
        image.Topics.Values.Concat(image.Leaving.Values).Where(topic =>
            (topic.IsIn(cluster.Region) || topic.FormerMirrorIn(cluster.Region)?.HasReplica() == true)
            && !topic.RemovedFrom.Contains(cluster.Region) && image.PlacementOf(cluster.Region, topic.Tenant.Name) == cluster.Name);
}
