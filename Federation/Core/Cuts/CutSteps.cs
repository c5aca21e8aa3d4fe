using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Cuts;

/// <summary>
/// The procedures that give a bundle's new home each transaction completely or not at all. They store nothing of their own: once the commit log ends at the
/// <see cref="ConsistentCut"/>, it is the decision. So each of them can be repeated, also by another region.
/// </summary>
/// <param name="members">The commit log first.</param>
internal sealed class CutSteps(RegionMachine machine, FederatedBundle bundle, IReadOnlyList<MemberState> members)
{
    private const int PartitionsAtOnce = 8;

    private FederatedTopic Log => members[0].Topic;

    private CutBug Bug => machine.CutBug;

    /// <summary>
    /// Before a region truncates its commit log: takes back the offsets of the transactions that are removed. It has them if it was their home, and a group could continue at them
    /// when it is the home again.
    /// </summary>
    public static IEnumerable<RegionCall> UndoOffsets(RegionMachine machine, FederatedTopic log, OffsetRange removed)
    {
        if (machine.Image.CutBundleOf(log) is not { } bundle || machine.CutBug == CutBug.OffsetsNotUndone)
        {
            yield break;
        }

        var tail = new CommitLogTail(log, removed.To);
        yield return All.One(tail.ReadFrom(removed.From));
        var offsets = new LoggedOffsets(bundle, machine.Image.IdsOf(bundle));
        var before = offsets.Before(tail.Records).ToList();
        if (tail.From > removed.From)
        {
            // A home with an old disk can lack transactions that a checkpoint has replaced here, so only it knows the offsets before them.
            // This region has no checkpoint until the link has copied one. If it became the home before, it would have no offsets.
            var inHome = new CommitLogTail(log, removed.From, log.Home);

            // If the home is lost too, the region has to continue without them.
            yield return All.One(inHome.ReadUntil(() => inHome.Checkpoints.Any())) with { MayFail = true };
            before = [.. LastOffsets(machine, bundle, inHome).Instead(tail.Records)];
        }

        if (before.Count > 0)
        {
            yield return new BundleCall.ReplaceOffsets(before);
        }
    }

    /// <summary>
    /// Finds what a mirror removes from its commit log. If the truncation would leave no checkpoint, it removes all records, so that the
    /// link copies the home's checkpoints again. Without one, a failover finds no cut, and the log forgets the offsets of idle groups.
    /// </summary>
    public static IEnumerable<RegionCall> FindRemoved(
        RegionMachine machine, FederatedTopic log, OffsetRange diverged, Action<OffsetRange> result)
    {
        if (machine.Image.CutBundleOf(log) is not null)
        {
            var kept = new CommitLogTail(log, diverged.From);
            yield return All.One(kept.ReadUntil(() => kept.Checkpoints.Any()));
            result(kept.Checkpoints.Any() ? diverged : diverged with { From = 0 });
        }
    }

    /// <summary>
    /// For the old home of a planned move, before it fences its commit log: appends the offsets that groups have changed outside transactions, as a transaction without records.
    /// Otherwise the new home would go back to those of their last transactions.
    /// </summary>
    public static IEnumerable<RegionCall> RecordOffsets(RegionMachine machine, FederatedTopic log, long end)
    {
        var tail = new CommitLogTail(log, end);
        yield return All.One(tail.ReadUntil(() => tail.Checkpoints.Any()));
        if (machine.Image.BundleOf(log) is not { } bundle || LastOffsets(machine, bundle, tail).ToList(log.HomeSince) is not { Count: > 0 } logged)
        {
            yield break;
        }

        var fetch = new BundleCall.FetchOffsets(logged);
        yield return fetch;
        var changed = fetch.Result.Join(logged, KeyOf, KeyOf, static (now, last) => (Now: now, Last: last)).Where(static both => both.Now.Offset != both.Last.Offset).ToList();
        foreach (var (now, last) in changed)
        {
            (now.TopicId, now.CommittedMs, now.PreviousOffset, now.PreviousMs) = (last.TopicId, last.CommittedMs + 1, now.Offset, -1);
        }

        if (changed.Count > 0)
        {
            yield return new BundleCall.AppendCheckpoint(log, new() { HomeSince = log.HomeSince, ProducerId = 0, Offsets = changed.ConvertAll(static both => both.Now) });
        }

        static (string, string, int) KeyOf(CommitLogValue.GroupOffset offset) => (offset.Group, offset.Topic, offset.Index);
    }

