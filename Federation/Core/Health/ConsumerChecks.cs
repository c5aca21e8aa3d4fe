using Federation.Core.Consumers;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Judges how a group reads: whether it has enough partitions, works off its lag, and is faster than retention.</summary>
internal static class ConsumerChecks
{
    /// <summary>A shorter lag is no finding, whatever the group's limit: a restart of its members can take so long.</summary>
    private const double MinLagSeconds = 60;

    public static IEnumerable<Finding> Of(GroupLag group, DoctorFacts facts)
    {
        // Regions copy the offsets of groups to each other. So a group without members here is judged only in the homes of its topics.
        var partitions = group.Partitions
            .Where(at => at.Lag is not null && (group.Members > 0 ? IsRead(group, at.Partition.Topic) : facts.IsHomeOf(at.Partition.Topic))).ToList();
        return new[] { OfIdleMembers(group, facts), OfLag(group, partitions, facts), OfDeleted(group, partitions) }.OfType<Finding>();
    }

    private static Finding? OfIdleMembers(GroupLag group, DoctorFacts facts) => group.IdleMembers > 0 && LargestTopicOf(group, facts) is { } topic && group.Members > topic.Partitions
        ? FindingKind.TooFewPartitions.About(
            SubjectOf(group),
            $"{group.IdleMembers} of the {group.Members} members of {Named(SubjectOf(group))} {(group.IdleMembers == 1 ? "has" : "have")} no partition, "
            + $"because {group.NameOf(topic.Name)} has only {topic.Partitions}",
            $"Unless they are spares, run fewer members, or {AddPartitions(group, topic.Name, group.Members, facts)}")
        : null;

    private static Finding? OfLag(GroupLag group, List<PartitionLag> partitions, DoctorFacts facts)
    {
        // A crash loop has its own finding, and a group without a limit may lag.
        if (group.CrashLoops.Count > 0 || GroupRules.LimitsOf(facts.Image, group.Name).Seconds is not { } limit)
        {
            return null;
        }

        var late = partitions.FindAll(at => at.Lag!.Status >= LagStatus.FallingBehind && at.Lag.Seconds > Math.Max(MinLagSeconds, limit));
        if (late.Count == 0)
        {
            return null;
        }

        var (subject, lag, arguments) = (SubjectOf(group), Lag.Of(late.Select(static at => at.Lag!)), ArgumentsOf(group.Name, "GROUP"));
        var waiting = $"{Count(lag.Records, "record")} in {Count(late.Count, "partition")} {(lag.Records == 1 ? "waits" : "wait")}, the oldest for {Roughly(lag.Seconds)}"
            + (lag.RetentionSeconds is { } left ? $". Retention may delete it {(left < 1 ? "at any moment" : $"in {Roughly(left)}")}" : "");
        var topic = LargestTopicOf(group, facts);
        var finding = lag.Status switch
        {
            LagStatus.Stopped => FindingKind.GroupStopped.About(
                subject,
                $"{Named(subject)} has no members, and {waiting}",
                $"Start its consumers. If they run only now and then, allow that with `fed group limits {arguments} --seconds 1d`. "
                + $"If the group is no longer used, remove it with `fed group delete {arguments}`."),
            LagStatus.Stalled => FindingKind.GroupStalled.About(
                subject,
                $"{Named(subject)} has {Count(group.Members, "member")}, but its offsets do not move: {waiting}",
                $"See in the consumers' logs whether they hang, repeat a record or fail to commit. `fed group describe {arguments}` shows the partitions."),
            LagStatus.Blocked => FindingKind.GroupBlocked.About(
                subject,
                $"{Named(subject)} cannot read beyond {TransactionIn(group, late.First(static at => at.Transaction is not null))}: "
                + waiting,
                "Let its producer commit or abort, or lower the producer's `transaction.timeout.ms`. "
                + "`kafka-transactions.sh forceTerminateTransaction` aborts it now."),
            _ when topic is not null && group.Members >= topic.Value.Partitions && late.Count == partitions.Count => FindingKind.GroupNeedsPartitions.About(
                subject,
                $"{Named(subject)} falls behind wherever it reads, although it has a member for each partition: {waiting}",
                "Make the consumers faster, or run more members and "
                + AddPartitions(group, topic.Value.Name, 2 * topic.Value.Partitions, facts)),
            _ => FindingKind.GroupFallingBehind.About(
                subject,
                $"{Named(subject)} reads more slowly than records are written: {waiting}",
                $"Make the consumers faster{(group.Members < topic?.Partitions ? $", or run up to {topic?.Partitions} members instead of {group.Members}" : "")}. "
                + $"`fed quota why {QualifiedName.Parse(group.Name).Tenant}` shows whether a quota slows them."),
        };
        return finding with { Partitions = late.Count };
    }

