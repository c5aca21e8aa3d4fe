using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Judges the topics in the control ledger: their homes, moves and forks.</summary>
public static class TopicChecks
{
    /// <summary>A move usually takes less than a second, and producers wait meanwhile.</summary>
    public const long MaxMoveMs = 60_000;

    /// <summary>What the ledger alone shows.</summary>
    /// <param name="nowMs">Milliseconds since the Unix epoch.</param>
    public static IEnumerable<Finding> Of(FederationImage image, long nowMs) =>
    [
        .. image.Topics.Values.Where(topic => topic.Move is { } move && nowMs - move.StartedMs > MaxMoveMs)
            .Select(topic => MoveStuck(image, topic, image.BundleOf(topic), topic.Move!, nowMs)),
        .. image.Topics.Values.SelectMany(topic => topic.Forks.Where(static fork => fork.State == ForkState.Kept && fork.Waiting().Count > 0)
            .Select(fork => ForkWaiting(topic, image.BundleOf(topic), image.CutBundleOf(topic) is not null, fork))),
        .. image.Topics.Values.SelectMany(static topic => topic.Cuts.Select(cut => topic.ForkInPlace(cut.Region)).OfType<TopicFork>().Select(fork => NotFollowing(topic, fork))),
        .. image.Topics.Values.SelectMany(topic => LossRules.Open(topic).DistinctBy(static report => report.Home!.Region).Select(report => LossOpen(image, topic, report))),
        .. image.Tenants.Tenants.Values.SelectMany(static account => account.LocalLosses.Select(loss => LossOpen(account.Id, loss))),
        .. AutomaticFailovers(image),
    ];

    /// <summary>What it means for the topics that a region does not answer.</summary>
    public static IEnumerable<Finding> OfUnreachable(RegionId region, string evidence, FederationImage image)
    {
        var all = image.Topics.Values.Where(topic => topic.Home == region && !topic.IsLeased).ToList();
        var homes = all.FindAll(static topic => !topic.IsSchemaLog);
        var remedy = $"Start {region} or repair its network: {(homes.Count == 0 ? "it then catches up by itself." : OfHomes(region, homes))}"
            + string.Concat(all.Select(HowToUseRemovedMirror).Where(static step => step.Length > 0).Take(FindingSummary.MaxPerCode));
        yield return FindingKind.RegionUnreachable.About(FindingSubject.OwnRegion, evidence, remedy).In(region);

        // Operators do not create these topics, so they would not know what a failover of them is for.
        if (all.Count(static topic => topic.IsSchemaLog && !topic.Replicas().IsEmpty) is > 0 and var schemas)
        {
            yield return FindingKind.SchemaHomeUnreachable.About(
                FindingSubject.Region(region.Name),
                $"{Count(schemas, "tenant")} cannot register schemas, because {region} is the home of these schemas",
                $"If {region} will not return soon, `fed failover --region {region} --accept-loss` gives the schemas another home.");
        }
    }

    /// <summary>The topics that a region cannot create as their home, or cannot remove.</summary>
    /// <param name="unready">The problem by the topic's name on the clusters; null while there is none.</param>
    public static IEnumerable<Finding> OfUnready(IReadOnlyDictionary<string, string?> unready, FederationImage image) =>
        unready.Where(static topic => topic.Value is not null).Select(topic =>
            (image.Topics.ContainsKey(topic.Key) ? FindingKind.TopicUnavailable : FindingKind.TopicRemovalStuck).About(FindingSubject.Topic(topic.Key), $"topic {topic.Key}: {topic.Value}"));

    private static string OfHomes(RegionId region, List<FederatedTopic> homes)
    {
        var mirrored = homes.Count(static topic => !topic.Replicas().IsEmpty);
        var saved = mirrored == homes.Count ? (mirrored == 1 ? "the topic" : "the topics")
            : mirrored == 1 ? "the topic that has a mirror" : $"the {mirrored} topics that have a mirror";
        return $"{Count(homes.Count, "topic")} {(homes.Count == 1 ? "has its" : "have their")} home there, and other regions cannot write to {(homes.Count == 1 ? "it" : "them")}. "
            + (mirrored == 0 ? "No other region has a mirror."
                : $"If the region is lost, `fed failover --region {region} --accept-loss` gives another home to {saved}.");
    }

