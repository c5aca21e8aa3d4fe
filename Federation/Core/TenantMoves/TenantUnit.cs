using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;
using static Federation.Core.TenantMoves.TenantMovePhase;

namespace Federation.Core.TenantMoves;

/// <summary>
/// A tenant that moves to another cluster of its region, with all its topics, bundles and forks. Gateways fence it, and hold its requests
/// meanwhile. If an attempt fails before the switch, nothing has happened that the next one cannot do again.
/// </summary>
internal sealed class TenantUnit(MoveRun run, MoveWork work) : IMoveUnit
{
    /// <summary>
    /// How much higher than the source's the first leader epochs are that clients see of the target. The source may have elections until
    /// the switch, and a home on Apache Kafka adds its own to the start of its range.
    /// </summary>
    public const int SpareEpochs = 32_768;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    private readonly ProducerCopies _producers = new(run);
    private TenantTransactions? _transactions;
    private bool _isBehind;

    // From the fence on.
    private Reading _first = null!;
    private Reading _last = null!;
    private ClusterTopics _target = null!;
    private SharedLogs _shared = null!;

    public (MoveStep First, MoveStep Last) Steps =>
        run.Move.Phase == Switching ? (MoveStep.Promote, MoveStep.Promote) : (MoveStep.Mirror, MoveStep.Switch);

    public bool IsWaiting => _isBehind || run.Present?.Step != run.Step;

    public string Source => run.From;

    public IReadOnlyList<string> Unguarded => run.Bug == MoveBug.DirectWritesIgnored ? []
        : [.. run.Move.Topics.Values.Where(static topic => !topic.IsMirror).Select(static topic => topic.Name)];

    public TimeSpan Watch => TimeSpan.FromMilliseconds(run.Options.WatchMs);

    public Instant FencedAt { get; private set; }

    public ITransactionGate? Transactions => _transactions;

    /// <summary>Whether this attempt has tried to switch.</summary>
    public bool HasCaughtUp { get; private set; }

    /// <summary>Whether clients have noticed this attempt.</summary>
    public bool HasPausedClients { get; private set; }

    private TimeSpan CommitWait => TimeSpan.FromMilliseconds(run.Options.CommitWaitMs);

    private TimeSpan MaxPause => TimeSpan.FromMilliseconds(run.Options.MaxPauseMs);

    private IReadOnlyList<TransactionSample> Ids => _transactions!.Ids;

    /// <summary>The owner of a shared topic continues to write, so any consumer could get ahead of the target's copy.</summary>
    private bool PausesReads => run.Members is { Count: > 0 } || run.Attached.Count > 0;

    private TimeSpan ReadPause => PausesReads ? CommitWait + Watch + (2 * MaxPause) : default;

    /// <summary>The members of the groups that lose their partitions at the switch.</summary>
    public static Dictionary<string, int> MembersOf(IEnumerable<GroupSample> all) =>
        all.Where(static group => group is { Type: not GroupType.Share, Members.Count: > 0 }).ToDictionary(static group => group.Name, static group => group.Members.Count);

    public IEnumerable<RegionCall> Mirror() => work.Copy(isReady => (HasCaughtUp, _isBehind) = (isReady, !isReady));

    public IEnumerable<RegionCall> PauseClients()
    {
        yield return LeftBehind.Refuse(run);
        var (ids, present) = (ReadTransactions(), ReadGroups(run.From));
        yield return All.Calls([ids, present, All.One(run.ConfirmGateways()), All.One(work.Groups.CopySettings())]);
        var slow = ids.Result.FirstOrDefault(id => id.IsOngoing && run.Machine.WallMs - id.StartedMs > run.Options.MaxPauseMs);
        if (slow is not null && !run.Options.AbortsTransactions)
        {
            yield return new Fail(MoveProcedure.WhyOpen(slow.Id));
        }

        yield return _producers.Prepare(ids.Result);
        (HasPausedClients, run.Members) = (true, CommitWait > TimeSpan.Zero ? MembersOf(present.Result) : []);
        if (PausesReads)
        {
            yield return All.One(AwaitCommits());
        }

        yield return run.GoTo(ids.Result.Count > 0 ? Draining : Holding, ReadPause);
        run.Limit(MaxPause + Watch, Copying, Draining, Holding);
        _transactions = new(run, ReadPause);
        yield return All.One(run.ConfirmGateways());
    }

