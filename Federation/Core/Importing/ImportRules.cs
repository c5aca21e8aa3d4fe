using Federation.Core.Bundles;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Importing;

/// <summary>The control ledger's rules for a tenant that is a whole, existing cluster. A part of <see cref="FederationLedger"/>. Pure.</summary>
public static class ImportRules
{
    /// <summary>The cluster from which a tenant was imported, also if it has moved since; null if there is none.</summary>
    public static FederatedCluster? OriginOf(FederationImage image, string tenant) =>
        OwnedBy(image, tenant).FirstOrDefault(static cluster => !cluster.IsForMirrors);

    /// <summary>The cluster from which a tenant was imported, and its mirror clusters.</summary>
    public static IEnumerable<FederatedCluster> OwnedBy(FederationImage image, string tenant) =>
        image.Clusters.Values.Where(cluster => cluster.Owner == tenant);

    /// <summary>The name that an operator needs for a topic or group at a cluster's own brokers. On an imported cluster, the qualified name may be that of another topic.</summary>
    public static string NameOn(FederationImage image, string cluster, string qualified)
    {
        // Names like those of the cluster's internal topics keep their prefix.
        var (tenant, name) = QualifiedName.Parse(qualified);
        if (image.FindCluster(cluster)?.Foreign is { } foreign && (foreign.Topics.Contains(name) || foreign.Groups.Contains(name)))
        {
            return qualified;
        }

        return image.FindCluster(cluster)?.Owner == tenant && name != FederatedTopic.SchemaLogName && !name.StartsWith("__", StringComparison.Ordinal) ? name : qualified;
    }

    /// <summary>Why a tenant cannot move to a cluster with its bundles; null if it can.</summary>
    public static string? WhyNoBundles(FederationImage image, FederatedCluster cluster, string tenant) =>
        image.BundlesOf(tenant).Any(bundle => image.LogOf(bundle).IsIn(cluster.Region)) ? WhyNoBundle(cluster) : null;

    /// <summary>Why a cluster can have no topic of a bundle; null if it can.</summary>
    internal static string? WhyNoBundle(FederatedCluster cluster) => cluster.Owner is null || cluster.Kind == ClusterKind.ApacheKafka ? null
        : $"cluster {cluster.Name} of {cluster.Region} was imported, so it cannot have bundles: brokers find a bundle by the tenant's prefix, and the names there have none. "
            + "First move the tenant to a cluster of Federation's brokers";

