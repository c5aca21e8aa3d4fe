using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Drills;

/// <summary>The procedure that carries out one drill from the phase that the ledger has, while this node leads the quorum. Pure.</summary>
internal sealed class DrillRun(RegionMachine machine, string tenant, Drill begun)
{
    public static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(500);

    /// <summary>Each change of a tenant makes the gateways check their connections.</summary>
    private static readonly TimeSpan SaveEvery = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RestingPoll = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromMinutes(2);

    private readonly int? _epoch = machine.LeadingEpoch;
    private readonly DrillWatch _watch = new(begun);

    // Each attempt to return can pause the applications, so they become rarer.
    private TimeSpan _retry = TimeSpan.FromSeconds(2);

    /// <summary>Null if the drill has ended, its tenant is deleted, or another node leads.</summary>
    private Drill? Current =>
        machine.LeadingEpoch == _epoch && Drill.RunningOf(machine.Image, tenant) is { } drill && drill.StartedMs == begun.StartedMs
            && drill.Number == begun.Number ? drill : null;

    /// <summary>Does not fail.</summary>
    public All Run() => new([Steps(), .. _watch.Regions.Select(Sample)]) { MayFail = true };

    private static bool IsWaiting(DrillClient client) => (client.Back ?? client.Away)?.State is null or FollowState.Waiting;

    private IEnumerable<RegionCall> Steps()
    {
        while (Current is { } drill)
        {
            var step = All.One(Next(drill)) with { MayFail = true };
            yield return step;
            if (step.Failure is { } failure)
            {
                yield return new Log($"the drill of tenant {tenant} tries again: {failure.Message}", IsWarning: true);
                yield return new Pause(SaveEvery);
            }
        }
    }

    private IEnumerable<RegionCall> Next(Drill drill) => drill switch
    {
        _ when Interference(drill) is { } stop => Change(new FederationCommand.StopDrill(tenant, drill.Number, stop)),
        { Stop.Stays: true } => Save(drill, Ended(drill.Progress)),
        { Progress.Phase: DrillPhase.Leaving } => Leave(drill),
        { Progress: { Phase: DrillPhase.Returning, BackMs: null } } => Return(drill),
        _ => Observe(drill),
    };

    /// <summary>What an operator has changed that the ledger's drill does not know yet. An operator's rules always prevail.</summary>
    private DrillStop? Interference(Drill drill)
    {
        var routes = ClientRouting.Of(machine.Image, tenant).Routes.WithoutReturns();
        var others = routes with { Switches = routes.Switches.RemoveAll(static rule => rule.IsDrill) };
        var isVacated = !others.Switches.IsEmpty && !others.Serves(null, drill.Lost);
        if (drill.Stop?.Stays != true && (isVacated || !ClientRules.RegionsOf(machine.Image, tenant).Contains(drill.Lost)))
        {
            return new($"an operator has taken the tenant's clients out of {drill.Lost}", IsFailure: true, Stays: true);
        }

        var isUndone = drill.Progress.Phase == DrillPhase.Holding
            && !routes.Switches.Any(rule => rule.IsDrill && rule.Except.Length == drill.Except.Length);
        return drill.Stop?.IsFailure != true && (isUndone || !others.Switches.IsEmpty)
            ? new("an operator has switched clients of the tenant", IsFailure: true, Stays: false)
            : null;
    }

    private IEnumerable<RegionCall> Leave(Drill drill)
    {
        var moves = new DrillMoves(machine, tenant, drill, () => Current is { Stop: null } now && Interference(now) is null);
        yield return All.One(moves.Leave());
        if (moves.Problem is { } problem)
        {
            DrillStop stop = new($"the clients have stayed in {drill.Lost}: {Current?.Stop?.Reason ?? problem}", true, Stays: false);
            yield return All.One(Change(new FederationCommand.StopDrill(tenant, drill.Number, stop)));
        }

        var topics = moves.Topics.ToLookup(topic => topic.Home.Name == drill.To && topic.LastFailover < topic.HomeSince);
        var progress = drill.Progress.WithFailed([.. topics[false].Select(topic => new DrillTopic(topic.Name, moves.WhyNotMoved(topic)))]);
        progress = progress with { MovedTopics = topics[true].Count(), LongestMoveMs = topics[true].Max(TookMs) };
        progress = moves.Problem is null
            ? progress with { Phase = DrillPhase.Holding, AwayMs = machine.WallMs }
            : progress with { Phase = DrillPhase.Returning, ReturnMs = machine.WallMs };
        var homes = topics[true].Select(static topic => new DrillHome(topic.HomeId!.Value, topic.HomeSince));
        yield return All.One(Save(drill, progress, [.. homes]));
    }

