using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>
/// A topic or a bundle whose home moves to another region. The old home fences each topic by itself. The new home takes a bundle's members
/// through each step together, so none accepts writes before all have their records. Pure.
/// </summary>
/// <param name="bundle">Null if one topic takes the step alone.</param>
/// <param name="members">The commit log first. All have the same step.</param>
internal sealed class HomeUnit(
    RegionMachine machine, FederatedBundle? bundle, List<MemberState> members, HomeAttempts attempts, TransactionReader reader) : IMoveUnit
{
    public const int MembersAtOnce = 16;

    // Producers wait during these times.
    private static readonly TimeSpan DrainPoll = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan SourceTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan OffsetsTimeout = TimeSpan.FromSeconds(6);

    private readonly MemberState _first = members[0];
    private bool _isWaiting;

    public (MoveStep First, MoveStep Last) Steps => _first.Task.Step switch
    {
        HomeStep.Fenced when !Move.IsFailover => (MoveStep.EndTransactions, MoveStep.Fence),
        HomeStep.Fenced or HomeStep.Drained => (MoveStep.Drain, MoveStep.Switch),
        _ => (MoveStep.Promote, MoveStep.Promote),
    };

    public bool IsWaiting => _isWaiting || (!Move.IsFailover && !_first.IsCurrent);

    public string Source => machine.Image.PlacementOf(Move.From, _first.Topic.Tenant.Name);

    public IReadOnlyList<string> Unguarded { get; } = [.. members.Where(IsUnguarded).Select(static member => member.Topic.ClusterName)];

    public TimeSpan Watch => Unguarded.Count == 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(new TenantMoveOptions().WatchMs);

    public Instant FencedAt => attempts.Since;

    public ITransactionGate? Transactions =>
        _first.Topic.IsCommitLog ? null : new HomeTransactions(machine, reader, _first.Topic, attempts.Since);

    private TopicMove Move => _first.Topic.Move!;

    /// <summary>The link always does that. <see cref="MoveReadiness"/> waits for it before the ledger gets the move.</summary>
    public IEnumerable<RegionCall> Mirror() => [];

    /// <summary>Gateways follow the ledger. A commit log waits for the other members, whose transactions need it.</summary>
    public IEnumerable<RegionCall> PauseClients() =>
        machine.Image.LedBy(_first.Topic).Skip(1).Any(static member => member.Move is { Phase: MovePhase.Fencing })
            ? [Wait(new(HomeTasks.RetryAfter, machine.Image))]
            : [];

    /// <summary>If a transaction has begun unnoticed, the cluster reports no end offsets, and the next attempt waits for it.</summary>
    public IEnumerable<RegionCall> Fence()
    {
        // A cluster adds no partitions to a fenced topic.
        var (topic, present) = (_first.Topic, new CountPartitions(_first.Id));
        yield return present;
        if (present.Result > 0 && present.Result < topic.Partitions)
        {
            yield return _first.Refused($"it has only {present.Result} of the topic's {topic.Partitions} partitions yet");
        }

        yield return All.One(topic.IsCommitLog ? CloseCommitLog() : []);
        yield return All.One(_first.Alter());
        if (topic.HomeStart.Where((start, i) => _first.Ends.ElementAtOrDefault(i) < start).Any())
        {
            // The new home may lag too. It would continue at these end offsets, and repeat schema ids that other mirrors have.
            yield return _first.Restore($"{machine.Region} had fewer records than when it became the home");
        }

        yield return All.One(TieredTopics.MayHaveRemoteRecords(topic) ? CheckBucket() : []);
        if (topic.KafkaReplicaIn(Move.To) is { } target && !topic.IsCommitLog)
        {
            yield return All.One(ApacheKafka.SequenceRules.Store(machine, new() { [topic.ClusterName] = target.TopicId }, GiveUp));
        }

        yield return All.One(_isWaiting ? [] : Report());
    }

    public IEnumerable<RegionCall> Drain() => Move.IsFailover ? Gather() : AwaitLink();

    /// <summary>
    /// The link copies offsets. Only a bundle's groups move with it, and without a cut, its commit log does not have theirs. For other
    /// groups, the operator's request waits, and producers do not.
    /// </summary>
    public IEnumerable<RegionCall> CopyGroups()
    {
        if (bundle is null || Move.IsFailover || _first.Topic.HasCut())
        {
            yield break;
        }

        var topics = members.Select(static member => member.Topic);
        var comparison = new OffsetComparison(machine, Move.From, machine.Region, topics) { Includes = bundle.HasId, IsExact = true };
        yield return All.One(comparison.Run(OffsetsTimeout));
        if (comparison.Problems().Values.FirstOrDefault() is { } problem && !IsWaiting)
        {
            yield return All.One(GiveUp($"{machine.Region} would process input again, because {problem}. If the group has just run in "
                + $"{machine.Region}, try again after its session timeout"));
        }
    }

    public IEnumerable<RegionCall> Compare(Action<MoveComparison> result)
    {
        var watched = members.Where(IsUnguarded).ToDictionary(static member => member.Id);
        var source = new ReadReplicas(Move.From, [.. watched.Keys]) { Limit = SourceTimeout, MayFail = true };
        yield return All.Calls(watched.Count == 0 ? [] : [source]);
        var written = (source.Result ?? []).Where(replica => watched[replica.TopicId].IsBeyondFence(replica.Ends))
            .Select(replica => watched[replica.TopicId].Topic.ClusterName).ToList();
        if (written.Count == 0 && members.Find(IsAhead) is { } ahead)
        {
            // The old home has reported the end offsets of an old disk. If the move ended, nothing would show that records are lost.
            yield return source.Failure is { } failure ? new Fail(failure.Message)
                : ahead.Restore($"{Move.From} had fewer records than its mirror in {machine.Region}");
        }

        result(new(written, IsEqual: true));
    }

    public IEnumerable<RegionCall> Switch() => Report();

    public IEnumerable<RegionCall> Promote()
    {
        var promotion = new Promotion(machine, bundle, members);
        yield return All.One(promotion.Run());
        yield return All.One(Report());
        yield return All.One(promotion.ReportAborted());
    }

    public IEnumerable<RegionCall> GiveUp(string reason)
    {
        if (_first.IsCurrent)
        {
            var leading = machine.Image.BundleOf(_first.Topic) is { } whole ? machine.Image.LogOf(whole) : _first.Topic;
            var cancel = new FederationCommand.CancelMove(leading.Tenant.Name, leading.Name) { Reason = reason };
            yield return new Execute(cancel.About(leading));
        }

        yield return Wait(new(DrainPoll));
    }

    private static bool IsUnguarded(MemberState member) => member.Topic.IsHandingOver && member.Topic.IsOnKafka(member.Topic.Home);

    private static All Each(IEnumerable<MemberState> some, Func<MemberState, IEnumerable<RegionCall>> procedure) =>
        new(some.Select(procedure), MembersAtOnce);

    /// <summary>Further records in a mirror on Apache Kafka may be a client's.</summary>
    private bool IsAhead(MemberState member) =>
        !Move.IsFailover && !member.Topic.IsOnKafka(machine.Region) && member.IsBeyondFence(member.Ends);

    private Pause Wait(Pause pause)
    {
        _isWaiting = true;
        return pause;
    }

    private IEnumerable<RegionCall> CloseCommitLog()
    {
        var replicas = new Dictionary<Guid, ReplicaState>();
        yield return All.One(new Promotion(machine, null, members).CheckDisks(replicas));
        if (_first.Topic.HasCut() && replicas.GetValueOrDefault(_first.Id) is { Source: null, Ends: [var end] })
        {
            yield return end < 0 ? _first.Refused("it has no leader") : All.One(CutSteps.RecordOffsets(machine, _first.Topic, end));
        }
    }

    /// <summary>The bucket makes up for the records of an old disk, so the end offsets do not show it. The new home cannot tell.</summary>
    private IEnumerable<RegionCall> CheckBucket()
    {
        var read = new ReadReplicas(null, [_first.Id]);
        yield return read;
        var own = read.Result?.SingleOrDefault();
        if (RepairRules.RepairAfterBucket(machine.Image, _first.Topic, machine.Region, own) is FederationCommand.RestoreHome restore)
        {
            yield return _first.Restore(restore.Cause);
        }
    }

    private IEnumerable<RegionCall> AwaitLink()
    {
        yield return Each(members.Where(member => !attempts.Drained.Contains(member.Id)), AwaitLink);
        if (!members.TrueForAll(member => attempts.Drained.Contains(member.Id)) && !members.Exists(IsAhead))
        {
            yield return Wait(new(DrainPoll));
            yield break;
        }

        // If the switch fails, the next attempt has to look again.
        attempts.Drained.Clear();
        yield return All.One(DeletedRecords.Await(machine, Move.From, members.Select(static member => member.Topic)));
    }

    private IEnumerable<RegionCall> AwaitLink(MemberState member)
    {
        yield return All.One(member.Alter());
        if (member.Task.IsReached(member.Ends))
        {
            var isToKafka = member.Topic.IsOnKafka(machine.Region) && !member.Topic.IsOnKafka(Move.From);
            yield return All.One(isToKafka && member.IsBeyondFence(member.Ends) ? RestoreIfLost(member) : []);

            // If a client has written to the mirror, it has these offsets without the old home's last records.
            var mayDiffer = member.Topic.IsOnKafka(machine.Region) && member.Topic.KafkaBug != ApacheKafka.KafkaBug.DrainNotCompared;
            yield return All.One(mayDiffer ? DivergedMirrors.NoteIfDiverged(member.Topic, machine.Region, member.Ends) : []);
            attempts.Drained.Add(member.Id);
        }
    }

    /// <summary>Otherwise the records that an old disk of the home lacks would become a fork.</summary>
    private IEnumerable<RegionCall> RestoreIfLost(MemberState member)
    {
        var (topic, fenced, causes) = (member.Topic, member.Topic.Move!.FencedEnds, new List<string>());
        var compare = new RegionCall.Compare(topic, new(machine.Region, topic.FencingEpoch, [.. member.Ends]), member.Ends);
        yield return compare;

        // An earlier write of a client can shift the link's records beyond the home's end.
        if (compare.Result.Beyond(member.Ends).All(range => range.From >= fenced.ElementAtOrDefault(range.Partition)))
        {
            yield return All.One(DivergedMirrors.FindLostByHome(topic, machine.Region, fenced, member.Ends, causes.Add, mayFail: false));
            yield return All.Calls(causes.Select(member.Restore));
        }
    }

    /// <summary>The old home is lost. The members' end offsets after this are where the new home starts.</summary>
    private IEnumerable<RegionCall> Gather()
    {
        yield return All.One(ReplicaChecks.CheckEpochs(machine.Region, members.ConvertAll(static member => member.Topic)));
        yield return Each(members, static member => member.Alter(mayBeMissing: true));
        members.ForEach(member => attempts.Gatherings.TryAdd(member.Id, new(machine, member.Topic)));
        yield return new All(members.Select(member => attempts.Gatherings[member.Id].Run(member.Ends)));
        var changed = members.Where(member => bundle is not null || member.IsMissing || attempts.Gatherings[member.Id].HasChangedLog);
        yield return Each(changed, static member => member.Alter());
        if (bundle is not null && _first.Topic.HasCut())
        {
            yield return All.One(new CutSteps(machine, bundle, members).Truncate());
            yield return Each(members, static member => member.Alter());
        }
    }

    private IEnumerable<RegionCall> Report()
    {
        if (bundle is null)
        {
            return _first.Report();
        }

        var ends = members.ConvertAll(static member => new MemberEnds(member.Topic.Name, member.Task.FencingEpoch, member.Ends));
        var step = new FederationCommand.NoteBundleStep(bundle.Tenant.Name, bundle.LogName, machine.Region, _first.Task.Step, ends);
        return _first.Report(step.About(_first.Topic));
    }
}

/// <summary>What the attempts to carry out one task have in common.</summary>
/// <param name="Since">When the first one began.</param>
internal sealed record HomeAttempts(HomeTask Task, Instant Since)
{
    /// <summary>By topic id.</summary>
    public Dictionary<Guid, Gathering> Gatherings { get; } = [];

    /// <summary>The topics that have the old home's last records.</summary>
    public HashSet<Guid> Drained { get; } = [];

    /// <summary>Since when the home has not answered requests to compare the logs.</summary>
    public Instant? UncomparedSince { get; set; }

    /// <summary>The groups have joined again after a truncation. They need not at each attempt to report that.</summary>
    public bool HasRemovedReaders { get; set; }
}
