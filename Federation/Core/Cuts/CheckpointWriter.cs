using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Machines;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Cuts;

/// <summary>
/// The procedure with which a bundle's home appends checkpoints to the commit log, and deletes the records before a checkpoint that all regions have. So a failover reads only the
/// last seconds of the logs. Create a new one after a failure, and when the bundle has had another home.
/// </summary>
internal sealed class CheckpointWriter(RegionMachine machine, long homeSince)
{
    /// <summary>How many transactions one checkpoint replaces at most, because they are read into memory.</summary>
    private const int MaxReplacedRecords = 200_000;

    /// <summary>How long a checkpoint waits for a mirror, unless the bundle has rpo.max.</summary>
    private static readonly TimeSpan MirrorLimit = TimeSpan.FromMinutes(1);

    private LoggedRecord? _last;
    private (CommitLogValue Value, Instant Since)? _waiting;
    private LoggedRecord? _unsettled;
    private long _settled = -1;

    /// <summary>See <see cref="FederatedTopic.HomeSince"/>.</summary>
    public long HomeSince => homeSince;

    /// <summary>Whether the machine's cluster is the home of a commit log, and no move needs its end offset to be final.</summary>
    public static bool MayAppend(RegionMachine machine, FederatedTopic log) =>
        machine.Image.Topics.GetValueOrDefault(log.ClusterName) is { Move: null } now && now.Home == machine.Region
        && machine.Image.MoveOf(machine.Region, log.Tenant.Name)?.IsDraining() != true;

    /// <summary>One round.</summary>
    public IEnumerable<RegionCall> Run(FederatedBundle bundle)
    {
        List<FederatedTopic> members = [.. machine.Image.MembersOf(bundle).Where(static member => member.HomeId is not null)];
        var log = members[0];
        var mirrors = new List<BundleReplica>();
        if (_waiting is not null || _last?.Offset > _settled)
        {
            yield return All.One(AskMirrors(bundle, members, mirrors));
        }

        if (_last?.Offset > _settled)
        {
            yield return All.One(Trim(log, _unsettled ??= _last, mirrors));
        }

        // A cut ends before a checkpoint whose records the new home lacks. So one that was written at once would cost the transactions after it, even with rpo.max=0.
        if (_waiting is var (waiting, since))
        {
            var needed = members.Max(static member => RpoRules.RegionsOf(member.Configs)) is > 0 and var regions ? regions : machine.Now - since < MirrorLimit ? 1 : 0;
            if (mirrors.Count(mirror => mirror.Has(waiting, waiting)) < Math.Min(needed, log.Mirrors.Length))
            {
                yield break;
            }

            yield return All.One(Append(log, waiting));
        }

        yield return All.One(Prepare(bundle, members));

        // Before the first checkpoint, there is no cut at all.
        if (_last is null && _waiting is var (first, _))
        {
            yield return All.One(Append(log, first));
        }
    }

    private static bool IsSame(CommitLogValue.PartitionRange one, CommitLogValue.PartitionRange other) =>
        (one.TopicId, one.Index, one.First, one.End) == (other.TopicId, other.Index, other.First, other.End);

    /// <summary>Leaves out the regions that do not answer, and those whose records may differ from the home's.</summary>
    private IEnumerable<RegionCall> AskMirrors(FederatedBundle bundle, List<FederatedTopic> members, List<BundleReplica> mirrors)
    {
        var ids = members.ConvertAll(static member => member.HomeId!.Value);
        var asked = members[0].Mirrors.Where(region => !members.Exists(member => member.IsCutDue(region))).Select(region => new ReadReplicas(region, ids) { MayFail = true }).ToList();
        yield return All.Calls(asked);
        foreach (var ask in asked.Where(static ask => ask is { Failure: null, Result: not null }))
        {
            var states = ask.Result!.ToDictionary(static state => state.TopicId);
            mirrors.Add(new(bundle, ids.ToDictionary(static id => id, id => states.GetValueOrDefault(id)?.Ends ?? [])));
        }
    }

    /// <summary>Deletes the records that a checkpoint replaces if no region's cut can be before it any more.</summary>
    private IEnumerable<RegionCall> Trim(FederatedTopic log, LoggedRecord checkpoint, List<BundleReplica> mirrors)
    {
        if (machine.CutBug != CutBug.TrimmedEarly)
        {
            if (mirrors.Count < log.Mirrors.Length || mirrors.Exists(mirror => mirror.EndOf(log.HomeId!.Value, 0) <= checkpoint.Offset))
            {
                yield break;
            }

            var tail = new CommitLogTail(log, checkpoint.Offset + 1);
            yield return All.One(tail.ReadFrom(checkpoint.Value.ReplayFrom));
            if (!mirrors.TrueForAll(mirror => tail.Records.All(record => record.Value.HomeSince < homeSince || mirror.Has(record.Value, checkpoint.Value))))
            {
                // A later checkpoint may be the first one to know that a topic was deleted.
                _unsettled = mirrors.TrueForAll(mirror => mirror.Has(_last!.Value, _last.Value)) ? _last : checkpoint;
                yield break;
            }
        }

        yield return new BundleCall.TrimLog(log, checkpoint.Value.ReplayFrom);
        (_settled, _unsettled) = (checkpoint.Offset, null);
    }

