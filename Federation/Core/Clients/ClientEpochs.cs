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
    public static TenantDirectory AfterRestore(FederationImage image) =>
        image.Tenants.Tenants.Values.Where(static account => account.Clients is not null).Aggregate(image.Tenants, (tenants, account) =>
        {
            var shift = account.Clients!.Shifts.Select(static one => one.Shift).DefaultIfEmpty().Max() + UnknownShift;
            var shifts = image.Regions.Keys.Select(region => new RegionShift(region, shift));
            return tenants.With(account with { Clients = account.Clients with { Change = null, Shifts = [.. shifts] } });
        });

    /// <summary>The shift with which a region shows higher epochs than the one from which its clients come can have shown.</summary>
    /// <param name="lowest">The lowest leader epoch of each topic in the new region, by its name there; null if they are not known.</param>
    public static RegionShift Needed(
        FederationImage image, string tenant, (string From, string To) way, IReadOnlyDictionary<string, int>? lowest)
    {
        // A lost region cannot be asked. But its epochs are within the range of the present home, or of one that takes over just now.
        // Those of Apache Kafka are lower, but after a loss the new region needs that room for FailoverEpochs.
        bool IsLow(FederatedTopic topic) => lowest is not null && topic.IsOnKafka(new(way.From));
        long Gap(FederatedTopic topic) => HomeEpochs.FirstLeaderEpochOf(IsLow(topic) ? 1 : topic.NextFencingEpoch + 1)
            - (long)Math.Max(0, lowest?.GetValueOrDefault(topic.ClusterName) ?? 0);
        long OfMoves(string region) => image.MovesOf(new(region), tenant)?.Arrival.EpochShift ?? 0;

        var shared = image.OwnAndSharedTopics(tenant).Where(topic => topic.IsIn(new(way.From)) && topic.IsIn(new(way.To)));
        var gap = shared.Select(Gap).DefaultIfEmpty().Max();
        return new(way.To, Math.Max(0, ClientRouting.Of(image, tenant).ShiftOf(way.From) + OfMoves(way.From) - OfMoves(way.To) + gap));
    }

    /// <summary>
    /// Where the records of an arriving consumer's last epoch end; null if the cluster can tell. It cannot if the topic is on Apache Kafka
    /// somewhere, because the same record then has another epoch in each region.
    /// </summary>
    /// <param name="epoch">The epoch that the cluster has found for the consumer's.</param>
    public static long? EndOfForeignEpoch(ClientRouting routing, FederatedTopic? topic, int partition, int epoch = -1)
    {
        if (!routing.IsRecent || topic is null || !HasForeignEpochs(topic))
        {
            return null;
        }

        if (!routing.IsAfterLoss || (topic.Move?.IsFailover != true && topic.LastMove?.IsFailover != true))
        {
            return long.MaxValue;
        }

        // Only the new home has written records with such an epoch, so the consumer has arrived before.
        if (topic.Move is not { IsFailover: true } && epoch >= HomeEpochs.FirstLeaderEpochOf(topic.LastFailover))
        {
            return null;
        }

        var start = topic.Move is { IsFailover: true } failover ? failover.FencedEnds : topic.HomeStart;
        return partition >= 0 && partition < start.Length ? start[partition] : null;
    }

    /// <summary>
    /// Whether a region's cluster knows the epochs of all its consumers, because no switch has brought any from a log with other epochs.
    /// The ledger must not answer for it then: a planned switch would hide the truncation of a failover just before it.
    /// </summary>
    public static bool AreAllOwn(ClientRouting routing, FederatedTopic? topic, RegionId region)
    {
        bool HasGotClients(RegionId one) => routing.Shifts.Any(shift => shift.Region == one.Name);
        bool TakesPart(RegionId one) =>
            HasGotClients(one) || routing.Routes.Principals().Any(principal => !routing.Routes.Serves(principal, one.Name));

        return !routing.IsAfterLoss && topic is { LastFailover: > 0 } && !topic.IsOnKafka(region)
            && (!HasGotClients(region) || !(topic.IsRebuilt || topic.KafkaReplicas.Any(replica => TakesPart(replica.Region))));
    }

    /// <summary>
    /// Whether a consumer keeps its position, however long ago it has arrived. Apache Kafka gives new records low epochs, which have long
    /// ended on our brokers. If only planned changes have ended them, nothing was truncated.
    /// </summary>
    /// <param name="epoch">The epoch that the region's cluster has found for the consumer's.</param>
    public static bool HasEndedAsPlanned(ClientRouting routing, FederatedTopic? topic, RegionId region, int epoch) =>
        !routing.Shifts.IsEmpty
        && topic is { FencingEpoch: > 1, LastFailover: 0, ReservedEpoch: 0, Forks.IsEmpty: true, Cuts.IsEmpty: true }
        && HasForeignEpochs(topic) && !topic.IsOnKafka(region) && epoch < HomeEpochs.FirstLeaderEpochOf(1);

    /// <summary>
    /// Whether a consumer has to wait if a region's log lacks its epoch. After a loss, nothing has waited for the mirrors. The consumer's
    /// position would be out of range, and it would skip records.
    /// </summary>
    public static bool MayLackEpoch(ClientRouting routing, FederatedTopic? topic, RegionId region) =>
        routing is { IsRecent: true, IsAfterLoss: true } && topic is not null && (topic.Home != region || topic.IsCutDue(region));

    /// <summary>
    /// Whether members get their group's offsets without epochs. On Apache Kafka, the epochs from before and after a failover are alike, so
    /// <see cref="EndOfForeignEpoch"/> would send the group back to the failover at each rebalance.
    /// </summary>
    public static bool HidesCommitted(FederationImage image, TenantId tenant, RegionId region) =>
        ClientRouting.Of(image, tenant.Name) is { IsRecent: true, IsAfterLoss: true }
        && image.OwnAndSharedTopics(tenant.Name).Any(topic => topic.IsOnKafka(region) || topic.IsOnKafka(topic.Home));

    /// <summary>Whether the same record may have another epoch in each region.</summary>
    public static bool HasForeignEpochs(FederatedTopic topic) =>
        topic.IsRebuilt || topic.KafkaReplicas.Any(replica => replica.Region != topic.Home);
}
