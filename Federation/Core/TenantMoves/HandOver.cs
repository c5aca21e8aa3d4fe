using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;
using static Federation.Core.TenantMoves.TenantMovePhase;

namespace Federation.Core.TenantMoves;

/// <summary>
/// One attempt to bring a move from Copying to Switching: consumers commit, transactions end, gateways hold all changes, and the target gets the rest. If it fails, nothing
/// has happened that the next attempt cannot do again.
/// </summary>
internal sealed class HandOver(MoveRun run, TopicCopies topics, GroupCopies groups)
{
    /// <summary>How much higher than the source's the first leader epochs are that clients see of the target. The source may have elections until the switch.</summary>
    public const int SpareEpochs = 1_024;

    // The producer ids that gateways give out have one of these bits.
    private const int FirstMarkBit = 60;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    // Fetches that wait at the brokers return within the clients' default for fetch.max.wait.ms.
    private static readonly TimeSpan OpenFetches = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan RecentWrites = TimeSpan.FromSeconds(10);

    private readonly ProducerCopies _producers = new(run);

    /// <summary>Whether clients have noticed this attempt.</summary>
    public bool HasPausedClients { get; private set; }

    private TimeSpan CommitWait => TimeSpan.FromMilliseconds(run.Options.CommitWaitMs);

    private TimeSpan MaxPause => TimeSpan.FromMilliseconds(run.Options.MaxPauseMs);

    private TimeSpan Watch => TimeSpan.FromMilliseconds(run.Options.WatchMs);

    private TimeSpan ReadPause => run.Members is { Count: > 0 } ? CommitWait + Watch + (2 * MaxPause) : default;

    /// <summary>The members of the groups that lose their partitions at the switch.</summary>
    public static Dictionary<string, int> MembersOf(IEnumerable<GroupSample> all) =>
        all.Where(static group => group is { Type: not GroupType.Share, Members.Count: > 0 }).ToDictionary(static group => group.Name, static group => group.Members.Count);

    public IEnumerable<RegionCall> Run()
    {
        var (ids, present) = (ReadTransactions(), ReadGroups(run.From));
        yield return All.Calls([ids, present, All.One(run.ConfirmGateways()), All.One(FindDirectProducers()), All.One(groups.CopySettings())]);
        if (!run.Options.AbortsTransactions && ids.Result.FirstOrDefault(id => id.IsOngoing && run.Machine.WallMs - id.StartedMs > run.Options.MaxPauseMs) is { } slow)
        {
            yield return new Fail(WhyOpen(slow));
        }

        yield return _producers.Prepare(ids.Result);
        (HasPausedClients, run.Members) = (true, CommitWait > TimeSpan.Zero ? MembersOf(present.Result) : []);
        if (run.Members.Count > 0)
        {
            yield return All.One(AwaitCommits());
        }

        yield return run.GoTo(ids.Result.Count > 0 ? Draining : Holding, ReadPause);
        run.Limit(MaxPause + Watch, Copying, Draining, Holding);
        yield return All.One(Hold(result => ids = result));
        yield return All.One(CopyRest(ids.Result));
    }

    private static string WhyOpen(TransactionSample id) => $"the transaction of {id.Id} stays open. A longer --max-pause waits for it, and --abort-transactions aborts it";

    private ReadTransactions ReadTransactions() => new(run.Tenant) { Cluster = run.From };

    private ReadGroups ReadGroups(string cluster) => new(run.Tenant) { Cluster = cluster };

    /// <summary>An idempotent producer shows by its id that it bypasses the gateways, also if it writes only now and then.</summary>
    private IEnumerable<RegionCall> FindDirectProducers()
    {
        var read = new ReadProducers([.. run.Move.Topics.Values.Where(static topic => !topic.IsMirror).Select(static topic => topic.Name)]) { Cluster = run.From };
        yield return read;
        var recentMs = Math.Max(RecentWrites.TotalMilliseconds, Watch.TotalMilliseconds);
        var direct = read.Result.Where(producer => producer.ProducerId >>> FirstMarkBit == 0 && Math.Abs(run.Machine.WallMs - (double)producer.LastMs) < recentMs);
        yield return RefuseDirectWrites([.. direct.Select(static producer => producer.Topic).Distinct()]);
    }

    private All RefuseDirectWrites(List<string> written) => All.Calls(written.Count == 0 || run.Bug == MoveBug.DirectWritesIgnored ? []
        : [new Fail($"a client writes to {MovePlan.NamedOn(run.Machine.Image, run.From, written)} on {run.From} directly. Connect it to the gateways, or stop it")]);