    private IEnumerable<RegionCall> Append(FederatedTopic log, CommitLogValue checkpoint)
    {
        if (!MayAppend(machine, log))
        {
            yield break;
        }

        var append = new BundleCall.AppendCheckpoint(log, checkpoint);
        yield return append;
        (_last, _waiting) = (new(append.Result, checkpoint), null);
    }

    /// <summary>Makes the next checkpoint, unless nothing has changed since the last one.</summary>
    private IEnumerable<RegionCall> Prepare(FederatedBundle bundle, List<FederatedTopic> members)
    {
        var (log, ids) = (members[0], members.Select(static member => member.HomeId!.Value).ToHashSet());
        var describe = new BundleCall.DescribeRanges(members);
        yield return describe;
        var sampled = describe.Result.Ranges.Where(range => ids.Contains(range.TopicId)).ToDictionary(static range => (range.TopicId, range.Index));
        if (!sampled.Remove((log.HomeId!.Value, 0), out var own))
        {
            yield return new Fail($"the cluster of {machine.Region} lacks {log.ClusterName}");
            yield break;
        }

        if (_last is null)
        {
            var known = new CommitLogTail(log, own.End);
            yield return All.One(known.ReadUntil(() => known.Checkpoints.Any()));
            _last = known.Checkpoints.FirstOrDefault();

            // What an earlier home has written is settled with the first checkpoint of this one.
            _settled = _last?.Value.HomeSince < homeSince ? _last.Offset : -1;
        }

        var last = _last?.Value ?? new();
        var tail = new CommitLogTail(log, Math.Min(own.End, last.ReplayFrom + MaxReplacedRecords));
        yield return All.One(tail.ReadFrom(last.ReplayFrom));
        if (_last is not null && tail.From > last.ReplayFrom)
        {
            yield return new Fail($"another process has written a checkpoint to {log.ClusterName}");
        }

        // A topic that a client has created gets its mirrors some time later. Until then, its transactions must stay in the log.
        var unknown = tail.Records.Where(static record => !record.IsCheckpoint).SelectMany(static record => record.Value.Ranges)
            .Where(range => !ids.Contains(range.TopicId) && bundle.CoversOnCluster(range.Topic)).Select(static range => range.TopicId).Distinct()
            .Select(static id => new CountPartitions(id)).ToList();
        yield return All.Calls(unknown);
        ids.UnionWith(unknown.Where(static count => count.Result > 0).Select(static count => count.TopicId));

        bool HasEnded(CommitLogValue.PartitionRange range) => !ids.Contains(range.TopicId)
            || (sampled.TryGetValue((range.TopicId, range.Index), out var now) && range.End <= (range.First < 0 ? now.End : now.First));

        var from = tail.Records.FirstOrDefault(record => !record.IsCheckpoint && record.Value.HomeSince == homeSince && !record.Value.Ranges.TrueForAll(HasEnded))?.Offset ?? tail.End;
        var replaced = tail.Records.Where(record => !record.IsCheckpoint && record.Offset < from).ToList();
        List<CommitLogValue.PartitionRange> ranges = [.. sampled.Values.OrderBy(static range => (range.TopicId, range.Index))];
        if (_last is not null && last.HomeSince == homeSince && replaced.Count == 0 && ranges.Count == last.Ranges.Count && ranges.Zip(last.Ranges, IsSame).All(static same => same))
        {
            yield break;
        }

        // A group may read a topic that joins the bundle later. From then on, other regions get its offsets only from this log.
        var inputs = replaced.SelectMany(static record => record.Value.Offsets).Concat(last.Offsets).Select(static offset => offset.TopicId)
            .Where(static id => id != Guid.Empty).Except(ids).Select(static id => new CountPartitions(id)).ToList();
        yield return All.Calls(inputs);
        ids.UnionWith(inputs.Where(static count => count.Result > 0).Select(static count => count.TopicId));
        var offsets = new LoggedOffsets(bundle, ids);
        offsets.Add(last);
        replaced.ForEach(transaction => offsets.Add(transaction.Value));
        _waiting = (new() { HomeSince = homeSince, ReplayFrom = from, SampledMs = describe.Result.ClockMs, Ranges = ranges, Offsets = offsets.ToList(homeSince) }, machine.Now);
    }
}
