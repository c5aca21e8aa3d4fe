using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Mirroring;
using Federation.Core.Verification;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Judges the mirrors of one region: one finding for each link that is down, and one for each topic and kind of problem.</summary>
public static class MirrorChecks
{
    /// <summary>A mirror whose oldest missing record is older than this is lagging.</summary>
    public const long MaxLagMs = 5 * 60 * 1000;

    private const int MaxNamedTenants = 5;
    private static readonly TimeSpan MinLimitedTime = TimeSpan.FromSeconds(10);

    public static IEnumerable<Finding> Of(IReadOnlyList<PartitionMirrorStatus> mirrors, FederationImage image) =>
    [
        .. mirrors.Where(static mirror => mirror.Fault == MirrorFault.Link).GroupBy(static mirror => mirror.SourceRegion).Select(static link => LinkDown([.. link])),
        .. mirrors.Where(static mirror => mirror.Fault == MirrorFault.Process).GroupBy(static mirror => mirror.Error).Select(static same => FindingKind.LinkProcessSilent.About(
            FindingSubject.OwnRegion, $"{Count(same.Count(), "partition")} may not be mirrored: {same.Key}") with { Partitions = same.Count() }),
        .. mirrors.Where(static mirror => mirror.Fault is not (MirrorFault.Link or MirrorFault.Process) && (mirror.Error is not null || mirror.LagMs > MaxLagMs))
            .GroupBy(static mirror => (mirror.Topic, mirror.Fault))
            .Select(same => OfTopic([.. same], image) with { Partitions = same.Count() }),
    ];

    /// <summary>The finding for the partitions of a mirror in which a comparison has found other records than the home has.</summary>
    /// <param name="partition">The first of these partitions.</param>
    /// <param name="difference">How this partition differs.</param>
    public static Finding Differs(FederatedTopic topic, string region, int partitions, int partition, LogDifference difference) =>
        Differs(FederationImage.Empty, topic, region, partitions, partition, difference);

    /// <inheritdoc cref="Differs(FederatedTopic, string, int, int, LogDifference)"/>
    public static Finding Differs(FederationImage image, FederatedTopic topic, string region, int partitions, int partition, LogDifference difference) =>
        FindingKind.MirrorDiffers.About(
            FindingSubject.Topic(topic.ClusterName),
            $"mirror of {topic.ClusterName}-{partition} from {topic.Home}{Others(partitions)}: {difference.Describe(topic.Home.Name, region)}",
            difference.Kind is DifferenceKind.DamagedInHome
                ? $"Keep the mirror: it has the intact records. Make it the home with `fed topic move {Arguments(topic)} --to {region}`, then run `fed mirror verify {Arguments(topic)}`."
                : Rebuild(image, topic.ClusterName, region, topic)) with { Partitions = partitions };

    /// <summary>The finding for a link whose bandwidth limit has delayed records without a pause; null if that has not lasted long.</summary>
    /// <param name="tenants">Those whose records wait now.</param>
    public static Finding? Limited(RegionId source, RegionId destination, long limit, IReadOnlyList<string> tenants, TimeSpan duration) => duration < MinLimitedTime ? null
        : FindingKind.LinkLimited.About(
            FindingSubject.Region(destination.Name),
            $"the link from {source} to {destination} has been at its limit of {Bytes(limit)}/s for {Roughly(duration.TotalSeconds)}, so the mirrors of "
                + $"{string.Join(", ", tenants.Take(MaxNamedTenants))}{(tenants.Count > MaxNamedTenants ? $" and {Count(tenants.Count - MaxNamedTenants, "other tenant")}" : "")} lag",
            $"Wait if the lag in `fed mirror status` shrinks. Otherwise raise the limit with `fed mirror limit RATE --from {source} --to {destination}`, or lower the producers' quota.");

    private static Finding LinkDown(List<PartitionMirrorStatus> mirrors)
    {
        var (source, region) = (mirrors[0].SourceRegion, mirrors[0].Region);
        return FindingKind.LinkDown.About(
            FindingSubject.Region(source),
            $"no records arrive from {source} for {Count(mirrors.DistinctBy(static mirror => mirror.Topic).Count(), "topic")} with {Count(mirrors.Count, "partition")}: {mirrors[0].Error}",
            $"Start the link of {source}, or repair the network from {region} to it. The mirrors then catch up by themselves.") with { Partitions = mirrors.Count };
    }

