using System.Collections.Immutable;
using Federation.Core.Clients;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Core.Terms;

/// <summary>
/// Keeps the epochs of leaders from going down for clients that change clusters, which would ignore such leaders. Each cluster counts its
/// own elections, so the gateways of the new region add a number, as they do after a tenant's move. It says nothing about records. Pure.
/// </summary>
internal static class EpochShifts
{
    /// <summary>What the switches that a ledger's backup lacks may have added. It is enough for dozens.</summary>
    private const long UnknownShift = 1 << 24;

    /// <summary>The tenants of a ledger from a backup or an old disk.</summary>
    /// <param name="isRunning">It has only learned of that later. Otherwise a switch that it has caught has long ended.</param>
    public static TenantDirectory AfterRestore(FederationImage image, bool isRunning = false)
    {
        // The epochs of such topics come from the ledger, which may have forgotten fencing epochs.
        IEnumerable<string> RegionsOf(string tenant, TenantAccount account) => account.Clients is not null
            || image.OwnAndSharedTopics(tenant).Any(static topic => topic.IsRebuilt || !topic.KafkaReplicas.IsEmpty)
                ? image.Regions.Keys : [];

        return image.Tenants.Tenants.Aggregate(image.Tenants, (tenants, tenant) =>
        {
            var routing = ClientRouting.Of(image, tenant.Key);
            var shift = routing.Shifts.Select(static one => one.Shift).DefaultIfEmpty().Max() + UnknownShift;
            var shifts = RegionsOf(tenant.Key, tenant.Value).Select(region => new RegionShift(region, shift)).ToImmutableArray();
            var raised = routing with { Change = isRunning ? routing.Change : null, Shifts = shifts };
            return shifts.IsEmpty ? tenants : tenants.With(tenant.Value with { Clients = raised });
        });
    }

    /// <summary>The shift with which a region shows higher epochs than the one from which its clients come can have shown.</summary>
    /// <param name="lowest">The lowest leader epoch of each topic in the new region, by its name there; null if they are not known.</param>
    public static RegionShift Needed(
        FederationImage image, string tenant, (string From, string To) way, IReadOnlyDictionary<string, int>? lowest)
    {
        // A lost region cannot be asked. But its epochs are within the range of the present home, or of one that takes over just now.
        long Gap(FederatedTopic topic) => HomeEpochs.FirstLeaderEpochOf(topic.NextFencingEpoch + 1)
            - (long)Math.Max(0, lowest?.GetValueOrDefault(topic.ClusterName) ?? 0);
        long OfMoves(string region) => image.MovesOf(new(region), tenant)?.Arrival.EpochShift ?? 0;

        var shared = image.OwnAndSharedTopics(tenant).Where(topic => topic.IsIn(new(way.From)) && topic.IsIn(new(way.To)));
        var gap = shared.Select(Gap).DefaultIfEmpty().Max();
        return new(way.To, Math.Max(0, ClientRouting.Of(image, tenant).ShiftOf(way.From) + OfMoves(way.From) - OfMoves(way.To) + gap));
    }
}
