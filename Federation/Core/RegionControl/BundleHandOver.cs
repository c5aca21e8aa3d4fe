using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>A member of a bundle while its new home takes it over.</summary>
internal sealed class MemberState(FederatedTopic topic, HomeTask task)
{
    public FederatedTopic Topic => topic;

    /// <summary>What the new home's cluster has to do for it in this step.</summary>
    public HomeTask Task => task;

    /// <summary>The committed end offsets of its partitions in the new home; empty if that has no replica.</summary>
    public IReadOnlyList<long> Ends { get; set; } = topic.Move!.FencedEnds;
}

/// <summary>
/// The procedure with which the new home of a bundle takes all members through one step of a move or a failover, and reports it in one command. So no member accepts
/// writes before all have their records. Create one for each task of the commit log.
/// </summary>
internal sealed class BundleHandOver(RegionMachine machine)
{
    private const int MembersAtOnce = 16;

    // Producers wait meanwhile. The operator's request waits longer, and reports what is missing.
    private static readonly TimeSpan OffsetsTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<string, Gathering> _gatherings = new(StringComparer.Ordinal);
    private readonly HashSet<string> _drained = new(StringComparer.Ordinal);

    /// <summary>Whether a member's task in a region is carried out by this procedure.</summary>
    public static bool IsShared(FederatedTopic member, HomeTask task, Kernel.Ids.RegionId region) => task.Step == HomeStep.Drained || (member.IsPromoting && member.Home == region);

    /// <summary>One attempt.</summary>
    public IEnumerable<RegionCall> Run(FederatedBundle bundle, HomeStep step)
    {
        var (image, members) = (machine.Image, new List<MemberState>());
        foreach (var topic in image.MembersOf(bundle))
        {
            // For example, the old home has not fenced this member yet.
            if (topic.HomeId is null || HomeTask.Of(topic, machine.Region) is not { } task || task.Step != step || !IsShared(topic, task, machine.Region))
            {
                yield return new Pause(HomeTasks.RetryAfter, image);
                yield break;
            }

            members.Add(new(topic, task));
        }

        if (step == HomeStep.Drained)
        {
            yield return Each(members.Where(member => !_drained.Contains(member.Topic.Name)), Drain);
            if (!members.TrueForAll(member => _drained.Contains(member.Topic.Name)))
            {
                yield return new Pause(HomeTasks.DrainPoll);
                yield break;
            }
        }
        else if (step == HomeStep.Fenced)
        {
            yield return All.One(ReplicaChecks.CheckEpochs(machine.Region, members.ConvertAll(static member => member.Topic)));
            yield return Each(members, member => Alter(member, mayBeMissing: true));
            yield return new All(members.Select(Gather));

            yield return Each(members, member => Alter(member, mayBeMissing: false));
            yield return All.One(new CutSteps(machine, bundle, members).Truncate());

            // The end offsets after this point are where the new home starts.
            yield return Each(members, member => Alter(member, mayBeMissing: false));
        }
        else
        {
            yield return All.One(CheckDisks(members));

            // The ledger knows where all members start. Unless this attempt repeats one that was interrupted, none accepts writes yet.
            yield return All.One(new CutSteps(machine, bundle, members).Commit());
            if (members[0].Topic.Move is { IsFailover: false, From: var from })
            {
                // Running consumers continue here as soon as the move ends. Their commits outside transactions come through the link.
                var topics = members.Select(static member => member.Topic);
                var comparison = new OffsetComparison(machine, from, machine.Region, topics) { GroupPrefix = bundle.Prefix };
                yield return All.One(comparison.Run(OffsetsTimeout));
            }

            // The commit log is the first, because it fences the producers that this region had as an earlier home.
            yield return All.One(Alter(members[0], mayBeMissing: false));
            yield return Each(members.Skip(1), member => Alter(member, mayBeMissing: false));
        }

        yield return All.One(Report(bundle, step, members));
    }

