using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>
/// Keeps leader epochs from going down for clients that change regions. Each cluster counts its own elections, so the gateways of the new
/// region add a number, as they do after a tenant's move (<see cref="MovedEpochs"/>). Pure.
/// </summary>
internal static class ClientEpochs
{
    /// <summary>What the switches that a ledger's backup lacks may have added. It is enough for dozens.</summary>
    private const long UnknownShift = 1 << 24;

    /// <summary>The tenants of a ledger from a backup. A switch that it has caught has long ended.</summary>
    public static TenantDirectory AfterRestore(FederationImage image)
    {
        // The replacement of a copy or of a replica on Apache Kafka raises epochs without any rule.
        var readers = image.SharedCopies.Values.Where(static copy => copy.IsOnKafka).SelectMany(copy => image.GrantsOf(copy.Topic))
            .Select(static grant => grant.Reader).ToHashSet();
        IEnumerable<string> RegionsOf(string tenant, TenantAccount account) =>
            account.Clients is not null || readers.Contains(tenant) ? image.Regions.Keys
            : image.OwnAndSharedTopics(tenant).Where(static topic => topic.MayBeReplaced() && !topic.Replicas().IsEmpty)
                .SelectMany(topic => image.Topics[topic.ClusterName].KafkaReplicas, static (_, replica) => replica.Region.Name).Distinct();

        return image.Tenants.Tenants.Aggregate(image.Tenants, (tenants, tenant) =>
        {
            var routing = ClientRouting.Of(image, tenant.Key);
            var shift = routing.Shifts.Select(static one => one.Shift).DefaultIfEmpty().Max() + UnknownShift;
            var shifts = RegionsOf(tenant.Key, tenant.Value).Select(region => new RegionShift(region, shift)).ToImmutableArray();
            return shifts.IsEmpty ? tenants
                : tenants.With(tenant.Value with { Clients = routing with { Change = null, Shifts = shifts } });
        });
    }

    /// <summary>The shift with which a region shows higher epochs than the one from which its clients come can have shown.</summary>
    /// <param name="lowest">The lowest leader epoch of each topic in the new region, by its name there; null if they are not known.</param>
    public static RegionShift Needed(
        FederationImage image, string tenant, (string From, string To) way, IReadOnlyDictionary<string, int>? lowest)
    {
        // A lost region cannot be asked. But its epochs are within the range of the present home, or of one that takes over just now.
        // Those of Apache Kafka are lower, but the new region needs that room for FailoverEpochs.
        long Gap(FederatedTopic topic) => HomeEpochs.FirstLeaderEpochOf(topic.NextFencingEpoch + 1)
            - (long)Math.Max(0, lowest?.GetValueOrDefault(topic.ClusterName) ?? 0);
        long OfMoves(string region) => image.MovesOf(new(region), tenant)?.Arrival.EpochShift ?? 0;

        var shared = image.OwnAndSharedTopics(tenant).Where(topic => topic.IsIn(new(way.From)) && topic.IsIn(new(way.To)));
        var gap = shared.Select(Gap).DefaultIfEmpty().Max();
        return new(way.To, Math.Max(0, ClientRouting.Of(image, tenant).ShiftOf(way.From) + OfMoves(way.From) - OfMoves(way.To) + gap));
    }

    /// <summary>
    /// Whether members get their group's offsets without epochs. On Apache Kafka, the epochs from before and after a failover are alike, so
    /// <see cref="EpochEnds"/> would send the group back to the failover at each rebalance. Copies within a region keep Kafka's epochs.
    /// </summary>
    public static bool HidesCommitted(FederationImage image, TenantId tenant, RegionId region) =>
        ClientRouting.Of(image, tenant.Name) is { IsRecent: true, IsAfterLoss: true }
        && image.OwnAndSharedTopics(tenant.Name).Any(topic => topic.IsOnKafka(region) || topic.IsOnKafka(topic.Home)
            || image.Topics[topic.ClusterName].IsOnKafka(region)
            || (image.MovesOf(region, topic.Tenant.Name) is not null && image.IsRebuiltIn(topic, region)));

    /// <summary>Whether a region may still have records that a failover has lost, and another one cannot tell that from epochs.</summary>
    public static bool HidesTruncation(FederatedTopic? topic, RegionId from, RegionId to) => topic is not null && topic.IsCutDue(from)
        && HasForeignEpochs(topic) && (topic.IsRebuilt || topic.IsOnKafka(from) || topic.IsOnKafka(to));

    /// <summary>Whether the same record may have another epoch in each region.</summary>
    public static bool HasForeignEpochs(FederatedTopic topic) =>
        topic.IsRebuilt || topic.KafkaReplicas.Any(replica => replica.Region != topic.Home);
}
