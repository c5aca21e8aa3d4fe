using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.Verification;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that compare the region's cluster with the ledger and with the topics' other replicas, because any of them can come back with an empty or an old disk. They only
/// tell the ledger what they find (see <see cref="RepairRules"/>); the repair is a task of <see cref="HomeTasks"/>.
/// </summary>
public sealed class ReplicaChecks
{
    private const int TopicsAtOnce = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>The first and the longest pause between two checks while producers wait for them.</summary>
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    /// <summary>How long producers wait after a start for a mirror that does not answer. If it has more records than the home, they become a fork later.</summary>
    private static readonly TimeSpan MirrorLimit = TimeSpan.FromSeconds(10);

    /// <summary>How long producers wait if the region's own cluster does not answer.</summary>
    private static readonly TimeSpan ClusterLimit = TimeSpan.FromMinutes(1);

    /// <summary>How long producers wait after a start for the control quorum, without which regions still serve clients.</summary>
    private static readonly TimeSpan LedgerLimit = TimeSpan.FromSeconds(3);

    /// <summary>The pause if the cluster cannot be checked.</summary>
    private static readonly TimeSpan UnknownPause = TimeSpan.FromMinutes(10);

    private readonly RegionMachine _machine;
    private readonly HomeTasks? _tasks;

    // Null if the cluster gets no stamps, and after a broker that starts has checked them.
    private volatile StampCheck? _stamps;

    // What was found and is not in the ledger yet. It stays true if the mirror that has shown it stops answering.
    private readonly Dictionary<Guid, (long FencingEpoch, bool IsHandingOver, FederationCommand Command)> _due = [];
    private volatile ImmutableHashSet<Guid> _held = [];
    private volatile ImmutableHashSet<Guid> _uncompared = [];
    private Instant? _firstAnswer;

    /// <summary>Checks the region's topics regularly.</summary>
    public ReplicaChecks(RegionMachine machine, HomeTasks tasks, bool hasStamps = false)
    {
        (_machine, _tasks, Late, _stamps) = (machine, tasks, new(machine), hasStamps ? new(machine) : null);
        _stamps?.Start();
        var diverged = new DivergedMirrors(machine);
        machine.Repeat(() => Watch(diverged), Interval);
    }

    /// <summary>Checks the region's topics once, for a broker that starts. It must not accept writes to a topic until <see cref="IsHeld"/> is false.</summary>
    /// <param name="image">The ledger before the broker starts.</param>
    public ReplicaChecks(RegionMachine machine, FederationImage image, bool hasStamps = false)
    {
        (_machine, Late, _stamps) = (machine, new(machine), hasStamps ? new(machine) : null);
        var here = TopicsOf(image).FindAll(topic =>
            topic.Bug != PlantedBug.WritesNotHeld && (topic.IsIn(machine.Region) || topic.FormerMirrorIn(machine.Region) is not null));
        var mirrored = here.FindAll(static topic => topic is not { Mirrors.IsEmpty: true, FormerMirrors.IsEmpty: true });

        // Without a mirror, only the stamp can show an old disk. Consumers would skip what is written before that.
        _held = [.. (hasStamps ? here : mirrored).Select(static topic => topic.HomeId!.Value)];
        _uncompared = [.. mirrored.Where(static topic => RpoRules.Applies(topic.Configs)).Select(static topic => topic.HomeId!.Value)];
        machine.Start(Release());
    }

    /// <summary>The mirrors for which a broker that starts has stopped waiting.</summary>
    internal LateMirrors Late { get; }

    /// <summary>For a broker that starts: whether the ledger may not know yet that the cluster was rolled back. Thread-safe.</summary>
    internal bool AwaitsStamp => _tasks is null && _stamps is not null;

    /// <summary>Whether the topic with this id may still lack records that it has had. Thread-safe.</summary>
    public bool IsHeld(Guid topicId) => _held is { IsEmpty: false } held && held.Contains(topicId);