    /// <summary>Gateways hold all writes since the last transaction has ended.</summary>
    public IEnumerable<RegionCall> Fence()
    {
        FencedAt = run.Machine.Now;
        yield return (_first = _last = new(run)).Read();
        work.Groups.Hold(_first.Groups.Result);
    }

    public IEnumerable<RegionCall> Drain()
    {
        (var source, _target) = (_last.Source, _last.Target);
        yield return (_shared = new(run)).ReadSource();
        yield return All.One(_shared.AwaitTarget(MaxPause));
        yield return All.Calls(_shared.WhyBehind() is { } lacked ? [new Fail(lacked)] : []);
        run.Awaited = $"{run.To} does not have all topics";
        yield return All.One(work.Topics.Match(source, _target));
        var deletionsEnd = run.Machine.Now + (MaxPause / 2 < DeletedRecords.Timeout ? MaxPause / 2 : DeletedRecords.Timeout);
        while (run.Bug != MoveBug.CopyNotAwaited)
        {
            if (work.Topics.WhyBehind(source, GoalOf) is not { } why)
            {
                yield return (_target = run.Target()).Read(withSettings: true);

                // Apache Kafka may refuse the deletion for good.
                var awaitsDeletions = !run.IsToKafka || run.Machine.Now < deletionsEnd;
                var unequal = WhyUnequal(source, _target) ?? (awaitsDeletions ? WhyStartsDiffer(source, _target) : null);
                if (unequal is null || IsAhead(source, _target))
                {
                    break;
                }

                why = unequal;
            }

            run.Awaited = why;
            yield return run.Wait(Poll);
            yield return All.One(work.Topics.Follow());
        }
    }

    public IEnumerable<RegionCall> CopyGroups()
    {
        var (own, groups, topics) = (_last.Groups.Result, work.Groups, work.Topics);
        run.Awaited = $"{run.To} does not have all groups and settings";
        groups.LimitTo(_target);
        yield return All.One(groups.AwaitMirror(own, latest => own = latest));

        // The mirror would replace the offsets and settings again.
        yield return topics.Stop();
        var copies = ReadGroups(run.To);
        yield return copies;
        yield return All.Calls(
        [
            groups.CopyOffsets(own, copies.Result), All.One(groups.CopySettings()), topics.Settle(_target), _producers.Prepare(Ids),
            All.One(new OtherReplicas(run, hasTransactions: Ids.Count > 0).Await(_last.Source)),
        ]);
    }

    public IEnumerable<RegionCall> Compare(Action<MoveComparison> result)
    {
        var (before, now, again) = (_last, new Reading(run), ReadTransactions());
        yield return All.Calls([(_last = now).Read(), again]);
        var written = now.Source.Topics.Values.Where(IsWritten).Select(static topic => topic.Name).ToList();
        if (written.Count == 0 && WhoBypasses(now.Groups.Result, again.Result) is { } client)
        {
            yield return new Fail($"{client} {run.From} directly. Connect it to the gateways, or stop it");
        }

        var hasGroups = work.Groups.Differences(now.Groups.Result, now.Copies.Result).Count == 0 && _shared.WhyBehind() is null;
        result(new(written, hasGroups && IsSameLayout(before.Source, now.Source) && WhyUnequal(now.Source, now.Target) is null));
    }

    public IEnumerable<RegionCall> Switch()
    {
        if (run.IsToKafka)
        {
            var written = _last.Source.Topics.Keys.Where(name => !run.Move.Topics[name].IsMirror);
            var ids = written.ToDictionary(static name => name, name => _last.Target.Topics[name].Id);

            // A hosted cluster may not describe its producers, and a tenant must be able to leave it.
            var mayFail = run.Move.SourceKind == ClusterKind.ApacheKafka;
            yield return All.One(ApacheKafka.SequenceRules.Store(run.Machine, ids, GiveUp, run.From, mayFail));
        }

        yield return run.GoTo(Switching, ReadPause, NotesOf(_last, Ids));
    }

    public IEnumerable<RegionCall> Promote() => new TenantPromotion(run, work.Topics).Run();

