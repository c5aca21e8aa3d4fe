using System.Text;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;
using static Federation.Core.Homes.MoveRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Bundles;

/// <summary>
/// Keeps the members of a bundle together: after every command, they have the same home, mirrors and failover mode, and are in the same step of a move. A command for the
/// commit log applies to all members, or to none. Create one for each command. Pure.
/// </summary>
/// <param name="decideAlone">Decides a command as if there were no bundles.</param>
internal sealed class MemberRules(FederationImage image, Func<FederationCommand, Decision> decideAlone)
{
    public Decision Decide(FederationCommand command)
    {
        if (SubjectOf(command) is not var (tenant, name) || image.BundlesOf(tenant).IsEmpty)
        {
            return decideAlone(command);
        }

        var bundle = image.BundleOfTopic(tenant, name);
        if (command is FederationCommand.JoinRegions or FederationCommand.AddWriters)
        {
            return WithoutBundles(tenant, name, decideAlone(command));
        }

        if (bundle is not null && command is FederationCommand.CreateTopic create)
        {
            return Join(bundle, create);
        }

        if (bundle is null || !image.Topics.TryGetValue(QualifiedName.Of(tenant, name), out var topic))
        {
            return decideAlone(command);
        }

        return command switch
        {
            FederationCommand.MoveTopic move => ForAll(bundle, topic, member => move with { Name = member.Name }, $"`fed bundle move {bundle.Arguments} --to {move.To}`"),
            FederationCommand.CancelMove cancel => ForAll(bundle, topic, member => cancel with { Name = member.Name }, $"`fed bundle move {bundle.Arguments} --cancel`"),
            FederationCommand.FailOverTopic failover => FailOver(bundle, topic, failover),
            FederationCommand.SetFailover { Mode: FailoverMode.Auto } when CutRules.WhyNoCut(image.LogOf(bundle)) is { } why =>
                Refuse(FederationError.Invalid, $"{CutRules.NeedsCut}: {why}"),
            FederationCommand.SetFailover set =>
                ForAll(bundle, topic, member => set with { Name = member.Name }, $"`fed bundle alter {bundle.Arguments} --failover {(set.Mode == FailoverMode.Auto ? "auto" : "manual")}`"),
            FederationCommand.AddMirror add => ForAll(bundle, topic, member => add with { Name = member.Name }, $"`fed bundle alter {bundle.Arguments} --mirror {add.Region}`"),
            FederationCommand.RemoveMirror remove when topic.IsIn(new(remove.Region)) =>
                ForAll(bundle, topic, member => remove with { Name = member.Name }, $"`fed bundle alter {bundle.Arguments} --remove-mirror {remove.Region}`"),
            FederationCommand.DeleteTopic when topic.IsCommitLog =>
                Refuse(FederationError.Conflict, $"{name} is the commit log of bundle {bundle.Name}: `fed bundle delete {bundle.Arguments}` deletes both"),
            FederationCommand.NoteBundleStep step => Step(bundle, step),

            FederationCommand.NoteFenced raised when topic.StartsBefore(raised.Ends) => decideAlone(command),

            // The new home reports these steps for all members at once.
            FederationCommand.NoteDrained => Unchanged(topic),
            FederationCommand.NoteFenced or FederationCommand.NotePromoted when topic.IsPromoting => Unchanged(topic),
            FederationCommand.RaiseEpoch => Repair(bundle, topic, decideAlone(command)),
            FederationCommand.RestoreHome or FederationCommand.NoteNewerEpoch or FederationCommand.NoteDiverged => Repair(bundle, topic, decideAlone(command)),
            FederationCommand.NoteRejoined back when topic.IsCommitLog => DiscardFork(topic, back, decideAlone(command)),
            FederationCommand.NoteFork { IsInPlace: true } fork when topic.IsCommitLog => DiscardFork(fork, decideAlone(command)),
            _ => decideAlone(command),
        };
    }

    private static (string Tenant, string Name)? SubjectOf(FederationCommand command) => command switch
    {
        FederationCommand.OfMove move => (move.Tenant, move.Name),
        FederationCommand.CreateTopic create => (create.Tenant, create.Name),
        FederationCommand.DeleteTopic delete => (delete.Tenant, delete.Name),
        FederationCommand.AddMirror add => (add.Tenant, add.Name),
        FederationCommand.RemoveMirror remove => (remove.Tenant, remove.Name),
        FederationCommand.JoinRegions join => (join.Tenant, join.Name),
        FederationCommand.AddWriters add => (add.Tenant, add.Name),
        _ => null,
    };

