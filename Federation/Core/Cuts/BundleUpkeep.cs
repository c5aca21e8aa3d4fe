using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Cuts;

/// <summary>
/// Procedures that keep a <see cref="ConsistentCut"/> possible and cheap. The home of each bundle writes checkpoints, and each of its regions tells its brokers which records
/// they must keep.
/// </summary>
public sealed class BundleUpkeep
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly RegionMachine _machine;
    private readonly HashSet<Guid> _running = [];
    private FederationImage _seen = FederationImage.Empty;

    public BundleUpkeep(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, Interval);
    }

    /// <summary>What a checkpoint that all regions have lets the brokers remove.</summary>
    internal static List<HoldRecordsRequest.PartitionHold> HoldsOf(CommitLogValue checkpoint)
    {
        // Kafka Streams deletes the records that it has consumed. After a cut, it reads those again that transactions beyond the cut have consumed.
        var consumed = checkpoint.Offsets.ToLookup(static offset => (offset.TopicId, offset.Index), static offset => offset.Offset);
        return checkpoint.Ranges.ConvertAll(range => new HoldRecordsRequest.PartitionHold
        {
            TopicId = range.TopicId,
            Index = range.Index,
            CleanableEnd = range.First,
            DeletableEnd = Math.Min(range.First, consumed[(range.TopicId, range.Index)].DefaultIfEmpty(range.First).Max()),
        });
    }

    private IEnumerable<RegionCall> Watch()
    {
        var image = _machine.Image;
        var logs = ReferenceEquals(image.Bundles, _seen.Bundles)
            ? image.TopicsChangedSince(_seen).Select(static change => change.After).OfType<FederatedTopic>().Where(topic => topic.IsCommitLog && image.BundleOf(topic) is not null)
            : image.Bundles.Values.SelectMany(static bundles => bundles).Select(image.LogOf);
        foreach (var log in logs)
        {
            if (log.HomeId is { } id && log.IsIn(_machine.Region) && _running.Add(id))
            {
                _machine.Start(Keep(log.ClusterName, id));
            }
        }

        yield return new Pause(null, _seen = image);
    }

    private IEnumerable<RegionCall> Keep(string name, Guid id)
    {
        CheckpointWriter? writer = null;
        string? logged = null;
        while (_machine.Image.Topics.GetValueOrDefault(name) is { } log && log.HomeId == id && log.IsIn(_machine.Region) && _machine.Image.BundleOf(log) is { } bundle)
        {
            List<IEnumerable<RegionCall>> work = [log.HasCut() ? Hold(bundle, log) : Release(bundle)];
            if (CheckpointWriter.MayAppend(_machine, log))
            {
                writer = writer?.HomeSince == log.HomeSince ? writer : new(_machine, log.HomeSince);
                work.Add(log.IsRebuilt ? Empty(log) : writer.Run(bundle));
            }

            var round = All.One(OnOurBrokers(work)) with { MayFail = true };
            yield return round;
            if (round.Failure is { } failure && failure.Message != logged)
            {
                yield return new Log($"checkpoints of bundle {bundle.Tenant}.{bundle.Name}: this is tried again: {failure.Message}", IsWarning: true);
            }

            (writer, logged) = (round.Failure is null ? writer : null, round.Failure?.Message);
            yield return new Pause(Interval);
        }

        _running.Remove(id);
    }

    /// <summary>The ledger learns later that a new commit log is on Apache Kafka, which logs an error for each private request.</summary>
    private static IEnumerable<RegionCall> OnOurBrokers(List<IEnumerable<RegionCall>> work)
    {
        var kind = new ReadKind();
        yield return kind;
        yield return new All(kind.Result == ClusterKind.ApacheKafka ? [] : work);
    }

    /// <summary>No failover reads this commit log any more, but the brokers still append to it.</summary>
    private static IEnumerable<RegionCall> Empty(FederatedTopic log)
    {
        var reads = log.Mirrors.Add(log.Home).Select(region => new ReadReplicas(region, [log.HomeId!.Value])).ToList();
        yield return All.Calls(reads);
        if (reads.Min(static read => read.Result is [{ Ends: [var end] }] ? end : 0) is > 0 and var copied)
        {
            yield return new BundleCall.TrimLog(log, copied);
        }
    }

    /// <summary>Without a cut, no transaction is undone, so the brokers need keep nothing.</summary>
    private IEnumerable<RegionCall> Release(FederatedBundle bundle)
    {
        var members = _machine.Image.MembersOf(bundle).Skip(1).Where(static member => member.HomeId is not null).ToList();
        var holds = members.SelectMany(static member => Enumerable.Range(0, member.Partitions).Select(index =>
            new HoldRecordsRequest.PartitionHold
            {
                TopicId = member.HomeId!.Value, Index = index, CleanableEnd = long.MaxValue, DeletableEnd = long.MaxValue,
            }));
        return [new BundleCall.HoldRecords(_machine.Image.LogOf(bundle), members.ConvertAll(static one => one.HomeId!.Value), [.. holds])];
    }

    /// <summary>The home deletes records of the commit log only up to a checkpoint that all regions have. So no cut is before the first checkpoint in the log.</summary>
    private IEnumerable<RegionCall> Hold(FederatedBundle bundle, FederatedTopic log)
    {
        LoggedRecord? first = null;
        for (var next = 0L; first is null;)
        {
            // For example, a new mirror has no replica yet. The brokers must still learn which topics are not in the bundle.
            var read = new BundleCall.ReadRecords(log, 0, next) { MayFail = true };
            yield return read;
            if (read.Failure is not null || (read.Result.From == next && read.Result.Records.Length == 0))
            {
                break;
            }

            var records = CommitLogTail.Parse(read.Result.Records);
            (first, next) = (records.Find(static record => record.IsCheckpoint), records.Count == 0 ? read.Result.From : records[^1].Offset + 1);
        }

        yield return new BundleCall.HoldRecords(log, [.. _machine.Image.IdsOf(bundle).Where(id => id != log.HomeId)], first is null ? [] : HoldsOf(first.Value));
    }
}
