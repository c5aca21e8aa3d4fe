using Federation.Core.Clusters;
using Federation.Core.TenantMoves;

namespace Federation.Core.Homes;

/// <summary>
/// The last change of a topic's settings on its home's cluster. A cluster that reports an earlier one has come back with an old disk, and
/// its retention could delete records in all regions (rules N7 and N8). Only versions that differ in their number alone can be compared.
/// </summary>
/// <param name="TenantMove">The tenant's last move in the region. If the tenant returns to a cluster, its topics are new there.</param>
/// <param name="Number">On our brokers the time of the change, or 0 for none. On Apache Kafka the end of the metadata log after it.</param>
public sealed record SettingsVersion(long FencingEpoch, string Cluster, long TenantMove, long Number)
{
    /// <summary>The version that the home's replica has; null if its cluster does not tell.</summary>
    internal static SettingsVersion? Of(FederationImage image, FederatedTopic topic, ReplicaState? own)
    {
        if (own?.SettingsNumber is not { } number)
        {
            return null;
        }

        var moves = image.MovesOf(topic.Home, topic.Tenant.Name);
        return new(own.FencingEpoch, image.PlacementOf(topic.Home, topic.Tenant.Name), (moves?.Move ?? moves?.Last)?.Number ?? 0, number);
    }

    /// <summary>Whether the cluster has lost a change that it had.</summary>
    internal bool IsBefore(SettingsVersion? known) => Number < known?.Number && this with { Number = known.Number } == known;
}
