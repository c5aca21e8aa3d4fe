using Federation.Core.ApacheKafka;
using Federation.Core.Clusters;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Clusters.ClusterRules;
using static Federation.Core.TenantMoves.TenantMovePhase;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The control ledger's rules for moving a tenant to another cluster of a region. One record ends the hold and changes the tenant's cluster. Until then, no client has written to
/// the target, so every move can be cancelled. A part of <see cref="FederationLedger"/>. Pure.
/// </summary>
public static class TenantMoveRules
{
    /// <summary>Why a tenant cannot move to a cluster, whatever the brokers say; null if it can, or is moving there.</summary>
    public static FederationReply? WhyRefused(FederationImage image, string tenant, string cluster, TenantMoveOptions options)
    {
        if (image.FindCluster(cluster) is not { } target)
        {
            return FederationReply.Refused(FederationError.NotFound, Unknown(image, cluster));
        }

        if (TenantPlacements.Decide(image, target, new(tenant, cluster)).Reply is { Error: not FederationError.None } refusal)
        {
            return refusal;
        }

        if (new[] { options.CommitWaitMs, options.WatchMs, options.MaxPauseMs }.Any(static time => time is < 0 or > TenantMoveLimits.MaxWaitMs) || options.MaxPauseMs == 0)
        {
            return FederationReply.Refused(FederationError.Invalid, $"the waits of a move are at most {TenantMoveLimits.MaxWaitMs / 1000} s, and its pause is longer than 0 s");
        }

        if (options is { Replaces: true, ReplacesOutdated: true })
        {
            return FederationReply.Refused(FederationError.Invalid, "a move replaces either all old topics, or only the outdated ones");
        }

        var why = image.MoveOf(target.Region, tenant) switch
        {
            { Phase: Cancelling } cancelled => $"the copies of the cancelled move of tenant {tenant} are still being deleted from {cancelled.To}; try again later",
            { } running => running.To == cluster ? null : $"tenant {tenant} is moving to {running.To}; wait for that, or run `fed tenant move {tenant} --cancel`",
            _ when image.PlacementOf(target.Region, tenant) == cluster => $"tenant {tenant} is already on cluster {cluster}",
            _ when image.OldCopyOn(target, tenant) is { IsGivenUp: false } old && !options.Replaces && !old.IsContinuedBy(options) =>
                $"{cluster} still has the {old.Topics.Count} topic(s) that tenant {tenant} has left there. With --replace, they and their groups are deleted and copied again",
            _ => MoveConflicts.WhyNotMovable(image, target.Region, new(tenant), target.Kind)
                ?? image.TopicsReadBy(tenant, target.Region).Select(topic => SharedCopyRules.WhyNoCopy(target, topic)).FirstOrDefault(),
        };
        return why is null ? null : FederationReply.Refused(FederationError.Conflict, why);
    }

    internal static Decision Decide(FederationImage image, FederationCommand.OfTenantMove command, Now now) => command switch
    {
        FederationCommand.BeginTenantMove begin => Begin(image, begin, now),
        FederationCommand.CancelTenantMove cancel => image.MoveOf(cancel.Region, cancel.Tenant) switch
        {
            null => Refuse(FederationError.Conflict, $"tenant {cancel.Tenant} is not moving in {cancel.Region}"),
            { Phase: Cancelling } => Accept(),
            { Phase: Rejoining } move => Refuse(FederationError.Conflict, $"tenant {cancel.Tenant} is already on {move.To}; to undo the move, move it back to {move.From}"),
            _ => Accept(new FederationRecord.TenantMoveAdvanced(cancel.Tenant, cancel.Region.Name, Cancelling, now.WallMs, 0, Reason: null)),
        },
        FederationCommand.AdvanceTenantMove advance => Advance(image, advance, now),
        FederationCommand.TakeOverCopy take => TakeOverRules.Decide(image, take),
        FederationCommand.DeleteOldCopy(var tenant, var name, _) when image.FindCluster(name) is { } own
            && image.PlacementOf(own.Region, tenant) == name && image.OldCopyOn(own, tenant) is not null =>
            Refuse(FederationError.Conflict, $"tenant {tenant} is on cluster {name}, and uses these topics"),
        FederationCommand.DeleteOldCopy(var tenant, var name, _) when image.FindCluster(name) is { } target
            && image.MovesOf(target.Region, tenant)?.ContinuedCopy()?.Cluster == name =>
            Refuse(FederationError.Conflict, $"tenant {tenant} is moving back to cluster {name}, and continues these topics"),
        FederationCommand.DeleteOldCopy delete => image.FindCluster(delete.Cluster) is not { } cluster ? Refuse(FederationError.NotFound, Unknown(image, delete.Cluster))
            : image.OldCopyOn(cluster, delete.Tenant) is not { } old ? Refuse(FederationError.NotFound, $"tenant {delete.Tenant} has left nothing on cluster {cluster.Name}")
            : Accept(new FederationRecord.OldCopyGivenUp(delete.Tenant, cluster.Region.Name, old.Number, delete.AcceptsLoss)),
        FederationCommand.NoteOldCopyDeleted note => image.MovesOf(note.Region, note.Tenant)?.OldCopies.Any(copy => copy.Number == note.Number) == true
            ? Accept(new FederationRecord.OldCopyDeleted(note.Tenant, note.Region.Name, note.Number)) : Accept(),
        _ => Refuse(FederationError.Invalid, $"{command.GetType().Name} is not known here"),
    };