    /// <summary>Members cannot commit on a cluster that does not know them, so they would read these records again.</summary>
    private IEnumerable<RegionCall> AwaitCommits()
    {
        yield return run.GoTo(Committing, ReadPause);
        run.Limit(CommitWait + MaxPause, Copying, Committing);
        yield return All.One(run.ConfirmGateways());
        run.Awaited = $"{run.From} has not described the tenant's groups";
        var (end, logs) = (run.Machine.Now + CommitWait, run.Source());
        yield return run.Wait(CommitWait < OpenFetches ? CommitWait : OpenFetches);
        yield return logs.Read();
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

    /// <summary>Returns when gateways hold all changes, and no transaction is open. An idle producer can begin one until then.</summary>
    private IEnumerable<RegionCall> Hold(Action<ReadTransactions> result)
    {
        var abortsAt = run.Machine.Now + (MaxPause / 2);
        yield return All.One(run.ConfirmGateways());
        while (true)
        {
            var read = ReadTransactions();
            run.Awaited = $"{run.From} has not described the tenant's transactions";
            yield return read;
            var open = read.Result.Where(id => (id.IsOngoing || id.IsEnding) && run.Bug != MoveBug.TransactionsNotAwaited).ToList();
            var phase = open.Exists(static id => id.IsOngoing) ? Draining : Holding;
            if (run.Move.Phase != phase)
            {
                yield return run.GoTo(phase, ReadPause);
                yield return All.One(run.ConfirmGateways());
                continue;
            }

            if (open.Count == 0)
            {
                result(read);
                yield break;
            }

            run.Awaited = WhyOpen(open[0]);
            var aborted = open.Where(id => id.IsOngoing && run.Options.AbortsTransactions && run.Machine.Now >= abortsAt);
            yield return All.Calls([run.Wait(Poll), .. aborted.Select(id => new InitProducer(id.Id, Math.Max(1, id.TimeoutMs)) { Cluster = run.From, MayFail = true })]);
        }
    }

    /// <summary>Copies until a reading of both clusters shows no difference. The first reading of the source and the last one are at least the time to watch apart.</summary>
    private IEnumerable<RegionCall> CopyRest(IReadOnlyList<TransactionSample> ids)
    {
        var (first, watched) = (new Reading(run), run.Machine.Now + Watch);
        yield return first.Read();
        groups.Hold(first.Groups.Result);
        for (var last = first; ;)
        {
            yield return All.One(Copy(last, ids));
            yield return run.Wait(watched - run.Machine.Now);
            var (before, now, again) = (last, new Reading(run), ReadTransactions());
            yield return All.Calls([(last = now).Read(), again]);
            yield return RefuseDirectWrites([.. now.Source.Topics.Values.Where(topic => HasGrown(first.Source.Topics.GetValueOrDefault(topic.Name), topic)).Select(static topic => topic.Name)]);
            var sums = first.Groups.Result.ToDictionary(static group => group.Name, GroupCopies.SumOf);
            if (now.Groups.Result.FirstOrDefault(group => GroupCopies.CommitsHere(group, run.Machine.Image) && GroupCopies.SumOf(group) > sums.GetValueOrDefault(group.Name)) is { } reader)
            {
                yield return new Fail($"a member of group {MovePlan.NamedOn(run.Machine.Image, run.From, [reader.Name])} commits offsets on {run.From} directly. "
                    + "Connect it to the gateways, or stop it");
            }

            if (again.Result.Except(ids).FirstOrDefault() is { } changed && run.Bug != MoveBug.TransactionsNotAwaited)
            {
                yield return new Fail($"the producer of {changed.Id} uses {run.From} directly. Connect it to the gateways, or stop it");
            }

            if (IsSameLayout(before.Source, now.Source) && WhyUnequal(now.Source, now.Target) is null && groups.Differences(now.Groups.Result, now.Copies.Result).Count == 0)
            {
                yield return run.GoTo(Switching, ReadPause, NotesOf(now, ids));
                yield break;
            }
        }
    }

    private IEnumerable<RegionCall> Copy(Reading reading, IReadOnlyList<TransactionSample> ids)
    {
        var (source, target) = (reading.Source, reading.Target);
        run.Awaited = $"{run.To} does not have all topics";
        yield return All.One(topics.Match(source, target));
        while (run.Bug != MoveBug.CopyNotAwaited)
        {
            if (topics.WhyBehind(source, GoalOf) is not { } why)
            {
                yield return (target = run.Target()).Read(withSettings: true);
                if (WhyUnequal(source, target) is not { } unequal || IsAhead(source, target))
                {
                    break;
                }

                why = unequal;
            }

            run.Awaited = why;
            yield return run.Wait(Poll);
            yield return All.One(topics.Follow());
        }

        var own = reading.Groups.Result;
        run.Awaited = $"{run.To} does not have all groups and settings";
        yield return All.One(groups.AwaitMirror(own, latest => own = latest));

        // The mirror would replace the offsets and settings again.
        yield return topics.Stop();
        var copies = ReadGroups(run.To);
        yield return copies;
        yield return All.Calls(
        [
            groups.CopyOffsets(own, copies.Result), All.One(groups.CopySettings()), topics.Settle(target), _producers.Prepare(ids),
            All.One(AwaitMirrors(source, ids)),
        ]);
    }

    /// <summary>Apache Kafka gets no markers. A mirror in another region that has the beginning of a transaction would wait for its end for ever.</summary>
    private IEnumerable<RegionCall> AwaitMirrors(ClusterTopics source, IReadOnlyList<TransactionSample> ids)
    {
        var homes = run.Machine.Image.TopicsOf(run.Tenant).Where(topic => run.IsToKafka && ids.Count > 0 && topic.Home == run.Machine.Region && source.Topics.ContainsKey(topic.ClusterName));
        foreach (var mirrored in homes.SelectMany(static topic => topic.Mirrors.Where(region => !topic.IsOnKafka(region)).Select(region => (Region: region, Topic: topic)))
            .GroupBy(static mirror => mirror.Region, static mirror => mirror.Topic).ToList())
        {
            var byId = mirrored.ToDictionary(static topic => topic.HomeId!.Value, topic => source.Topics[topic.ClusterName]);
            while (true)
            {
                var read = new ReadReplicas(mirrored.Key, [.. byId.Keys]);
                yield return read;
                if (read.Result?.FirstOrDefault(replica => byId[replica.TopicId].Logs.Where((log, i) => replica.Ends.ElementAtOrDefault(i) < log.End).Any()) is not { } behind)
                {
                    break;
                }

                run.Awaited = $"the mirror of {byId[behind.TopicId].Name} in {mirrored.Key} does not have the last records";
                yield return run.Wait(Poll);
            }
        }
    }

    /// <summary>A mirror's open transactions end at its home. Apache Kafka gets their records from there.</summary>
    private long GoalOf(MovedTopic topic, SampledLog log) => topic.IsMirror && run.IsToKafka ? log.Stable : log.End;

    private bool HasGrown(SampledTopic? before, SampledTopic now) =>
        now.EndSum > (before?.Id == now.Id ? before.EndSum : 0) && run.Machine.Image.Topics.GetValueOrDefault(now.Name)?.Mirrors.Contains(run.Machine.Region) != true;

    /// <summary>The source has changed since the reading. The next one shows why.</summary>
    private static bool IsAhead(ClusterTopics source, ClusterTopics target) => source.Topics.Values.All(topic => target.Topics.GetValueOrDefault(topic.Name) is { IsComplete: true })
        && source.Topics.Values.Any(topic => target.Topics[topic.Name] is var copy && (copy.EndSum > topic.EndSum || copy.Logs.Length > topic.Logs.Length));

    private static bool IsSameLayout(ClusterTopics one, ClusterTopics other) => one.Topics.Count == other.Topics.Count && one.Topics.Values.Zip(other.Topics.Values)
        .All(static pair => (pair.First.Id, pair.First.Logs.Length) == (pair.Second.Id, pair.Second.Logs.Length) && pair.First.Settings.SequenceEqual(pair.Second.Settings));

    private string? WhyUnequal(ClusterTopics source, ClusterTopics target) => source.Topics.Values.Select(topic =>
        run.Move.Topics.GetValueOrDefault(topic.Name) is not { } entry || target.Topics.GetValueOrDefault(topic.Name) is not { } copy || !topics.IsKnown(copy)
            || copy.Logs.Length != topic.Logs.Length ? $"{run.To} does not have {topic.Name} with all its partitions"
        : run.Bug == MoveBug.CopyNotAwaited ? null
        : !entry.IsMirror && run.Bug != MoveBug.TransactionsNotAwaited && Array.FindIndex(topic.Logs, static log => log.Stable != log.End) is >= 0 and var open
            ? $"{topic.Name}-{open} has an open transaction, or records that are not replicated, from offset {topic.Logs[open].Stable} on"
        : topic.Logs.Where((log, i) => entry.IsMirror ? copy.Logs[i].End < GoalOf(entry, log) : copy.Logs[i].End != log.End).Any() ? $"{topic.Name} has other end offsets on {run.To}"
        : null).Concat(target.Topics.Values.Where(copy => !run.IsToKafka && !topics.IsKnown(copy)).Select(copy => $"{run.To} still has the deleted topic {copy.Name}"))
        .FirstOrDefault(static why => why is not null);

    private MoveNotes NotesOf(Reading reading, IReadOnlyList<TransactionSample> ids)
    {
        var (source, members) = (reading.Source.Topics.Values, MembersOf(reading.Groups.Result));
        var lower = source.SelectMany(topic => topic.Logs.Zip(reading.Target.Topics[topic.Name].Logs, static (log, copy) => log.LeaderEpoch - (long)copy.LeaderEpoch));
        var sums = reading.Groups.Result.Where(static group => group.Name.Length <= TenantMoveLimits.MaxGroupChars).OrderByDescending(static group => group.Members.Count)
            .Take(TenantMoveLimits.MaxGroups).Select(static group => new MovedGroup(group.Name, GroupCopies.SumOf(group)));
        run.Members = CommitWait > TimeSpan.Zero ? members : [];
        var shift = run.Bug == MoveBug.EpochsNotShifted ? 0 : (int)Math.Min(int.MaxValue, lower.Append(0).Max() + SpareEpochs);
        return new([.. source.Select(topic => run.Move.Topics[topic.Name] with { EndSum = topic.EndSum })], [], [.. sums], _producers.NotesOf(ids), shift);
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
