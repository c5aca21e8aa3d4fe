using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Recovery;
using Federation.Core.WriteGuards;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for clusters and ledgers that come back with an empty or an old disk. No repair deletes a record. A home that lacks records has a failover to itself, in which it
/// copies them from its mirrors. A ledger that lacks moves follows the clusters. A mirror with other records than the home keeps them as a fork. Pure.
/// </summary>
public static class RepairRules
{
    /// <summary>
    /// How many fencing epochs are left out when the ledger may be old. Regions that are unreachable now may have used them. Leader epochs and the names of forks are derived
    /// from fencing epochs, and must not repeat.
    /// </summary>
    internal const int UnknownEpochs = 16;

    /// <summary>
    /// The ledger to continue with after a restore from a backup. The homes stay as they are, but the next move of each topic leaves out some fencing epochs. Deleted topics get
    /// a reserved epoch too, which shows that their names may be in use again. So may those of deleted tenants.
    /// </summary>
    public static FederationImage AfterRestore(FederationImage image) => TenantMoves.TenantMoveRules.AfterRestore(image with
    {
        Topics = AfterRestore(image.Topics),
        Leaving = AfterRestore(image.Leaving),
        Tenants = Drills.DrillRules.AfterRestore(Tenancy.Accounts.TenantRules.AfterRestore(Terms.EpochShifts.AfterRestore(image))),

        // Some may have been ended after the backup.
        SignIns = image.SignIns.Clear(),
    });

    /// <summary>The part of <see cref="AfterRestore(FederationImage)"/> for a ledger that learns of its rollback while it runs.</summary>
    internal static FederationImage AfterRollback(FederationImage image)
    {
        static ImmutableSortedDictionary<string, FederatedTopic> Reserve(ImmutableSortedDictionary<string, FederatedTopic> topics) =>
            topics.SetItems(AfterRestore(topics).Where(topic => topics[topic.Key].ReservedEpoch == 0));

        return image with
        {
            Topics = Reserve(image.Topics), Leaving = Reserve(image.Leaving), SignIns = image.SignIns.Clear(),
            Tenants = Terms.EpochShifts.AfterRestore(image, isRunning: true),
        };
    }

    /// <summary>The command that begins the repair of a topic; null if the replicas show nothing that needs one.</summary>
    /// <param name="region">The region that checks.</param>
    /// <param name="own">Its replica; null if its cluster lacks the topic.</param>
    /// <param name="mirrors">If it is the home: the replicas of the other regions that have answered. They were read before <paramref name="own"/>.</param>
    public static FederationCommand? RepairOf(
        FederatedTopic topic, RegionId region, ReplicaState? own, IReadOnlyList<(RegionId Region, ReplicaState Replica)> mirrors) =>
        RepairOf(topic, region, own, mirrors, wasCompared: false);

    /// <summary>The same for a caller that knows whether the topic is among the <see cref="RegionControl.ComparedBundles"/>.</summary>
    internal static FederationCommand? RepairOf(
        FederatedTopic topic, RegionId region, ReplicaState? own, IReadOnlyList<(RegionId Region, ReplicaState Replica)> mirrors,
        bool wasCompared)
    {
        var (tenant, id) = (topic.Tenant.Name, topic.HomeId!.Value);
        var newer = (own is null ? mirrors : mirrors.Prepend((Region: region, Replica: own))).Where(other => other.Replica.FencingEpoch > topic.FencingEpoch).ToList();
        if (newer.Count > 0 && topic.Bug != PlantedBug.OldLedgerTrusted)
        {
            var (where, newest) = newer.MaxBy(static other => other.Replica.FencingEpoch);
            return new FederationCommand.NoteNewerEpoch(tenant, topic.Name, id, newest.FencingEpoch, new(newest.Source ?? where.Name));
        }

        return newer.Count == 0 && topic.Home == region && !topic.IsStartUnknown && topic.Bug != PlantedBug.OldHomeTrusted
            && WhyBehind(topic, own, mirrors, wasCompared) is { } cause ? Restore(topic, cause) : null;
    }