    /// <summary>After a failover, before the ledger notes where the members start: removes the commit markers and the records of the commit log that are beyond the cut.</summary>
    public IEnumerable<RegionCall> Truncate()
    {
        var tail = new CommitLogTail(Log, members[0].Ends.ElementAtOrDefault(0));
        var describe = new BundleCall.DescribeRanges([.. members.Skip(1).Select(static member => member.Topic)]);
        if (tail.End > 0)
        {
            yield return describe;
        }

        var replica = new BundleReplica(bundle, members.ToDictionary(static member => member.Topic.HomeId!.Value, static member => member.Ends))
        {
            Epochs = describe.Result?.Epochs.ToLookup(static epoch => (epoch.TopicId, epoch.Index)),
            Bug = Bug,
        };
        yield return All.One(tail.ReadUntil(() => ConsistentCut.Find(tail.Records, replica) is not null));
        if (ConsistentCut.Find(tail.Records, replica) is not { } cut)
        {
            yield return new Log($"bundle {bundle.Tenant}.{bundle.Name}: the mirror in {machine.Region} has never been complete, so it may have parts of transactions", IsWarning: true);
            yield break;
        }

        var searches = members.Skip(1).SelectMany(member => member.Ends.Select((_, index) => (Member: member, Index: index, Search: cut.Search(member.Topic.HomeId!.Value, index)))).ToList();
        yield return new All(searches.Select(partition => Read(partition.Member, partition.Index, partition.Search)), PartitionsAtOnce);
        var removals = searches.Where(partition => partition.Search.Found is not null && Bug != CutBug.MarkersKept)
            .Select(static partition => (partition.Member, partition.Index, From: partition.Search.Found!.Value)).ToList();
        if (cut.LogEnd < tail.End && Bug != CutBug.LogKept)
        {
            removals.Add((members[0], 0, cut.LogEnd));
            yield return All.One(UndoOffsets(machine, Log, new(0, cut.LogEnd, tail.End)));
        }

        yield return new All(
            removals.GroupBy(static removal => removal.Member, static removal => new OffsetRange(removal.Index, removal.From, removal.Member.Ends[removal.Index]))
                .Select(ranges => Remove(ranges.Key, [.. ranges])),
            PartitionsAtOnce);
    }

    /// <summary>
    /// Before any member accepts writes: commits the open transactions that the commit log has, and gives the groups their offsets. The brokers abort the other open transactions
    /// when they begin to accept writes.
    /// </summary>
    public IEnumerable<RegionCall> Commit()
    {
        if (members[0].Ends.ElementAtOrDefault(0) == 0)
        {
            yield break;
        }

        var states = new ReadReplicas(null, [.. members.Select(static member => member.Topic.HomeId!.Value)]);
        yield return states;
        if (members.Any(member => states.Result?.Any(state => state.TopicId == member.Topic.HomeId && state.Source is null && state.FencingEpoch >= member.Topic.FencingEpoch) == true))
        {
            // An earlier attempt has done all of this.
            yield break;
        }

        yield return new All(members.Select(Fence), PartitionsAtOnce);
        if (Log.Move is { IsFailover: true })
        {
            // An old disk may have brought back what was removed.
            yield return All.One(Truncate());
        }

        var tail = new CommitLogTail(Log, members[0].Ends[0]);
        yield return All.One(tail.ReadUntil(() => tail.Checkpoints.Any()));
        var checkpoint = tail.Checkpoints.FirstOrDefault()?.Value ?? new();
        var transactions = tail.Since(checkpoint.ReplayFrom).Where(static record => !record.IsCheckpoint).ToList();
        var describe = new BundleCall.DescribeRanges([.. members.Skip(1).Select(static member => member.Topic)]);
        yield return describe;
        var epochs = describe.Result.Epochs.ToLookup(static epoch => (epoch.TopicId, epoch.Index));
        yield return new All(members.Select(member => Gathering.RaiseStart(member.Topic, StartOf(member, epochs))), PartitionsAtOnce);
        var committed = new CommittedRanges(transactions);
        var open = describe.Result.Open.Where(found => committed.Contains((found.TopicId, found.Index), found.ProducerId, found.First, found.End) && Bug != CutBug.OpenNotCommitted);
        yield return new All(open.GroupBy(static found => (found.TopicId, found.Index)).Select(same => AppendMarkers([.. same], describe.Result)), PartitionsAtOnce);

        if (LastOffsets(machine, bundle, tail).ForNewHome() is { Count: > 0 } last)
        {
            yield return new BundleCall.ReplaceOffsets(last);
        }
    }