    internal static FederationImage Apply(FederationImage image, FederationRecord.OfTenantMove record)
    {
        var region = new RegionId(record.Region);
        var known = image.MovesOf(region, record.Tenant) ?? new(new(record.Tenant), region);
        return (record, known.Move) switch
        {
            (FederationRecord.TenantMoveBegun begun, null) => With(image, known with
            {
                Move = new(image.Version, image.PlacementOf(region, record.Tenant), begun.To, begun.SourceKind, begun.TargetKind, begun.Options),
            }),
            (FederationRecord.TenantMoveNoted { Notes.AreOfOldCopy: true } noted, { } move) => With(image, known with
            {
                OldCopies = [.. known.OldCopies.Select(copy => copy.Cluster == move.To ? Apply(copy, noted.Notes) : copy)],
            }),
            (FederationRecord.TenantMoveNoted noted, { } move) => With(image, known with { Move = Apply(move, noted.Notes) }),
            (FederationRecord.TenantMoveAdvanced { Phase: Rejoining } switched, { } move) => Switch(image, known, Apply(move, switched, image.Version)),
            (FederationRecord.TenantMoveAdvanced advanced, { } move) => With(image, known with { Move = Apply(move, advanced, image.Version) }),
            (FederationRecord.TenantMoveEnded, { } move) => With(image, Ended(known, move)),
            (FederationRecord.OldCopyGivenUp given, _) => With(image, known with
            {
                OldCopies = [.. known.OldCopies.Select(copy => copy.Number == given.Number ? copy with { IsGivenUp = true, AcceptsLoss = given.AcceptsLoss } : copy)],
            }),
            (FederationRecord.CopyTakenOver taken, _) => TakeOverRules.Apply(image, known, taken),
            (FederationRecord.OldCopyDeleted deleted, _) => With(image, known with { OldCopies = known.OldCopies.RemoveAll(copy => copy.Number == deleted.Number) }),
            _ => image,
        };
    }

    /// <summary>Forgets what is on a cluster that was removed, or given back to its owner. Its moves are cancelled.</summary>
    internal static FederationImage Without(FederationImage image, string cluster) => image.MovedTenants.Values.Aggregate(image, (before, known) =>
    {
        var rest = known with { OldCopies = known.OldCopies.RemoveAll(copy => copy.Cluster == cluster) };
        var cancelled = known.Move is { Phase: not Rejoining } move && (move.From == cluster || move.To == cluster)
            ? move with { Phase = Cancelling, Step = image.Version, ReadsPausedUntilMs = 0, Reason = $"cluster {cluster} was removed" } : null;
        return With(before, known.Move?.To == cluster ? Ended(rest, cancelled ?? known.Move) : rest with { Move = cancelled ?? known.Move });
    });

    /// <summary>A ledger from a backup does not know how its moves have ended. The target may have the only copy by now, so nothing may be deleted.</summary>
    internal static FederationImage AfterRestore(FederationImage image) => image.MovedTenants.Values.Aggregate(image, static (before, known) =>
    {
        var kept = known with { OldCopies = [] };
        return With(before, known.Move is not { } move ? kept
            : Ended(kept, move.Phase == Rejoining ? move : move with { Phase = Cancelling, Reason = $"the control ledger was restored from a backup; nothing was deleted from {move.To}" }));
    });