    /// <summary>Whether the topic with this id has rpo.max, and no mirror has confirmed yet that the home lacks no records. There is no time limit. Thread-safe.</summary>
    public bool IsUncompared(Guid topicId) => _uncompared is { IsEmpty: false } uncompared && uncompared.Contains(topicId);

    /// <summary>Also those of other regions: a ledger from a backup may not know that this region has them.</summary>
    private static List<FederatedTopic> TopicsOf(FederationImage image) => [.. image.Topics.Values.Where(static topic => topic.HomeId is not null)];

    private IEnumerable<RegionCall> Watch(DivergedMirrors diverged)
    {
        var image = _machine.Image;
        if (TopicsOf(image) is not { Count: > 0 } topics)
        {
            yield return new Pause(null, image);
            yield break;
        }

        // If the cluster does not answer, other parts of the region report that.
        var round = new Round(topics);
        yield return All.One(Check(round));
        if (round.Own is { Failure: null, Result: not null })
        {
            _stamps?.NoteEnds(round.Replicas.Values.Where(static replica => replica.Source is null));
            yield return All.One(diverged.Find(round.Topics, round.Replicas));
            yield return All.One(CheckForks()) with { MayFail = true };
            yield return new All(round.Topics.Where(topic => LacksPartitions(round, topic)).Select(Grow), AtOnce: 1) { MayFail = true };
        }

        // Apache Kafka can be checked as soon as the ledger has the ids of its replicas.
        yield return new Pause(Interval) { Until = _stamps is { } stamps ? now => stamps.IsNews(now, image) : null };
        if (round.Own is { Failure: null, Result: null })
        {
            yield return new Pause(UnknownPause, image);
        }
    }

    private IEnumerable<RegionCall> Release()
    {
        // This process's copy of the ledger may be from an old disk too. A command that changes nothing waits for the later entries.
        if (AwaitsStamp || TopicsOf(_machine.Image).Exists(topic => topic.Home == _machine.Region && IsHeld(topic.HomeId!.Value)))
        {
            yield return new Execute(RepairRules.NoRepair) { MayFail = true, Limit = LedgerLimit };
        }

        var began = _machine.Now;
        bool IsDone() => _held.IsEmpty && _uncompared.IsEmpty && !AwaitsStamp;
        for (var pause = FirstPause; !IsDone(); pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            var round = new Round(TopicsOf(_machine.Image).FindAll(topic => IsHeld(topic.HomeId!.Value) || IsUncompared(topic.HomeId!.Value)));
            yield return All.One(Check(round)) with { MayFail = true };
            var isUnknown = round.Own is { Failure: null, Result: null } || (_firstAnswer is null && _machine.Now - began >= ClusterLimit);
            var ids = isUnknown ? [] : round.Topics.ConvertAll(static topic => topic.HomeId!.Value);
            _stamps = isUnknown ? null : _stamps;
            HoldBundles(round);

            // A mirror that has not answered may have records in leader epochs that this disk does not know. Its consumers notice a truncation only if the home continues above them.
            var unsure = ids.FindAll(id => IsHeld(id) && round.Sound.Contains(id) && round.PartlyCompared.ContainsKey(id));
            if (unsure.Count > 0)
            {
                var skip = new SkipLeaderEpochs(unsure) { MayFail = true };
                yield return skip;
                round.Sound.ExceptWith(skip.Failure is null ? [] : unsure);
            }

            var late = unsure.Where(round.Sound.Contains).SelectMany(id => round.PartlyCompared[id]);
            foreach (var topics in late.GroupBy(static replica => replica.Mirror, static replica => replica.Topic))
            {
                Late.Add(topics.Key, [.. topics], id => round.Replicas.GetValueOrDefault(id)?.Ends ?? []);
            }

            _uncompared = [.. ids.Where(id => IsUncompared(id) && (!round.Sound.Contains(id) || round.Uncompared.Contains(id)))];
            _held = [.. ids.Where(id => IsHeld(id) && !round.Sound.Contains(id))];
            yield return new Pause(IsDone() ? TimeSpan.Zero : pause);
        }
    }

