using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for forks: records that only one region has, because a failover lost them. An operator can have them appended to the topic, or delete them. The records of
/// a reconciled fork can still be deleted from the fork's own topic. A part of <see cref="MoveRules"/>. Pure.
/// </summary>
public static class ForkRules
{
    /// <summary>The forks that a region has to reconcile, because it is the topic's home, or to delete, because it keeps them.</summary>
    public static IReadOnlyList<(FederatedTopic Topic, TopicFork Fork)> Due(FederationImage image, RegionId region) =>
        [.. image.Topics.Values.SelectMany(topic => Due(topic, region))];

    /// <summary>Those of one topic.</summary>
    internal static IEnumerable<(FederatedTopic Topic, TopicFork Fork)> Due(FederatedTopic topic, RegionId region) => topic.Forks.Where(fork => fork.State switch
    {
        // The home's registry reconciles its own log.
        ForkState.Reconciling => topic.Home == region && topic is { Move: null, IsSchemaLog: false },
        ForkState.Discarding => fork.Region == region,
        _ => false,
    }).Select(fork => (topic, fork));

    /// <summary>A topic's fork, by its <see cref="KeyOf"/>; null if there is none.</summary>
    public static TopicFork? Find(FederatedTopic topic, string name) =>
        topic.Forks.FirstOrDefault(fork => fork.Ranges.Count > 0 && (fork.Topic == name || $"{fork.Topic}@{fork.Region}" == name));

    /// <summary>
    /// The name by which operators refer to a fork: that of the fork's own topic. Older versions gave the same name to forks in several regions. All but the first of them are
    /// NAME@REGION.
    /// </summary>
    public static string KeyOf(FederatedTopic topic, TopicFork fork) =>
        Find(topic, fork.Topic) is { } first && first.Region != fork.Region ? $"{fork.Topic}@{fork.Region}" : fork.Topic;

    /// <summary>The topic ids of the forks that a region removes together with a deleted topic. If an older version has deleted the topic, a fork may still wait: that one stays.</summary>
    public static IEnumerable<Guid> RemovedWith(FederatedTopic topic, RegionId region) => DeletedWith(topic, region).Select(fork => fork.IdOf(topic));

    /// <summary>The forks that <see cref="RemovedWith"/> is about.</summary>
    internal static IEnumerable<TopicFork> DeletedWith(FederatedTopic topic, RegionId region) =>
        topic.Forks.Where(fork => fork.Region == region && fork is { Ranges.Count: > 0, State: not ForkState.Discarded } && !IsWaiting(topic, fork));

    /// <summary>Why a topic cannot be deleted yet; null if it can.</summary>
    internal static string? WhyKept(FederatedTopic topic) => topic.Forks.FirstOrDefault(fork => IsWaiting(topic, fork)) is not { } waiting ? null
        : $"{waiting.Region} keeps records that topic {topic.Name} lacks, as topic {waiting.InTopic ?? waiting.Topic}. Save them with a consumer there if you need them, "
            + $"delete them with `fed moves discard {Health.Phrases.Arguments(topic, KeyOf(topic, waiting))}`, and then try again";

    /// <summary>Whether the fork's region has to check that it still has the records.</summary>
    internal static bool IsChecked(FederatedTopic topic, TopicFork fork) =>
        fork is { Ranges.Count: > 0, State: ForkState.Kept or ForkState.Reconciling } && !IsBeingCopied(topic, fork);

