using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Groups;

/// <summary>Decides which committed offsets a region sends to other regions, and when these import them. Pure.</summary>
public static class CommitRules
{
    /// <summary>How long after a change of a bundle its commit log may still miss a transaction. It allows for different clocks.</summary>
    private const long BundleStartMs = 5_000;

    /// <summary>
    /// Leaves out the commits of deleted groups, and for deleted topics whose names are in use again. A commit without a topic id gets that of the present topic. Also
    /// leaves out those that a bundle's commit log has: a new home must get them only together with their transactions.
    /// </summary>
    public static IEnumerable<GroupCommit> ForPresentTopics(IEnumerable<GroupCommit> commits, FederationImage image)
    {
        foreach (var commit in commits)
        {
            var topic = TopicOf(commit, image);
            var isLogged = topic is not null && image.CutBundleOf(topic) is { } bundle && IsInCommitLog(commit, bundle, image);
            var isOnKafka = topic?.KafkaReplicas.Any(replica => replica.TopicId == commit.TopicId) == true;
            if (!isLogged && !IsOfDeletedGroup(commit, image) && (commit.MayBeFor(topic?.HomeId) || isOnKafka))
            {
                // With another cluster's leader epoch, a consumer would believe that the log was truncated.
                var hasOwnEpochs = topic?.HasForeignEpochs() == true;
                yield return commit with
                {
                    TopicId = topic?.HomeId ?? commit.TopicId,
                    LeaderEpoch = hasOwnEpochs ? -1 : commit.LeaderEpoch,
                    LastFailover = topic?.LastFailover ?? 0,
                };
            }
        }
    }

    /// <summary>The topic of a commit, with the replicas on the clusters of its group; null if the ledger lacks it.</summary>
    internal static FederatedTopic? TopicOf(GroupCommit commit, FederationImage image) =>
        image.Topics.TryGetValue(commit.Topic, out var topic) ? image.AsReadBy(topic, image.ReaderOf(commit.Group, commit.Topic)) : null;

    /// <summary>What a region sends of its commits. Until a reader's copy is truncated, they count as older than the failover.</summary>
    internal static IEnumerable<GroupCommit> SentBy(RegionId region, IEnumerable<GroupCommit> commits, FederationImage image) =>
        ForPresentTopics(commits, image).Select(commit => commit with
        {
            LastFailover = AwaitsCopy(commit, image, region) ? 0 : commit.LastFailover,
            FencingEpoch = FencingEpochOf(commit, image, region),
        });

    /// <summary>
    /// Whether a region can import a commit now. After a failover, it may have records that the new home lacks, at offsets where the new home has others. Commits wait until it
    /// has removed them. Otherwise, if it became the home, a group that has read the new home's records would skip the records there.
    /// They also wait until it has learned of the failover: the removal would lower a newer commit, and other regions would take that over.
    /// </summary>
    public static bool CanImport(GroupCommit commit, FederationImage image, RegionId region) =>
        !IsOfDeletedGroup(commit, image) && (image.Topics.GetValueOrDefault(commit.Topic) is not { } topic
            || (!topic.IsCutDue(region) && commit.MayBeFor(topic.HomeId) && KnowsFailover(topic, commit)
                && !AwaitsCopy(commit, image, region)));

    /// <summary>
    /// The highest offset that a commit may have. One from before the last failover may be beyond the records that the new home has kept,
    /// also if the home has failed over to itself. The group has not read the records that have these offsets now.
    /// </summary>
    internal static long HighestOffset(GroupCommit commit, FederationImage image)
    {
        if (image.Topics.GetValueOrDefault(commit.Topic) is not { } topic || !commit.MayBeFor(topic.HomeId))
        {
            return long.MaxValue;
        }

        // Commits on Apache Kafka have no epoch, and a reader's copy is truncated only after the ledger has dropped the region's cut.
        var isOfEarlierCopy = commit.LastFailover < topic.LastFailover && image.ReaderOf(commit.Group, commit.Topic) is not null;
        var isEarlier = commit.FencingEpoch > 0 ? commit.FencingEpoch < topic.LastFailover : isOfEarlierCopy;
        if (!isEarlier)
        {
            return long.MaxValue;
        }

        var start = topic.Move is { IsFailover: true } failover ? failover.FencedEnds : topic.HomeStart;
        return start.IsEmpty ? long.MaxValue : start.ElementAtOrDefault(commit.Partition);
    }

    /// <summary>
    /// The highest stored offset that a commit may replace on Apache Kafka, which stores no fencing epochs. The former homes of a bundle
    /// keep outdated offsets, and send them when the home's tenant moves to Kafka. They must not win because a clock was ahead.
    /// </summary>
    internal static long HighestReplaced(GroupCommit commit, FederationImage image, RegionId region)
    {
        // During a move from another region, the last commits are still arriving from there.
        var isOfFormerHome = image.Topics.GetValueOrDefault(commit.Topic) is { } topic && topic.Home == region
            && (topic.Move?.From ?? region) == region && commit.FencingEpoch > 0 && commit.FencingEpoch < topic.FencingEpoch
            && image.BundleOf(topic)?.HasIdOnCluster(commit.Group) == true;
        return Math.Min(HighestOffset(commit, image), isOfFormerHome ? commit.Offset : long.MaxValue);
    }

    /// <summary>Whether a commit was made before an operator deleted its group. It may still be on its way between regions then.</summary>
    public static bool IsOfDeletedGroup(GroupCommit commit, FederationImage image) =>
        commit.CommittedMs > 0 && commit.CommittedMs <= Consumers.GroupRules.EntryOf(image, commit.Group).DeletedMs;

    /// <summary>
    /// Apache Kafka stores no fencing epochs. But a bundle's group commits in its home, so the home's own commits get the present epoch.
    /// Otherwise mirrors would keep a former home's last commit if its clock was ahead.
    /// </summary>
    private static long FencingEpochOf(GroupCommit commit, FederationImage image, RegionId region) =>
        commit is { FencingEpoch: 0, IsImported: false } && image.Topics.GetValueOrDefault(commit.Topic) is { IsPromoting: false } topic
        && topic.Home == region && topic.IsOnKafka(region) && image.BundleOf(topic)?.HasIdOnCluster(commit.Group) == true
            ? topic.FencingEpoch : commit.FencingEpoch;

    private static bool AwaitsCopy(GroupCommit commit, FederationImage image, RegionId region) =>
        image.ReaderOf(commit.Group, commit.Topic) is { } reader && image.Topics.TryGetValue(commit.Topic, out var topic)
        && image.AwaitsCopy(topic, reader, region);

    /// <summary>A restored ledger never learns of the failovers that its backup lacks.</summary>
    private static bool KnowsFailover(FederatedTopic topic, GroupCommit commit) =>
        commit.LastFailover <= Math.Max(topic.FencingEpoch, topic.ReservedEpoch);

    private static bool IsInCommitLog(GroupCommit commit, FederatedBundle bundle, FederationImage image)
    {
        if (commit.FencingEpoch > 0)
        {
            return commit.CommitLogId == image.LogOf(bundle).HomeId;
        }

        // Commits that earlier releases stored have neither the fencing epoch nor the commit log.
        return commit.IsTransactional && bundle.HasIdOnCluster(commit.Group) && commit.CommittedMs > bundle.ChangedMs + BundleStartMs;
    }
}
