using Federation.Core.Bundles;
using Federation.Core.ClusterCalls;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>The last step of a <see cref="HomeUnit"/>: the home ends the transactions that it has inherited, and accepts writes.</summary>
internal sealed class Promotion(RegionMachine machine, FederatedBundle? bundle, List<MemberState> members)
{
    // Producers wait meanwhile. The operator's request waits longer, and reports what is missing.
    private static readonly TimeSpan OffsetsTimeout = TimeSpan.FromSeconds(3);

    public IEnumerable<RegionCall> Run()
    {
        var (first, replicas) = (members[0], new Dictionary<Guid, ReplicaState>());
        yield return All.One(CheckDisks(replicas));
        yield return new All(members.Select(member => LowerOffsets(member, replicas.GetValueOrDefault(member.Id))), HomeUnit.MembersAtOnce);
        yield return bundle is not null && first.Topic.HasCut() ? All.One(CommitCut(bundle))
            : new All(members.Select(member => CommitKnown(member.Topic, replicas.GetValueOrDefault(member.Id))), HomeUnit.MembersAtOnce);

        // The producers that this region had as an earlier home must not continue. Our brokers fence them with the commit log.
        if (bundle is not null && first.Topic.IsOnKafka(machine.Region))
        {
            var producers = new OpenTransactions { ListsIdle = true, IsWanted = bundle.HasIdOnCluster };
            yield return All.One(producers.ReadAll());
            yield return new All(producers.Found.Select(static producer => producer.Fence()), HomeUnit.MembersAtOnce);
        }

        yield return All.One(first.Alter());
        yield return new All(members.Skip(1).Select(static member => member.Alter()), HomeUnit.MembersAtOnce);
    }

    /// <summary>
    /// The cluster may have come back with an older disk since the last step. It started as a mirror then, so its writes were not held.
    /// </summary>
    /// <param name="replicas">Gets the replicas that the cluster has.</param>
    public IEnumerable<RegionCall> CheckDisks(Dictionary<Guid, ReplicaState> replicas)
    {
        var read = new ReadReplicas(null, members.ConvertAll(static member => member.Id));
        yield return read;
        read.Result?.ToList().ForEach(replica => replicas[replica.TopicId] = replica);
        foreach (var member in read.Result is null ? [] : members)
        {
            if (WhyRestored(member, replicas.GetValueOrDefault(member.Id)) is { } cause)
            {
                yield return member.Restore(cause);
            }
        }
    }

    /// <summary>The ledger takes this only after the failover has ended. If it fails, <see cref="SkippedRecordsCount"/> does it.</summary>
    public IEnumerable<RegionCall> ReportAborted() =>
        from member in members
        let topic = member.Topic
        let aborted = member.Skipped.Where(static one => one.Aborted is not null).Select(static one => one with { Records = 0 }).ToList()
        where topic.Move is { IsFailover: true } && aborted.Count > 0
        select new Execute(new FederationCommand.NoteSkipped(topic.Tenant.Name, topic.Name, topic.FencingEpoch, aborted).About(topic));

    private string? WhyRestored(MemberState member, ReplicaState? replica)
    {
        var topic = member.Topic;
        if (replica is null)
        {
            // A topic by itself is restored only if a mirror has it. A member must not keep the others waiting.
            return bundle is null ? null : $"{machine.Region} had lost the topic";
        }

        if (RepairRules.RepairOf(topic, machine.Region, replica, [], machine.Compared.Has(topic)) is FederationCommand.RestoreHome restore)
        {
            return restore.Cause;
        }

        var hasHadNoWrites = replica.Source is not null || replica.FencingEpoch < topic.FencingEpoch;
        var isEndFinal = topic is { IsPromoting: true, Move.IsFailover: false } && !topic.IsOnKafka(topic.Move.From);
        return hasHadNoWrites && isEndFinal && member.IsBeyondFence(replica.Ends)
            ? $"{machine.Region} had records that {topic.Move!.From} had not" : null;
    }

    /// <summary>
    /// A home can lose the end of a log and keep its groups, whose state is on other disks. They would skip the next records (rule N9). So
    /// would those that have read beyond the cut of a bundle.
    /// </summary>
    private IEnumerable<RegionCall> LowerOffsets(MemberState member, ReplicaState? replica)
    {
        var (topic, region) = (member.Topic, machine.Region);
        var wasCut = !topic.IsCommitLog && topic.Forks.Any(fork => fork.IsBeyondCut && fork.FencingEpoch == topic.FencingEpoch);
        if (topic.Move is not { } restore || !(restore.IsRestore || wasCut) || topic.IsOnKafka(region)
            || (replica?.Source, replica?.FencingEpoch) != (region.Name, topic.FencingEpoch))
        {
            yield break;
        }

        List<long> ends = [.. replica!.Ends.Select((end, i) => Math.Max(end, restore.FencedEnds.ElementAtOrDefault(i)))];
        var lower = new AlterHome(member.Id, new(region, topic.FencingEpoch, HomeStep.None, []) { HighestCommits = ends }, []);
        yield return lower;
        if (lower.Result.Error != ErrorCode.None)
        {
            yield return member.Refused(lower.Result.Message ?? $"{lower.Result.Error}");
        }
    }

    private IEnumerable<RegionCall> CommitKnown(FederatedTopic topic, ReplicaState? replica)
    {
        if (replica is { Source: { } source } && replica.FencingEpoch == topic.FencingEpoch)
        {
            yield return All.One(Gathering.RaiseStart(topic, replica.Ends));
            yield return All.One(source == machine.Region.Name ? MissingMarkers.CommitThoseOnKafka(topic) : []);
        }
    }

    private IEnumerable<RegionCall> CommitCut(FederatedBundle whole)
    {
        yield return All.One(new CutSteps(machine, whole, members).Commit());
        if (members[0].Topic.Move is { IsFailover: false, From: var from })
        {
            // Running consumers continue here as soon as the move ends. Their commits outside transactions come through the link.
            var topics = members.Select(static member => member.Topic);
            var comparison = new OffsetComparison(machine, from, machine.Region, topics) { Includes = whole.HasId };
            yield return All.One(comparison.Run(OffsetsTimeout));
        }
    }
}