    /// <summary>While one member may be from an old disk, so may the coordinators. They could abort a transaction in another member that the commit log has.</summary>
    private void HoldBundles(Round round)
    {
        foreach (var members in round.Topics.GroupBy(topic => _machine.Image.BundleOf(topic), static topic => topic.HomeId!.Value))
        {
            if (members.Key is not null && members.Any(id => !round.Sound.Contains(id) && (round.Replicas.ContainsKey(id) || _due.ContainsKey(id))))
            {
                round.Sound.ExceptWith(members);
            }
        }
    }

    private IEnumerable<RegionCall> Check(Round round)
    {
        // Ask the mirrors first. Otherwise they could have records that were written after this cluster has answered.
        var region = _machine.Region;
        var asked = round.Topics.Where(topic => topic.Home == region).SelectMany(static topic => topic.Replicas().Select(mirror => (Mirror: mirror, Topic: topic)))
            .GroupBy(replica => (replica.Mirror, _machine.Image.PlacementOf(replica.Mirror, replica.Topic.Tenant.Name)), static replica => replica.Topic.HomeId!.Value)
            .Select(static ids => new ReadReplicas(ids.Key.Mirror, [.. ids]) { MayFail = true }).ToList();
        yield return All.Calls(asked);
        yield return round.Own = new ReadReplicas(null, [.. round.Topics.Select(static topic => topic.HomeId!.Value)]) { MayFail = true };
        if (round.Own is not { Failure: null, Result: { } replicas })
        {
            yield break;
        }

        // A question about no topic does not reach the cluster.
        _firstAnswer ??= round.Topics.Count > 0 ? _machine.Now : null;
        var isWaiting = _machine.Now - (_firstAnswer ?? _machine.Now) < MirrorLimit;

        // The stamp comes first, so that all topics of a cluster that was rolled back get one restore.
        if (_stamps?.Verify() is { } stamps)
        {
            yield return stamps;
            _stamps = _tasks is null && (stamps.Failure is null || !isWaiting) ? null : _stamps;
        }

        var unanswered = asked.Where(static ask => ask.Failure is not null).SelectMany(static ask => ask.Topics.Select(id => (Id: id, Region: ask.Region!.Value)))
            .ToLookup(static replica => replica.Id, static replica => replica.Region);
        var mirrors = asked.Where(static ask => ask.Failure is null).SelectMany(static ask => (ask.Result ?? []).Select(replica => (Region: ask.Region!.Value, Replica: replica)))
            .ToLookup(static mirror => mirror.Replica.TopicId);
        round.Replicas = replicas.ToDictionary(static replica => replica.TopicId);
        var repairs = new List<RegionCall>();
        var held = round.Topics.Where(topic => topic.Home == region && !topic.KafkaReplicas.IsEmpty && IsHeld(topic.HomeId!.Value));
        yield return new All(held.Select(topic => CompareWithKafka(topic, round, mirrors[topic.HomeId!.Value])), TopicsAtOnce);

        // If a topic has changed meanwhile, the answers may be from before the change or after it.
        foreach (var topic in round.Topics.Where(IsCurrent))
        {
            var id = topic.HomeId!.Value;
            var own = round.Replicas.GetValueOrDefault(id);
            var ofBucket = RepairRules.RepairAfterBucket(_machine.Image, topic, region, own);
            var ofSettings = RepairRules.RepairOfSettings(_machine.Image, topic, region, own);
            var ofLog = RepairRules.RepairOf(topic, region, own, [.. mirrors[id]], _machine.Compared.Has(topic));
            if ((ofLog ?? ofBucket ?? ofSettings ?? RepairRules.RepairOfRollback(topic, region, own)) is { } repair)
            {
                _due[id] = (topic.FencingEpoch, topic.IsHandingOver, repair);
            }

            if (_due.TryGetValue(id, out var due) && (due.FencingEpoch, due.IsHandingOver) == (topic.FencingEpoch, topic.IsHandingOver))
            {
                repairs.Add(new Execute(due.Command));
                continue;
            }

            _due.Remove(id);
            if (topic.Home != region)
            {
                if (own is not null && (own.Source is null || own.FencingEpoch < topic.FencingEpoch))
                {
                    _tasks?.Repeat(topic);
                }

                // An old disk has brought a removed mirror back. It is compared and deleted again.
                if (own is not null && topic.FormerMirrorIn(region) is { State: FormerMirrorState.Deleted } former && topic.Bug != PlantedBug.ReturnedMirrorIgnored)
                {
                    repairs.Add(new Execute(former.Report(topic, FormerMirrorState.Kept)));
                }

                round.Note(id, isSound: own is not { Source: null });
                continue;
            }

            // Regions that have not returned since a failover are not waited for.
            var silent = unanswered[id].ToList();
            var isAnswered = own is { IsComplete: true } && mirrors[id].All(static mirror => mirror.Replica.IsComplete)
                && !silent.Exists(mirror => topic.Replicas().Contains(mirror) && topic.CutOf(mirror) is null);

            // If the cluster has already ended a failover, this process's ledger does not say yet which records it must have.
            var isKnown = (own?.FencingEpoch == topic.FencingEpoch || topic.Move is { IsCancelled: true }) && !(topic.IsStartUnknown && own is { Source: null });
            round.Note(id, isSound: (isAnswered || !isWaiting) && isKnown && !AwaitsStamp);
            if (isAnswered && isKnown && silent is [])
            {
                _machine.Compared.Note(topic);
            }

            round.NoteCompared(topic, topic.Replicas().RemoveAll(mirror =>
                silent.Contains(mirror) || topic.CutOf(mirror) is not null || mirrors[id].Any(other => other.Region == mirror && !other.Replica.IsComplete)));
        }

        yield return All.Calls(repairs);
    }

