using Federation.Core.Homes;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that carry out operators' decisions about forks. If the region is the topic's home, it appends the fork's records to the topic, one partition after the other.
/// The ledger has the finished partitions, so an interrupted run continues with the next one. If the region keeps the fork, it deletes the fork.
/// </summary>
public sealed class ForkSettlement
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);
    private readonly RegionMachine _machine;
    private readonly TopicSelection _due;
    private volatile string? _problem;

    public ForkSettlement(RegionMachine machine)
    {
        (_machine, _due) = (machine, new(topic => ForkRules.Due(topic, machine.Region).Any()));
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>Why a fork cannot be reconciled or discarded at the moment; null if nothing is wrong. Thread-safe.</summary>
    public string? Problem => _problem;

    private static IEnumerable<RegionCall> Discard(FederatedTopic topic, TopicFork fork)
    {
        var discard = new DiscardFork(topic, fork);
        yield return discard;
        yield return discard.Result is { } refusal ? new Fail($"it cannot be deleted: {refusal}") : new Log($"{fork.Topic} is deleted");
        yield return All.One(Note(topic, new FederationCommand.NoteDiscarded(topic.Tenant.Name, topic.Name, ForkRules.KeyOf(topic, fork))));
    }

    private static IEnumerable<RegionCall> Reconcile(FederatedTopic topic, TopicFork fork)
    {
        foreach (var range in fork.Unreconciled.Select(fork.Remaining))
        {
            var done = new ReconciledRange(range.Partition, Appended: 0, Present: 0);
            if (range.To > range.From)
            {
                var reconcile = new ReconcileFork(topic, fork, range);
                yield return reconcile;
                done = reconcile.Result;
            }

            yield return new Log($"{topic.ClusterName} partition {done.Partition}: appended {done.Appended} records of {fork.Topic}; the topic already had {done.Present}");
            yield return All.One(
                Note(topic, new FederationCommand.NoteReconciled(topic.Tenant.Name, topic.Name, ForkRules.KeyOf(topic, fork), done)));
        }
    }

    private static IEnumerable<RegionCall> Note(FederatedTopic topic, FederationCommand.OfMove command)
    {
        var note = new Execute(command.About(topic));
        yield return note;
        if (note.Result.Message is { } refusal)
        {
            yield return new Fail(refusal);
        }
    }

    private IEnumerable<RegionCall> Watch()
    {
        var (image, problem) = (_machine.Image, (string?)null);
        foreach (var (topic, fork) in _due.In(image).SelectMany(topic => ForkRules.Due(topic, _machine.Region)))
        {
            var attempt = All.One(fork.State == ForkState.Discarding ? Discard(topic, fork) : Reconcile(topic, fork)) with { MayFail = true };
            yield return attempt;
            problem = attempt.Failure is { } failure ? $"{fork.Topic}: {failure.Message}" : problem;
        }

        if (problem is not null && problem != _problem)
        {
            yield return new Log($"the decision about a fork cannot be carried out yet: {problem}", IsWarning: true);
        }

        _problem = problem;
        yield return new Pause(problem is null ? null : RetryAfter, image);
    }
}
