using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Machines;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;
using static Federation.Core.TenantMoves.TenantMovePhase;

namespace Federation.Core.TenantMoves;

/// <summary>How far a move is, as its region sees it. It is sent to other regions as JSON.</summary>
/// <param name="Number">See <see cref="TenantMove.Number"/>.</param>
public sealed record MoveProgress(string Tenant, long Number)
{
    public int Topics { get; init; }

    /// <summary>The offsets between the starts and the ends of the source's logs.</summary>
    public long Records { get; init; }

    /// <summary>Those that the target lacks.</summary>
    public long LeftRecords { get; init; }

    /// <summary>Why the move does not go on, or why its last attempt has failed; null if nothing is wrong.</summary>
    public string? Problem { get; init; }
}

/// <summary>
/// Procedures that carry out the moves of a region's tenants between its clusters. The ledger has each move's phase, so another process continues where this one stops: it
/// repeats an attempt to switch, and completes a switch or a cancellation.
/// </summary>
public sealed class TenantMover
{
    private const int TopicsAtOnce = 16;
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    // The pauses between the attempts that clients notice.
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestBackoff = TimeSpan.FromMinutes(5);

    // If the switch fails, all records have to be copied again. So it gets more time than the steps before it.
    private static readonly TimeSpan SwitchLimit = TimeSpan.FromSeconds(30);

    private readonly RegionMachine _machine;
    private readonly HashSet<long> _running = [];
    private volatile ImmutableDictionary<long, MoveProgress> _progress = ImmutableDictionary<long, MoveProgress>.Empty;