    private static Finding MoveStuck(FederationImage image, FederatedTopic topic, FederatedBundle? bundle, TopicMove move, long nowMs) => FindingKind.MoveStuck.About(
        FindingSubject.Topic(topic.ClusterName),
        $"the move of {topic.ClusterName} from {move.From} to {move.To} began {(nowMs - move.StartedMs) / 1000} s ago, and producers wait for its end",
        HowToEnd(image, topic, bundle, move));

    private static string HowToEnd(FederationImage image, FederatedTopic topic, FederatedBundle? bundle, TopicMove move)
    {
        if (move.IsRestore && topic.IsStartUnknown && !topic.Replicas().IsEmpty)
        {
            return $"Start {string.Join(" and ", topic.Replicas().Prepend(move.To))} with all their brokers: "
                + $"{move.To} has lost records, and first copies back those that the others have. "
                + "If they all run, wait, or raise the link's limit if `fed mirror limit` shows one.";
        }

        if (move.Phase == MovePhase.Promoting)
        {
            return $"Start {ClusterFindings.PlaceOf(image, move.To, topic.Tenant)} with all its brokers. "
                + $"If it is lost, `fed failover plan --region {move.To}` shows what a failover would do.";
        }

        var command = bundle is null ? $"topic move {Arguments(topic)}" : $"bundle move {bundle.Arguments}";
        return $"See in `fed moves` what the move waits for. After `fed {command} --cancel`, {move.From} accepts writes again.";
    }

    private static Finding ForkWaiting(
        FederatedTopic topic, FederatedBundle? bundle, bool hasCut, TopicFork fork) => FindingKind.ForkWaiting.About(
        FindingSubject.Topic(topic.ClusterName),
        $"{topic.ClusterName} lacks up to {Records(fork.Waiting())} that the fork {fork.Topic} in {fork.Region} has",
        topic.IsSchemaLog ? ForkRules.HowToRestoreSchemas(topic, fork)
            : bundle is not null ? $"If the application of bundle {bundle.Name} has computed these records from other topics of the bundle, it computes them again: "
                + $"delete the fork with `fed moves discard {Arguments(topic, ForkRules.KeyOf(topic, fork))}`. Only if they are its input: {HowToRestore(topic, fork)}"
                + (fork.IsBeyondCut ? " The fork's transactions may be incomplete, so they are not appended: read them in the fork." : "")
                + (hasCut ? " If the new home had not caught up since it was added or lost its disk" : " With Apache Kafka")
                + ", the bundle's groups may have skipped that input: check this before you delete the fork."
            : "If an application computes these records from other topics, as Kafka Streams does, it has computed them again, and old "
                + "results would follow new ones: delete the fork with "
                + $"`fed moves discard {Arguments(topic, ForkRules.KeyOf(topic, fork))}`. "
                + $"Otherwise: {HowToRestore(topic, fork)}"
                + (WriteGuards.GuardRules.WhyNotAppended(topic) is { } why ? $" But {why}." : ""))
        with { Partitions = fork.Waiting().Count };

    private static Finding NotFollowing(FederatedTopic topic, TopicFork fork) => FindingKind.MirrorDiverged.About(
        FindingSubject.Topic(topic.ClusterName),
        $"the mirror of {topic.ClusterName} in {fork.Region} gets no new records: it has {Records(fork.Ranges)} that {topic.Home} {(fork.Waiting().Count > 0 ? "lacks" : "has at other offsets")}, "
            + "and Apache Kafka cannot remove them",
        $"{(fork.Waiting().Count > 0 ? "First save them, as the finding fork-waiting says. Then " : "")}`fed moves discard {Arguments(topic, ForkRules.KeyOf(topic, fork))}` "
            + $"deletes the topic in {fork.Region}, which copies it again from {topic.Home}.");