    /// <summary>A home that has lost records must not go on: the offsets of groups, which return, would skip its new records.</summary>
    private IEnumerable<RegionCall> CompareWithKafka(
        FederatedTopic topic, Round round, IEnumerable<(RegionId Region, ReplicaState Replica)> mirrors)
    {
        if (round.Replicas.GetValueOrDefault(topic.HomeId!.Value) is not { } own || topic.Move is { IsFailover: true })
        {
            yield break;
        }

        foreach (var (region, replica) in mirrors.Where(mirror => topic.IsOnKafka(mirror.Region) && topic.CutOf(mirror.Region) is null))
        {
            yield return All.One(DivergedMirrors.FindLostByHome(topic, region, own.Ends, replica.Ends, Restore, mayFail: true));
        }

        void Restore(string cause) => _due[own.TopicId] = (topic.FencingEpoch, topic.IsHandingOver, RepairRules.Restore(topic, cause));
    }

    /// <summary>An old disk can lack partitions in which no mirror has records. No other repair would bring them back.</summary>
    private bool LacksPartitions(Round round, FederatedTopic topic) => topic.Home == _machine.Region && IsCurrent(topic)
        && round.Sound.Contains(topic.HomeId!.Value)
        && round.Replicas.GetValueOrDefault(topic.HomeId.Value) is { Source: null } own && own.Ends.Count < topic.Partitions;

    private IEnumerable<RegionCall> Grow(FederatedTopic topic)
    {
        var present = new KafkaTopic(topic.ClusterName);
        yield return present.Find();
        yield return All.One(present.Id == topic.IdIn(_machine.Region) ? present.Grow(topic.Partitions) : []);
    }