    private static Finding? OfDeleted(GroupLag group, List<PartitionLag> partitions)
    {
        // A consumer that has read everything may have committed the offset of the last transaction's marker.
        if (partitions.FindAll(static at => at.Lag is { DeletedRecords: > 1 } or { DeletedRecords: 1, Records: > 0 }) is not [var first, ..] overtaken)
        {
            return null;
        }

        var (count, topic) = (overtaken.Sum(static at => at.Lag!.DeletedRecords), first.Partition.Topic);
        return FindingKind.RecordsDeletedUnread.About(
            SubjectOf(group),
            $"{Count(count, "record")} {(count == 1 ? "was" : "were")} deleted before {Named(SubjectOf(group))} had committed {(count == 1 ? "it" : "them")}. "
            + $"Its offset in {group.NameOf(topic)}:{first.Partition.Partition} is {first.Committed.Offset}, "
            + $"and the log starts at {first.Committed.Offset + first.Lag!.DeletedRecords}",
            "Its consumers continue where `auto.offset.reset` says, and the usual default skips the remaining records too. To read those, stop the consumers and run "
            + $"`fed group reset {ArgumentsOf(group.Name, "GROUP")} --topic {AsArgument(group.NameOf(topic), "TOPIC")}:"
            + $"{string.Join(',', overtaken.Where(at => at.Partition.Topic == topic).Select(static at => at.Partition.Partition))} --to-earliest`. "
            + "Raise the topic's `retention.ms` or `retention.bytes` if the group has to lag so much.")
            with { Partitions = overtaken.Count };
    }

    private static string TransactionIn(GroupLag group, PartitionLag at)
    {
        var name = at.Transaction!.TransactionalId is { } id ? $"'{Shown(id)}'" : $"of producer {at.Transaction.ProducerId}";
        return $"the open transaction {name} in {group.NameOf(at.Partition.Topic)}:{at.Partition.Partition}";
    }

    private static FindingSubject SubjectOf(GroupLag group) => FindingSubject.Group(Shown(group.Name));

    /// <summary>A group keeps its offsets for some time in a topic that its members no longer subscribe to.</summary>
    private static bool IsRead(GroupLag group, string topic) => group.AssignedTopics?.Contains(topic) != false;

    /// <summary>The members of a share group share partitions, so their number does not limit it.</summary>
    private static (string Name, int Partitions)? LargestTopicOf(GroupLag group, DoctorFacts facts) =>
        group.Type != GroupType.Share
        && group.Topics.Where(topic => IsRead(group, topic)).Select(topic => facts.Cluster.Topics.GetValueOrDefault(topic)).MaxBy(static topic => topic?.Partitions.Count) is { } largest
            ? (largest.Name, largest.Partitions.Count)
            : null;

    private static string AddPartitions(GroupLag group, string topic, int count, DoctorFacts facts) =>
        group.Aliases?.GetValueOrDefault(topic) is { } alias
            ? $"ask the owner of {alias} for {count} partitions."
            : AddPartitions(topic, count, facts);

    private static string AddPartitions(string topic, int count, DoctorFacts facts) =>
        (facts.Image.Topics.ContainsKey(topic)
            ? $"add partitions with `fed topic alter {ArgumentsOf(topic, "TOPIC")} --partitions {count}`"
            : $"add partitions with `kafka-topics.sh --alter --topic {AsArgument(QualifiedName.Parse(topic).Name, "TOPIC")} --partitions {count}`")
        + ". That moves keys to other partitions, so their records may be read out of order once.";
}