    /// <summary>The copies took long to make, so the move stays, and tries again.</summary>
    public IEnumerable<RegionCall> GiveUp(string reason) => [new Fail(reason)];

    private string? WhoBypasses(IReadOnlyList<GroupSample> groups, IReadOnlyList<TransactionSample> ids)
    {
        var (sums, image) = (_first.Groups.Result.ToDictionary(static group => group.Name, GroupCopies.SumOf), run.Machine.Image);
        var advanced = groups.Where(group => GroupCopies.SumOf(group) > sums.GetValueOrDefault(group.Name));
        if (advanced.FirstOrDefault(group => GroupCopies.CommitsHere(group, image)) is { } reader)
        {
            return $"a member of group {MovePlan.NamedOn(image, run.From, [reader.Name])} commits offsets on";
        }

        return ids.Except(Ids).FirstOrDefault() is { } changed && run.Bug != MoveBug.TransactionsNotAwaited
            ? $"the producer of {changed.Id} uses" : null;
    }

    private ReadTransactions ReadTransactions() => new(run.Tenant) { Cluster = run.From };

    private ReadGroups ReadGroups(string cluster) => new(run.Tenant) { Cluster = cluster };

    /// <summary>Members cannot commit on a cluster that does not know them, so they would read these records again.</summary>
    private IEnumerable<RegionCall> AwaitCommits()
    {
        yield return run.GoTo(Committing, ReadPause);
        run.Limit(CommitWait + MaxPause, Copying, Committing);
        yield return All.One(run.ConfirmGateways());
        run.Awaited = $"{run.From} has not described the tenant's groups";
        var (end, logs) = (run.Machine.Now + CommitWait, run.Source());
        var shared = new SharedLogs(run);
        yield return All.Calls([logs.Read(), shared.ReadSource()]);
        shared.Source.Values.ToList().ForEach(topic => logs.Topics.Add(topic.Name, topic));
        bool HasCommitted(GroupSample group, TopicPartition partition) => logs.Topics.GetValueOrDefault(partition.Topic)?.Logs.ElementAtOrDefault(partition.Partition) is not { } log
            || (log.End >= 0 && Math.Max(log.Start, group.Offsets.GetValueOrDefault(partition).Offset) >= log.End);

        while (run.Machine.Now < end)
        {
            var read = ReadGroups(run.From);
            yield return read;
            if (read.Result.All(group => group.Type == GroupType.Share || group.Members.All(member => member.Assigned?.All(partition => HasCommitted(group, partition)) == true)))
            {
                yield break;
            }

            yield return run.Wait(10 * Poll);
        }
    }

    /// <summary>A mirror's open transactions end at its home. Apache Kafka gets their records from there.</summary>
    private long GoalOf(MovedTopic topic, SampledLog log) => topic.IsMirror && run.IsToKafka ? log.Stable : log.End;

    /// <summary>Links write to mirrors, and control nodes to commit logs.</summary>
    private bool IsWritten(SampledTopic now)
    {
        var (before, known) = (_first.Source.Topics.GetValueOrDefault(now.Name), run.Machine.Image.Topics.GetValueOrDefault(now.Name));
        var isOfClients = known is null || !(known.IsCommitLog || known.Mirrors.Contains(run.Machine.Region));
        return isOfClients && now.EndSum > (before?.Id == now.Id ? before.EndSum : 0) && run.Bug != MoveBug.DirectWritesIgnored;
    }

    /// <summary>The source has changed since the reading. The next one shows why.</summary>
    private static bool IsAhead(ClusterTopics source, ClusterTopics target) => source.Topics.Values.All(topic => target.Topics.GetValueOrDefault(topic.Name) is { IsComplete: true })
        && source.Topics.Values.Any(topic => target.Topics[topic.Name] is var copy && (copy.EndSum > topic.EndSum || copy.Logs.Length > topic.Logs.Length));

    private static bool IsSameLayout(ClusterTopics one, ClusterTopics other) => one.Topics.Count == other.Topics.Count && one.Topics.Values.Zip(other.Topics.Values)
        .All(static pair => (pair.First.Id, pair.First.Logs.Length) == (pair.Second.Id, pair.Second.Logs.Length) && pair.First.Settings.SequenceEqual(pair.Second.Settings));

