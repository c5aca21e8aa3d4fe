using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Clusters;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Procedures that create the region's mirrors on Apache Kafka, and note the ids of all its replicas in the ledger. A new topic begins at offset 0, so it is first filled up to
/// the home's log start. Then the link takes over.
/// </summary>
public sealed class KafkaReplicas
{
    private const int PartitionsAtOnce = 3;

    // The machine's other calls, such as those of a failover, must not wait for many of these.
    private const int TopicsAtOnce = 3;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromSeconds(10);

    private readonly RegionMachine _machine;
    private readonly TopicSelection _noted;
    private readonly HashSet<string> _running = new(StringComparer.Ordinal);
    private volatile ImmutableDictionary<string, Problem> _problems = ImmutableDictionary<string, Problem>.Empty;
    private readonly Queue<(string Name, int Failures)> _due = new();
    private FederationImage _seen = FederationImage.Empty;
    private int _workers;

    public KafkaReplicas(RegionMachine machine)
    {
        _machine = machine;
        _noted = new(topic => topic.IsOnKafka(machine.Region));
        machine.Repeat(Watch, Interval);
    }

    /// <summary>Why a mirror does not exist yet, by the topic's name on the clusters. Thread-safe.</summary>
    public IReadOnlyDictionary<string, string> Problems =>
        _problems.Where(one => StillApplies(one.Key, one.Value)).ToDictionary(static one => one.Key, static one => one.Value.Text);

    /// <summary>The procedure that creates a topic for a mirror. It takes over one with that name only if an interrupted attempt has left it, and it has had no record.</summary>
    public static IEnumerable<RegionCall> Create(FederatedTopic topic, KafkaTopic kafka)
    {
        var isOwn = false;
        yield return All.One(kafka.Create(topic.Partitions, own => isOwn = own));
        for (var looks = 0; ; looks++)
        {
            yield return kafka.ReadOffsets(LogPlace.End, out var ends);
            if (!isOwn || Array.Exists(ends, static end => end > 0) || ends.Length > topic.Partitions)
            {
                yield return new Fail($"Apache Kafka has another topic {topic.Name} of tenant {topic.Tenant}, which is left unchanged. "
                    + RepairRules.AdoptionFirst(topic)
                    + $"Save its records, and delete it on that cluster. Unless that is imported, its name there is {topic.ClusterName}");
            }

            if (!ends.Contains(-1))
            {
                yield break;
            }

            yield return looks < 20 ? new Pause(FirstRetry) : new Fail("a partition of the new topic has no leader yet");
            yield return kafka.Find();
        }
    }

    /// <summary>The procedure that lets the logs of a new topic begin at offsets. No consumer may read it meanwhile. It can be repeated.</summary>
    public static IEnumerable<RegionCall> SkipTo(RegionMachine machine, KafkaTopic kafka, IReadOnlyList<long> starts)
    {
        yield return kafka.ReadOffsets(LogPlace.Committed, out var ends);
        yield return new All(starts.Zip(ends).Select((log, i) => Skip(new(machine, kafka, i), log.Second, log.First)), PartitionsAtOnce);

        // An interrupted attempt has left empty records, which the first append deletes.
        static IEnumerable<RegionCall> Skip(KafkaLog log, long end, long start)
        {
            yield return All.One(log.Append(new([], end, end)));
            yield return log.Start < log.End ? new Fail("Apache Kafka does not delete the records that fill the start of the log")
                : All.One(log.Append(new([], end, start) { IsHidden = true }));
        }
    }

    internal static IEnumerable<RegionCall> Note(FederatedTopic topic, RegionId region, Guid? id, bool isFilling)
    {
        var note = new Execute(new FederationCommand.NoteKafkaReplica(topic.Tenant.Name, topic.Name, topic.HomeId!.Value, topic.FencingEpoch, region, id, isFilling));
        yield return note;
        if (note.Result.Error != FederationError.None)
        {
            yield return new Fail($"the control ledger does not note the topic's id on Apache Kafka: {note.Result.Message}");
        }
    }