    /// <summary>
    /// The repair of a home whose bucket has brought back all that its mirrors have. It may have lost later records, which needs a report.
    /// And a bundle has lost the offsets of the bucket's transactions. Their input would be processed again, unless the bundle is cut.
    /// </summary>
    internal static FederationCommand? RepairAfterBucket(FederationImage image, FederatedTopic topic, RegionId region, ReplicaState? own) =>
        own is { HasContinued: true } && (own.Source is null || topic.IsHandingOver) && own.FencingEpoch == topic.FencingEpoch
        && topic.Home == region && !topic.IsPromoting && (!topic.Mirrors.IsEmpty || image.BundleOf(topic) is not null)
            ? Restore(topic, $"the disks of {region} had fewer records than its bucket") : null;

    /// <summary>The repair of a home whose old disk has all records, but lacks a change of the topic's settings.</summary>
    internal static FederationCommand? RepairOfSettings(FederationImage image, FederatedTopic topic, RegionId region, ReplicaState? own) =>
        topic.Home == region && !topic.IsPromoting && own?.FencingEpoch == topic.FencingEpoch && !topic.Mirrors.IsEmpty
        && SettingsVersion.Of(image, topic, own)?.IsBefore(topic.SettingsVersion) == true
            ? Restore(topic, $"the cluster of {region} had older settings of the topic than the control ledger") : null;

    /// <summary>The repair of a home whose cluster lacks its stamp. <see cref="WhyBehind"/> decides if it lacks the topic.</summary>
    internal static FederationCommand? RepairOfRollback(FederatedTopic topic, RegionId region, ReplicaState? own) =>
        topic.Home == region && own is not null && !topic.IsStartUnknown && topic.AwaitsRestore()
            ? Restore(topic, $"the cluster of {region} had old disks") : null;

    /// <summary>The command that lets a home fail over to itself, unless the topic changes first.</summary>
    internal static FederationCommand.RestoreHome Restore(FederatedTopic topic, string cause) =>
        new(topic.Tenant.Name, topic.Name, topic.HomeId!.Value, topic.FencingEpoch, topic.IsHandingOver, cause);

    /// <summary>A command that ledgers of all versions answer without a change, because no topic has the fencing epoch 0.</summary>
    internal static FederationCommand NoRepair { get; } =
        new FederationCommand.RestoreHome(TenantId.Development.Name, "none", Guid.Empty, 0, false, "");

    /// <summary>Advice for a topic whose name another topic has on a cluster. It is safe in any case: the command is refused while a region has the ledger's topic.</summary>
    public static string HowToAdopt(FederatedTopic topic) =>
        "If the topic was created again after the backup from which the control ledger is, take the new one over with "
        + $"`fed topic create {Health.Phrases.Arguments(topic)} --adopt` and the --home, --mirror and --failover that it had last. That deletes nothing.";

    /// <summary>Begins advice that would harm a newer topic with this name, which only a restored ledger can lack.</summary>
    internal static string AdoptionFirst(FederatedTopic topic) => topic.ReservedEpoch > 0 ? $"{HowToAdopt(topic)} Otherwise: " : "";

