using Federation.Core.Homes;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that carry out operators' decisions about forks. If the region is the topic's home, it appends the fork's records to the topic, one partition after the other.
/// The ledger has the finished partitions, so an interrupted run continues with the next one. If the region keeps the fork, it deletes the fork.
/// </summary>
public sealed class ForkSettlement
{
    private const int MaxPolls = 50;
    private static readonly TimeSpan PollEvery = TimeSpan.FromMilliseconds(200);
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
                var isGuarded = topic.IsOnKafka(topic.Home) && RpoRules.Applies(topic.Configs);
                yield return All.One(isGuarded ? AwaitMirrors(topic, range.Partition) : []);
            }

            yield return new Log($"{topic.ClusterName} partition {done.Partition}: appended {done.Appended} records of {fork.Topic}; the topic already had {done.Present}");
            var note = new FederationCommand.NoteReconciled(topic.Tenant.Name, topic.Name, ForkRules.KeyOf(topic, fork), done);
            yield return All.One(Note(topic, note with { Read = range }));
        }
    }

    /// <summary>Apache Kafka acknowledges the records without the mirrors, and the fork may be deleted next.</summary>
    private static IEnumerable<RegionCall> AwaitMirrors(FederatedTopic topic, int partition)
    {
        long EndOf(ReadReplicas read) => read is { Failure: null, Result: [var log] } ? log.Ends.ElementAtOrDefault(partition) : -1;

        var home = new ReadReplicas(null, [topic.HomeId!.Value]);
        yield return home;
        for (var polls = 0; polls < MaxPolls && EndOf(home) >= 0; polls++)
        {
            var mirrors = topic.Mirrors.Where(region => !topic.IsCutDue(region))
                .Select(region => new ReadReplicas(region, home.Topics) { MayFail = true, Limit = RetryAfter }).ToList();
            yield return All.Calls(mirrors);
            if (mirrors.Count(mirror => EndOf(mirror) >= EndOf(home)) >= RpoRules.RegionsOf(topic.Configs))
            {
                yield break;
            }

            yield return new Pause(PollEvery);
        }

        yield return new Fail("the topic has rpo.max, and too few mirrors have the appended records");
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
