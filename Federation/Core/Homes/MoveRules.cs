using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for moving a topic's home. One record changes the home, and only after the old home's cluster refuses writes and the new home's replica is complete.
/// A failover skips both conditions. A topic has exactly one home at any time.
/// </summary>
internal static class MoveRules
{
    /// <summary>Number of forks that the ledger remembers for a topic, besides those with records that are nowhere else. It forgets none of these.</summary>
    private const int MaxForks = 16;

    /// <summary>Decides a command about a topic's home.</summary>
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.OfMove command, Now now) =>
        !image.Topics.TryGetValue(QualifiedName.Of(command.Tenant, command.Name), out var topic)
            ? Refuse(FederationError.NotFound, $"tenant {command.Tenant} has no federated topic {command.Name}")
            : command switch
            {
                FederationCommand.MoveTopic move => Begin(image, topic, move, now),
                FederationCommand.CancelMove cancel => Cancel(topic, cancel.Reason),
                FederationCommand.AwaitTransaction wait => Await(topic, wait),
                FederationCommand.NoteAborted aborted => Aborted(topic, aborted),
                FederationCommand.FailOverTopic failover => FailOver(image, topic, failover, now),
                FederationCommand.SetFailover set => LeaseRules.Decide(image, topic, set, now),
                FederationCommand.NoteFenced fenced => Fenced(topic, fenced),
                FederationCommand.NoteDrained drained => Drained(topic, drained),
                FederationCommand.NotePromoted promoted => Promoted(topic, promoted, now),

                // The region may only remove records that the ledger knows as a fork.
                FederationCommand.NoteFork fork => !ForkRules.IsTruncating(topic, fork.Region, fork.FencingEpoch)
                    ? Refuse(FederationError.Conflict, $"{fork.Region} is not to remove records of topic {topic.Name} under fencing epoch {fork.FencingEpoch} any more")
                    : IsKnown(topic, fork) || topic.Bug == PlantedBug.ForkNotRecorded ? Unchanged(topic)
                    : Decided(topic, new FederationRecord.ForkKept(topic.Tenant.Name, topic.Name, fork.Region.Name, fork.FencingEpoch, fork.Ranges, fork.Topic)
                    {
                        Incarnation = image.ClusterOf(fork.Region, topic.Tenant).Incarnation,
                        IsInPlace = fork.IsInPlace,
                    }),
                FederationCommand.NoteKafkaReplica kafka => KafkaRules.Decide(topic, kafka),
                FederationCommand.NoteForkEnds ends => ForkRules.Decide(image, topic, ends),
                FederationCommand.NoteReturned returned => LossRules.ShowsLostData(image, topic, returned)
                    ? image.ClusterOf(returned.Region, topic.Tenant).HasLostData(Unchanged(topic)) : Unchanged(topic),
                FederationCommand.SettleFork or FederationCommand.NoteReconciled or FederationCommand.NoteDiscarded =>
                    ForkRules.Decide(image, topic, command, now),
                FederationCommand.RaiseEpoch => RepairRules.Decide(image, topic, command, now),
                FederationCommand.RestoreHome or FederationCommand.NoteNewerEpoch or FederationCommand.NoteDiverged => RepairRules.Decide(image, topic, command, now),
                FederationCommand.NoteFormerMirror former => Removal.MirrorRemovalRules.Decide(topic, former),
                FederationCommand.CloseLoss close => LossRules.Decide(topic, close, now),
                FederationCommand.NoteSkipped skipped => SkippedRules.Decide(topic, skipped),
                FederationCommand.NoteRejoined back => !IsCut(topic, back.Region, back.FencingEpoch) ? Unchanged(topic)
                    : Decided(topic, new FederationRecord.ReplicaRejoined(topic.Tenant.Name, topic.Name, back.Region.Name, back.FencingEpoch, back.IsEmpty)
                    {
                        AtMs = now.WallMs,
                        Incarnation = image.ClusterOf(back.Region, topic.Tenant).Incarnation,
                    }),
                _ => Refuse(FederationError.Invalid, $"{command.GetType().Name} is not known here"),
            };

    /// <summary>
    /// If another failover has ended since the evidence was collected, the links' offsets may be those of an earlier home's records. The
    /// present home never had these, so its loss report would stay open although it returns with all that it had.
    /// </summary>
    public static FederationCommand.FailOverTopic WithoutOldEvidence(FederationImage image, FederationCommand.FailOverTopic failover)
    {
        static FailoverEvidence Unheard(FailoverEvidence old) => new([], SilentMs: -1) { Gateways = old.Gateways };

        var isOld = image.Topics.TryGetValue(QualifiedName.Of(failover.Tenant, failover.Name), out var topic)
            && failover.SeenLastMove < Math.Min(topic.LastFailover, topic.LastMove?.FencingEpoch ?? 0);
        return !isOld ? failover : failover with
        {
            AtRisk = failover.AtRisk is null ? null : Unheard(failover.AtRisk),
            MembersAtRisk = failover.MembersAtRisk?.ToDictionary(static member => member.Key, static member => Unheard(member.Value)),
        };
    }

    /// <summary>The ledger after a record about a topic's home.</summary>
    public static FederationImage Apply(FederationImage image, FederationRecord.OfMove record)
    {
        if (!image.Topics.TryGetValue(QualifiedName.Of(record.Tenant, record.Name), out var topic))
        {
            return image;
        }

        // The records of release d0d43aa give the image that its snapshots have. A failover during the upgrade needs its term at once.
        if (image.Generations.IsEmpty && topic.Terms is null && record is not FederationRecord.HomeFenced { BeginsTerm: true })
        {
            return image.WithTopic(Apply(topic, record));
        }

        var noted = record is FederationRecord.ReplicaRejoined back ? KafkaRules.BeforeRejoin(topic, back) : topic;
        return image.WithTopic(Terms.TermRules.After(image, topic, Apply(noted, record), record));
    }

    /// <summary>The topic after a record about its home. A record that does not match the topic's state changes nothing.</summary>
    private static FederatedTopic Apply(FederatedTopic topic, FederationRecord.OfMove record) => record switch
    {
        FederationRecord.MoveBegun begun => topic with
        {
            Move = new(topic.Home, new(begun.To), MovePhase.Fencing, begun.StartedMs)
            {
                Transactions = begun.Transactions, AwaitedTransaction = topic.Move?.AwaitedTransaction, Round = topic.Move?.Round ?? 0,
                Aborted = topic.Move?.Aborted,
            },
            RefusedMove = null,
        },
        FederationRecord.TransactionAwaited awaited when topic.Move is { Phase: MovePhase.Fencing } move =>
            topic with { Move = move with { AwaitedTransaction = awaited.TransactionalId, Round = move.Round + 1 } },
        FederationRecord.TransactionsAborted aborted when topic.Move is { } move =>
            topic with { Move = move with { Aborted = AbortedIds.Add(move.Aborted, aborted.Ids) } },
        FederationRecord.HomeFenced fenced when topic.Move is { Phase: MovePhase.Fencing } move =>
            topic with { Move = move with { Phase = MovePhase.Draining, FencedEnds = [.. fenced.Ends] } },

        // The new home may lack the newest partitions. It writes them from offset 0 on.
        FederationRecord.HomeFenced fenced when topic.IsStartUnknown || fenced.RaisesStart => topic with
        {
            Move = topic.Move! with { FencedEnds = [.. fenced.Ends, .. Enumerable.Repeat(0L, Math.Max(0, topic.Partitions - fenced.Ends.Count))] },
        },
        FederationRecord.HomeMoved moved when moved.FencingEpoch > topic.FencingEpoch => KafkaRules.AfterMove(topic, Moved(topic, moved)),
        FederationRecord.KafkaReplicaNoted noted => KafkaRules.Apply(topic, noted),

        // With the higher epoch, late reports about the cancelled move cannot affect the next move.
        FederationRecord.MoveCancelled cancelled when topic.Move is { } move => topic with
        {
            FencingEpoch = topic.NextFencingEpoch,
            Move = move with { To = topic.Home, Phase = MovePhase.Promoting, FencedEnds = [], AwaitedTransaction = null },
            RefusedMove = cancelled.Reason is { } why ? new(move.To, why, (move.Transactions ?? TransactionWait.Default).MaxPauseMs) : null,
        },
        FederationRecord.FailoverSet set => LeaseRules.Apply(topic, set),
        FederationRecord.HomePreferred preferred => topic with { PreferredHome = preferred.Region },
        FederationRecord.EpochRaised raised when raised.FencingEpoch > topic.FencingEpoch => RepairRules.Apply(topic, raised),
        FederationRecord.LossClosed closed => LossRules.Apply(topic, closed),
        FederationRecord.MoveEnded when topic.Move is null or { IsCancelled: true } => topic with { Move = null },
        FederationRecord.MoveEnded ended => topic with
        {
            Move = null,
            HomeStart = StartOf(topic, ended),
            EarlierLosses = LossRules.AfterMove(topic, StartOf(topic, ended)),
            LastMove = new(topic.Move!.From, topic.Move.To, topic.Move.IsFailover, ended.TookMs, topic.Move.AtRisk)
            {
                Cause = topic.Move.Cause,
                FencingEpoch = topic.FencingEpoch,
                LostBefore = topic.Move.LostBefore,
                Aborted = topic.Move.Aborted,
            },
            Cuts = topic.Move.IsFailover && topic.Bug != PlantedBug.NoCutAfterFailover ? CutsAfter(topic, StartOf(topic, ended)) : topic.Cuts,
            FormerMirrors =
            [
                .. topic.FormerMirrors.Select(former => topic.Move.IsFailover && former.State == FormerMirrorState.Abandoned
                    ? former with { Cut = CutAfter(topic, former.Region, former.Cut, StartOf(topic, ended)) } : former),
            ],
        },

        // A replica is one fork, which has the records of all earlier failovers too.
        FederationRecord.ForkKept { IsInPlace: true } kept when topic.ForkInPlace(new(kept.Region)) is { } earlier =>
            topic with { Forks = With(topic.Forks.Remove(earlier), ForkOf(topic, kept)) },
        FederationRecord.ForkKept kept => topic with { Forks = With(topic.Forks, ForkOf(topic, kept)) },
        FederationRecord.ForkSettled or FederationRecord.ForkReconciled or FederationRecord.ForkMissing => ForkRules.Apply(topic, record),
        FederationRecord.ReplicaRejoined back => Rejoined(topic, back),
        _ => topic,
    };

    private static FederatedTopic Rejoined(FederatedTopic topic, FederationRecord.ReplicaRejoined back)
    {
        // If the region had no diverged records, remember that too, as a fork without ranges. A region without a replica may have lost some.
        var forks = back.IsEmpty || topic.Forks.Any(fork => fork.Region.Name == back.Region && fork.FencingEpoch == back.FencingEpoch)
            ? topic.Forks
            : With(topic.Forks, ForkOf(topic, new(topic.Tenant.Name, topic.Name, back.Region, back.FencingEpoch, []) { Incarnation = back.Incarnation }));
        var cuts = topic.Cuts.RemoveAll(cut => cut.Region.Name == back.Region && cut.FencingEpoch == back.FencingEpoch);
        return topic with
        {
            Cuts = cuts,
            TruncatedMs = cuts.IsEmpty ? back.AtMs : null,
            Forks = forks,
            EarlierLosses = LossRules.AfterReturn(topic, new(back.Region), forks),
        };
    }

    /// <summary>
    /// After a failover, all mirrors must remove the records that the new home lacks. A region that has not returned since an earlier failover must truncate
    /// to the lower of the two homes' start offsets.
    /// </summary>
    private static ImmutableArray<ReplicaCut> CutsAfter(FederatedTopic topic, IReadOnlyList<long> start) =>
        [.. topic.Replicas().Select(region => CutAfter(topic, region, topic.CutOf(region), start))];

    private static ReplicaCut CutAfter(FederatedTopic topic, RegionId region, ReplicaCut? earlier, IReadOnlyList<long> start) =>
        new(region, topic.FencingEpoch, [.. start.Select((offset, i) => Math.Min(offset, earlier?.At(i) ?? offset))]);

    /// <summary>Adds a fork. A region that was interrupted reports its fork again, without the partitions that it has already truncated: their ranges are kept.</summary>
    private static ImmutableArray<TopicFork> With(ImmutableArray<TopicFork> forks, TopicFork added)
    {
        var earlier = forks.FirstOrDefault(fork => fork.Region == added.Region && fork.FencingEpoch == added.FencingEpoch);
        var ranges = (earlier?.Ranges ?? []).Where(range => added.Ranges.All(other => other.Partition != range.Partition)).Concat(added.Ranges);

        // Failovers that have lost nothing must not make the ledger forget a loss.
        var forgotten = forks.Where(fork => fork != earlier && (fork.Ranges.Count == 0 || fork is { State: ForkState.Reconciled or ForkState.Discarded, HasLostRecords: false }))
            .GroupBy(static fork => fork.GivenUp().Count > 0).SelectMany(static alike => alike.SkipLast(MaxForks - 1));
        return [.. forks.Except(forgotten).Where(fork => fork != earlier), added with { Ranges = [.. ranges.OrderBy(range => range.Partition)] }];
    }

    private static TopicFork ForkOf(FederatedTopic topic, FederationRecord.ForkKept kept) =>
        new(new(kept.Region), kept.FencingEpoch, kept.Topic ?? TopicFork.OldNameOf(topic, kept.FencingEpoch), kept.Ranges)
        {
            Incarnation = kept.Incarnation, InTopic = kept.IsInPlace ? topic.Name : null, IsBeyondCut = kept.Region == topic.Home.Name,
        };

    private static ImmutableArray<long> StartOf(FederatedTopic topic, FederationRecord.MoveEnded ended) =>
        topic.Move is { FencedEnds: { IsEmpty: false } ends } ? ends : [.. ended.HomeStart];

    /// <summary>Whether the ledger has this fork. A region reports it again until its cluster has removed the records.</summary>
    private static bool IsKnown(FederatedTopic topic, FederationCommand.NoteFork fork) => topic.Forks.Any(known =>
        known.Region == fork.Region && known.FencingEpoch == fork.FencingEpoch && fork.Ranges.All(range => known.Ranges.Contains(range)));

    private static bool IsCut(FederatedTopic topic, RegionId region, long fencingEpoch) =>
        topic.Cuts.Any(cut => cut.Region == region && cut.FencingEpoch == fencingEpoch);

    private static FederatedTopic Moved(FederatedTopic topic, FederationRecord.HomeMoved moved)
    {
        var home = new RegionId(moved.Home);

        // If a failover replaces a home that has not accepted a write yet, the loss report stays about the home before it, which has the missing records.
        var unfinished = moved.IsFailover && topic.IsStartUnknown && topic.Move!.From != home ? topic.Move : null;

        // If the failover to the present home has not ended, but its start offsets are known, it may have accepted writes from these offsets on. No other region has
        // replicated them.
        var start = topic.Move is { IsFailover: true, Phase: MovePhase.Promoting } promoting ? promoting.FencedEnds : [];

        // The homes that earlier, unfinished failovers gave up. They may have records that the new home lacks, too.
        var lost = topic.Move is { IsFailover: true } earlier ? unfinished is null ? earlier.LostBefore.Add(new(earlier.From, earlier.AtRisk)) : earlier.LostBefore : [];

        // A ledger from a backup does not know how far the failover to the present home has come.
        var hadNoWrites = topic is { IsStartUnknown: true, ReservedEpoch: 0, Move.AtRisk: not null } && unfinished is null && lost.All(before => before.Region != topic.Home);
        var evidence = hadNoWrites && moved.AtRisk is { } known ? known with { HadNoWrites = true } : moved.AtRisk;
        return topic with
        {
            Home = home,
            Mirrors = [.. topic.Mirrors.Select(mirror => mirror == home ? topic.Home : mirror)],
            FencingEpoch = moved.FencingEpoch,
            LastFailover = moved.IsFailover ? moved.FencingEpoch : topic.LastFailover,
            TruncatedMs = moved.IsFailover ? null : topic.TruncatedMs,
            Move = new(unfinished?.From ?? topic.Home, home, MovePhase.Promoting, moved.StartedMs, moved.IsFailover)
            {
                AtRisk = start.IsEmpty ? unfinished?.AtRisk ?? evidence : new([.. start.Select(static (offset, i) => new OffsetRange(i, offset, offset))], SilentMs: -1)
                {
                    IsOfUnfinishedHome = true,
                    Incarnation = moved.AtRisk?.Incarnation,
                    Gateways = moved.AtRisk?.Gateways,
                },
                LostBefore = lost.RemoveAll(before => (before.Region == home && before.AtRisk is null) || before.Region == (unfinished?.From ?? topic.Home)),
                Cause = unfinished is null ? moved.Cause : unfinished.Cause,
                FencedEnds = moved.IsFailover ? [] : topic.Move?.FencedEnds ?? [],
                Aborted = moved.IsFailover ? null : topic.Move?.Aborted,
            },
            Cuts = (start.IsEmpty ? topic.Cuts : topic.Cuts.Add(new(topic.Home, moved.FencingEpoch, start))).RemoveAll(cut => moved.IsFailover && cut.Region == home),
            EarlierLosses = LossRules.BeforeMove(topic),
            RefusedMove = null,
        };
    }

    private static Decision<FederationRecord, FederationReply> Begin(FederationImage image, FederatedTopic topic, FederationCommand.MoveTopic move, Now now)
    {
        // A repeated request can make another choice for the transactions that the move waits for.
        var begun = new FederationRecord.MoveBegun(move.Tenant, move.Name, move.To, now.WallMs) { Transactions = move.Transactions };
        var hasOtherChoice = move.Transactions is not null && move.Transactions != topic.Move?.Transactions;
        if (hasOtherChoice && topic.Move is { Phase: MovePhase.Fencing } waiting && waiting.To.Name == move.To)
        {
            return Decided(topic, begun with { StartedMs = waiting.StartedMs });
        }

        if (topic.Move is { } under)
        {
            return under.To.Name == move.To ? Unchanged(topic)
                : Refuse(FederationError.Conflict, under.IsCancelled
                    ? NotConfirmed(topic)
                    : $"topic {topic.Name} is already moving to {under.To}; wait for that, or cancel it");
        }

        if (topic.Home.Name == move.To)
        {
            return Unchanged(topic);
        }

        // These appends pass no gateway, so nothing would fence them.
        if (topic.IsOnKafka(topic.Home) && topic.Forks.FirstOrDefault(static fork => fork.State == ForkState.Reconciling) is { } appended)
        {
            return Refuse(FederationError.Conflict, $"fork {appended.Topic} is being appended to topic {topic.Name}; try again afterwards");
        }

        return WhyNotTarget(image, topic, move.To, isFailover: false) is { } why
            ? Refuse(FederationError.Invalid, why)
            : Decided(topic, begun);
    }

    private static Decision<FederationRecord, FederationReply> Cancel(FederatedTopic topic, string? reason) => topic.Move switch
    {
        null => Refuse(FederationError.Conflict, $"there is no move to cancel; the home is {topic.Home}"),
        { IsCancelled: true } => Unchanged(topic),
        { Phase: MovePhase.Promoting } move => Refuse(
            FederationError.Conflict, $"topic {topic.Name} has its home in {move.To} already; to undo the move, move it back to {move.From}"),
        _ => Decided(topic, new FederationRecord.MoveCancelled(topic.Tenant.Name, topic.Name) { Reason = reason }),
    };

    private static Decision<FederationRecord, FederationReply> Await(FederatedTopic topic, FederationCommand.AwaitTransaction wait) =>
        topic.Move is { Phase: MovePhase.Fencing } move && (wait.FencingEpoch, wait.Round) == (topic.FencingEpoch, move.Round)
            ? Decided(topic, new FederationRecord.TransactionAwaited(wait.Tenant, wait.Name, wait.TransactionalId))
            : Unchanged(topic);

    private static Decision<FederationRecord, FederationReply> Aborted(FederatedTopic topic, FederationCommand.NoteAborted note) =>
        topic.Move is { } move && note.FencingEpoch == topic.FencingEpoch && AbortedIds.AreNew(move.Aborted, note.Ids)
            ? Decided(topic, new FederationRecord.TransactionsAborted(note.Tenant, note.Name, note.Ids))
            : Unchanged(topic);

    private static Decision<FederationRecord, FederationReply> FailOver(
        FederationImage image, FederatedTopic topic, FederationCommand.FailOverTopic failover, Now now)
    {
        if (topic.Home.Name == failover.To)
        {
            return Unchanged(topic);
        }

        if (topic.Home.Name != failover.From)
        {
            return Refuse(FederationError.Conflict, $"the home of topic {topic.Name} is {topic.Home}, not {failover.From}");
        }

        if (LeaseRules.WhyNoFailover(image, topic, failover) is { } early)
        {
            return Refuse(FederationError.Conflict, early);
        }

        return WhyNotTarget(image, topic, failover.To, isFailover: true) is { } why
            ? Refuse(FederationError.Invalid, why)
            : Decided(topic, new FederationRecord.HomeMoved(
                topic.Tenant.Name, topic.Name, failover.To, topic.NextFencingEpoch, now.WallMs, IsFailover: true, Checked(image, topic, failover.AtRisk), failover.Cause));
    }

    /// <summary>
    /// The evidence of a fenced home is complete. But the move may have been cancelled since the evidence was collected. Then the home has accepted writes again, and may have
    /// more records. If the topic has even got another home since, what the gateways know is about the earlier one.
    /// </summary>
    private static FailoverEvidence? Checked(FederationImage image, FederatedTopic topic, FailoverEvidence? evidence)
    {
        bool IsFencedAt(OffsetRange range) =>
            topic.Move is { Phase: MovePhase.Draining, FencedEnds: var ends } && range.Partition < ends.Length && range.To >= ends[range.Partition];

        return evidence is null ? null : evidence with
        {
            // A mirror on Apache Kafka can reach these offsets with a client's records. Only the old home's return shows that.
            IsFenced = evidence.IsFenced && evidence.Ranges.All(IsFencedAt) && !topic.Mirrors.Any(topic.IsOnKafka),
            Incarnation = topic.IsStartUnknown ? null : image.ClusterOf(topic.Home, topic.Tenant).Incarnation,
            StampMs = image.ClusterStamps.GetValueOrDefault(image.PlacementOf(topic.Home, topic.Tenant.Name))
                ?.Stamps.FirstOrDefault()?.AtMs,
            Gateways = evidence.Gateways?.HomeSince == topic.HomeSince ? evidence.Gateways : null,
        };
    }

    /// <summary>
    /// A failover and the next planned move have the same fencing epoch. So a late report about the failover must not count for the move: the home has accepted writes since.
    /// </summary>
    private static Decision<FederationRecord, FederationReply> Fenced(FederatedTopic topic, FederationCommand.NoteFenced fenced) =>
        (topic.Move is not { Phase: MovePhase.Fencing } || fenced.IsFailover) && !topic.IsStartUnknown
            && !(fenced.IsFailover && topic.StartsBefore(fenced.Ends)) ? Unchanged(topic)
        : fenced.FencingEpoch != topic.FencingEpoch || fenced.Round != topic.Move!.Round ? Unchanged(topic)

        // After a failover, the new home may lack the newest partitions. Its cluster adds them when it accepts writes.
        : fenced.Ends.Count < topic.Partitions && !topic.IsPromoting
            ? Refuse(FederationError.Invalid, $"{fenced.Ends.Count} end offsets for {topic.Partitions} partitions of {topic.Name}")
        : Decided(topic, new FederationRecord.HomeFenced(topic.Tenant.Name, topic.Name, fenced.Ends)
        {
            RaisesStart = topic.StartsBefore(fenced.Ends),
            BeginsTerm = topic.IsPromoting,
        });

    private static Decision<FederationRecord, FederationReply> Drained(FederatedTopic topic, FederationCommand.NoteDrained drained) =>
        topic.Move is { Phase: MovePhase.Draining } move && move.To == drained.Region && drained.FencingEpoch == topic.FencingEpoch
            ? Decided(topic, new FederationRecord.HomeMoved(
                topic.Tenant.Name, topic.Name, move.To.Name, topic.NextFencingEpoch, move.StartedMs, IsFailover: false))
            : Unchanged(topic);

    private static Decision<FederationRecord, FederationReply> Promoted(FederatedTopic topic, FederationCommand.NotePromoted promoted, Now now) =>
        topic.Move is { Phase: MovePhase.Promoting } move && !topic.IsStartUnknown && topic.Home == promoted.Region && promoted.FencingEpoch == topic.FencingEpoch
            ? Decided(topic, new FederationRecord.MoveEnded(
                topic.Tenant.Name, topic.Name, promoted.Ends, Math.Max(0, now.WallMs - move.StartedMs)))
            : Unchanged(topic);

    private static string? WhyNotTarget(FederationImage image, FederatedTopic topic, string to, bool isFailover) =>
        !image.Regions.ContainsKey(to) ? image.UnknownRegion(to)
        : !topic.Mirrors.Contains(new RegionId(to)) ? $"{to} does not replicate topic {topic.Name}, so it cannot become its home" +
            (topic.Mirrors.IsEmpty ? "" : $"; these regions do: {string.Join(", ", topic.Mirrors)}")
        : topic.ForkInPlace(new(to)) is { } fork && topic.CutOf(new(to)) is not null
            ? isFailover && fork.State != ForkState.Discarding ? null
                : $"{to} has records of topic {topic.Name} that its home lacks, and follows it again only after `fed moves discard {Health.Phrases.Arguments(topic, fork.Topic)}`"
        : topic.Cuts.Any(cut => cut.Region.Name == to) && topic.Bug != PlantedBug.DivergedRegionPromoted ? $"{to} has not returned since the last failover of topic {topic.Name}: its own records have to be set aside first; try again when it runs"
        : KafkaRules.WhyNotHome(image, topic, new(to), isFailover);

    /// <summary>
    /// The error message while the home has not confirmed a cancelled move or a new failover mode. If the home is lost, it never will, and control does not fail the
    /// topic over by itself.
    /// </summary>
    public static string NotConfirmed(FederatedTopic topic) =>
        $"{topic.Home} has not confirmed the last change of topic {topic.Name} yet; try again. "
        + $"If {topic.Home} is lost, `fed failover --region {topic.Home} --accept-loss` gives its topics another home, and --cluster only those of one cluster";

    /// <summary>Accepts a command about a topic with one record.</summary>
    public static Decision<FederationRecord, FederationReply> Decided(FederatedTopic topic, FederationRecord.OfMove record) =>
        new([record], new FederationReply(FederationError.None, Topic: Apply(topic, record)));

    /// <summary>Accepts a command that changes nothing.</summary>
    public static Decision<FederationRecord, FederationReply> Unchanged(FederatedTopic topic) => new([], new FederationReply(FederationError.None, Topic: topic));

    public static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}