    /// <summary>A replica with a cut may have the only copy of records, and is left to <see cref="HomeTasks"/>.</summary>
    private bool IsDue(FederatedTopic topic) => topic.HomeId is not null && topic.IsIn(_machine.Region) && !topic.IsCutDue(_machine.Region);

    /// <summary>
    /// The next attempt may be seconds away. Meanwhile, the advice to delete the topic that is in the way must not outlast its adoption.
    /// </summary>
    private bool StillApplies(string name, Problem problem) => _machine.Image.Topics.GetValueOrDefault(name) is { } topic
        && topic.HomeId == problem.HomeId && topic.Home != _machine.Region;

    private IEnumerable<RegionCall> Watch()
    {
        // If the cluster does not answer, other parts of the region report that.
        var kind = new ReadKind { MayFail = true };
        yield return kind;
        if (kind.Failure is not null)
        {
            yield return new Pause(RetryAfter);
            yield break;
        }

        if (kind.Result != ClusterKind.ApacheKafka)
        {
            // Federation's brokers have replaced Kafka. They store the topics under the ledger's ids.
            yield return new All(_noted.In(_machine.Image).Select(topic => Note(topic, _machine.Region, id: null, isFilling: false)), TopicsAtOnce);
            yield return new Pause(Interval);
            yield return new Pause(null) { Until = image => _noted.In(image).Any() };
            yield break;
        }

        for (var checkAt = _machine.Now + Interval; _machine.Now < checkAt;)
        {
            var changed = _machine.Image.TopicsChangedSince(_seen).Select(static change => change.After).OfType<FederatedTopic>();
            changed.Where(topic => IsDue(topic) && topic.KafkaReplicaIn(_machine.Region) is not { IsFilling: false }).ToList().ForEach(Begin);
            yield return new Pause(checkAt - _machine.Now, _seen = _machine.Image);
        }

        // An operator may have deleted a mirror, so that it is copied again.
        var mirrors = _noted.In(_machine.Image).Where(topic => IsDue(topic) && topic.Home != _machine.Region).ToDictionary(static topic => new KafkaTopic(topic.ClusterName));
        var find = All.One(KafkaTopic.Find(mirrors.Keys)) with { MayFail = true };
        yield return find;
        mirrors.Where(mirror => find.Failure is null && mirror.Key.Id != mirror.Value.IdIn(_machine.Region)).Select(static mirror => mirror.Value).ToList().ForEach(Begin);
    }

    private void Begin(FederatedTopic topic)
    {
        if (_running.Add(topic.ClusterName))
        {
            Enqueue(topic.ClusterName, failures: 0);
        }
    }

    private void Enqueue(string name, int failures)
    {
        _due.Enqueue((name, failures));
        if (_workers < TopicsAtOnce)
        {
            _workers++;
            _machine.Start(Work());
        }
    }

    private IEnumerable<RegionCall> Work()
    {
        while (_due.TryDequeue(out var next))
        {
            var (name, attempt) = (next.Name, All.One(Ensure(next.Name)) with { MayFail = true });
            var homeId = _machine.Image.Topics.GetValueOrDefault(name)?.HomeId;
            yield return attempt;
            if (attempt.Failure is not { } failure)
            {
                _running.Remove(name);
                _problems = _problems.Remove(name);
                continue;
            }

            // The first attempts fail if the home's region does not know a new topic yet. Other findings are about homes.
            var problem = new Problem(homeId, failure.Message);
            if (next.Failures > 2 && _problems.GetValueOrDefault(name) != problem && StillApplies(name, problem))
            {
                _problems = _problems.SetItem(name, problem);
                yield return new Log($"mirror of {name}: {problem.Text}", IsWarning: true);
            }

            _machine.Start(Retry(name, next.Failures + 1));
        }

        _workers--;
    }