    private static Decision Begin(FederationImage image, FederationCommand.BeginTenantMove begin, Now now)
    {
        if (WhyRefused(image, begin.Tenant, begin.Cluster, begin.Options) is { } refusal)
        {
            return new([], refusal);
        }

        var target = image.FindCluster(begin.Cluster)!;
        if (image.MoveOf(target.Region, begin.Tenant) is not null)
        {
            return Accept();
        }

        var old = image.OldCopyOn(target, begin.Tenant);
        var continues = old?.IsContinuedBy(begin.Options) == true;
        var options = begin.Options with { Continues = continues, ReplacesOutdated = continues && begin.Options.ReplacesOutdated };
        var begun = new FederationRecord.TenantMoveBegun(
            begin.Tenant, target.Region.Name, target.Name, begin.SourceKind, begin.TargetKind, options, now.WallMs);
        return old is { IsGivenUp: false } && !continues
            ? Accept(new FederationRecord.OldCopyGivenUp(begin.Tenant, begun.Region, old.Number, AcceptsLoss: false), begun)
            : Accept(begun);
    }

    private static Decision Advance(FederationImage image, FederationCommand.AdvanceTenantMove advance, Now now)
    {
        var (tenant, region) = (advance.Tenant, advance.Region.Name);
        if (image.MoveOf(advance.Region, tenant) is not { } move || move.Step != advance.Step)
        {
            return Refuse(FederationError.Conflict, $"the move of tenant {tenant} is in another phase by now");
        }

        var isLegal = advance.Phase == move.Phase || (move.Phase, advance.Phase) is (Preparing, Copying) or (Copying, Committing or Draining or Holding)
            or (Committing, Draining or Holding or Copying) or (Draining, Holding or Copying) or (Holding, Draining or Switching or Copying) or (Switching, Rejoining)
            or (Rejoining or Cancelling, null) or (not Rejoining, Cancelling);
        if (!isLegal || (advance.Notes is { } notes && !Fits(move, notes)))
        {
            return Refuse(FederationError.Invalid, $"a move cannot go from {move.Phase} to {advance.Phase} with these notes");
        }

        if (advance.Phase is Switching or Rejoining && advance.Phase != move.Phase
            && MoveConflicts.WhyNoSwitch(image, advance.Region, new(tenant), Apply(move, advance.Notes ?? MoveNotes.None)) is { } why)
        {
            return Refuse(FederationError.Conflict, why);
        }

        var reason = advance.Reason?[..Math.Min(advance.Reason.Length, TenantMoveLimits.MaxReasonChars)];
        FederationRecord?[] records =
        [
            advance.Notes is null ? null : new FederationRecord.TenantMoveNoted(tenant, region, advance.Notes),
            advance.Phase is not { } phase ? new FederationRecord.TenantMoveEnded(tenant, region)
                : phase == move.Phase ? null : new FederationRecord.TenantMoveAdvanced(tenant, region, phase, now.WallMs, advance.ReadPauseMs, reason),
        ];
        return Accept([.. records.OfType<FederationRecord>()]);
    }

    private static bool Fits(TenantMove move, MoveNotes notes) =>
        new[] { notes.Topics.Count, notes.RemovedTopics.Count, notes.Groups.Count, notes.Ids.Count }.Max() <= TenantMoveLimits.MaxNotes && notes.EpochShift >= 0
        && notes.Topics.Select(static topic => topic.Name).Concat(notes.RemovedTopics).All(static name => name.Length <= Limits.MaxTopicNameChars)
        && notes.Groups.All(static group => group.Name.Length <= TenantMoveLimits.MaxGroupChars)
        && notes.Ids.All(static id => id.Name.Length <= Limits.MaxTransactionalIdChars && id.Formers.Count <= TenantMoveLimits.MaxFormerProducers)
        && Apply(move, notes) is { Topics.Count: <= TenantMoveLimits.MaxTopics, Groups.Count: <= TenantMoveLimits.MaxGroups, Ids.Count: <= TenantMoveLimits.MaxIds };