    /// <summary>Commits that the home lacks must not take effect later, so no operator has to decide about them.</summary>
    private static Decision DiscardFork(FederatedTopic log, FederationCommand.NoteRejoined back, Decision decision) =>
        decision.Records.Count > 0
        && log.Forks.FirstOrDefault(fork => fork.Region == back.Region && fork.FencingEpoch == back.FencingEpoch) is { State: ForkState.Kept, Ranges.Count: > 0 } kept
            ? decision with { Records = [.. decision.Records, new FederationRecord.ForkSettled(back.Tenant, back.Name, ForkRules.KeyOf(log, kept), ForkState.Discarding)] }
            : decision;

    /// <summary>A replica on Apache Kafka follows again only after that.</summary>
    private static Decision DiscardFork(FederationCommand.NoteFork note, Decision decision)
    {
        if (decision.Reply.Topic is not { } log || log.ForkInPlace(note.Region) is not { State: ForkState.Kept } kept)
        {
            return decision;
        }

        var discarded = new FederationRecord.ForkSettled(note.Tenant, note.Name, ForkRules.KeyOf(log, kept), ForkState.Discarding);
        return decision with { Records = [.. decision.Records, discarded] };
    }

    /// <summary>Refuses a decision that creates an active-active topic, or a part of one, with a name that a bundle has.</summary>
    private Decision WithoutBundles(string tenant, string name, Decision decision) =>
        decision.Records.Count > 0 && decision.Records.OfType<FederationRecord.TopicCreated>().Select(static part => part.Name).Prepend(name)
            .Select(topic => image.BundleOfTopic(tenant, topic)).FirstOrDefault(static bundle => bundle is not null) is { } bundle
            ? Refuse(FederationError.Conflict, BundleRules.NotActiveActive(bundle, name))
            : decision;

    /// <summary>A new topic of a bundle has its home and its mirrors, and gets its failover mode.</summary>
    private Decision Join(FederatedBundle bundle, FederationCommand.CreateTopic create)
    {
        var log = image.LogOf(bundle);
        var alone = decideAlone(create);
        if (alone.Reply is not { Error: FederationError.None, Topic: { } topic })
        {
            return alone;
        }

        if (topic.Home != log.Home || !topic.Mirrors.ToHashSet().SetEquals(log.Mirrors) || (create.Failover == FailoverMode.Auto && log.Failover != FailoverMode.Auto))
        {
            var mirrors = log.Mirrors.IsEmpty ? " and no mirror" : $" --mirror {string.Join(",", log.Mirrors)}";
            return Refuse(
                FederationError.Invalid,
                $"topic {create.Name} belongs to bundle {bundle.Name}, which sets its home, mirrors and failover mode: create it with --home {log.Home}{mirrors}, and without --failover");
        }

        if (CutRules.WhyRefused(image, topic) is { } withoutCut)
        {
            return Refuse(FederationError.Invalid, withoutCut);
        }

        return BundleRules.WhyMoving(image, bundle) is { } moving ? Refuse(FederationError.Conflict, moving)
            : image.MembersOf(bundle).Count(member => member.Name != create.Name) > Limits.MaxBundleTopics ? Refuse(FederationError.Invalid, BundleRules.TooManyMembers(bundle))
            : decideAlone(create with { Failover = log.Failover });
    }

    /// <summary>Decides a command for all members if it names the commit log. For another member, it is refused if it would change something.</summary>
    /// <param name="instead">What operators run instead.</param>
    private Decision ForAll(FederatedBundle bundle, FederatedTopic topic, Func<FederatedTopic, FederationCommand> commandOf, string instead)
    {
        if (!topic.IsCommitLog)
        {
            return decideAlone(commandOf(topic)) is { Records.Count: 0, Reply.Error: FederationError.None } unchanged ? unchanged
                : Refuse(FederationError.Conflict, $"topic {topic.Name} is in bundle {bundle.Name}, whose topics have the same home, mirrors and failover mode: use {instead}");
        }

        var decisions = image.MembersOf(bundle).Select(member => decideAlone(commandOf(member))).ToList();
        return decisions.Select(static decision => decision.Reply).FirstOrDefault(static reply => reply.Error != FederationError.None) is { } refusal
            ? Refuse(refusal.Error, AboutBundle(refusal.Message!, bundle, topic))
            : new([.. decisions.SelectMany(static decision => decision.Records)], decisions[0].Reply);
    }

