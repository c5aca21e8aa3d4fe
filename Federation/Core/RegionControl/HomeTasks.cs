using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Kernel.Machines;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that make the region's cluster the home or a mirror of each topic, as the ledger says. In a move, both regions change their own cluster, and communicate only
/// through the ledger. So an interrupted step is repeated after a restart.
/// </summary>
public sealed class HomeTasks
{
    // Producers wait until the new home has the last records, so poll often. The wait is short.
    internal static readonly TimeSpan DrainPoll = TimeSpan.FromMilliseconds(10);
    internal static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    // How long a returned region waits for the home to compare their logs. It can become the home again only when it has set its own records aside.
    private static readonly TimeSpan HomeLimit = TimeSpan.FromMinutes(1);

    private readonly RegionMachine _machine;
    private readonly bool _compares;
    private readonly ReturnCheck _return;
    private readonly TransactionDrain _transactions;
    private readonly HashSet<string> _running = new(StringComparer.Ordinal);

    // The last task of each topic that has no report. A topic that was deleted and created again has the same name, and often the same task, but another id.
    private readonly Dictionary<string, (Guid? TopicId, HomeTask Task)> _done = new(StringComparer.Ordinal);
    private FederationImage _seen = FederationImage.Empty;
    private volatile ImmutableDictionary<string, string> _problems = ImmutableDictionary<string, string>.Empty;