    private bool IsCurrent(FederatedTopic topic) => ReferenceEquals(_machine.Image.Topics.GetValueOrDefault(topic.ClusterName), topic);

    /// <summary>No other region has a copy of a fork, so the ledger can only report what the cluster lacks.</summary>
    private IEnumerable<RegionCall> CheckForks()
    {
        var forks = TopicsOf(_machine.Image)
            .SelectMany(topic => topic.Forks.Where(fork => fork.Region == _machine.Region && fork.InTopic is null && ForkRules.IsChecked(topic, fork)).Select(fork => (Topic: topic, Fork: fork))).ToList();
        if (forks.Count == 0)
        {
            yield break;
        }

        var read = new ReadReplicas(null, [.. forks.Select(static kept => kept.Fork.IdOf(kept.Topic))]);
        yield return read;
        if (read.Result?.ToDictionary(static replica => replica.TopicId) is not { } replicas)
        {
            yield break;
        }

        foreach (var (topic, fork) in forks)
        {
            var ends = replicas.GetValueOrDefault(fork.IdOf(topic))?.Ends ?? [];
            if (!ForkRules.MissingOf(fork, ends).SequenceEqual(fork.Missing))
            {
                yield return new Execute(
                    new FederationCommand.NoteForkEnds(topic.Tenant.Name, topic.Name, ForkRules.KeyOf(topic, fork), ends).About(topic));
            }
        }
    }

    /// <summary>
    /// The first step of each failover. A ledger from a backup may give it an epoch in which the new home has already accepted writes. The
    /// cluster would refuse to go back, so the failover gets a higher epoch.
    /// </summary>
    internal static IEnumerable<RegionCall> CheckEpochs(RegionId region, List<FederatedTopic> topics)
    {
        var read = new ReadReplicas(null, topics.ConvertAll(static topic => topic.HomeId!.Value));
        yield return read;
        foreach (var (id, _, epoch, _) in read.Result?.Where(static replica => replica.Source is null) ?? [])
        {
            if (topics.Find(topic => topic.HomeId == id && topic.FencingEpoch == epoch) is { } used)
            {
                yield return new Execute(
                    new FederationCommand.NoteNewerEpoch(used.Tenant.Name, used.Name, id, epoch + 1, region) { IsBeforeStart = true });
                yield return new Fail($"the cluster of {region} has already used the fencing epoch {epoch} of topic {used.Name}");
            }
        }
    }

    /// <summary>One check of some topics.</summary>
    private sealed record Round(List<FederatedTopic> Topics)
    {
        /// <summary>The question to the region's own cluster; null until it is asked.</summary>
        public ReadReplicas? Own { get; set; }

        /// <summary>Its answer, by topic id.</summary>
        public Dictionary<Guid, ReplicaState> Replicas { get; set; } = [];

        /// <summary>The topics for which the cluster may decide by itself whether it accepts writes.</summary>
        public HashSet<Guid> Sound { get; } = [];

        /// <summary>The topics whose home is this region, and that were not compared with all their mirrors, with those mirrors.</summary>
        public Dictionary<Guid, List<(RegionId Mirror, FederatedTopic Topic)>> PartlyCompared { get; } = [];

        /// <summary>Those of them that were compared with none.</summary>
        public HashSet<Guid> Uncompared { get; } = [];

        public void NoteCompared(FederatedTopic topic, ImmutableArray<RegionId> replicas)
        {
            if (replicas.Length < topic.Replicas().Length)
            {
                PartlyCompared[topic.HomeId!.Value] = [.. topic.Replicas().Except(replicas).Select(mirror => (mirror, topic))];
            }

            if (!replicas.Any(topic.Mirrors.Contains))
            {
                Uncompared.Add(topic.HomeId!.Value);
            }
        }

        public void Note(Guid topicId, bool isSound)
        {
            if (isSound)
            {
                Sound.Add(topicId);
            }
        }
    }
}