    private static long? TookMs(FederatedTopic topic) => topic.Move is null ? topic.LastMove?.TookMs : null;

    /// <summary>Waits for the applications after the moves of either way, and for the end of the drill's time.</summary>
    private IEnumerable<RegionCall> Observe(Drill drill)
    {
        var (before, isHolding) = (drill.Progress, drill.Progress.Phase == DrillPhase.Holding);
        DrillProgress Judged(bool isFinal) =>
            before with { Clients = [.. before.Clients.Select(client => _watch.Judge(client, before, isFinal))] };

        var (progress, passedMs) = (Judged(isFinal: false), machine.WallMs - (before.BackMs ?? before.AwayMs));
        var hasWaited = !progress.Clients.Any(IsWaiting) || passedMs >= ClientChanges.Arrival.TotalMilliseconds;
        if (isHolding ? drill.Stop is not null || (hasWaited && passedMs >= drill.DurationMs) : hasWaited)
        {
            // A new leader has no reports yet.
            yield return new All(_watch.Regions.Select(Read));
            progress = Judged(isFinal: true);
            progress = isHolding ? progress with { Phase = DrillPhase.Returning, ReturnMs = machine.WallMs } : Ended(progress);
            yield return All.One(Save(drill, progress));
            yield break;
        }

        var hasChanged = !progress.Clients.SequenceEqual(before.Clients);
        yield return All.One(hasChanged ? Save(drill, progress) : []);
        yield return new Pause(hasChanged ? SaveEvery : Poll) { Until = _ => Current?.Stop != drill.Stop };
    }

    private IEnumerable<RegionCall> Return(Drill drill)
    {
        bool IsWanted() => Current is { Stop: not { Stays: true } } now && Interference(now) is not { Stays: true };
        var moves = new DrillMoves(machine, tenant, drill, IsWanted);
        yield return All.One(moves.Return());
        var topics = moves.Topics;
        var late = topics.Find(topic => moves.IsAway(topic) || (topic.Home.Name == drill.Lost && topic.IsPromoting));
        if ((moves.Problem ?? (late is null ? null : $"topic {late.Name}: {moves.WhyNotMoved(late)}")) is { } why)
        {
            var problem = DrillRules.Short(why);
            yield return All.One(problem == drill.Progress.Problem ? [] : Save(drill, drill.Progress with { Problem = problem }));
            yield return new Pause(_retry) { Until = _ => !IsWanted() || Current?.Stop != drill.Stop };
            _retry = _retry * 2 < LongestRetry ? _retry * 2 : LongestRetry;
            yield break;
        }

        var others = topics.Where(topic => topic.Home.Name != drill.Lost).Select(static topic =>
            new DrillTopic(topic.Name, $"it stays in {topic.Home}, because an operator or a failover has changed its home or its mirrors"));
        var progress = drill.Progress.WithFailed([.. others]) with
        {
            BackMs = machine.WallMs, Problem = null, LongestMoveMs = topics.Select(TookMs).Append(drill.Progress.LongestMoveMs).Max(),
        };

        // After an interruption, applications may rightly be elsewhere.
        yield return All.One(Save(drill, Current?.Stop?.IsFailure == true ? Ended(progress) : progress));
    }

    private DrillProgress Ended(DrillProgress progress) =>
        progress with { Phase = DrillPhase.Ended, EndedMs = machine.WallMs, Problem = null };

    private IEnumerable<RegionCall> Save(Drill seen, DrillProgress progress, IReadOnlyList<DrillHome>? homes = null) =>
        Change(new FederationCommand.AdvanceDrill(tenant, seen.Number, seen.Progress.Phase, progress, homes));

    private IEnumerable<RegionCall> Change(FederationCommand command)
    {
        if (Current is not null)
        {
            var execute = new Execute(command);
            yield return execute;
            if (execute.Result.Error != FederationError.None)
            {
                yield return new Fail(execute.Result.Message!);
            }
        }
    }

    private IEnumerable<RegionCall> Sample(string region)
    {
        while (Current is { Progress: var progress })
        {
            yield return All.One(Read(region));
            var isResting = progress.Phase == DrillPhase.Holding && !progress.Clients.Any(IsWaiting);
            yield return new Pause(isResting ? RestingPoll : Poll) { Until = _ => Current?.Progress.Phase != progress.Phase };
        }
    }

    private IEnumerable<RegionCall> Read(string region)
    {
        var read = new ReadClients(new(region), tenant) { Limit = ClientHandOver.AnswerLimit, MayFail = true };
        yield return read;
        _watch.Add(region, read.Failure is null ? read.Result.Applications : []);
    }
}