    /// <param name="compares">Whether other regions can be asked for their records.</param>
    public HomeTasks(RegionMachine machine, bool compares)
    {
        (_machine, _compares, _return, _transactions) = (machine, compares, new(machine), new(machine));
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>The problem that blocks a topic's task, by the topic's name on the clusters. Thread-safe.</summary>
    public IReadOnlyDictionary<string, string> Problems => _problems;

    /// <summary>Carries out a topic's task again, because the cluster has forgotten it: it has an older disk.</summary>
    internal void Repeat(FederatedTopic topic)
    {
        _done.Remove(topic.ClusterName);
        Begin(topic);
    }

    /// <summary>
    /// The repair if the old home has reported the end offsets of an old disk; null if the new home has no more records. If the move ended, nothing would show that records are lost.
    /// </summary>
    internal static FederationCommand.RestoreHome? RestoreOfOldHome(FederatedTopic topic, HomeTask task, Kernel.Ids.RegionId region, IReadOnlyList<long> ends) =>
        task.WaitFor.Where((end, i) => ends.ElementAtOrDefault(i) > end).Any()
            ? RepairRules.Restore(topic, $"{topic.Home} had fewer records than its mirror in {region}") with { IsHandingOver = true }
            : null;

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
    private FederatedBundle? SharedWith(FederatedTopic topic, HomeTask task) => BundleHandOver.IsShared(topic, task, _machine.Region) ? _machine.Image.BundleOf(topic) : null;

    /// <summary>Carries out a topic's tasks, one after the other, until there is none.</summary>
    private IEnumerable<RegionCall> Reconcile(string name)
    {
        Attempts? attempts = null;
        while (_machine.Image.Topics.GetValueOrDefault(name) is { } topic && TaskOf(topic) is { } task)
        {
            attempts = attempts?.Task == task ? attempts : new(task);
            var steps = SharedWith(topic, task) is { } bundle ? (attempts.HandOver ??= new(_machine)).Run(bundle, task.Step) : CarryOut(topic, attempts);
            var attempt = All.One(steps) with { MayFail = true };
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

    private IEnumerable<RegionCall> CarryOut(FederatedTopic topic, Attempts attempts)
    {
        var (task, id, region) = (attempts.Task, topic.HomeId!.Value, _machine.Region);
        if (topic.Move is { Phase: MovePhase.Fencing } && topic.Home == region)
        {
            // The other members of a bundle wait for their transactions to end, and commits need the commit log.
            if (_machine.Image.LedBy(topic).Skip(1).Any(static member => member.Move is { Phase: MovePhase.Fencing }))
            {
                yield return new Pause(RetryAfter, _machine.Image);
                yield break;
            }

            if (!topic.IsCommitLog)
            {
                yield return All.One(_transactions.Run(topic, attempts.Since ??= _machine.Now));
                if (!_transactions.IsCurrent(topic) || topic.Move.AwaitedTransaction is not null)
                {
                    yield break;
                }
            }

            // A cluster adds no partitions to a fenced topic.
            var present = new CountPartitions(id);
            yield return present;
            if (present.Result > 0 && present.Result < topic.Partitions)
            {
                yield return Refused($"it has only {present.Result} of the topic's {topic.Partitions} partitions yet");
            }
        }

        if (topic.IsStartUnknown && topic.Home == region)
        {
            yield return All.One(ReplicaChecks.CheckEpochs(region, [topic]));
        }

        if (task.Step == HomeStep.Promoted || (task.Step == HomeStep.Fenced && topic.IsCommitLog))
        {
            // The cluster may have come back with an older disk since the last step. It started as a mirror then, so its writes were not held.
            var own = new ReadReplicas(null, [id]);
            yield return own;
            if (own.Result is [var replica] && RepairRules.RepairOf(topic, region, replica, []) is FederationCommand.RestoreHome restore)
            {
                yield return new Execute(restore);
                yield return new Fail(restore.Cause);
            }

            if (own.Result is [{ Source: not null } fenced] && fenced.FencingEpoch == topic.FencingEpoch)
            {
                yield return All.One(Gathering.RaiseStart(topic, fenced.Ends));
                yield return All.One(fenced.Source == region.Name ? MissingMarkers.CommitThoseOnKafka(topic) : []);
            }

            if (task.Step == HomeStep.Fenced && own.Result is [{ Source: null, Ends: [var end] }])
            {
                yield return end < 0 ? Refused("the commit log has no leader") : All.One(CutSteps.RecordOffsets(_machine, topic, end));
            }
        }

        var alter = new AlterHome(id, task, []);
        yield return alter;
        var isMissing = alter.Result.Error == ErrorCode.UnknownTopicId;
        if (topic is { IsStartUnknown: true } && topic.Home == region && (isMissing || alter.Result.Error == ErrorCode.None))
        {
            var gathering = attempts.Gathering ??= new(_machine, topic);
            yield return All.One(gathering.Run(alter.Result.Ends));
            if (gathering.HasChangedLog)
            {
                yield return alter = new AlterHome(id, task, []);
            }
        }
        else if (isMissing && (task.Cut is not null || task.Step == HomeStep.None))
        {
            // The region has no replica, for example on a new machine, so there is nothing to remove. The mirror link creates the replica.
            if (task.Cut is not null)
            {
                yield return All.One(ForksInPlace.NoteDeleted(topic, region));
                yield return All.One(_return.Run(topic, []));
            }

            yield return All.One(Report(topic, task, []));
            yield break;
        }

        if (alter.Result.Error == ErrorCode.ConcurrentTransactions && topic.Home != region)
        {
            // A ledger from a backup has given another home the epoch in which this cluster was the home. It takes that for a planned move, and waits for its transactions.
            yield return new Execute(new FederationCommand.NoteNewerEpoch(topic.Tenant.Name, topic.Name, id, topic.FencingEpoch + 1, topic.Home));
        }

        if (alter.Result.Error != ErrorCode.None)
        {
            yield return Refused(alter.Result);
        }

        if (topic.Move is { Phase: MovePhase.Fencing } && topic.Home == region && topic.HomeStart.Where((start, i) => alter.Result.Ends.ElementAtOrDefault(i) < start).Any())
        {
            // The new home may lag too. It would continue at these end offsets, and repeat the schema ids of records that other mirrors have.
            var cause = $"{region} had fewer records than when it became the home";
            yield return new Execute(RepairRules.Restore(topic, cause));
            yield return new Fail(cause);
        }

        if (task.Step == HomeStep.Drained && topic.IsOnKafka(region))
        {
            // If a client has written to the mirror, it has these offsets without the old home's last records.
            var isReached = task.IsReached(alter.Result.Ends) && topic.KafkaBug != KafkaBug.DrainNotCompared;
            yield return All.One(isReached ? ReplicaChecks.NoteIfDiverged(topic, region, alter.Result.Ends) : []);
        }
        else if (RestoreOfOldHome(topic, task, region, alter.Result.Ends) is { } behind)
        {
            yield return new Execute(behind);
        }

        if (task.Cut is not null)
        {
            attempts.IsKeptInPlace = ForksInPlace.IsNoted(topic, task.Cut, alter.Result.Ends);
            yield return attempts.IsKeptInPlace ? ForksInPlace.Wait(topic) : All.One(Truncate(topic, attempts, alter.Result.Ends));
            if (attempts.IsKeptInPlace)
            {
                yield break;
            }
        }

        yield return task.IsReached(alter.Result.Ends) ? All.One(Report(topic, task, alter.Result.Ends)) : new Pause(DrainPoll);

        // The ledger takes this only after the failover has ended. If it is not noted now, SkippedRecordsCount notes it later.
        if (task.Step == HomeStep.Promoted && topic.Move is { IsFailover: true }
            && alter.Result.Skipped.Where(static skipped => skipped.Aborted is not null).Select(static skipped => skipped with { Records = 0 }).ToList() is { Count: > 0 } aborted)
        {
            yield return new Execute(
                new FederationCommand.NoteSkipped(topic.Tenant.Name, topic.Name, task.FencingEpoch, aborted).About(topic));
        }
    }

    /// <summary>
    /// Handles records of this region that the home's log does not have: copies them to a topic of their own, notes that topic in the ledger, and only then removes them
    /// from the replica. An interrupted step is repeated, and nothing is lost.
    /// </summary>
    private IEnumerable<RegionCall> Truncate(FederatedTopic topic, Attempts attempts, IReadOnlyList<long> ends)
    {
        var (task, cut, region) = (attempts.Task, attempts.Task.Cut!, _machine.Region);
        if (_compares)
        {
            var compare = new Compare(topic, cut, ends) { MayFail = true };
            yield return compare;

            // If the home is lost too, the region continues without the comparison. If the logs differ earlier, it gets another fork later.
            if (compare.Failure is { } failure && _machine.Now - (attempts.UncomparedSince ??= _machine.Now) < HomeLimit)
            {
                yield return new Fail(failure.Message);
            }

            cut = compare.Failure is null ? compare.Result : cut;
        }

        // If the logs differ earlier than the ledger expects, the region has lost the records from there on, and written others.
        yield return All.One(_return.Run(topic, [.. ends.Select((end, i) => cut.At(i) < task.Cut!.At(i) ? Math.Min(end, cut.At(i)) : end)]));

        // A fork's topic cannot grow at its start. So an earlier attempt that the ledger knows has decided where its ranges begin.
        var known = topic.ForkInPlace(region) ?? topic.Forks.FirstOrDefault(fork => fork.Region == region && fork.FencingEpoch == cut.FencingEpoch);
        long StartOf(int i) => known?.Ranges.FirstOrDefault(range => range.Partition == i)?.From is not { } from ? cut.At(i) : known.InTopic is null ? from : Math.Min(from, cut.At(i));
        cut = cut with { Offsets = [.. ends.Select((_, i) => StartOf(i))] };
        if (cut.Beyond(ends) is not { Count: > 0 } ranges)
        {
            yield break;
        }

        if (topic.IsOnKafka(region))
        {
            attempts.IsKeptInPlace = true;
            yield return All.One(ForksInPlace.Note(topic, cut, ranges));
            yield break;
        }

        var fork = new TopicFork(region, cut.FencingEpoch, TopicFork.NameOf(topic, region, cut.FencingEpoch), ranges);
        yield return All.One(ForkKeeping.Keep(topic, fork));
        if (known is null)
        {
            var records = ranges.Sum(static range => range.To - range.From);
            yield return new Log($"{topic.ClusterName}: {records} records of {region} are not in its home's log; {region} keeps them as topic {fork.Topic}", IsWarning: true);
        }

        if (topic.IsCommitLog)
        {
            yield return All.One(CutSteps.UndoOffsets(_machine, topic, ranges[0]));
        }

        var remove = new AlterHome(topic.HomeId!.Value, task, ranges);
        yield return remove;
        if (remove.Result.Error != ErrorCode.None)
        {
            yield return Refused(remove.Result);
        }

        // A broker that became a partition's leader during the request has not removed the records.
        if (cut.Beyond(remove.Result.Ends) is [var left, ..])
        {
            yield return new Fail($"{region} still has its own records in partition {left.Partition}");
        }
    }

    private IEnumerable<RegionCall> Report(FederatedTopic topic, HomeTask task, IReadOnlyList<long> ends)
    {
        if (task.Report(topic, _machine.Region, ends) is not { } command)
        {
            _done[topic.ClusterName] = (topic.HomeId, task);
            yield break;
        }

        var report = new Execute(command);
        yield return report;
        if (report.Result.Error is not (FederationError.None or FederationError.NotFound))
        {
            yield return new Fail($"the control ledger refuses the step {task.Step} of topic {topic.Name}: {report.Result.Message}");
        }

        yield return new Log($"home of {topic.ClusterName}: {task.Step} in {_machine.Region}");
        if (ReferenceEquals(_machine.Image.Topics.GetValueOrDefault(topic.ClusterName), topic))
        {
            yield return new Pause(RetryAfter, _machine.Image);
        }
    }

    private Fail Refused(AlterAnswer answer) => Refused(answer.Message ?? answer.Error.ToString());

    private Fail Refused(string why) => new($"the cluster of {_machine.Region} refuses: {why}");

    /// <summary>What the attempts to carry out one task have in common.</summary>
    private sealed record Attempts(HomeTask Task)
    {
        /// <summary>Since when the old home has waited for transactions.</summary>
        public Instant? Since { get; set; }

        public Gathering? Gathering { get; set; }

        public BundleHandOver? HandOver { get; set; }

        /// <summary>The replica still has records that the home lacks: see <see cref="ForksInPlace"/>.</summary>
        public bool IsKeptInPlace { get; set; }

        /// <summary>Since when the home has not answered requests to compare the logs.</summary>
        public Instant? UncomparedSince { get; set; }
    }
}