    private static Finding OfTopic(List<PartitionMirrorStatus> mirrors, FederationImage image)
    {
        var topic = image.Topics.GetValueOrDefault(mirrors[0].Topic);
        var first = mirrors[0].Error is null ? mirrors.MaxBy(static mirror => mirror.LagMs)! : mirrors[0];
        var subject = FindingSubject.Topic(first.Topic);
        var evidence = $"mirror of {first.Topic}-{first.Partition} from {first.SourceRegion}{Others(mirrors.Count)}: "
            + (first.Error ?? $"{first.LagMs / 1000} s and {Count(first.LagRecords, "record")} behind");
        return first.Fault switch
        {
            MirrorFault.Diverged when topic?.IsOnKafka(new(first.Region)) == true => FindingKind.MirrorDiverged.About(
                subject, evidence, $"Wait a minute: `fed moves` then shows the mirror's own records as a fork. Otherwise repair it by hand. {Rebuild(image, first.Topic, first.Region, topic)}"),
            MirrorFault.Diverged => FindingKind.MirrorDiverged.About(
                subject, evidence, $"Wait a minute: the regions usually repair this by themselves. Otherwise repair it by hand. {Rebuild(image, first.Topic, first.Region, topic)}"),
            MirrorFault.NameTaken => FindingKind.MirrorNameTaken.About(
                subject,
                evidence,
                $"{(topic is null ? "" : $"{RepairRules.HowToAdopt(topic)} Otherwise: ")}{first.Region} may have the only copy of the records in its topic {first.Topic}. "
                    + $"First save them with a consumer there. {DeleteLocally(image, first.Topic, first.Region)}"),

            // Such a region can be among a topic's mirrors if it did not answer when the topic was created. With another mirror, nothing is at risk.
            MirrorFault.Unsupported when topic is { Mirrors.Length: > 1 } =>
                FindingKind.MirrorUnsupported.About(subject, evidence, $"Nothing, but do not count on {first.Region} for a failover.") with { Severity = Severity.Notice },
            MirrorFault.Unsupported => FindingKind.MirrorUnsupported.About(
                subject, evidence, $"Add a mirror in a region with Federation's brokers: `fed topic alter {Arguments(topic)} --mirror REGION`."),
            MirrorFault.Refused => FindingKind.MirrorRefused.About(subject, evidence),
            _ when first.Error is null => FindingKind.MirrorLagging.About(subject, evidence),
            _ when topic?.IsOnKafka(new(first.Region)) == true => FindingKind.MirrorPaused.About(
                subject,
                evidence,
                $"If `mirror-refused` names this topic too, follow that finding. Otherwise check that the brokers of {first.SourceRegion} "
                    + $"and the brokers of {first.Region} run and have the topic. The mirror then continues by itself."),
            _ => FindingKind.MirrorPaused.About(
                subject, evidence, $"Check that the brokers of {first.SourceRegion} and the brokers of {first.Region} run and have the topic. The mirror then continues by itself."),
        };
    }

    private static string Others(int partitions) => partitions == 1 ? "" : $" and {Count(partitions - 1, "other partition")}";

    private static string Rebuild(FederationImage image, string clusterName, string region, FederatedTopic? topic) =>
        $"Do not use `fed topic delete`: {region} may have the only copy of some records. `fed mirror verify {Arguments(topic)}` shows from which offsets on. "
        + (topic?.IsOnKafka(new(region)) != true ? ""
            : $"Keep the mirror if `fed mirror remove {Arguments(topic)} --region {region} --dry-run` says that Kafka cannot get it back. ")
        + $"First save these records with a consumer in {region}. {DeleteLocally(image, clusterName, region)}";

    // Kafka's tool takes a regular expression. With plain dots, it would also delete orders-eu for orders.eu.
    private static string DeleteLocally(FederationImage image, string clusterName, string region)
    {
        var cluster = image.PlacementOf(new(region), QualifiedName.Parse(clusterName).Tenant);
        return $"Then run `kafka-topics.sh --delete --topic '{ImportRules.NameOn(image, cluster, clusterName).Replace(".", "\\.", StringComparison.Ordinal)}'` against a broker of {cluster}. "
            + "The link then copies the topic from its home again.";
    }
}
