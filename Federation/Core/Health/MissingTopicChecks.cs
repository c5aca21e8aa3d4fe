using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>
/// Finds topics that a region believes to have and its cluster lacks, because they were deleted there or a disk was replaced. While no records arrive, neither the link nor
/// the reconciler notices that.
/// </summary>
public static class MissingTopicChecks
{
    /// <param name="before">The ledger before the cluster was asked. Topics that have changed since then are not judged.</param>
    /// <param name="mirrors">The region's mirrors before the cluster was asked.</param>
    /// <param name="present">The names of the cluster's topics.</param>
    public static IEnumerable<Finding> Of(
        RegionId region, FederationImage before, IReadOnlyList<PartitionMirrorStatus> mirrors, IReadOnlySet<string> present, FederationImage after)
    {
        var open = mirrors.Where(static mirror => mirror is { CopyLogEnd: >= 0, Error: null }).Select(static mirror => mirror.Topic).ToHashSet();
        foreach (var (name, topic) in before.Topics.Where(topic => !present.Contains(topic.Key) && ReferenceEquals(topic.Value, after.Topics.GetValueOrDefault(topic.Key))))
        {
            if (topic.Home == region && topic.HomeId is not null)
            {
                yield return FindingKind.TopicMissing.About(
                    FindingSubject.Topic(name),
                    $"{region} is the home of {name}, and its cluster lacks the topic",
                    (topic.ReservedEpoch > 0 ? $"{RepairRules.HowToAdopt(topic)} Otherwise: " : "") + (topic.Mirrors.IsEmpty
                        ? $"No other region has a mirror. Start the brokers of {region} with the disks that had the topic, or restore them from a backup."
                        : $"Do not delete the topic: its mirrors have the only copy. If {region} does not copy it back within a minute, `fed failover plan --region {region}` shows what a failover would do."));
            }
            else if (topic.Mirrors.Contains(region) && open.Contains(name))
            {
                yield return FindingKind.MirrorMissing.About(FindingSubject.Topic(name), $"the mirror of {name} was deleted on the cluster of {region}");
            }
        }
    }
}
