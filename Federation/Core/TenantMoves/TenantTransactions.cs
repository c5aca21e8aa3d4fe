using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.TenantMoves;

/// <summary>The transactions for which a tenant's move waits. Create one when gateways begin to hold them. Pure.</summary>
/// <param name="readPause">For how long gateways return no records.</param>
internal sealed class TenantTransactions(MoveRun run, TimeSpan readPause) : ITransactionGate
{
    private readonly Instant _since = run.Machine.Now;

    /// <summary>The rest of the attempt needs time after an abort.</summary>
    public TransactionWait Wait => new(run.Options.MaxPauseMs / (run.Options.AbortsTransactions ? 2 : 1), run.Options.AbortsTransactions);

    public bool IsOpen => run.Move.Phase == TenantMovePhase.Draining;

    /// <summary>All transactional ids at the last reading.</summary>
    public IReadOnlyList<TransactionSample> Ids { get; private set; } = [];

    /// <summary>
    /// A commit that a bundle's failover has interrupted stays prepared in the old home until the bundle returns. The new home has decided
    /// about it, so a move does not wait for it.
    /// </summary>
    public static bool IsAwaited(TransactionSample id, FederationImage image, RegionId region)
    {
        var (tenant, name) = QualifiedName.Parse(id.Id);
        var isDecidedElsewhere = image.BundleOfId(tenant, name) is { } bundle && image.LogOf(bundle).Home != region;
        return id.IsOngoing || (id.IsEnding && !isDecidedElsewhere);
    }

    public IEnumerable<RegionCall> Read(Action<TransactionReading> result)
    {
        var read = new ReadTransactions(run.Tenant) { Cluster = run.From };
        run.Awaited = $"{run.From} has not described the tenant's transactions";
        yield return read;
        Ids = read.Result;
        var open = Ids.Where(id => IsAwaited(id, run.Machine.Image, run.Machine.Region) && run.Bug != MoveBug.TransactionsNotAwaited)
            .Select(Awaited).ToList();
        run.Awaited = open is [var first, ..] ? MoveProcedure.WhyOpen(first.Id) : run.Awaited;
        result(new(open, IsLate: run.Machine.Now - _since >= TimeSpan.FromMilliseconds(Wait.MaxPauseMs)));
    }

    public IEnumerable<RegionCall> Admit(string? transactionalId)
    {
        yield return run.GoTo(transactionalId is null ? TenantMovePhase.Holding : TenantMovePhase.Draining, readPause);
        yield return All.One(run.ConfirmGateways());
    }

    public IEnumerable<RegionCall> NoteAborted(IReadOnlyList<string> transactionalIds)
    {
        List<string> ids = [.. transactionalIds.Select(static id => QualifiedName.Parse(id).Name)];
        var note = new FederationCommand.AdvanceTenantMove(run.Tenant.Name, run.Machine.Region, run.Move.Step, run.Move.Phase)
        {
            Notes = MoveNotes.None with { Aborted = ids },
        };
        if (AbortedIds.AreNew(run.Move.Aborted, ids))
        {
            yield return new Execute(note) { MayFail = true };
        }
    }

    private AwaitedTransaction Awaited(TransactionSample id)
    {
        var abort = new InitProducer(id.Id, Math.Max(1, id.TimeoutMs)) { Cluster = run.From, MayFail = true };
        return new(id.Id, id.IsOngoing, id.IsOngoing ? [abort] : []);
    }
}
