using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.RegionControl;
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
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private readonly RegionMachine _machine;
    private volatile ImmutableDictionary<long, MoveWork> _running = ImmutableDictionary<long, MoveWork>.Empty;

    public TenantMover(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>The running moves. Thread-safe.</summary>
    public IEnumerable<MoveProgress> Progress => _running.Values.Select(static work => work.Progress);

    internal MoveBug Bug { get; init; }

    private IEnumerable<RegionCall> Watch()
    {
        var seen = _machine.Image.MovedTenants;
        foreach (var known in seen.Values.Where(known => known.Region == _machine.Region))
        {
            if (known.Move is { } move && !_running.ContainsKey(move.Number))
            {
                _running = _running.Add(move.Number, new(new(_machine, known.Tenant, move, Bug), move.Number));
                _machine.Start(Run(_running[move.Number]));
            }
        }

        yield return new Pause(null) { Until = image => !ReferenceEquals(image.MovedTenants, seen) };
    }

    private IEnumerable<RegionCall> Run(MoveWork work)
    {
        var run = work.Run;
        while (run.Present is { } move)
        {
            run.Step = move.Step;
            var step = All.One(move.Phase switch
            {
                Preparing => Prepare(run),
                Copying or Switching => Attempt(work),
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

            work.Progress = work.Progress with { Problem = problem };
            yield return new Pause(step.Failure is null ? TimeSpan.Zero : RetryAfter) { Until = _ => run.Present?.Step != move.Step };
        }

        yield return work.Topics.Stop() with { MayFail = true };
        _running = _running.Remove(work.Progress.Number);
    }

    private IEnumerable<RegionCall> Prepare(MoveRun run)
    {
        var target = _machine.Image.FindCluster(run.To)!;
        if (!run.Options.Continues && _machine.Image.OldCopyOn(target, run.Tenant.Name) is not null)
        {
            yield return new Pause(10 * RetryAfter) { Until = image => image.OldCopyOn(target, run.Tenant.Name) is null || run.Present?.Phase != Preparing };
            yield return All.Calls(_machine.Image.OldCopyOn(target, run.Tenant.Name) is null ? [] : [new Fail($"the old copy on {run.To} is not deleted yet")]);
        }

        // The target may have changed since the command's own check.
        var present = run.Target();
        yield return present.Read();
        present.LeaveOutSharedCopies(_machine.Image);

        // Brokers list the topics of a deleted copy until they have heard from their controller.
        for (var end = _machine.Now + (10 * RetryAfter); run.Options.Replaces && present.Topics.Count > 0 && _machine.Now < end;)
        {
            yield return run.Wait(RetryAfter);
            yield return (present = run.Target()).Read();
            present.LeaveOutSharedCopies(_machine.Image);
        }

        var back = new MoveBack(run);
        var others = present.Topics.Values.Where(topic => !back.IsOld(topic)).Select(static topic => topic.Name).ToList();
        yield return others.Count == 0 ? All.One(back.RemoveFormerMembers(present))
            : new Fail($"{run.To} has topics of tenant {run.Tenant} that this move has not created: "
                + $"{MovePlan.NamedOn(_machine.Image, run.To, others)}. Save their records, and delete them on that cluster");
        yield return run.GoTo(Copying);
    }

    private IEnumerable<RegionCall> Attempt(MoveWork work)
    {
        var (run, unit) = (work.Run, new TenantUnit(work.Run, work));
        var attempt = All.One(new MoveProcedure(_machine, unit).Run()) with { MayFail = true };
        yield return attempt;
        if (!unit.HasCaughtUp)
        {
            yield return All.Calls(attempt.Failure is { } failure ? [new Fail(failure.Message)] : []);
            yield break;
        }

        var timeout = unit.HasPausedClients && run.Present is { Phase: Copying } move ? move.Reason : null;
        work.EndAttempt(timeout ?? attempt.Failure?.Message, unit.HasPausedClients);
    }

    /// <summary>A member learns only from its next heartbeat that the cluster does not know it. It could not commit what it read until then.</summary>
    private IEnumerable<RegionCall> AwaitMembers(MoveRun run)
    {
        while (run.Move.ReadsPausedUntilMs - _machine.WallMs is > 0 and var leftMs && leftMs <= 2 * run.Options.CommitWaitMs)
        {
            var read = new ReadGroups(run.Tenant) { Cluster = run.To, MayFail = true };
            yield return read;
            if (read.Failure is null && TenantUnit.MembersOf(read.Result) is var joined
                && run.Members?.All(group => joined.GetValueOrDefault(group.Key) >= group.Value) == true)
            {
                break;
            }

            yield return run.Wait(Poll);
        }

        yield return run.GoTo(null);
    }

    private static IEnumerable<RegionCall> Cancel(MoveWork work)
    {
        yield return work.Topics.Stop();

        // A request of the mirror that was on its way may create a topic once more.
        for (var round = 0; round < 2 && work.Run.Move.IsPrepared && !IsOnTarget(work.Run); round++)
        {
            yield return work.Run.Wait(round * RetryAfter);
            yield return All.One(work.Topics.DeleteAll(work.Groups));
        }

        yield return work.Run.GoTo(null);
    }

    /// <summary>A tenant whose cluster was lost may have got the target. The topics there are then its own, and no copies.</summary>
    private static bool IsOnTarget(MoveRun run) => run.Machine.Image.PlacementOf(run.Machine.Region, run.Tenant.Name) == run.To;
}