    private static OldCopy Apply(OldCopy old, MoveNotes notes) => old with
    {
        Topics = old.Topics.SetItems(notes.Topics.Select(static topic => KeyValuePair.Create(topic.Name, topic))),
        Groups = old.Groups.SetItems(notes.Groups.Select(static group => KeyValuePair.Create(group.Name, group.OffsetSum))),
    };

    private static TenantMove Apply(TenantMove move, MoveNotes notes) => move with
    {
        Topics = move.Topics.RemoveRange(notes.RemovedTopics).SetItems(notes.Topics.Select(static topic => KeyValuePair.Create(topic.Name, topic))),
        Groups = move.Groups.SetItems(notes.Groups.Select(static group => KeyValuePair.Create(group.Name, group.OffsetSum))),
        Ids = move.Ids.SetItems(notes.Ids.Select(static id => KeyValuePair.Create(id.Name, id))),
        EpochShift = notes.EpochShift > 0 ? notes.EpochShift : move.EpochShift,
        Aborted = notes.Aborted is null ? move.Aborted : AbortedIds.Add(move.Aborted, notes.Aborted),
    };

    private static TenantMove Apply(TenantMove move, FederationRecord.TenantMoveAdvanced advanced, long version) => move with
    {
        Phase = advanced.Phase,
        Step = version,
        IsPrepared = move.IsPrepared || advanced.Phase == Copying,
        ReadsPausedUntilMs = advanced.ReadPauseMs > 0 ? advanced.AtMs + advanced.ReadPauseMs : 0,
        HeldSinceMs = move.IsDraining() ? move.HeldSinceMs : advanced.AtMs,
        HeldMs = advanced.Phase == Rejoining ? Math.Max(0, advanced.AtMs - move.HeldSinceMs) : 0,
        Reason = advanced.Reason,
        Groups = advanced.Phase == Copying ? move.Groups.Clear() : move.Groups,
        Ids = advanced.Phase == Copying ? move.Ids.Clear() : move.Ids,
    };

    private static FederationImage Switch(FederationImage image, MovedTenant known, TenantMove move)
    {
        var (region, isKafka) = (known.Region, move.TargetKind == ClusterKind.ApacheKafka);
        foreach (var topic in image.TopicsOf(known.Tenant).Where(topic => topic.IsIn(region) || topic.IsOnKafka(region)).ToList())
        {
            // A mirror from Apache Kafka brings its rebuilt batches along.
            var replica = topic.IsIn(region) && move.Topics.GetValueOrDefault(topic.ClusterName)?.KafkaId is { } id ? new KafkaReplica(region, id, IsFilling: false) : null;
            var isRebuilt = topic.IsRebuilt || (topic.Home == region ? isKafka : topic.IsIn(region) && topic.IsOnKafka(region) && !isKafka);
            image = image.WithTopic(topic.WithKafkaReplica(region, replica) with { IsRebuilt = isRebuilt });
        }

        var old = new OldCopy(move.Number, move.From, move.SourceKind, move.Topics, move.Groups) { IsGivenUp = move.SourceKind == ClusterKind.Federation && !move.Options.KeepsOld };
        var others = known.OldCopies.RemoveAll(copy => copy.Cluster == move.To);
        known = known.WithTopics(move.Topics.Values, static topic => topic.KafkaId ?? topic.Id);
        return With(TenantPlacements.Apply(image, new(move.To, region.Name, known.Tenant.Name)), CarriedSettings.After(known, move) with
        {
            Move = WithoutNotes(move),
            Arrival = new((int)Math.Min(int.MaxValue, (long)known.Arrival.EpochShift + move.EpochShift), isKafka, move.Ids)
            {
                WasOnKafka = known.Arrival.IsRebuilt(),
            },
            OldCopies = old is { Topics.IsEmpty: true, Groups.IsEmpty: true } ? others : others.Add(old),
        });
    }

    private static TenantMove WithoutNotes(TenantMove move) => move with { Topics = move.Topics.Clear(), Groups = move.Groups.Clear(), Ids = move.Ids.Clear() };

    private static MovedTenant Ended(MovedTenant known, TenantMove move) => known with { Move = null, Last = WithoutNotes(move) };

    internal static FederationImage With(FederationImage image, MovedTenant known) =>
        image with { MovedTenants = image.MovedTenants.SetItem(MovedTenant.KeyOf(known.Region, known.Tenant.Name), known) };
}