    private IEnumerable<RegionCall> Retry(string name, int failures)
    {
        yield return new Pause(Backoff.After(failures + 1, FirstRetry, LongestRetry));
        Enqueue(name, failures);
    }

    private IEnumerable<RegionCall> Ensure(string name)
    {
        if (_machine.Image.Topics.GetValueOrDefault(name) is not { } topic || !IsDue(topic))
        {
            yield break;
        }

        var (region, kafka) = (_machine.Region, new KafkaTopic(name));
        yield return All.One(kafka.FindSurely());
        var isPresent = kafka.Id == topic.IdIn(region);
        if (topic.Home == region || (isPresent && topic.KafkaReplicaIn(region) is not { IsFilling: true }))
        {
            yield return isPresent ? All.One(Note(topic, region, kafka.Id, isFilling: false)) : new Fail("Apache Kafka does not have the topic");
            yield break;
        }

        if (ClusterAbilities.Of(ClusterKind.ApacheKafka).WhyNoReplica(topic, _machine.Image.BundleOf(topic) is not null) is { } why)
        {
            yield return new Fail(why);
        }

        // The home may have a successor that a restored ledger lacks. An empty mirror of the deleted topic would block its adoption.
        if (topic.ReservedEpoch > 0 && !isPresent)
        {
            var inHome = new ReadReplicas(topic.Home, [topic.HomeId!.Value]);
            yield return inHome;
            if (inHome.Result is [])
            {
                yield return new Fail($"{topic.Home} does not have the control ledger's topic. Follow its finding first");
            }
        }

        var starts = new long[topic.Partitions];
        yield return new All(starts.Select((_, i) => ReadStart(topic, i, starts)), PartitionsAtOnce);
        var fills = isPresent || starts.Max() > Limits.MaxKafkaMarkersAtStart;

        // After a discarded fork, gateways also hide the topic until its groups have their offsets again.
        var cut = topic.Discarded?.FirstOrDefault(one => one.Region == region);
        if (!isPresent)
        {
            yield return All.One(Create(topic, kafka));
            var note = All.One(Note(topic, region, kafka.Id, isFilling: fills || cut is not null)) with { MayFail = true };
            yield return note;
            if (note.Failure is { } failure)
            {
                // The deletion of the topic does not know this id.
                yield return All.One(_machine.Image.Topics.GetValueOrDefault(name)?.HomeId == topic.HomeId ? [] : kafka.Delete());
                yield return new Fail(failure.Message);
            }
        }

        if (fills)
        {
            yield return new Log($"mirror of {name}: Apache Kafka in {region} skips {starts.Sum()} offsets that {topic.Home} has deleted");
            yield return All.One(SkipTo(_machine, kafka, starts));

            // The home may have deleted more records meanwhile.
            var reached = starts.ToArray();
            yield return new All(starts.Select((_, i) => ReadStart(topic, i, starts)), PartitionsAtOnce);
            if (starts.Zip(reached).Any(static log => log.First - log.Second > Limits.MaxKafkaGap / 10))
            {
                yield return new Fail($"the log start in {topic.Home} has moved on");
            }
        }

        if (cut is not null)
        {
            yield return All.One(SavedOffsets.RestoreFromHome(topic, cut).Concat(SavedOffsets.RemoveReaders(_machine.Image, name)));
        }

        if (fills || cut is not null)
        {
            yield return All.One(Note(topic, region, kafka.Id, isFilling: false));
        }
    }

    private static IEnumerable<RegionCall> ReadStart(FederatedTopic topic, int partition, long[] starts)
    {
        var read = new ReadRecords(topic.Home, topic, partition, 0);
        yield return read;
        starts[partition] = read.Result.From;
        if (starts[partition] > Limits.MaxKafkaLogStart)
        {
            yield return new Fail(GapSupport.WhyTooHigh(partition, starts[partition]));
        }
    }

    /// <param name="HomeId">That of the ledger's topic when the attempt began.</param>
    private sealed record Problem(Guid? HomeId, string Text);
}