    private static string HowToRestore(FederatedTopic topic, TopicFork fork) => topic.IsCompacted() && !ForkRules.KnowsNewerKeys(topic)
        ? ForkRules.HowToRestoreKeys(topic, fork)
        : $"Append {(topic.IsCompacted() ? "the keys that were not written since" : "them")} to the topic with "
            + $"`fed moves reconcile {Arguments(topic, ForkRules.KeyOf(topic, fork))}`.";

    private static string Records(IReadOnlyList<OffsetRange> ranges) => Count(ranges.Sum(static range => range.To - range.From), "record");

    private static Finding LossOpen(FederationImage image, FederatedTopic topic, LossReport report)
    {
        var (region, hasReturned) = (report.Home!.Region, report.Evidence == LossEvidence.Return);
        var close = $"`fed moves close {Arguments(topic)} --region {region}`";
        if (report.Rollback is { } rollback)
        {
            var finding = LossOpen(topic.ClusterName, region, rollback, close);
            if (topic.Mirrors.IsEmpty)
            {
                return finding;
            }

            finding = finding with
            {
                Remedy = "Records that a mirror had are not lost. `fed moves` shows the first offsets of the missing ones. "
                    + $"Have their producers send only those again, and then close the report with {close}.",
            };
            return topic.Home != region || !topic.HasDoubtfulStart() ? finding : finding with
            {
                Remedy = $"{finding.Remedy} But if the old disks had a shorter retention, first move the home with "
                    + $"`fed topic move {Arguments(topic)} --to {topic.Mirrors[0]}`: until the report is closed, the mirrors keep the "
                    + "records that it has deleted.",
            };
        }

        // A region may have returned with another cluster than the one that had the records.
        var place = hasReturned ? region.Name : ClusterFindings.PlaceOf(image, region, topic.Tenant);
        return FindingKind.LossOpen.About(
            FindingSubject.Topic(topic.ClusterName),
            report.Fork is { HasLostRecords: true } fork ? $"{topic.ClusterName} lacks {Records(fork.Missing)} that the fork {fork.Topic} in {region} has lost"
                : $"{topic.ClusterName} may lack records that {region} has acknowledged, because {place} {(hasReturned ? "has lost data" : "has not returned since a failover")}",
            hasReturned ? (report.Fork is { HasLostRecords: true } ? $"If the disks that had the fork still exist, start {region} with them. Otherwise: " : "")
                    + $"`fed moves` shows from which offsets on. Have their producers send them again, and then close the report with {close}."
                : $"Start all brokers of {region} with their disks. If they are lost, accept that with {close}.");
    }

    private static Finding LossOpen(TenantId tenant, LocalLoss loss)
    {
        var name = QualifiedName.Of(tenant, loss.Topic);
        return LossOpen(name, loss.Region, loss.Rollback, $"`fed moves close {ArgumentsOf(name, "TOPIC")} --region {loss.Region}`");
    }

    private static Finding LossOpen(string topic, RegionId region, Rollback rollback, string close) => FindingKind.LossOpen.About(
        FindingSubject.Topic(topic),
        $"{topic} may lack records that {region} has acknowledged, because {region} has lost data: {rollback.Describe()}",
        "Have the producers send all records from the time of the disks until the outage again; the topic may have the first of them. "
            + $"If the topic is newer than the disks, create it again. Then close the report with {close}.");

    /// <summary>Automatic failovers from regions that have not returned yet.</summary>
    private static IEnumerable<Finding> AutomaticFailovers(FederationImage image) => image.Topics.Values
        .Where(static topic => topic.LastMove is { Cause: not null } last && topic.Cuts.Any(cut => cut.Region == last.From))
        .GroupBy(topic => (topic.LastMove!.From, topic.LastMove.Cause, Place: ClusterFindings.PlaceOf(image, topic.LastMove.From, topic.Tenant)))
        .Select(static moved => FindingKind.AutomaticFailover.About(
            FindingSubject.Region(moved.Key.From.Name),
            $"{Count(moved.Count(), "topic")} got another home automatically, because {moved.Key.Cause}",
            $"Start all brokers of {moved.Key.Place} with their disks. Until then, `fed moves` shows which records may be missing."));
}