    /// <summary>See <see cref="DeletedRecords"/>. A mirror gets its log start from its home after the move.</summary>
    private string? WhyStartsDiffer(ClusterTopics source, ClusterTopics target) => source.Topics.Values
        .Where(topic => !run.Move.Topics[topic.Name].IsMirror && !topic.IsCompacted)
        .Where(topic => topic.Logs.Zip(target.Topics[topic.Name].Logs).Any(static both => both.First.Start > both.Second.Start))
        .Select(topic => $"{run.To} still has deleted records of {topic.Name}").FirstOrDefault();

    private string? WhyUnequal(ClusterTopics source, ClusterTopics target)
    {
        var deleted = target.Topics.Values.Where(copy => !run.IsToKafka && !work.Topics.IsKnown(copy));
        return source.Topics.Values.Select(topic => WhyUnequal(topic, target.Topics.GetValueOrDefault(topic.Name)))
            .Concat(deleted.Select(copy => $"{run.To} still has the deleted topic {copy.Name}")).OfType<string>().FirstOrDefault();
    }

    private string? WhyUnequal(SampledTopic topic, SampledTopic? copy)
    {
        if (copy is null || !work.Topics.IsKnown(copy) || copy.Logs.Length != topic.Logs.Length)
        {
            return $"{run.To} does not have {topic.Name} with all its partitions";
        }

        var (entry, open) = (run.Move.Topics[topic.Name], Array.FindIndex(topic.Logs, static log => log.Stable != log.End));
        if (!entry.IsMirror && open >= 0 && run.Bug is not (MoveBug.TransactionsNotAwaited or MoveBug.CopyNotAwaited))
        {
            return $"{topic.Name}-{open} has an open transaction, or records that are not replicated, from offset "
                + $"{topic.Logs[open].Stable} on";
        }

        var differing = topic.Logs.Where((log, i) => entry.IsMirror ? copy.Logs[i].End < GoalOf(entry, log) : copy.Logs[i].End != log.End);
        return differing.Any() && run.Bug != MoveBug.CopyNotAwaited ? $"{topic.Name} has other end offsets on {run.To}" : null;
    }

    private MoveNotes NotesOf(Reading reading, IReadOnlyList<TransactionSample> ids)
    {
        var (source, members) = (reading.Source.Topics.Values, MembersOf(reading.Groups.Result));
        var lower = source.SelectMany(topic => topic.Logs.Zip(reading.Target.Topics[topic.Name].Logs, static (log, copy) => log.LeaderEpoch - (long)copy.LeaderEpoch));
        lower = lower.Concat(_shared.EpochDifferences);
        var sums = reading.Groups.Result.Where(static group => group.Name.Length <= TenantMoveLimits.MaxGroupChars).OrderByDescending(static group => group.Members.Count)
            .Take(TenantMoveLimits.MaxGroups).Select(static group => new MovedGroup(group.Name, GroupCopies.SumOf(group)));
        run.Members = CommitWait > TimeSpan.Zero ? members : [];
        var shift = run.Bug == MoveBug.EpochsNotShifted ? 0 : (int)Math.Min(int.MaxValue, lower.Append(0).Max() + SpareEpochs);
        var known = run.Machine.Image.MovesOf(run.Machine.Region, run.Tenant.Name);
        var entries = source.Select(topic =>
            run.Move.Topics[topic.Name] with { EndSum = topic.EndSum, IsTiered = CarriedSettings.IsTiered(known, topic) });
        return new([.. entries], [], [.. sums], _producers.NotesOf(ids), shift);
    }

    /// <summary>The topics and groups of both clusters at about the same time.</summary>
    private sealed class Reading(MoveRun run)
    {
        public ClusterTopics Source { get; } = run.Source();

        public ClusterTopics Target { get; } = run.Target();

        public ReadGroups Groups { get; } = new(run.Tenant) { Cluster = run.From };

        public ReadGroups Copies { get; } = new(run.Tenant) { Cluster = run.To };

        public All Read() => All.One(ReadAll());

        private IEnumerable<RegionCall> ReadAll()
        {
            run.Awaited = $"{run.From} or {run.To} has not described the tenant's topics and groups";
            yield return All.Calls([Source.Read(withSettings: true), Target.Read(withSettings: true), Groups, Copies]);
            Source.RequireLeaders();
        }
    }
}
