using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Moves;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that make the region's cluster the home or a mirror of each topic, as the ledger says. In a move, both regions change their own cluster, and communicate only
/// through the ledger. So an interrupted step is repeated after a restart.
/// </summary>
public sealed class HomeTasks
{
    internal static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    private readonly RegionMachine _machine;
    private readonly bool _compares;
    private readonly TransactionReader _transactions;
    private readonly HashSet<string> _running = new(StringComparer.Ordinal);

    // The last task of each topic that has no report. A topic that was deleted and created again has the same name, and often the same task, but another id.
    private readonly Dictionary<string, (Guid? TopicId, HomeTask Task)> _done = new(StringComparer.Ordinal);
    private FederationImage _seen = FederationImage.Empty;
    private volatile ImmutableDictionary<string, string> _problems = ImmutableDictionary<string, string>.Empty;

    /// <param name="compares">Whether other regions can be asked for their records.</param>
    public HomeTasks(RegionMachine machine, bool compares)
    {
        (_machine, _compares, _transactions) = (machine, compares, new(machine));
        machine.Repeat(Watch, RetryAfter);
        machine.Repeat(() => ApacheKafka.SequenceRules.RemoveEnded(machine), RetryAfter);
    }

    /// <summary>The problem that blocks a topic's task, by the topic's name on the clusters. Thread-safe.</summary>
    public IReadOnlyDictionary<string, string> Problems => _problems;

    /// <summary>Carries out a topic's task again, because the cluster has forgotten it: it has an older disk.</summary>
    internal void Repeat(FederatedTopic topic)
    {
        _done.Remove(topic.ClusterName);
        Begin(topic);
    }

    private IEnumerable<RegionCall> Watch()
    {
        // A topic can join or leave a bundle without any change of its own.
        var image = _machine.Image;
        foreach (var change in image.TopicsChangedSince(ReferenceEquals(image.Bundles, _seen.Bundles) ? _seen : FederationImage.Empty))
        {
            if (change.After is { } topic)
            {
                Begin(topic);
            }
        }

        yield return new Pause(null, _seen = image);
    }

    private void Begin(FederatedTopic topic)
    {
        if (TaskOf(topic) is not null && _running.Add(topic.ClusterName))
        {
            _machine.Start(Reconcile(topic.ClusterName));
        }
    }

    /// <summary>The topic's next task in this region; null if there is none, if it is done, or if it is carried out with that of its bundle's commit log.</summary>
    private HomeTask? TaskOf(FederatedTopic topic) =>
        topic.HomeId is not null && HomeTask.Of(topic, _machine.Region) is { } task && (topic.IsCommitLog || SharedWith(topic, task) is null)
        && (!_done.TryGetValue(topic.ClusterName, out var done) || done != (topic.HomeId, task)) ? task : null;

    /// <summary>The bundle whose members make this step together; null if the topic makes it alone.</summary>
    private FederatedBundle? SharedWith(FederatedTopic topic, HomeTask task) =>
        task.Step == HomeStep.Drained || (topic.IsPromoting && topic.Home == _machine.Region) ? _machine.Image.BundleOf(topic) : null;

    /// <summary>Carries out a topic's tasks, one after the other, until there is none.</summary>
    private IEnumerable<RegionCall> Reconcile(string name)
    {
        HomeAttempts? attempts = null;
        while (_machine.Image.Topics.GetValueOrDefault(name) is { } topic && TaskOf(topic) is { } task)
        {
            attempts = attempts?.Task == task ? attempts : new(task, _machine.Now);
            var attempt = All.One(CarryOut(topic, attempts)) with { MayFail = true };
            yield return attempt;
            if (attempt.Failure is { Message: var problem })
            {
                if (_problems.GetValueOrDefault(name) != problem)
                {
                    _problems = _problems.SetItem(name, problem);
                    yield return new Log($"home of {name}: {problem}", IsWarning: true);
                }

                yield return new Pause(RetryAfter);
            }
            else
            {
                // The task may go on for long, as that of a fork on Apache Kafka does.
                _problems = _problems.Remove(name);
            }
        }

        _running.Remove(name);
        _problems = _problems.Remove(name);
    }

    private IEnumerable<RegionCall> CarryOut(FederatedTopic topic, HomeAttempts attempts)
    {
        var (task, image) = (attempts.Task, _machine.Image);
        if (task.Step is HomeStep.None or HomeStep.Rejoined)
        {
            var replica = new MemberState(_machine, topic, task);
            return task.Cut is null ? Follow(replica) : new ReturnedReplica(_machine, replica, attempts).Run(_compares);
        }

        var (bundle, members) = (SharedWith(topic, task), new List<MemberState>());
        foreach (var member in bundle is null ? [topic] : image.MembersOf(bundle))
        {
            // For example, the old home has not fenced this member yet.
            if (member.HomeId is null || HomeTask.Of(member, _machine.Region) is not { } own || own.Step != task.Step
                || SharedWith(member, own) != bundle)
            {
                return [new Pause(RetryAfter, image)];
            }

            members.Add(new(_machine, member, own));
        }

        return new MoveProcedure(_machine, new HomeUnit(_machine, bundle, members, attempts, _transactions)).Run();
    }

    /// <summary>If the region has no replica, for example on a new machine, the link creates it.</summary>
    private IEnumerable<RegionCall> Follow(MemberState replica)
    {
        yield return All.One(replica.Alter(mayBeMissing: true));
        _done[replica.Topic.ClusterName] = (replica.Id, replica.Task);
    }
}