    private static All Each(IEnumerable<MemberState> members, Func<MemberState, IEnumerable<RegionCall>> procedure) => new(members.Select(procedure), MembersAtOnce);

    private IEnumerable<RegionCall> Alter(MemberState member, bool mayBeMissing)
    {
        var alter = new AlterHome(member.Topic.HomeId!.Value, member.Task, []);
        yield return alter;
        if (alter.Result.Error != ErrorCode.None && !(mayBeMissing && alter.Result.Error == ErrorCode.UnknownTopicId))
        {
            yield return new Fail($"the cluster of {machine.Region} refuses topic {member.Topic.Name}: {alter.Result.Message ?? alter.Result.Error.ToString()}");
        }

        member.Ends = alter.Result.Ends;
    }

    private IEnumerable<RegionCall> Drain(MemberState member)
    {
        yield return All.One(Alter(member, mayBeMissing: false));
        if (HomeTasks.RestoreOfOldHome(member.Topic, member.Task, machine.Region, member.Ends) is { } restore)
        {
            yield return new Execute(restore);
        }
        else if (member.Task.IsReached(member.Ends))
        {
            _drained.Add(member.Topic.Name);
        }
    }

    private IEnumerable<RegionCall> Gather(MemberState member)
    {
        if (!_gatherings.TryGetValue(member.Topic.Name, out var gathering))
        {
            _gatherings[member.Topic.Name] = gathering = new(machine, member.Topic);
        }

        return gathering.Run(member.Ends);
    }

    /// <summary>The cluster may have come back with an older disk since the last step.</summary>
    private IEnumerable<RegionCall> CheckDisks(List<MemberState> members)
    {
        var read = new ReadReplicas(null, [.. members.Select(static member => member.Topic.HomeId!.Value)]);
        yield return read;
        if (read.Result?.ToDictionary(static replica => replica.TopicId) is not { } replicas)
        {
            yield break;
        }

        foreach (var topic in members.Select(static member => member.Topic))
        {
            var restore = replicas.TryGetValue(topic.HomeId!.Value, out var replica) ? RepairRules.RepairOf(topic, machine.Region, replica, []) as FederationCommand.RestoreHome
                : new(topic.Tenant.Name, topic.Name, topic.HomeId.Value, topic.FencingEpoch, IsHandingOver: false, $"{machine.Region} had lost the topic");
            if (topic.Move is { IsFailover: false } move && replica is not null && (replica.Source is not null || replica.FencingEpoch < topic.FencingEpoch)
                && move.FencedEnds.Where((end, i) => replica.Ends.ElementAtOrDefault(i) > end).Any())
            {
                restore ??= new(topic.Tenant.Name, topic.Name, replica.TopicId, topic.FencingEpoch, IsHandingOver: false, $"{machine.Region} had records that {move.From} had not");
            }

            if (restore is not null)
            {
                yield return new Execute(restore);
                yield return new Fail($"topic {topic.Name}: {restore.Cause}");
            }
        }
    }

    private IEnumerable<RegionCall> Report(FederatedBundle bundle, HomeStep step, List<MemberState> members)
    {
        var ends = members.ConvertAll(static member => new MemberEnds(member.Topic.Name, member.Task.FencingEpoch, member.Ends));
        var report = new Execute(
            new FederationCommand.NoteBundleStep(bundle.Tenant.Name, bundle.LogName, machine.Region, step, ends).About(members[0].Topic));
        yield return report;
        if (report.Result.Error is not (FederationError.None or FederationError.NotFound))
        {
            yield return new Fail($"the control ledger refuses the step {step} of bundle {bundle.Name}: {report.Result.Message}");
        }

        yield return new Log($"home of bundle {bundle.Tenant}.{bundle.Name}: {step} in {machine.Region}");
        if (ReferenceEquals(machine.Image.Topics.GetValueOrDefault(bundle.LogClusterName), members[0].Topic))
        {
            yield return new Pause(HomeTasks.RetryAfter, machine.Image);
        }
    }
}
