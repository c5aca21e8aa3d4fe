using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Scenarios;

/// <summary>
/// The steps that one round has reached, at which faults and commands begin. A step is the type of a ledger record, a phase of a tenant's
/// move, the end of a command, or one of the constants here.
/// </summary>
internal sealed class ProtocolSteps
{
    public const string FaultBegun = "FaultBegun";
    public const string FaultEnded = "FaultEnded";

    /// <summary>A job has written its records, and will commit them much later.</summary>
    public const string LongTransaction = "LongTransaction";

    private readonly Dictionary<string, TaskCompletionSource> _reached = [];
    private readonly VirtualProcess _operator = Scheduler.Current.Process;

    public static IReadOnlyList<string> Names { get; } =
    [
        FaultBegun, FaultEnded, LongTransaction, .. Enum.GetNames<Command>(), .. Enum.GetNames<TenantMovePhase>(),
        .. typeof(FederationRecord).GetNestedTypes().Where(static type => !type.IsAbstract).Select(static type => type.Name),
    ];

    /// <summary>Those of the present round; null while no fault or command can begin.</summary>
    public static ProtocolSteps? Current { get; set; }

    /// <summary>The leader is about to write the record. So a fault can come before or after its commit.</summary>
    [Hook(typeof(ControlEntry), nameof(ControlEntry.Encode), OnlyObserves = true)]
    public static void ObserveLedger(FederationRecord record) =>
        Current?.Reach(record is FederationRecord.TenantMoveAdvanced advanced ? $"{advanced.Phase}" : record.GetType().Name);

    /// <summary>The steps that a command usually passes.</summary>
    public static string[] Of(Command command) =>
    [
        $"{command}",
        .. command switch
        {
            Command.MoveTopic or Command.MoveBundle or Command.DrainRegion or Command.DrainClients or Command.RemoveRegion =>
            [
                nameof(FederationRecord.MoveBegun), nameof(FederationRecord.HomeFenced), nameof(FederationRecord.HomeMoved),
                nameof(FederationRecord.MoveEnded),
            ],
            Command.CancelMove => [nameof(FederationRecord.MoveBegun), nameof(FederationRecord.MoveCancelled)],
            Command.Failover =>
                [nameof(FederationRecord.HomeMoved), nameof(FederationRecord.MoveEnded), nameof(FederationRecord.ReplicaRejoined)],
            Command.MoveTenant or Command.MoveReader =>
            [
                nameof(TenantMovePhase.Copying), nameof(TenantMovePhase.Committing), nameof(TenantMovePhase.Draining),
                nameof(TenantMovePhase.Switching), nameof(FederationRecord.TenantMoveEnded),
            ],
            Command.CleanUpTenant => [nameof(FederationRecord.OldCopyGivenUp)],
            Command.AlterBundle => [nameof(FederationRecord.BundleSet)],
            Command.RemoveMirror => [nameof(FederationRecord.MirrorRemoved)],
            Command.AddMirror => [nameof(FederationRecord.MirrorAdded)],
            Command.AddPartitions => [nameof(FederationRecord.PartitionsAdded)],
            Command.ChangeFailover => [nameof(FederationRecord.FailoverSet)],
            Command.ChangeSetting => [nameof(FederationRecord.SettingsChanged)],
            Command.DeleteTopic => [nameof(FederationRecord.TopicLeaving), nameof(FederationRecord.TopicCreated)],
            Command.Revoke => [nameof(FederationRecord.GrantEnded)],
            Command.GrantAgain => [nameof(FederationRecord.GrantSet)],
            Command.SwitchClients or Command.SwitchBack => [nameof(FederationRecord.ClientsRouted)],
            Command.Drill => [nameof(FederationRecord.DrillBegun), nameof(FederationRecord.DrillAdvanced)],
            _ => (string[])[],
        },
    ];

    /// <summary>The waiting code continues in the operator's process, because its fault may kill the one that has taken the step.</summary>
    public void Reach(string step) => Scheduler.Current.Post(_operator, () => SourceOf(step).TrySetResult());

    /// <summary>Waits until an action is due. Returns whether it has met its step; without that, it is due after the timeout.</summary>
    public async Task<bool> AwaitAsync(PlannedAction action, int timeoutMs)
    {
        var reached = action.At is null ? null : SourceOf(action.At).Task;
        var isAtStep = reached is not null && await Task.WhenAny(reached, Task.Delay(timeoutMs)) == reached;
        await Task.Delay(action.AfterMs);
        return isAtStep;
    }

    private TaskCompletionSource SourceOf(string step) => _reached.TryGetValue(step, out var known) ? known : _reached[step] = new();
}