    /// <summary>A member's end offsets without the markers that an earlier attempt has appended.</summary>
    private static List<long> StartOf(MemberState member, ILookup<(Guid, int), DescribeRangesResponse.PartitionEpoch> epochs) =>
    [
        .. member.Ends.Select((end, index) => epochs[(member.Topic.HomeId!.Value, index)]
            .FirstOrDefault(epoch => epoch.LeaderEpoch >= HomeEpochs.FirstLeaderEpochOf(member.Topic.FencingEpoch))?.StartOffset ?? end),
    ];

    /// <param name="tail">Was read back to its last checkpoint.</param>
    private static LoggedOffsets LastOffsets(RegionMachine machine, FederatedBundle bundle, CommitLogTail tail)
    {
        var offsets = new LoggedOffsets(bundle, machine.Image.IdsOf(bundle));
        var checkpoint = tail.Checkpoints.FirstOrDefault()?.Value ?? new();
        offsets.Add(machine.CutBug == CutBug.CheckpointOffsetsIgnored ? new() : checkpoint);
        foreach (var transaction in tail.Since(checkpoint.ReplayFrom).Where(static record => !record.IsCheckpoint))
        {
            offsets.Add(transaction.Value);
        }

        return offsets;
    }

    private static IEnumerable<RegionCall> Read(MemberState member, int index, MarkerSearch search)
    {
        var end = member.Ends[index];
        while (search.Found is null && search.Next < end && search.Floor < end)
        {
            var read = new BundleCall.ReadRecords(member.Topic, index, search.Next);
            yield return read;
            search.Take(read.Result.Records, read.Result.From);
            if (search.Next == read.Offset)
            {
                yield return new Fail($"{member.Topic.ClusterName}-{index} has not committed its records from offset {search.Next} on yet");
            }
        }
    }

    /// <summary>The lost home may never return, so this region may have the only copy of these acknowledged records.</summary>
    private IEnumerable<RegionCall> KeepAsFork(FederatedTopic topic, List<OffsetRange> ranges)
    {
        // An interrupted attempt may have found another cut, because other mirrors answered. The fork keeps the records of both.
        var (region, epoch) = (machine.Region, topic.FencingEpoch);
        var earlier = topic.Forks.Where(fork => fork.Region == region && fork.FencingEpoch == epoch).SelectMany(static fork => fork.Ranges);
        var kept = ranges.ConvertAll(range => earlier.FirstOrDefault(known => known.Partition == range.Partition) is { } known
            ? new OffsetRange(range.Partition, Math.Min(range.From, known.From), Math.Max(range.To, known.To))
            : range);
        return ForkKeeping.Keep(topic, new(region, epoch, TopicFork.NameOf(topic, region, epoch), kept));
    }

    private IEnumerable<RegionCall> Remove(MemberState member, List<OffsetRange> ranges)
    {
        if (!member.Topic.IsCommitLog)
        {
            yield return All.One(KeepAsFork(member.Topic, ranges));
        }

        var remove = new AlterHome(member.Topic.HomeId!.Value, FencedTask(member), ranges);
        yield return remove;

        // A broker that became a partition's leader during the request has not removed the records.
        if (remove.Result.Error != ErrorCode.None || ranges.Exists(range => remove.Result.Ends[range.Partition] > range.From))
        {
            yield return member.Refused(remove.Result.Message ?? $"it has not removed the records beyond the cut ({remove.Result.Error})");
        }

        member.Ends = remove.Result.Ends;
        foreach (var range in ranges)
        {
            yield return new Log($"{member.Topic.ClusterName}-{range.Partition}: the offsets {range.From} to {range.To - 1} are beyond the cut of bundle {bundle.Name}, and were removed");
        }
    }

    /// <summary>After a planned move, the member is still a mirror of the old home.</summary>
    private IEnumerable<RegionCall> Fence(MemberState member)
    {
        var fence = new AlterHome(member.Topic.HomeId!.Value, FencedTask(member), []);
        yield return fence;
        if (fence.Result.Error != ErrorCode.None)
        {
            yield return member.Refused(fence.Result.Message ?? fence.Result.Error.ToString());
        }

        member.Ends = fence.Result.Ends;
    }

    /// <summary>As a replica of itself, the member gets records neither from producers nor from a link.</summary>
    private HomeTask FencedTask(MemberState member) => new(machine.Region, member.Topic.FencingEpoch, HomeStep.None, []);

    private IEnumerable<RegionCall> AppendMarkers(List<DescribeRangesResponse.OpenTransaction> open, DescribeRangesResponse described) =>
        MissingMarkers.Commit(members.First(member => member.Topic.HomeId == open[0].TopicId).Topic, open, described);
}
