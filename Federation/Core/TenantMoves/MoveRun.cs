using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>What the procedures of one move share in one process. They act for one step of the move, and fail when the ledger has another one.</summary>
internal sealed class MoveRun(RegionMachine machine, TenantId tenant, TenantMove begun, MoveBug bug)
{
    private object? _limited;

    public RegionMachine Machine => machine;

    public TenantId Tenant => tenant;

    public MoveBug Bug => bug;

    public string From => begun.From;

    public string To => begun.To;

    public bool IsToKafka => begun.TargetKind == ClusterKind.ApacheKafka;

    public TenantMoveOptions Options => begun.Options;

    /// <summary>The move in the ledger; null if it has ended.</summary>
    public TenantMove? Present => machine.Image.MoveOf(machine.Region, tenant.Name) is { } move && move.Number == begun.Number ? move : null;

    /// <summary>The move in the step for which the procedures act. Throws <see cref="IOException"/> if it is in another one.</summary>
    public TenantMove Move => Present is { } move && move.Step == Step ? move : throw new IOException(Present?.Reason ?? "the move was cancelled");

    public long Step { get; set; }

    /// <summary>What the procedures wait for. It is the reason if their time is over.</summary>
    public string Awaited { get; set; } = "";

    /// <summary>How many members the tenant's groups had before the switch, without empty ones; null if another process has read that.</summary>
    public Dictionary<string, int>? Members { get; set; }

    /// <summary>The time for the switch has begun.</summary>
    public bool IsSwitching { get; set; }

    /// <summary>The topics of others that the tenant reads.</summary>
    public List<FederatedTopic> Attached => machine.Image.TopicsReadBy(tenant.Name, machine.Region);

    /// <summary>The target's copy of one of the tenant's topics for its readers. The move continues it, and never deletes it.</summary>
    public SharedCopy? SharedCopyOf(string topic) => machine.Image.CopyOn(To, topic);

    public ClusterTopics Source() => new(tenant, From, begun.SourceKind);

    public ClusterTopics Target() => new(tenant, To, begun.TargetKind);

    /// <summary>Waits, but no longer than the step lasts.</summary>
    public Pause Wait(TimeSpan time)
    {
        var step = Move.Step;
        return new(time) { Until = _ => Present?.Step != step };
    }

    /// <summary>Adds notes to the move.</summary>
    public All Note(MoveNotes notes) => All.One(Advance(Move.Phase, notes, readPause: default, reason: null));

    /// <summary>Goes on to a phase, or with null, ends the move.</summary>
    public All GoTo(TenantMovePhase? phase, TimeSpan readPause = default, MoveNotes? notes = null, string? reason = null) => All.One(Advance(phase, notes, readPause, reason));

    /// <summary>
    /// Takes the move to another phase if it is still in one of some phases after a time, also while a call hangs. So clients never wait much longer. Replaces the earlier limit.
    /// </summary>
    public void Limit(TimeSpan time, TenantMovePhase otherwise, params TenantMovePhase[] phases) => machine.Start(Enforce(_limited = new(), time, otherwise, phases));

    /// <summary>Fails unless the gateways of this region, and those that forward writes to it, follow the present phase.</summary>
    public IEnumerable<RegionCall> ConfirmGateways()
    {
        var (region, version) = (machine.Region, machine.Image.Version);
        var others = machine.Image.TopicsOf(tenant).Where(topic => topic.Home == region).SelectMany(static topic => topic.Replicas());
        var waits = others.Prepend(region).Distinct().Where(other => machine.Image.Regions.ContainsKey(other.Name) && bug != MoveBug.GatewaysNotAwaited)
            .Select(other => new AwaitGateways(other, version) { MayFail = true }).ToList();
        Awaited = "not all gateways have confirmed that they hold the tenant's requests";
        yield return All.Calls(waits);
        if (waits.Find(static wait => wait is not { Failure: null, Result: [] }) is { } silent)
        {
            yield return new Fail(silent.Failure is { } failure ? $"the gateways of {silent.Region} forward the tenant's writes, and cannot be asked to hold them: {failure.Message}"
                : $"{string.Join(", ", silent.Result)} in {silent.Region} does not follow the control ledger: start it, or run `fed region forget {silent.Region} NODE` if it will not return");
        }
    }

    private IEnumerable<RegionCall> Advance(TenantMovePhase? phase, MoveNotes? notes, TimeSpan readPause, string? reason)
    {
        var (move, parts) = (Move, notes is null ? [] : Split(notes));
        var command = new FederationCommand.AdvanceTenantMove(tenant.Name, machine.Region, move.Step, move.Phase);
        yield return new All(parts.Skip(1).Select(part => Send(command with { Notes = part })));
        yield return All.One(Send(command with { Phase = phase, Notes = parts.FirstOrDefault(), ReadPauseMs = (long)readPause.TotalMilliseconds, Reason = reason }));
        Step = phase != move.Phase && Present is { } next && next.Phase == phase ? next.Step : Step;
    }

    private IEnumerable<RegionCall> Enforce(object limit, TimeSpan time, TenantMovePhase otherwise, TenantMovePhase[] phases)
    {
        bool Applies() => _limited == limit && Present is { } move && phases.Contains(move.Phase);

        yield return new Pause(time) { Until = _ => !Applies() };
        while (Applies())
        {
            var command = new FederationCommand.AdvanceTenantMove(tenant.Name, machine.Region, Present!.Step, otherwise) { Reason = $"after {time.TotalSeconds:0.#} s, {Awaited}" };
            yield return new Execute(command) { MayFail = true };
            yield return new Pause(TimeSpan.FromMilliseconds(100));
        }
    }

    private static IEnumerable<RegionCall> Send(FederationCommand command)
    {
        var execute = new Execute(command);
        yield return execute;
        if (execute.Result.Error != FederationError.None)
        {
            yield return new Fail(execute.Result.Message!);
        }
    }

    private static List<MoveNotes> Split(MoveNotes notes)
    {
        const int Size = TenantMoveLimits.MaxNotes;
        static List<T> Part<T>(IReadOnlyList<T> all, int i) => [.. all.Skip(i * Size).Take(Size)];

        var longest = new[] { 1, notes.Topics.Count, notes.RemovedTopics.Count, notes.Groups.Count, notes.Ids.Count }.Max();
        return [.. Enumerable.Range(0, (longest + Size - 1) / Size)
            .Select(i => new MoveNotes(Part(notes.Topics, i), Part(notes.RemovedTopics, i), Part(notes.Groups, i), Part(notes.Ids, i), notes.EpochShift))];
    }
}
