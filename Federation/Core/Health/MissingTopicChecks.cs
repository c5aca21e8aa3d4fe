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
                    RepairRules.AdoptionFirst(topic) + HowToRestore(topic) + (topic.Replicas().IsEmpty
                        ? $"No other region has a mirror. Start the brokers of {region} with the disks that had the topic, or restore them from a backup. "
                            + "If one of them does not start, it may have the only copy: its log says how to bring the topic back."
                        : $"Do not delete the topic: its mirrors have the only copy. {HowToFailOver(topic)}"
                            + Phrases.HowToUseRemovedMirror(topic) + HowToBeginAgain(topic)));
            }
            else if (topic.Mirrors.Contains(region) && open.Contains(name))
            {
                yield return FindingKind.MirrorMissing.About(FindingSubject.Topic(name), $"the mirror of {name} was deleted on the cluster of {region}");
            }
        }
    }

    /// <summary>Why the home's cluster does not have the ledger's topic, and what to do about it; null if it has it, or if the topic was not created yet.</summary>
    /// <param name="present">The id of the topic with its name on that cluster; null if there is none.</param>
    public static string? WhyNotInHome(FederatedTopic topic, Guid? present) =>
        topic.IdIn(topic.Home) is not { } made || made == present ? null
        : present is null ? $"{topic.Home} had the topic and lost it, with its records: it was deleted at the cluster, or the disk is empty. {HowToRestore(topic)}{WayOut(topic)}"
        : topic.Bug == PlantedBug.TakenNameNotReported ? null

        // Mirrors have the records of the lost topic. They could never match another topic of the same name.
        : $"{topic.Home} has another topic with this name than the control ledger: id {present}, not {made}. It may be in use. {RepairRules.HowToAdopt(topic)}"
            + (topic.Replicas().IsEmpty ? "" : $" If it is refused because a mirror has the ledger's topic, "
                + $"save the other one's records with a consumer at the brokers of {topic.Home}, "
                + $"and then delete it on that cluster alone. {CopiesBack(topic)}");

    /// <summary>Why a new topic does not take the one that its home's cluster has under its name.</summary>
    internal static string WhyNotTaken(FederatedTopic topic, string what) =>
        $"{topic.Home} has {what} with this name: an old disk may have brought it back. "
            + $"Save its records with a consumer in {topic.Home}, and delete it on that cluster alone. {RepairRules.HowToAdopt(topic)}";

    /// <summary>Tells operators what to do about a home that lost its topic. While mirrors, also removed ones, may have the only copy of its records, this must not be a deletion.</summary>
    private static string WayOut(FederatedTopic topic) =>
        !topic.Replicas().IsEmpty
            ? $"{CopiesBack(topic)}. If its cluster is Apache Kafka, `fed failover --region {topic.Home} --accept-loss` makes a mirror the home."
                + Phrases.HowToUseRemovedMirror(topic) + HowToBeginAgain(topic)
        : topic.IsCommitLog ? "It is the commit log of a bundle: if no disk of a broker has it, delete the bundle with `fed bundle delete`, and create it again"
        : !topic.IsSchemaLog ? $"If no disk of a broker has it, `fed topic delete {Phrases.Arguments(topic)}` deletes it in all regions"
        : "It is the log of the schema registry: the data of the region's broker have to come back from a backup";

    private static string HowToFailOver(FederatedTopic topic) => topic.IsOnKafka(topic.Home)
        ? $"Apache Kafka cannot copy it back. `fed failover --region {topic.Home} --accept-loss` makes a mirror the home, also for the "
            + $"region's other topics. `fed failover plan --region {topic.Home}` shows what that would do."
        : $"If {topic.Home} does not copy it back within a minute, `fed failover plan --region {topic.Home}` shows what a failover "
            + "would do.";

    private static string HowToRestore(FederatedTopic topic) => !TieredTopics.IsOn(topic.Configs) ? ""
        : $"The bucket of {topic.Home} may have its records: `fed restore {Phrases.Arguments(topic)} --dry-run` with the region's --url shows them. ";

    private static string CopiesBack(FederatedTopic topic) => $"{topic.Home} copies the records back as soon as a mirror in {string.Join(" or ", topic.Replicas())} answers with them";

    /// <summary>Unlike a deletion, this is refused while a mirror has the topic. It also works for one region's part of an active-active topic.</summary>
    private static string HowToBeginAgain(FederatedTopic topic) => topic.IsSchemaLog ? ""
        : $" If the mirrors have lost it too, and no disk with it will return, create an empty topic {topic.ClusterName} with {Phrases.Count(topic.Partitions, "partition")} at a broker "
            + $"of {topic.Home}{NeededSettings(topic)}, and take it over with `fed topic create {Phrases.Arguments(topic)} --adopt` "
            + "and the --home, --mirror and --failover that it had.";

    /// <summary>
    /// The settings with which a lost topic has to be created again. An adopted topic keeps those that it has on the cluster, whose
    /// defaults may have changed. Apache Kafka does not know those for rpo.max.
    /// </summary>
    internal static IEnumerable<KeyValuePair<string, string>> SettingsToCreate(FederatedTopic topic) =>
        topic.IsCommitLog ? Bundles.FederatedBundle.LogConfigs()
        : (topic.Defaults?.SetItems(topic.Configs) ?? topic.Configs)
            .RemoveRange(topic.IsOnKafka(topic.Home) ? WriteGuards.KafkaRpo.Names : []);

    private static string NeededSettings(FederatedTopic topic) =>
        string.Join(", ", SettingsToCreate(topic).Select(static one => $"{one.Key}={one.Value}")) is { Length: > 0 } settings
            ? $" with the settings {settings}" : "";
}
