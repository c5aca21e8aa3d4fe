using Federation.Core.Bundles;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// The procedure with which the old home of a planned move lets open transactions end before it is fenced. Nothing else aborts a
/// transaction in such a move (rule N10): if one begins unnoticed, the cluster reports no end offsets, and this runs again. All moves of a
/// cluster share one instance, and its readings. Pure.
/// </summary>
internal sealed class TransactionDrain(RegionMachine machine)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    // Producers can begin transactions until their gateways know of the move. Only tenants with transactional ids wait for that.
    private static readonly TimeSpan GatewayDelay = TimeSpan.FromMilliseconds(250);

    // The list of all ids can be long.
    private static readonly TimeSpan IdleIdsInterval = TimeSpan.FromSeconds(2);

    private (Instant? At, HashSet<string> Names) _tenants = (null, []);
    private Reading? _last;
    private bool _isReading;

    /// <summary>Ends when the topic can be fenced, or has changed in the ledger. The caller has to check which it is.</summary>
    /// <param name="since">When this process began to work on the move.</param>
    public IEnumerable<RegionCall> Run(FederatedTopic topic, Instant since)
    {
        var (wait, awaited) = (topic.Move!.Transactions ?? TransactionWait.Default, topic.Move.AwaitedTransaction);
        while (IsCurrent(topic))
        {
            yield return All.One(Refresh(since));
            var (at, found) = _last!;
            var isLate = at - since >= TimeSpan.FromMilliseconds(wait.MaxPauseMs);

            // A transaction in another moving topic of the tenant may still write to this one.
            var open = (found ?? []).FindAll(transaction => TransactionWait.MovesOf(machine.Image, transaction.Id, transaction.Topics)
                .Any(moving => isLate ? UnitOf(moving) == UnitOf(topic) : moving.Tenant == topic.Tenant && moving.Home == topic.Home));
            var mayBegin = at - since < GatewayDelay && _tenants.Names.Contains(topic.Tenant.Name);
            var mayBeOpen = found is null && awaited is not null && !isLate;
            if (open.Count == 0 && !mayBegin && !mayBeOpen)
            {
                yield return All.Calls(awaited is null ? [] : [Record(topic, null), new Pause(Poll, machine.Image)]);
                yield break;
            }

            if (open.Count > 0 && IsCurrent(topic))
            {
                yield return All.One(isLate ? GiveUp(topic, wait, open) : Announce(topic, open[0]));
            }

            yield return new Pause(Poll);
        }
    }

    /// <summary>Whether the ledger still has the topic in this state.</summary>
    public bool IsCurrent(FederatedTopic topic) => ReferenceEquals(machine.Image.Topics.GetValueOrDefault(topic.ClusterName), topic);

    private static string NameOf(OpenTransaction transaction) => QualifiedName.Parse(transaction.Id).Name;

    private static Execute Record(FederatedTopic topic, string? id) =>
        new(new FederationCommand.AwaitTransaction(topic.Tenant.Name, topic.Name, topic.FencingEpoch, topic.Move!.Round, id).About(topic));

    /// <summary>During an upgrade, the ledger refuses this. The move waits all the same.</summary>
    private static IEnumerable<RegionCall> Announce(FederatedTopic topic, OpenTransaction transaction) =>
        topic.Move!.AwaitedTransaction is null ? [Record(topic, NameOf(transaction)) with { MayFail = true }] : [];

    /// <summary>The topic that stands for this one in commands.</summary>
    private (string Tenant, string Name) UnitOf(FederatedTopic topic) =>
        (topic.Tenant.Name, machine.Image.BundleOf(topic)?.LogName ?? topic.Name);

    private IEnumerable<RegionCall> GiveUp(FederatedTopic topic, TransactionWait wait, List<OpenTransaction> open)
    {
        if (wait.Aborts)
        {
            return [new All(open.Select(static transaction => transaction.Abort()))];
        }

        var reason = $"the transaction of {NameOf(open[0])} stays open{(open.Count > 1 ? $", with {open.Count - 1} more" : "")}. "
            + "A longer --max-pause waits for it, and --abort-transactions aborts it";
        var unit = machine.Image.BundleOf(topic) is { } bundle ? machine.Image.LogOf(bundle) : topic;
        return [new Execute(new FederationCommand.CancelMove(topic.Tenant.Name, unit.Name) { Reason = reason }.About(unit))];
    }

    /// <summary>Waits for a recent reading that began after a time.</summary>
    private IEnumerable<RegionCall> Refresh(Instant since)
    {
        var asked = machine.Now;
        while (_last is null || _last.At < since || asked - _last.At >= Poll)
        {
            var last = _last;
            if (_isReading)
            {
                yield return new Pause(null) { Until = _ => !ReferenceEquals(_last, last) };
                continue;
            }

            _isReading = true;
            var at = machine.Now;
            var transactions = new OpenTransactions { ListsIdle = _tenants.At is not { } listed || at - listed >= IdleIdsInterval };
            var read = All.One(transactions.ReadAll()) with { MayFail = true };
            yield return read;
            (_last, _isReading) = (new(at, read.Failure is null ? transactions.Found : null), false);
            _tenants = transactions.ListsIdle ? (at, transactions.Tenants) : _tenants;

            // The machine wakes the other moves at its next step.
            yield return new Pause(TimeSpan.Zero);
        }
    }

    /// <param name="Open">Null if a coordinator has not answered.</param>
    private sealed record Reading(Instant At, List<OpenTransaction>? Open);
}
