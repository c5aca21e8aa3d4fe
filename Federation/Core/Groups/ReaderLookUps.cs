using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Groups;

/// <summary>Finds topics as a tenant's consumers have them, whether it owns them or has attached them. Needs a whole image. Pure.</summary>
internal static class ReaderLookUps
{
    /// <summary>A group's tenant if that is not the topic's; otherwise null. A group that bypasses the gateways has no tenant.</summary>
    public static string? ReaderOf(this FederationImage image, string group, string topic) =>
        QualifiedName.Parse(group).Tenant is var tenant && !QualifiedName.IsOf(topic, tenant) && image.Tenants.Find(tenant) is not null
            ? tenant
            : null;

    /// <summary>The tenants that have attached a topic.</summary>
    public static IEnumerable<string> ReadersOf(this FederationImage image, FederatedTopic topic) =>
        image.GrantsOf(topic.ClusterName).Where(static grant => grant.Alias is not null).Select(static grant => grant.Reader);

    /// <summary>A tenant's own topics, and then the attached ones, each as <see cref="AsReadBy"/> returns it.</summary>
    public static IEnumerable<FederatedTopic> OwnAndSharedTopics(this FederationImage image, string tenant) =>
        image.TopicsOf(new TenantId(tenant)).Concat(
            from grant in image.GrantsTo(tenant)
            where grant.Alias is not null && image.Topics.ContainsKey(grant.ClusterName)
            select image.AsReadBy(image.Topics[grant.ClusterName], tenant));

    /// <summary>The topic that has a name for a tenant's clients, as <see cref="AsReadBy"/> returns it; null if there is none.</summary>
    public static FederatedTopic? TopicReadAs(this FederationImage image, string tenant, string name) =>
        image.Topics.TryGetValue(image.AttachedAs(tenant, name)?.ClusterName ?? QualifiedName.Of(tenant, name), out var topic)
            ? image.AsReadBy(topic, tenant)
            : null;

    /// <summary>The name that a tenant's clients use for a topic.</summary>
    public static string NameFor(this FederationImage image, string tenant, string clusterName) =>
        image.Attached(tenant, clusterName)?.Alias ?? QualifiedName.Parse(clusterName).Name;

    /// <summary>Whether a region has a topic for a tenant.</summary>
    public static bool IsReadIn(this FederationImage image, FederatedTopic topic, string tenant, RegionId region) =>
        topic.Tenant.Name == tenant
            ? topic.IsIn(region)
            : image.Attached(tenant, topic.ClusterName) is { } grant && image.Serves(grant, region);

    /// <summary>Whether a tenant reads a copy in a region that is not filled yet, or may have records that the home lacks.</summary>
    public static bool AwaitsCopy(this FederationImage image, FederatedTopic topic, string tenant, RegionId region) =>
        !image.IsReadableOn(topic, region, image.PlacementOf(region, tenant));

    /// <summary>The topic with the replicas on a tenant's clusters. A copy may be on another kind of cluster than its source.</summary>
    /// <param name="tenant">Null for the owner.</param>
    public static FederatedTopic AsReadBy(this FederationImage image, FederatedTopic topic, string? tenant)
    {
        if (tenant is null || tenant == topic.Tenant.Name)
        {
            return topic;
        }

        var read = topic;
        foreach (var region in topic.Replicas().Add(topic.Home))
        {
            if (image.PlacementOf(region, tenant) is var cluster && cluster != image.PlacementOf(region, topic.Tenant.Name))
            {
                var id = image.CopyOn(cluster, topic.ClusterName)?.IsOnKafka == true ? image.IdOn(topic, region, cluster) : null;
                var replica = id is { } kafkaId ? new KafkaReplica(region, kafkaId, image.AwaitsCopy(topic, tenant, region)) : null;
                var isRebuilt = read.IsRebuilt || replica is not null || !topic.HasEqualBytes(region);
                read = read.WithKafkaReplica(region, replica) with { IsRebuilt = isRebuilt };
            }
        }

        return read;
    }
}
