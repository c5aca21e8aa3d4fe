using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>A topic's replica in this region during one attempt to carry out its task. The cluster's kind decides how. Pure.</summary>
internal sealed class MemberState(RegionMachine machine, FederatedTopic topic, HomeTask task)
{
    public FederatedTopic Topic => topic;

    public Guid Id => topic.HomeId!.Value;

    public HomeTask Task => task;

    /// <summary>The committed end offsets of its partitions; empty if the region has no replica.</summary>
    public IReadOnlyList<long> Ends { get; set; } = topic.Move?.FencedEnds ?? [];

    /// <summary>The cluster has answered that it lacks the topic.</summary>
    public bool IsMissing { get; private set; }

    /// <inheritdoc cref="AlterAnswer.Skipped"/>
    public IReadOnlyList<SkippedRecords> Skipped { get; private set; } = [];

    /// <summary>Whether the ledger still has the topic in this state.</summary>
    public bool IsCurrent => ReferenceEquals(machine.Image.Topics.GetValueOrDefault(topic.ClusterName), topic);

    /// <summary>Whether some end offsets are beyond those that the fenced home has reported.</summary>
    public bool IsBeyondFence(IReadOnlyList<long> ends) =>
        topic.Move!.FencedEnds.Where((end, i) => ends.ElementAtOrDefault(i) > end).Any();

    /// <summary>Has the cluster fence or promote the replica, as the task says, and reads its end offsets.</summary>
    /// <param name="removed">The records to truncate.</param>
    public IEnumerable<RegionCall> Alter(bool mayBeMissing = false, IReadOnlyList<OffsetRange>? removed = null)
    {
        var alter = new AlterHome(Id, task, removed ?? []);
        yield return alter;
        (var error, var message, Ends, Skipped) = alter.Result;
        IsMissing = error == ErrorCode.UnknownTopicId;
        if (error == ErrorCode.ConcurrentTransactions && topic.Home != machine.Region)
        {
            // A ledger from a backup has given another home the epoch in which this cluster was the home. The cluster takes that for a
            // planned move, and waits for its transactions.
            var newer = new FederationCommand.NoteNewerEpoch(topic.Tenant.Name, topic.Name, Id, topic.FencingEpoch + 1, topic.Home);
            yield return new Execute(newer);
        }

        if (error != ErrorCode.None && !(mayBeMissing && IsMissing))
        {
            yield return Refused(message ?? $"{error}");
        }
    }

    /// <summary>Tells the ledger that the task is done.</summary>
    public IEnumerable<RegionCall> Report() => Report(task.Report(topic, machine.Region, Ends)!);

    /// <summary>The same with a command for all members of its bundle.</summary>
    public IEnumerable<RegionCall> Report(FederationCommand command)
    {
        var report = new Execute(command);
        yield return report;
        if (report.Result.Error is not (FederationError.None or FederationError.NotFound))
        {
            yield return new Fail($"the control ledger refuses the step {task.Step} of topic {topic.Name}: {report.Result.Message}");
        }

        yield return new Log($"home of {topic.ClusterName}: {task.Step} in {machine.Region}");
        if (IsCurrent)
        {
            yield return new Pause(HomeTasks.RetryAfter, machine.Image);
        }
    }

    /// <summary>Lets the home fail over to itself, and fails.</summary>
    public All Restore(string cause) =>
        All.One([new Execute(RepairRules.Restore(topic, cause)), new Fail($"topic {topic.Name}: {cause}")]);

    public Fail Refused(string why) => new($"the cluster of {machine.Region} refuses topic {topic.Name}: {why}");
}