    /// <summary>Operators have named the bundle, so a refusal and its advice do not name the commit log.</summary>
    private static string AboutBundle(string refusal, FederatedBundle bundle, FederatedTopic log) => new StringBuilder(refusal)
        .Replace($"fed topic move {log.Name}", $"fed bundle move {bundle.Name}")
        .Replace($"fed topic alter {log.Name}", $"fed bundle alter {bundle.Name}")
        .Replace($"fed topic delete {log.Name}", $"fed bundle delete {bundle.Name}")
        .Replace($"topic {log.Name}", $"bundle {bundle.Name}")
        .Replace(log.ClusterName, $"bundle {bundle.Name}")
        .ToString();

    /// <summary>A member whose failover mode is not confirmed may accept writes without a lease. Then only an operator can give up the home.</summary>
    private Decision FailOver(FederatedBundle bundle, FederatedTopic topic, FederationCommand.FailOverTopic failover)
    {
        var deciding = image.MembersOf(bundle).FirstOrDefault(static member => !member.IsLeased) ?? topic;
        if (topic.Home.Name == failover.From && topic.Home.Name != failover.To && LeaseRules.WhyNoFailover(image, deciding, failover) is { } early)
        {
            return Refuse(FederationError.Conflict, early);
        }

        var isOfRestoringHome = failover.AtRisk is null && topic.Move is { IsRestore: true };
        return ForAll(
            bundle,
            topic,
            member => failover with
            {
                Name = member.Name,
                AtRisk = member.Name == topic.Name || isOfRestoringHome
                    ? failover.AtRisk
                    : failover.MembersAtRisk?.GetValueOrDefault(member.Name) ?? new([], SilentMs: -1),
                Lease = member.IsLeased ? image.Leases.GetValueOrDefault(image.PlacementOf(member.Home, member.Tenant.Name)) : null,
            },
            $"`fed failover --region {failover.From}`");
    }

    private Decision Step(FederatedBundle bundle, FederationCommand.NoteBundleStep step)
    {
        var (reports, records) = (step.Members.ToLookup(static member => member.Topic), new List<FederationRecord>());

        // The commit log is the last one, so that it shows the step only when all members have made it.
        foreach (var member in image.MembersOf(bundle).Reverse())
        {
            if (reports[member.Name].FirstOrDefault() is not { } report
                || HomeTask.Of(member, step.Region) is not { } task || (task.Step, task.FencingEpoch) != (step.Step, report.FencingEpoch)
                || task.Report(member, step.Region, report.Ends) is not { } command || decideAlone(command) is not { Records.Count: > 0 } decision)
            {
                return Unchanged(image.LogOf(bundle));
            }

            records.AddRange(decision.Records);
        }

        return new(records, new FederationReply(FederationError.None));
    }

    /// <summary>
    /// If the repair of one member is a failover, the others fail over with it: the records that it lacks may belong to their transactions. If it ends a planned move, it ends
    /// theirs.
    /// </summary>
    private Decision Repair(FederatedBundle bundle, FederatedTopic repaired, Decision decision)
    {
        var records = decision.Records.ToList();
        var moved = records.OfType<FederationRecord.HomeMoved>().FirstOrDefault();
        foreach (var other in image.MembersOf(bundle).Where(member => member.Name != repaired.Name && decision.Records.Count > 0))
        {
            if (moved is not null)
            {
                records.AddRange(decision.Records.OfType<FederationRecord.MirrorAdded>().Select(added => added with { Name = other.Name }));
                records.Add(moved with
                {
                    Name = other.Name,
                    FencingEpoch = Math.Max(moved.FencingEpoch, other.NextFencingEpoch + RepairRules.UnknownEpochs),
                    Cause = $"it is in bundle {bundle.Name} with topic {repaired.Name}, and {moved.Cause}",
                });
            }
            else if (other.IsHandingOver)
            {
                records.Add(new FederationRecord.MoveCancelled(other.Tenant.Name, other.Name));
            }
        }

        return decision with { Records = records };
    }
}
