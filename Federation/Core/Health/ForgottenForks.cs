using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>Finds the forks that a cluster has, and that a ledger from a backup lacks. They may have the only copy of records.</summary>
internal static class ForgottenForks
{
    /// <param name="before">The ledger before the cluster was asked. Topics that have changed since then are not judged.</param>
    /// <param name="present">The names of the cluster's topics.</param>
    public static IEnumerable<Finding> Of(RegionId region, FederationImage before, IEnumerable<string> present, FederationImage after) =>
        from name in present.Where(TopicFork.IsNameOfFork)
        from topic in before.TopicsOf(new(QualifiedName.Parse(name).Tenant))

        // A region tells the ledger of a new fork only after it has copied the records.
        where topic is { ReservedEpoch: > 0, IsCommitLog: false } && !topic.IsCutDue(region)
            && name.EndsWith(TopicFork.EndOfName(topic, region), StringComparison.Ordinal)
            && ReferenceEquals(topic, after.Topics.GetValueOrDefault(topic.ClusterName))
            && !topic.Forks.Append(topic.FormerMirrorIn(region)?.Fork).Any(fork => fork?.ClusterNameOf(topic.Tenant) == name)
        select FindingKind.ForkForgotten.About(
            FindingSubject.Topic(name),
            $"{region} has a fork of {topic.ClusterName} that the restored control ledger does not know: {name}");
}
