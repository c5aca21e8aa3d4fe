using Federation.Core.ApacheKafka;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Terms;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>
/// The procedure with which a replica becomes a mirror after a failover. It copies the records that the home lacks to a fork, notes that
/// in the ledger, and only then removes them. An interrupted step is repeated, and nothing is lost. Pure.
/// </summary>
internal sealed class ReturnedReplica(RegionMachine machine, MemberState replica, HomeAttempts attempts)
{
    // How long a region waits for the home to compare their logs. It can become the home only when it has set its own records aside.
    private static readonly TimeSpan HomeLimit = TimeSpan.FromMinutes(1);

    private readonly FederatedTopic _topic = replica.Topic;
    private ReplicaCut _cut = replica.Task.Cut!;

    // Up to where the home has shown the same records; null if it has not answered.
    private ReplicaCut? _compared;

    /// <param name="compares">Whether other regions can be asked for their records.</param>
    public IEnumerable<RegionCall> Run(bool compares)
    {
        yield return All.One(replica.Alter(mayBeMissing: true));
        if (replica.IsMissing)
        {
            yield return All.One(ForksInPlace.NoteDeleted(_topic, machine.Region));
            yield return All.One(NoteLostData([]));
            yield return All.One(replica.Report());
            yield break;
        }

        if (ForksInPlace.IsNoted(_topic, _cut, replica.Ends))
        {
            yield return ForksInPlace.Wait(_topic);
            yield break;
        }

        yield return All.One(compares ? CompareWithHome() : []);

        // If the logs differ earlier than the ledger expects, the region has lost the records from there on, and written others.
        var intact = replica.Ends.Select((end, i) => _cut.At(i) < replica.Task.Cut!.At(i) ? Math.Min(end, _cut.At(i)) : end);
        yield return All.One(NoteLostData([.. intact]));

        var known = _topic.ForkInPlace(machine.Region)
            ?? _topic.Forks.FirstOrDefault(fork => fork.Region == machine.Region && fork.FencingEpoch == _cut.FencingEpoch);
        _cut = _cut with { Offsets = [.. replica.Ends.Select((_, i) => StartOf(known, i))] };
        var ranges = _cut.Beyond(replica.Ends);
        if (ranges.Count > 0 && _topic.IsOnKafka(machine.Region))
        {
            yield return All.One(ForksInPlace.Note(_topic, _cut, ranges));
            yield break;
        }

        yield return All.One(ranges.Count > 0 ? Truncate(ranges, isNew: known is null) : []);
        if ((ranges.Count > 0 ? ranges : known?.Ranges) is { Count: > 0 } removed && !_topic.IsOnKafka(machine.Region))
        {
            yield return All.One(RemoveReaders(removed));
        }

        var homeHasAll = _compared?.Beyond(replica.Ends) is [];
        if (homeHasAll && _topic.IsRebuilt && !_topic.IsOnKafka(machine.Region))
        {
            yield return All.One(EndlessTransactions.Remove(replica));
        }

        yield return All.One(replica.Report());
    }

    /// <summary>Keeps the loss report open if the region lacks records that it had. Stamps miss a rollback of a few seconds.</summary>
    /// <param name="ends">For each partition, up to which offset the region has the topic's records.</param>
    private IEnumerable<RegionCall> NoteLostData(IReadOnlyList<long> ends)
    {
        var (region, epoch) = (machine.Region, replica.Task.Cut!.FencingEpoch);
        var returned = new FederationCommand.NoteReturned(_topic.Tenant.Name, _topic.Name, _topic.HomeId!.Value, epoch, region, ends);
        if (LossRules.ShowsLostData(machine.Image, _topic, returned))
        {
            var note = new Execute(returned);
            yield return note;
            if (note.Result.Error is not (FederationError.None or FederationError.NotFound))
            {
                yield return new Fail($"the control ledger cannot note that {region} has lost records: {note.Result.Message}");
            }
        }
    }

    /// <summary>A fork's topic cannot grow at its start. So an earlier attempt that the ledger knows has decided where it begins.</summary>
    private long StartOf(TopicFork? known, int partition)
    {
        var from = known?.Ranges.FirstOrDefault(range => range.Partition == partition)?.From ?? _cut.At(partition);
        return known?.InTopic is null ? from : Math.Min(from, _cut.At(partition));
    }

    /// <summary>If the home is lost too, the region continues without this. If the logs differ earlier, it gets another fork.</summary>
    private IEnumerable<RegionCall> CompareWithHome()
    {
        var compare = new Compare(_topic, _cut, replica.Ends) { MayFail = true };
        yield return compare;
        if (compare.Failure is null)
        {
            _cut = _compared = compare.Result;
        }
        else if (machine.Now - (attempts.UncomparedSince ??= machine.Now) < HomeLimit)
        {
            yield return new Fail(compare.Failure.Message);
        }
    }

    /// <summary>
    /// A consumer that checks no leader epochs would keep its position, and skip the records that get these offsets next. So its group
    /// begins again at the lowered offsets. That has to follow the truncation, because members could read the records again until then.
    /// </summary>
    private IEnumerable<RegionCall> RemoveReaders(IReadOnlyList<OffsetRange> removed)
    {
        if (!attempts.HasRemovedReaders && !_topic.IsCommitLog && !_topic.IsSchemaLog)
        {
            var starts = TermRules.CutOf(_topic, machine.Region, _cut.FencingEpoch, removed).Offsets;
            yield return All.One(new MemberState(machine, _topic, replica.Task with { HighestCommits = starts }).Alter());
            attempts.HasRemovedReaders = true;
        }
    }

    private IEnumerable<RegionCall> Truncate(IReadOnlyList<OffsetRange> ranges, bool isNew)
    {
        var region = machine.Region;
        var fork = new TopicFork(region, _cut.FencingEpoch, TopicFork.NameOf(_topic, region, _cut.FencingEpoch), ranges);
        yield return All.One(ForkKeeping.Keep(_topic, fork));
        if (isNew)
        {
            var records = ranges.Sum(static range => range.To - range.From);
            yield return new Log(
                $"{_topic.ClusterName}: {records} records of {region} are not in its home's log; {region} keeps them as topic {fork.Topic}",
                IsWarning: true);
        }

        yield return All.One(_topic.IsCommitLog ? CutSteps.UndoOffsets(machine, _topic, ranges[0]) : []);
        if (_topic.IsCommitLog && _compared is not null)
        {
            // Only a home that has just answered can replace further records.
            yield return All.One(CutSteps.FindRemoved(machine, _topic, ranges[0], removed => ranges = [removed]));
        }

        yield return All.One(replica.Alter(removed: ranges));

        // A broker that became a partition's leader during the request has not removed the records.
        if (_cut.Beyond(replica.Ends) is [var left, ..])
        {
            yield return new Fail($"{region} still has its own records in partition {left.Partition}");
        }
    }
}
