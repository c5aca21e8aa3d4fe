using Federation.Core.Tenancy.Policies;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>A region that has one of a tenant's topics needs its schemas too: its records may outlast all other regions. Pure.</summary>
internal static class SchemaCoverage
{
    public static FederatedTopic? LogOf(FederationImage image, TenantId tenant) =>
        image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, FederatedTopic.SchemaLogName));

    /// <summary>Whether a region has records that may need the tenant's schemas.</summary>
    public static bool HasRecords(FederationImage image, TenantId tenant, RegionId region) =>
        image.TopicsOf(tenant).Any(topic => !topic.IsSchemaLog && topic.IsIn(region));

    /// <summary>
    /// Whether a region lacks a schema log, and may store it. A removed mirror has to be deleted first: until then, an image may show only
    /// a part of the tenant's removal from the region.
    /// </summary>
    public static bool MayGet(FederationImage image, FederatedTopic log, RegionId region) => !log.IsIn(region)
        && log.FormerMirrorIn(region)?.HasReplica() != true && DataRegions.Allow(image.Tenants.Find(log.Tenant.Name), region.Name);

    /// <summary>The schema logs that a region has to mirror, and does not.</summary>
    public static IEnumerable<FederatedTopic> Lacking(FederationImage image, RegionId region) =>
        image.Topics.Values.Where(log => log.IsSchemaLog && MayGet(image, log, region) && HasRecords(image, log.Tenant, region));

    /// <summary>Whether a change of a topic can have added a log to <see cref="Lacking"/>.</summary>
    public static bool Concerns(FederationImage image, TopicChange change, RegionId region) => change.After is { } topic
        && (topic.IsSchemaLog || (topic.IsIn(region) && change.Before?.IsIn(region) != true))
        && LogOf(image, topic.Tenant) is { } log && MayGet(image, log, region);
}
