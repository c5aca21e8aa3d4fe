using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.LogCopies;

/// <summary>Other regions may read a region's replicas and forks, but not its local topics.</summary>
internal static class ReadableLogs
{
    /// <summary>The topic of which a region has a replica or a fork with this name on its cluster; null if there is none.</summary>
    public static FederatedTopic? OwnerOfLog(this FederationImage image, RegionId region, string name) =>
        image.Topics.GetValueOrDefault(name) is { } replica && replica.HasReplicaIn(region) ? replica : image.Topics.Values.FirstOrDefault(
            topic => topic.Forks.Any(fork => fork.Region == region && fork.ClusterNameOf(topic.Tenant) == name));
}