    /// <summary>
    /// What a fork lacks if its topic has these end offsets. Records can come back with the right disk. But a reconciliation that runs may have left them out already, so then
    /// they still count as lost.
    /// </summary>
    internal static IReadOnlyList<OffsetRange> MissingOf(TopicFork fork, IReadOnlyList<long> ends) =>
    [
        .. fork.Ranges.Select(range =>
        {
            var (known, end) = (fork.Remaining(range).To, ends.ElementAtOrDefault(range.Partition));
            var from = end < 0 || !fork.Unreconciled.Contains(range) ? known : fork.State == ForkState.Reconciling ? Math.Min(known, end) : end;
            return range with { From = Math.Max(range.From, from) };
        }).Where(static range => range.To > range.From),
    ];

    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederatedTopic topic, FederationCommand.NoteForkEnds note)
    {
        if (Find(topic, note.Fork) is not { } fork || !IsChecked(topic, fork) || (MissingOf(fork, note.Ends) is var missing && missing.SequenceEqual(fork.Missing)))
        {
            return Unchanged(topic);
        }

        var decision = Decided(topic, new FederationRecord.ForkMissing(topic.Tenant.Name, topic.Name, note.Fork, missing));
        return fork.Missing.Count == 0 ? image.ClusterOf(fork.Region, topic.Tenant).HasLostData(decision) : decision;
    }

    internal static Decision<FederationRecord, FederationReply> Decide(
        FederationImage image, FederatedTopic topic, FederationCommand.OfMove command, Now now) => command switch
    {
        FederationCommand.SettleFork settle => Settle(image, topic, settle, now),
        FederationCommand.NoteReconciled note
            => Find(topic, note.Fork) is { State: ForkState.Reconciling } fork && fork.Reconciled.All(range => range.Partition != note.Range.Partition)
                && (note.Read is null || !fork.Waiting().Any(range => IsOutside(range, note.Read)))
            ? Decided(topic, new FederationRecord.ForkReconciled(topic.Tenant.Name, topic.Name, note.Fork, note.Range)) : Unchanged(topic),
        FederationCommand.NoteDiscarded note => Find(topic, note.Fork) is { State: ForkState.Discarding }
            ? Decided(topic, new FederationRecord.ForkSettled(topic.Tenant.Name, topic.Name, note.Fork, ForkState.Discarded)) : Unchanged(topic),
        _ => Refuse(FederationError.Invalid, $"{command.GetType().Name} is not about a fork"),
    };

    internal static FederatedTopic Apply(FederatedTopic topic, FederationRecord.OfMove record) => record switch
    {
        FederationRecord.ForkSettled settled when Find(topic, settled.Fork) is { } known =>
            With(topic, settled.Fork, fork => fork with { State = settled.State }) with
            {
                Acceptances = AcceptedLosses.With(topic, known.Region, [known.FencingEpoch], settled.Operator, settled.AtMs),
            },
        FederationRecord.ForkReconciled reconciled => With(topic, reconciled.Fork, fork => fork with
        {
            Reconciled = [.. fork.Reconciled, reconciled.Range],
            State = fork.Reconciled.Count + 1 < fork.Ranges.Count ? fork.State : ForkState.Reconciled,
        }),

        // If nothing is left to append, a reconciliation ends.
        FederationRecord.ForkMissing missing => With(topic, missing.Fork, fork =>
            (fork with { Missing = missing.Ranges, IsLossClosed = false }) is var after && after.Waiting().Count > 0 ? after : after with { State = ForkState.Kept }),
        _ => topic,
    };

    private static Decision<FederationRecord, FederationReply> Settle(
        FederationImage image, FederatedTopic topic, FederationCommand.SettleFork settle, Now now)
    {
        if (Find(topic, settle.Fork) is not { } fork)
        {
            return Refuse(FederationError.NotFound, $"topic {topic.Name} has no fork {settle.Fork}");
        }

        if (IsBeingCopied(topic, fork))
        {
            return Refuse(FederationError.Conflict, $"{fork.Region} is still moving records to {fork.Topic}; try again later");
        }

        var (tenant, name) = (topic.Tenant.Name, topic.Name);
        return (fork.State, settle.Discard) switch
        {
            (ForkState.Kept, false) when fork.Waiting().Count == 0 =>
                Refuse(FederationError.Conflict, $"{fork.Region} has lost the records of {fork.Topic}; `fed status` says what to do"),

            (ForkState.Kept, false) when WriteGuards.GuardRules.WhyNotAppended(topic) is { } why => Refuse(FederationError.Conflict, why),

            (ForkState.Kept, false) when topic.IsSchemaLog =>
                Decided(topic, new FederationRecord.ForkSettled(tenant, name, settle.Fork, ForkState.Reconciling)),
            (ForkState.Kept, false) when WhySchemasFirst(image, topic, fork) is { } first => Refuse(FederationError.Conflict, first),
            (ForkState.Kept, false) when topic.IsCompacted() && !KnowsNewerKeys(topic) => Refuse(
                FederationError.Invalid,
                $"topic {topic.Name} is compacted and has a replica on Apache Kafka, so the fork's old values would replace newer ones. "
                    + HowToRestoreKeys(topic, fork)),
            (ForkState.Kept, false) when topic.IsCompacted() && NewerFork(topic, fork) is { } newer => Refuse(
                FederationError.Conflict,
                $"the fork {KeyOf(topic, newer)} may have newer values of the same keys: reconcile or discard it first"),
            (ForkState.Kept, false) => Decided(
                topic,
                new FederationRecord.ForkSettled(tenant, name, settle.Fork, ForkState.Reconciling) { IsByKey = topic.IsCompacted() }),
            (ForkState.Kept or ForkState.Reconciling or ForkState.Reconciled, true) => Decided(
                topic,
                new FederationRecord.ForkSettled(tenant, name, settle.Fork, ForkState.Discarding)
                {
                    Operator = settle.Operator,
                    AtMs = now.WallMs,
                }),
            (ForkState.Discarding or ForkState.Discarded, false) => Refuse(FederationError.Conflict, $"the records of {fork.Topic} are deleted"),
            _ => Unchanged(topic),
        };
    }

    /// <summary>What an operator does with a fork of a schema registry's log.</summary>
    internal static string HowToRestoreSchemas(FederatedTopic topic, TopicFork fork) =>
        $"Restore its schemas with `fed moves reconcile {Health.Phrases.Arguments(topic, KeyOf(topic, fork))}` "
        + "before you reconcile other forks, so that records with their ids can be read. "
        + "Encryption keys that were refused need nothing. "
        + $"Then delete the fork with `fed moves discard {Health.Phrases.Arguments(topic, KeyOf(topic, fork))}`.";

    /// <summary>
    /// Whether a compacted topic shows which keys were written since a failover, up to the moment of an append. Apache Kafka removes
    /// tombstones while a fork waits, and cannot append only at a given offset.
    /// </summary>
    internal static bool KnowsNewerKeys(FederatedTopic topic) => topic is { KafkaReplicas.IsEmpty: true, IsRebuilt: false };

    /// <summary>The region of a fork may also be the only one with the schemas of its records. Null if it keeps none.</summary>
    private static string? WhySchemasFirst(FederationImage image, FederatedTopic topic, TopicFork fork) =>
        SchemaCoverage.LogOf(image, topic.Tenant) is { } log
        && log.Forks.FirstOrDefault(other => other.Region == fork.Region && other.Waiting().Count > 0) is { } schemas
            ? $"its records may need schemas that only {fork.Region} has. "
                + $"Restore these first with `fed moves reconcile {Health.Phrases.Arguments(log, KeyOf(log, schemas))}`"
            : null;

    /// <summary>Of the forks that one failover has left, the longer one has the later records.</summary>
    private static TopicFork? NewerFork(FederatedTopic topic, TopicFork fork)
    {
        static (long Epoch, long Records) AgeOf(TopicFork one) => (one.FencingEpoch, one.Ranges.Sum(static range => range.To - range.From));

        return topic.Forks.FirstOrDefault(other => other.Waiting().Count > 0 && AgeOf(other).CompareTo(AgeOf(fork)) > 0);
    }

    /// <summary>What an operator does with a fork of a compacted topic that cannot be appended.</summary>
    internal static string HowToRestoreKeys(FederatedTopic topic, TopicFork fork) =>
        $"Read {PlaceOf(fork)} with a consumer in {fork.Region}, and write the values that you still need to the topic again. "
        + "Transactions that the failover has aborted may begin before the fork: read these records in the topic, with read_uncommitted. It is not compacted while the fork waits. "
        + $"Then delete the fork with `fed moves discard {Health.Phrases.Arguments(topic, KeyOf(topic, fork))}`.";

    private static bool IsOutside(OffsetRange range, OffsetRange read) =>
        range.Partition == read.Partition && (range.From < read.From || range.To > read.To);

    private static string PlaceOf(TopicFork fork) => fork.InTopic is null ? fork.Topic : $"{fork.InTopic} from the offsets that `fed moves` shows";

    private static bool IsBeingCopied(FederatedTopic topic, TopicFork fork) =>
        fork.InTopic is null && IsTruncating(topic, fork.Region, fork.FencingEpoch);

    /// <summary>Whether a region may still move records to its fork of an epoch: as a mirror, or as the new home in a failover.</summary>
    internal static bool IsTruncating(FederatedTopic topic, RegionId region, long fencingEpoch) =>
        topic.Cuts.Any(cut => cut.Region == region && cut.FencingEpoch == fencingEpoch)
        || (topic.Move is { IsFailover: true } && topic.Home == region && topic.FencingEpoch == fencingEpoch);

    /// <summary>A fork that is still being copied does not count: its region may never return, and until then it cannot be discarded.</summary>
    internal static bool IsWaiting(FederatedTopic topic, TopicFork fork) => fork.Waiting().Count > 0 && !IsBeingCopied(topic, fork);

    private static FederatedTopic With(FederatedTopic topic, string name, Func<TopicFork, TopicFork> change) =>
        Find(topic, name) is { } fork ? topic with { Forks = topic.Forks.Replace(fork, change(fork)) } : topic;
}