    /// <summary>Creates the tenant, its ACLs and its quotas in one decision. So no client finds the tenant without them, wherever an import is interrupted.</summary>
    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.ImportTenant import, Now now)
    {
        var create = new FederationCommand.CreateTenant(import.Tenant, [], Plan: null)
        {
            Imports = import.Cluster, MirrorClusters = import.MirrorClusters,
        };
        var created = TenantRules.Decide(image, create, now);
        if (created.Records is not [FederationRecord.TenantCreated account, ..])
        {
            return created;
        }

        // A cluster that denies by default comes with ACLs that close all resources. Deny would also make its user admin a super user.
        var change = new FederationCommand.ChangeAcls(import.Tenant, import.Acls, [])
        {
            Default = import.AllowsEveryone || import.Acls.Count > 0 ? AclDefault.Allow : null,
        };
        var acls = AclRules.Decide(AclSet.Empty, change);
        if (acls.Reply.Error != FederationError.None)
        {
            return new([], acls.Reply with { Message = $"the cluster's {import.Acls.Count} ACLs cannot be imported: {acls.Reply.Message}" });
        }

        List<FederationRecord> records = [account, .. acls.Records];
        foreach (var set in import.Quotas)
        {
            var quotas = QuotaRules.Decide(image, set with { Tenant = import.Tenant });
            if (quotas.Reply.Error != FederationError.None)
            {
                return quotas;
            }

            records.AddRange(quotas.Records);
            image = quotas.Records.Cast<FederationRecord.QuotaChanged>().Aggregate(image, QuotaRules.Apply);
        }

        var placed = created.Records.Skip(1).Select(record =>
            record is FederationRecord.ClusterImported { IsForMirrors: false } owned ? owned with { Excluded = import.Excluded } : record);
        return created with { Records = [.. records, .. placed] };
    }

    /// <summary>Why deleting a tenant would not undo its import, although an operator may expect that; otherwise null.</summary>
    internal static string? WhyNotReleased(FederationImage image, TenantId tenant)
    {
        if (OriginOf(image, tenant.Name) is not { Region: var region } cluster)
        {
            return null;
        }

        if (image.PlacementOf(region, tenant.Name) is var present && present != cluster.Name)
        {
            return image.OldCopyOn(cluster, tenant.Name) is null ? null
                : $"tenant {tenant} has moved to cluster {present}, and {cluster.Name} lacks its records since then. To undo the import, "
                    + $"first run `fed tenant move {tenant} --to-cluster {cluster.Name}`. To delete these records, first run "
                    + (cluster.IsDefault ? $"`fed tenant clean-up {tenant} --cluster {cluster.Name}`, which deletes the old copy too"
                        : $"`fed cluster remove {cluster.Name}`, which changes nothing on that cluster");
        }

        var kept = OwnedBy(image, tenant.Name).Where(owned => image.PlacementOf(owned.Region, tenant.Name) == owned.Name);
        var lost = image.TopicsOf(tenant).Where(topic => !kept.Any(owned => topic.IsIn(owned.Region)));
        if (lost.FirstOrDefault(static topic => !topic.IsCommitLog && !topic.IsSchemaLog) is { } elsewhere)
        {
            return $"cluster {cluster.Name} does not have topic {elsewhere.Name}, so its records would be lost. First give it a mirror "
                + $"in {region} and move it there, or run `fed topic delete {elsewhere.Name} --tenant {tenant}`";
        }

        var mirrored = image.TopicsOf(tenant)
            .FirstOrDefault(topic => topic.Mirrors.Contains(region) || (topic.Home == region && topic.IsPromoting));
        return mirrored is null ? null
            : $"cluster {cluster.Name} has only a mirror of topic {mirrored.Name}, which would keep a mirror's settings, "
                + "and may lack the last records. "
                + $"First move the homes of such topics there: `fed topic move {mirrored.Name} --tenant {tenant} --to {region}`";
    }

    /// <summary>
    /// The records that precede the deletion of an imported tenant. They place it on another cluster, so the workers of its own one never see the deletion or its topics'
    /// removal, and delete nothing there.
    /// </summary>
    internal static IEnumerable<FederationRecord> Release(FederationImage image, TenantId tenant)
    {
        foreach (var cluster in OwnedBy(image, tenant.Name).Where(cluster => !StaysOn(image, cluster, tenant)))
        {
            if (image.PlacementOf(cluster.Region, tenant.Name) == cluster.Name)
            {
                var other = TenantPlacements.LeastLoaded(image.ClustersOf(cluster.Region))!;
                yield return new FederationRecord.TenantPlaced(other.Name, cluster.Region.Name, tenant.Name);
            }

            yield return new FederationRecord.ClusterReleased(cluster.Name, cluster.Region.Name);
        }
    }

    /// <summary>
    /// The regions in which no cluster can take a tenant for its deletion; null for none. They count as having removed it from the start.
    /// </summary>
    internal static IReadOnlyList<string>? KeptIn(FederationImage image, TenantId tenant)
    {
        // A ledger from a backup repeats a deletion when the cluster has no owner any more.
        var isRepeated = image.Tenants.Find(tenant.Name) is { IsSweepHeld: true };
        var regions = image.Clusters.Values
            .Where(cluster => (isRepeated || cluster.Owner == tenant.Name) && StaysOn(image, cluster, tenant))
            .Select(static cluster => cluster.Region.Name).ToList();
        return regions.Count > 0 ? regions : null;
    }

    /// <summary>The records that follow the deletion, for the regions of <see cref="KeptIn"/>.</summary>
    internal static IEnumerable<FederationRecord> ReleaseKept(FederationImage image, TenantId tenant) =>
        OwnedBy(image, tenant.Name).Where(cluster => StaysOn(image, cluster, tenant))
            .Select(static cluster => new FederationRecord.ClusterReleased(cluster.Name, cluster.Region.Name));

    /// <summary>The image in which the regions that keep a deleted topic have nothing to remove.</summary>
    internal static FederationImage Keep(FederationImage image, FederationRecord.TopicLeaving leaving)
    {
        var name = QualifiedName.Of(leaving.Tenant, leaving.Name);
        if (leaving.KeptIn is not { } kept || !image.Leaving.TryGetValue(name, out var topic))
        {
            return image;
        }

        topic = topic with { RemovedFrom = [.. kept.Select(static region => new RegionId(region))] };
        var isDone = topic.Mirrors.Add(topic.Home).All(region => topic.RemovedFrom.Contains(region));
        return image with
        {
            Leaving = isDone ? image.Leaving.Remove(name) : image.Leaving.SetItem(name, topic),
            Leftovers = image.Leftovers.RemoveAll(left => left.Name == name && kept.Contains(left.Region.Name)),
        };
    }

    private static bool StaysOn(FederationImage image, FederatedCluster cluster, TenantId tenant) =>
        image.PlacementOf(cluster.Region, tenant.Name) == cluster.Name
        && TenantPlacements.LeastLoaded(image.ClustersOf(cluster.Region)) is null;
}