    public TenantMover(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>The running moves. Thread-safe.</summary>
    public IEnumerable<MoveProgress> Progress => _progress.Values;

    internal MoveBug Bug { get; init; }

    private IEnumerable<RegionCall> Watch()
    {
        var seen = _machine.Image.MovedTenants;
        foreach (var known in seen.Values.Where(known => known.Region == _machine.Region && known.Move is { } move && _running.Add(move.Number)))
        {
            _machine.Start(Run(new(new(_machine, known.Tenant, known.Move!, Bug), known.Move!.Number)));
        }

        yield return new Pause(null) { Until = image => !ReferenceEquals(image.MovedTenants, seen) };
    }

    private IEnumerable<RegionCall> Run(Work work)
    {
        var run = work.Run;
        while (run.Present is { } move)
        {
            run.Step = move.Step;
            var step = All.One(move.Phase switch
            {
                Preparing => Prepare(run),
                Copying => Copy(work),
                Switching => Switch(run, work.Topics),
                Rejoining => AwaitMembers(run),
                Cancelling => Cancel(work),
                _ => [run.GoTo(Copying, reason: work.SwitchProblem ?? "the region's control node has changed")],
            }) with { MayFail = true };
            yield return step;
            var problem = step.Failure?.Message
                ?? (run.Present?.Phase == Copying ? work.CopyProblem ?? work.CatchUp.Problem ?? work.SwitchProblem : null);
            if (problem is not null && problem != work.Progress.Problem && run.Present?.Phase == move.Phase)
            {
                yield return new Log($"move of tenant {run.Tenant} to {run.To}: {problem}", IsWarning: true);
            }

            _progress = _progress.SetItem(move.Number, work.Progress = work.Progress with { Problem = problem });
            yield return new Pause(step.Failure is null ? TimeSpan.Zero : RetryAfter) { Until = _ => run.Present?.Step != move.Step };
        }

        yield return work.Topics.Stop() with { MayFail = true };
        _progress = _progress.Remove(work.Progress.Number);
        _running.Remove(work.Progress.Number);
    }

    private IEnumerable<RegionCall> Prepare(MoveRun run)
    {
        var target = _machine.Image.FindCluster(run.To)!;
        if (_machine.Image.OldCopyOn(target, run.Tenant.Name) is not null)
        {
            yield return new Pause(10 * RetryAfter) { Until = image => image.OldCopyOn(target, run.Tenant.Name) is null || run.Present?.Phase != Preparing };
            yield return All.Calls(_machine.Image.OldCopyOn(target, run.Tenant.Name) is null ? [] : [new Fail($"the old copy on {run.To} is not deleted yet")]);
        }

        // The target may have changed since the command's own check.
        var present = run.Target();
        yield return present.Read();

        // Brokers list the topics of a deleted copy until they have heard from their controller.
        for (var end = _machine.Now + (10 * RetryAfter); run.Options.Replaces && present.Topics.Count > 0 && _machine.Now < end;)
        {
            yield return run.Wait(RetryAfter);
            yield return (present = run.Target()).Read();
        }

        yield return present.Topics.Count == 0 ? run.GoTo(Copying)
            : new Fail($"{run.To} has topics of tenant {run.Tenant} that this move has not created: {MovePlan.NamedOn(_machine.Image, run.To, present.Topics.Keys)}. "
                + "Save their records, and delete them on that cluster");
    }

    /// <summary>One round of copying. If the target soon has what the source had at its beginning, the rest will be copied quickly too.</summary>
    private IEnumerable<RegionCall> Copy(Work work)
    {
        var (run, topics, began) = (work.Run, work.Topics, _machine.Now);
        var (source, target) = (run.Source(), run.Target());
        yield return All.Calls([source.Read(withSettings: true), target.Read()]);
        source.RequireLeaders();
        var reading = _machine.Now - began;
        yield return All.One(topics.Match(source, target));
        for (var end = _machine.Now + TimeSpan.FromSeconds(1); topics.WhyBehind(source, Stable) is not null && _machine.Now < end;)
        {
            yield return run.Wait(Poll);
            yield return All.One(topics.Follow());
        }

        var logs = source.Topics.Values.SelectMany(topic => topic.Logs.Select((log, i) =>
            (Name: $"{topic.Name}-{i}", Log: log, Status: topics.Status.GetValueOrDefault((topic.Name, i))))).ToList();
        var behind = logs.ConvertAll(static one =>
            (one.Name, Left: Math.Max(0, one.Log.End - Math.Max(one.Log.Start, one.Status?.CopyLogEnd ?? 0))));
        var isBehind = topics.WhyBehind(source, Stable) is not null;
        work.CatchUp.Observe(isBehind ? behind : [], _machine.Now);
        _progress = _progress.SetItem(work.Progress.Number, work.Progress = work.Progress with
        {
            Topics = source.Topics.Count,
            Records = logs.Sum(static one => one.Log.End - one.Log.Start),
            LeftRecords = behind.Sum(static one => one.Left),
        });
        work.CopyProblem = MoveConflicts.WhyNoSwitch(_machine.Image, _machine.Region, run.Tenant, run.Move)
            ?? logs.Select(static one => one.Status).Where(static status => status?.Error is not null).Select(static status => $"{status!.Topic}-{status.Partition} is not copied: {status.Error}").FirstOrDefault();
        if (work.CopyProblem is not null || isBehind || _machine.Now < work.NextAttempt)
        {
            // Reading a tenant with many topics takes the clusters' time.
            yield return run.Wait(Poll + (4 * reading));
            yield break;
        }

        var handOver = new HandOver(run, topics, work.Groups);
        var attempt = All.One(handOver.Run()) with { MayFail = true };
        yield return attempt;
        work.SwitchProblem = run.Present is { Phase: Copying, Reason: { } reason } && handOver.HasPausedClients ? reason : attempt.Failure?.Message;
        work.NextAttempt = _machine.Now + (handOver.HasPausedClients ? work.Backoff : FirstBackoff);
        work.Backoff = !handOver.HasPausedClients ? work.Backoff : 2 * work.Backoff < LongestBackoff ? 2 * work.Backoff : LongestBackoff;

        static long Stable(MovedTopic topic, SampledLog log) => log.Stable;
    }

    /// <summary>It may run long after the comparison, in another process. So it checks that neither cluster has got records since.</summary>
    private IEnumerable<RegionCall> Switch(MoveRun run, TopicCopies topics)
    {
        if (!run.IsSwitching)
        {
            run.IsSwitching = true;
            run.Limit(SwitchLimit + TimeSpan.FromMilliseconds(run.Options.MaxPauseMs), Cancelling, Switching);
        }

        var homes = run.Move.Topics.Values.Where(static topic => !topic.IsMirror).ToList();
        run.Awaited = $"{run.To} does not accept writes, or {run.From} does not answer";
        yield return new All(run.IsToKafka ? [] : homes.Select(topic => Promote(run, topic)), TopicsAtOnce);
        var (source, target) = (run.Source(), run.Target());
        yield return All.Calls([source.Read(), target.Read()]);
        source.RequireLeaders();
        target.RequireLeaders();
        var why = MoveConflicts.WhyNoSwitch(_machine.Image, _machine.Region, run.Tenant, run.Move)
            ?? source.Topics.Values.Where(topic => run.Move.Topics.GetValueOrDefault(topic.Name) is not { } entry || entry.SourceId != topic.Id || (!entry.IsMirror && entry.EndSum != topic.EndSum))
                .Where(_ => Bug != MoveBug.DirectWritesIgnored).Select(topic => $"a client has changed {topic.Name} on {run.From} directly during the switch")
                .Concat(homes.Where(entry => Bug != MoveBug.CopyNotAwaited && (target.Topics.GetValueOrDefault(entry.Name) is not { } copy || !topics.IsKnown(copy) || copy.EndSum != entry.EndSum))
                    .Select(entry => $"{entry.Name} has changed on {run.To} during the switch")).FirstOrDefault();
        yield return why is not null ? run.GoTo(Cancelling, reason: why)
            : run.GoTo(Rejoining, run.Members is { Count: 0 } ? default : TimeSpan.FromMilliseconds(run.Options.CommitWaitMs));
        yield return new Log(why is null ? $"tenant {run.Tenant} is on cluster {run.To}" : $"the move of tenant {run.Tenant} is cancelled: {why}", IsWarning: why is not null);
    }

    private IEnumerable<RegionCall> Promote(MoveRun run, MovedTopic topic)
    {
        var task = _machine.Image.Topics.GetValueOrDefault(topic.Name) is { } known && (known.HomeId, known.FencingEpoch) == (topic.Id, topic.FencingEpoch)
            ? HomeTask.OfHome(known) : new(null, topic.FencingEpoch, HomeStep.Promoted, []);
        var alter = new AlterHome(topic.Id, task, []) { Cluster = run.To };
        yield return alter;
        if (alter.Result.Error is not (ErrorCode.None or ErrorCode.UnknownTopicId))
        {
            yield return new Fail(run.Awaited = $"{run.To} does not accept writes to {topic.Name}: {alter.Result.Message ?? $"{alter.Result.Error}"}");
        }
    }

    /// <summary>A member learns only from its next heartbeat that the cluster does not know it. It could not commit what it read until then.</summary>
    private IEnumerable<RegionCall> AwaitMembers(MoveRun run)
    {
        while (run.Move.ReadsPausedUntilMs - _machine.WallMs is > 0 and var leftMs && leftMs <= 2 * run.Options.CommitWaitMs)
        {
            var read = new ReadGroups(run.Tenant) { Cluster = run.To, MayFail = true };
            yield return read;
            if (read.Failure is null && HandOver.MembersOf(read.Result) is var joined && run.Members?.All(group => joined.GetValueOrDefault(group.Key) >= group.Value) == true)
            {
                break;
            }

            yield return run.Wait(Poll);
        }

        yield return run.GoTo(null);
    }

    private static IEnumerable<RegionCall> Cancel(Work work)
    {
        yield return work.Topics.Stop();

        // A request of the mirror that was on its way may create a topic once more.
        for (var round = 0; round < 2 && work.Run.Move.IsPrepared; round++)
        {
            yield return work.Run.Wait(round * RetryAfter);
            yield return All.One(work.Topics.DeleteAll(work.Groups));
        }

        yield return work.Run.GoTo(null);
    }

    /// <summary>What this process remembers about a move.</summary>
    private sealed class Work(MoveRun run, long number)
    {
        public MoveRun Run => run;

        public TopicCopies Topics { get; } = new(run, number);

        public GroupCopies Groups { get; } = new(run);

        public CatchUpWatch CatchUp { get; } = new(run.To, run.IsToKafka);

        public MoveProgress Progress { get; set; } = new(run.Tenant.Name, number);

        public string? CopyProblem { get; set; }

        public string? SwitchProblem { get; set; }

        public Instant NextAttempt { get; set; }

        public TimeSpan Backoff { get; set; } = FirstBackoff;
    }
}
