using Federation.Core.Bundles;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>The transactions for which the old home of a topic waits. Pure.</summary>
/// <param name="since">When this process began to work on the move.</param>
internal sealed class HomeTransactions(RegionMachine machine, TransactionReader reader, FederatedTopic topic, Instant since)
    : ITransactionGate
{
    // Producers can begin transactions until their gateways know of the move. Only tenants with transactional ids wait for that.
    private static readonly TimeSpan GatewayDelay = TimeSpan.FromMilliseconds(250);

    public TransactionWait Wait => topic.Move!.Transactions ?? TransactionWait.Default;

    public bool IsOpen => topic.Move!.AwaitedTransaction is not null;

    public IEnumerable<RegionCall> Read(Action<TransactionReading> result)
    {
        yield return All.One(reader.Refresh(since));
        var (at, found) = reader.Last!;
        var isLate = at - since >= TimeSpan.FromMilliseconds(Wait.MaxPauseMs);

        // A transaction in another moving topic of the tenant may still write to this one.
        var open = (found ?? []).FindAll(transaction => TransactionWait.MovesOf(machine.Image, transaction.Id, transaction.Topics)
            .Any(moving => isLate ? UnitOf(moving) == UnitOf(topic) : moving.Tenant == topic.Tenant && moving.Home == topic.Home));
        var mayBegin = at - since < GatewayDelay && reader.HasIds(topic.Tenant.Name);
        var mayBeOpen = found is null && IsOpen && !isLate;
        if (open.Count > 0 || !(mayBegin || mayBeOpen))
        {
            result(new(open.ConvertAll(Awaited), isLate));
        }
    }

    /// <summary>If the ledger cannot open the gate, the move waits all the same.</summary>
    public IEnumerable<RegionCall> Admit(string? transactionalId)
    {
        var (image, round) = (machine.Image, topic.Move!.Round);
        var command = new FederationCommand.AwaitTransaction(topic.Tenant.Name, topic.Name, topic.FencingEpoch, round, transactionalId);
        yield return new Execute(command.About(topic)) { MayFail = transactionalId is not null };
        yield return new Pause(TransactionReader.Poll, image);
    }

    public IEnumerable<RegionCall> NoteAborted(IReadOnlyList<string> transactionalIds)
    {
        var note = new FederationCommand.NoteAborted(topic.Tenant.Name, topic.Name, topic.FencingEpoch, transactionalIds);
        return AbortedIds.AreNew(topic.Move!.Aborted, transactionalIds) ? [new Execute(note.About(topic)) { MayFail = true }] : [];
    }

    private static AwaitedTransaction Awaited(OpenTransaction open) =>
        new(QualifiedName.Parse(open.Id).Name, MayWrite: true, open.Abort()) { IsOngoing = open.IsOngoing };

    /// <summary>The commit log of the topic's bundle, or else the topic itself.</summary>
    private (string Tenant, string Name) UnitOf(FederatedTopic member) =>
        (member.Tenant.Name, machine.Image.BundleOf(member)?.LogName ?? member.Name);
}
