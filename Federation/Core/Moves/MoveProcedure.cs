using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>
/// The procedure for every move and failover, within a region or between two, on clusters of either kind. An attempt begins at the step
/// that the ledger has, so it continues what another process or an earlier release has begun. Create one for each attempt. Pure.
/// </summary>
internal sealed class MoveProcedure(RegionMachine machine, IMoveUnit unit)
{
    private const string OpenAdvice = "A longer --max-pause waits for it, and --abort-transactions aborts it";

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan RecentWrites = TimeSpan.FromSeconds(10);

    private MoveStep _next;

    /// <summary>Why a move does not go on while transactions are open.</summary>
    public static string WhyOpen(string transactionalId, int count = 1) =>
        $"the transaction of {transactionalId} stays open{(count > 1 ? $", with {count - 1} more" : "")}. {OpenAdvice}";

    /// <summary>Whether the old home has cancelled a move because a transaction stayed open.</summary>
    public static bool IsForTransaction(RefusedMove refused) => refused.Reason.EndsWith(OpenAdvice, StringComparison.Ordinal);

    public IEnumerable<RegionCall> Run()
    {
        (_next, var last) = unit.Steps;
        while (_next <= last && !unit.IsWaiting)
        {
            yield return All.One(_next++ switch
            {
                MoveStep.Mirror => unit.Mirror(),
                MoveStep.EndTransactions => EndTransactions(),
                MoveStep.Fence => unit.Fence(),
                MoveStep.Drain => unit.Drain(),
                MoveStep.CopyGroups => unit.CopyGroups(),
                MoveStep.Switch => Switch(),
                _ => unit.Promote(),
            });
        }
    }

    /// <summary>Nothing else aborts a transaction in a planned move (rule N10).</summary>
    private IEnumerable<RegionCall> EndTransactions()
    {
        yield return All.One(unit.Unguarded.Count == 0 ? [] : FindDirectProducers());
        yield return All.One(unit.IsWaiting ? [] : unit.PauseClients());
        while (!unit.IsWaiting && unit.Transactions is { } gate)
        {
            TransactionReading? reading = null;
            yield return All.One(gate.Read(result => reading = result));
            if (reading is (var open, var isLate) && !unit.IsWaiting)
            {
                var writing = open.Find(static transaction => transaction.MayWrite);
                if (open.Count > 0 && isLate)
                {
                    var ids = AbortedIds.Add(null, open.Where(static one => one.IsOngoing).Select(static one => one.Id));
                    yield return gate.Wait.Aborts
                        ? new All(open.Select(static transaction => transaction.Abort).Append(gate.NoteAborted(ids)))
                        : All.One(unit.GiveUp(WhyOpen(open[0].Id, open.Count)));
                }
                else if (gate.IsOpen != writing is not null)
                {
                    // An idle producer can begin a transaction until the gate is closed, so read again.
                    yield return All.One(gate.Admit(writing?.Id));
                    continue;
                }
                else if (open.Count == 0)
                {
                    yield break;
                }
            }

            yield return new Pause(Poll);
        }
    }

    /// <summary>An idempotent producer shows by its id that it bypasses the gateways, also if it writes only now and then.</summary>
    private IEnumerable<RegionCall> FindDirectProducers()
    {
        // If the cluster does not describe its producers, the watch before the switch is the only check.
        var (producers, recent) = (new List<ProducerSample>(), unit.Watch > RecentWrites ? unit.Watch : RecentWrites);
        yield return ActiveProducers.Read(unit.Unguarded, producers) with { Cluster = unit.Source, MayFail = true };
        var written = producers.Where(producer => ActiveProducers.IsDirect(producer.ProducerId))
            .Where(producer => Math.Abs(machine.WallMs - (double)producer.LastMs) < recent.TotalMilliseconds)
            .Select(static producer => producer.Topic).Distinct().ToList();
        if (written.Count > 0)
        {
            yield return All.One(unit.GiveUp($"{WhyDirect(written)}. Its writes of the last {recent.TotalSeconds:0} s count"));
        }
    }

    private IEnumerable<RegionCall> Switch()
    {
        if (unit.Watch > TimeSpan.Zero)
        {
            yield return new Pause(unit.FencedAt + unit.Watch - machine.Now) { Until = _ => unit.IsWaiting };
        }

        MoveComparison found = null!;
        yield return All.One(unit.Compare(result => found = result));
        if (found.Written.Count > 0)
        {
            yield return All.One(unit.GiveUp(WhyDirect(found.Written)));
        }
        else if (found.IsEqual)
        {
            yield return All.One(unit.Switch());
        }
        else
        {
            _next = MoveStep.Drain;
        }
    }

    private string WhyDirect(IReadOnlyList<string> topics) =>
        $"a client writes to {MovePlan.NamedOn(machine.Image, unit.Source, topics)} on {unit.Source} directly. "
        + "Connect it to the gateways, or stop it";
}