    /// <summary>The command that adopts a topic whose name the ledger has. It replaces the ledger's topic only if all its regions say that they lack it.</summary>
    /// <param name="answers">For each of these regions, whether its cluster has the ledger's topic; null if it does not say.</param>
    public static FederationCommand.CreateTopic Adoption(FederationCommand.CreateTopic command, FederatedTopic known, IEnumerable<bool?> answers) =>
        answers.All(static has => has == false) ? KafkaRpo.Inherit(command, known) with { Replaces = known.HomeId } : command;

    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederatedTopic topic, FederationCommand.OfMove command, Now now)
    {
        var (tenant, name) = (topic.Tenant.Name, topic.Name);
        switch (command)
        {
            case FederationCommand.RestoreHome restore
                when (restore.TopicId, restore.FencingEpoch, restore.IsHandingOver) == (topic.HomeId, topic.FencingEpoch, topic.IsHandingOver) && !topic.IsStartUnknown:
                return image.ClusterOf(topic.Home, topic.Tenant).HasLostData(Decided(topic, new FederationRecord.HomeMoved(
                    tenant, name, topic.Home.Name, topic.NextFencingEpoch + UnknownEpochs, now.WallMs, IsFailover: true, Cause: restore.Cause)));

            case FederationCommand.NoteNewerEpoch newer when newer.TopicId == topic.HomeId && newer.FencingEpoch > topic.FencingEpoch && (topic.IsStartUnknown || !newer.IsBeforeStart):
                return image.Regions.ContainsKey(newer.Home.Name) ? Follow(topic, newer, now) : Refuse(FederationError.Invalid, image.UnknownRegion(newer.Home.Name));

            case FederationCommand.RaiseEpoch raise when raise.FencingEpoch == topic.FencingEpoch && topic.Move is null:
                return Decided(topic, new FederationRecord.EpochRaised(tenant, name, topic.NextFencingEpoch, now.WallMs, raise.Cause));

            // A planned move is cancelled: the mirror may be its target, and could never catch up.
            case FederationCommand.NoteDiverged diverged when (diverged.TopicId, diverged.FencingEpoch) == (topic.HomeId, topic.FencingEpoch)
                && topic.Replicas().Contains(diverged.Region) && topic.CutOf(diverged.Region) is null && !topic.IsPromoting:
                var cause = $"the mirror in {diverged.Region} had other records than {topic.Home}";
                return Decided(topic, new FederationRecord.EpochRaised(tenant, name, topic.NextFencingEpoch, now.WallMs, cause)
                {
                    Diverged = new(diverged.Region.Name, Math.Max(diverged.Partitions, topic.Partitions), diverged.Ranges),
                });

            default:
                return Unchanged(topic);
        }
    }

    /// <summary>The home confirms the epoch as it confirms a cancelled move. So this also works for a home on Apache Kafka.</summary>
    internal static FederatedTopic Apply(FederatedTopic topic, FederationRecord.EpochRaised raised)
    {
        var after = topic with { FencingEpoch = raised.FencingEpoch, Move = new(topic.Home, topic.Home, MovePhase.Promoting, raised.StartedMs) { Cause = raised.Cause } };
        if (raised.Diverged is not { } diverged)
        {
            return after;
        }

        var region = new RegionId(diverged.Region);
        ImmutableArray<long> Offsets(Func<OffsetRange, long> of, long others) =>
            [.. Enumerable.Range(0, diverged.Partitions).Select(i => diverged.Ranges.FirstOrDefault(range => range.Partition == i) is { } range ? of(range) : others)];

        // A mirror with an old disk shows records again that it has already removed once, and one on Apache Kafka accepts the writes of clients. Otherwise the home has lost
        // records, and maybe more than the mirror has.
        var isKnown = topic.IsOnKafka(region) || diverged.Ranges.All(range =>
            topic.Forks.Any(fork => fork.Region == region && fork.Ranges.Any(kept => (kept.Partition, kept.From) == (range.Partition, range.From))));
        return after with
        {
            Cuts = topic.Cuts.Add(new(region, raised.FencingEpoch, Offsets(static range => range.From, others: long.MaxValue))),
            EarlierLosses = isKnown ? topic.EarlierLosses
                : LossRules.With(topic.EarlierLosses, [new(new(topic.Home, null), raised.FencingEpoch, Offsets(static range => range.To, others: -1)) { HasReturned = true }]),
        };
    }

    private static ImmutableSortedDictionary<string, FederatedTopic> AfterRestore(ImmutableSortedDictionary<string, FederatedTopic> topics) =>
        topics.SetItems(topics.Select(static topic => KeyValuePair.Create(topic.Key, AfterRestore(topic.Value))));

    /// <summary>
    /// A failover that the backup has caught at its beginning gets a new epoch. The new home may have ended it since, and would refuse to
    /// begin it again. And a home that has moved to or from Apache Kafka since has left equal records in different batches.
    /// </summary>
    private static FederatedTopic AfterRestore(FederatedTopic topic)
    {
        var reserved = topic with
        {
            ReservedEpoch = topic.NextFencingEpoch + UnknownEpochs,

            // A restore of the home must not take the backup's settings.
            SettingsVersion = null,
            IsRebuilt = topic.IsRebuilt || (!topic.KafkaReplicas.IsEmpty && !topic.Replicas().IsEmpty),
        };
        return topic.IsStartUnknown ? reserved with { FencingEpoch = reserved.NextFencingEpoch, LastFailover = reserved.NextFencingEpoch } : reserved;
    }

    /// <summary>
    /// Gives the topic the home that the clusters know. That is a failover, because the ledger does not know which records each region has: the home copies what it lacks, and
    /// the others compare their logs with its log.
    /// </summary>
    private static Decision<FederationRecord, FederationReply> Follow(FederatedTopic topic, FederationCommand.NoteNewerEpoch newer, Now now)
    {
        var (tenant, name, home) = (topic.Tenant.Name, topic.Name, newer.Home.Name);
        var epoch = Math.Max(topic.NextFencingEpoch, newer.FencingEpoch + 1 + UnknownEpochs);
        var cause = $"the control ledger was older than the clusters, which had fencing epoch {newer.FencingEpoch}";

        // A bundle may have left and returned meanwhile. Its HomeSince must not go back, because it fences producers and orders the offsets of groups.
        if (newer.Home == topic.Home && !topic.IsPromoting && !topic.IsCommitLog)
        {
            return Decided(topic, new FederationRecord.EpochRaised(tenant, name, epoch, now.WallMs, cause));
        }

        var moved = new FederationRecord.HomeMoved(tenant, name, home, epoch, now.WallMs, IsFailover: true, Cause: cause);
        return topic.IsIn(newer.Home) ? Decided(topic, moved)
            : Decided(topic with { Mirrors = topic.Mirrors.Add(newer.Home) }, moved) with { Records = [new FederationRecord.MirrorAdded(tenant, name, home), moved] };
    }

    /// <summary>How it is known that the home lacks records that it has had; null if it is not.</summary>
    private static string? WhyBehind(
        FederatedTopic topic, ReplicaState? own, IReadOnlyList<(RegionId Region, ReplicaState Replica)> mirrors, bool wasCompared)
    {
        if (own is null)
        {
            // A log on Apache Kafka cannot be copied back with its transactions, so a mirror has to become the home.
            return mirrors.Count > 0 && !topic.IsOnKafka(topic.Home) ? $"{topic.Home} had lost the topic, and {mirrors[0].Region} had its records" : null;
        }

        // A move or its cancellation must not hide that a bundle's cluster is back at a time before it had the cut.
        if ((topic.Move is null && own.Source is not null) || (topic.Move is not { Phase: MovePhase.Promoting } && own.FencingEpoch < topic.FencingEpoch)
            || (topic is { IsCommitLog: true, IsPromoting: false } && (own.Source == topic.Home.Name || own.FencingEpoch < topic.HomeSince)))
        {
            return $"the cluster of {topic.Home} had an older state of the topic than the control ledger";
        }

        // The new epoch of a cancelled move would hide that the bundle has left and returned since the backup. The cluster's epoch
        // does not tell: a repair that the ledger has forgotten may have left out as many epochs as the restore.
        if (topic is { IsCommitLog: true, Move.IsCancelled: true, ReservedEpoch: > 0 } && !wasCompared
            && topic.HomeSince <= topic.ReservedEpoch && topic.FencingEpoch > topic.ReservedEpoch)
        {
            return "the control ledger was restored from a backup, and may not have known all moves";
        }

        // A backup has caught the end of a move, and the cluster was fenced for the next one in the same epoch. It would refuse to go back.
        if (topic.Move is { Phase: MovePhase.Promoting } && own.FencingEpoch == topic.FencingEpoch && own.Source is { } next && next != topic.Home.Name)
        {
            return $"the control ledger did not know that a move to {next} had begun";
        }

        var ownEnds = own.Ends;
        bool Lacks(int partition, long end) => ownEnds.ElementAtOrDefault(partition) is >= 0 and var present && present < end;
        var known = topic.Move is { FencedEnds: { IsEmpty: false } ends } ? ends : topic.HomeStart;
        if (known.Where((end, i) => Lacks(i, end)).Any())
        {
            return $"{topic.Home} had fewer records than when it became the home";
        }

        // Until a failover has ended, the ledger does not say which of the mirrors' records belong to the topic. Further records on Apache Kafka may be a client's.
        return topic.Move is { IsFailover: true } ? null
            : mirrors.Where(mirror => !topic.IsOnKafka(mirror.Region) && mirror.Replica.Ends.Where((_, i) => Lacks(i, mirror.Replica.UsableEnd(topic.CutOf(mirror.Region), i))).Any())
                .Select(mirror => $"{topic.Home} had fewer records than its mirror in {mirror.Region}").FirstOrDefault();
    }
}
