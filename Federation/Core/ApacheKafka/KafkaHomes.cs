using Federation.Core.Clusters;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Carries out one call of the region's procedures on Apache Kafka. Federation's brokers store each replica's home and fencing epoch, and refuse writes by them. Kafka
/// does neither. So the ledger keeps that state, and gateways refuse the writes. Create one for each call. Pure.
/// </summary>
/// <param name="machine">Runs the procedure.</param>
/// <param name="find">Returns the ledger's topic with a <see cref="FederatedTopic.HomeId"/>; null if there is none.</param>
public sealed class KafkaHomes(RegionMachine machine, RegionId region, Func<Guid, FederatedTopic?> find)
{
    // The task is repeated. Meanwhile, other topics need the machine's calls.
    private static readonly TimeSpan GatewayLimit = TimeSpan.FromSeconds(2);
    private const int PartitionsAtOnce = 8;

    /// <summary>The call's result, once the procedure has ended.</summary>
    public object? Result { get; private set; }

    /// <summary>Whether a call is carried out in another way on Apache Kafka.</summary>
    public static bool Serves(RegionCall call) => call is CountPartitions or AlterHome or ReadReplicas { Region: null } or OpenReplica or AppendRecords or KeepFork or DiscardFork;

    /// <summary>The procedure for a call that it serves. It makes none of these calls itself.</summary>
    public IEnumerable<RegionCall> CarryOut(RegionCall call) => call switch
    {
        CountPartitions count => Count(find(count.TopicId)),
        AlterHome alter => Alter(find(alter.TopicId), alter.Task),
        ReadReplicas read => Read([.. read.Topics.Select(find).OfType<FederatedTopic>()]),
        OpenReplica open => Open(open.Topic, open.Partitions),
        AppendRecords append => Append(append),
        DiscardFork discard => Discard(discard.Topic, discard.Fork),
        _ => [new Fail(ClusterAbilities.Of(ClusterKind.ApacheKafka).WhyNot(Guarantee.Forks)!)],
    };

    private IEnumerable<RegionCall> Count(FederatedTopic? topic)
    {
        Result = 0;
        if (topic is not null)
        {
            var kafka = new KafkaTopic(topic.ClusterName);
            yield return kafka.Find();
            Result = kafka.Id == topic.IdIn(region) ? kafka.Leaders.Count : 0;
        }
    }

    private IEnumerable<RegionCall> Read(List<FederatedTopic> topics)
    {
        // Until the ledger has the replicas, the rules for repairs would take the cluster for one of Federation's.
        if (!topics.Exists(topic => topic.IsOnKafka(region)) && topics.Exists(topic => topic.Home == region))
        {
            yield break;
        }

        var replicas = topics.Where(topic => topic.KafkaReplicaIn(region) is not { IsFilling: true }).Select(static topic => (Topic: topic, Kafka: new KafkaTopic(topic.ClusterName))).ToList();
        yield return All.One(KafkaTopic.Find(replicas.Select(static replica => replica.Kafka)));
        replicas.RemoveAll(replica => replica.Kafka.Id != replica.Topic.IdIn(region));
        var ends = replicas.ToDictionary(static one => one.Kafka, static one => one.Kafka.Leaders.Select(static _ => -1L).ToArray());
        var starts = replicas.Where(static one => one.Topic.IsHandingOver)
            .ToDictionary(static one => one.Kafka, one => ends[one.Kafka].ToArray());
        long? metadataEnd = null;
        var hasVersions = topics.Exists(topic => topic.Home == region && topic.SettingsVersion?.FencingEpoch == topic.FencingEpoch);
        RegionCall[] versions = hasVersions ? [MetadataLog.Read((_, end) => metadataEnd = end)] : [];
        yield return All.Calls([ReadInto(ends, LogPlace.Committed), ReadInto(starts, LogPlace.Start), .. versions]);
        Result = replicas.ConvertAll(one =>
            new ReplicaState(one.Topic.HomeId!.Value, SourceOf(one.Topic), one.Topic.FencingEpoch, ends[one.Kafka])
            {
                Starts = starts.GetValueOrDefault(one.Kafka, []), SettingsNumber = metadataEnd,
            });

        static RegionCall ReadInto(Dictionary<KafkaTopic, long[]> logs, LogPlace place) => KafkaTopic.ReadOffsets(
            logs.SelectMany(static log => log.Value.Select((_, i) => (log.Key, i))), place, (kafka, i, offset) => logs[kafka][i] = offset);
    }

    /// <summary>What Federation's brokers would say after the topic's task.</summary>
    private string? SourceOf(FederatedTopic topic) =>
        topic.Home != region || topic.IsStartUnknown ? topic.Home.Name : topic.IsHandingOver ? topic.Move!.To.Name : null;

    private IEnumerable<RegionCall> Alter(FederatedTopic? topic, HomeTask task)
    {
        Result = new AlterAnswer(ErrorCode.UnknownTopicId, "it does not have the topic", [], []);
        if (topic is null)
        {
            yield break;
        }

        if (topic.FencingEpoch != task.FencingEpoch || (task.DeletesMirror && topic.IsIn(region)))
        {
            Result = new AlterAnswer(ErrorCode.FencedLeaderEpoch, "the topic has changed", [], []);
            yield break;
        }

        var kafka = new KafkaTopic(topic.ClusterName);
        yield return All.One(kafka.FindSurely());
        if (kafka.Id != topic.IdIn(region) || task.DeletesMirror)
        {
            yield return All.One(kafka.Id == topic.IdIn(region) ? kafka.Delete() : []);
            yield break;
        }

        if (task.NeedsLease && topic.Move is { IsCancelled: true, Cause: LeaseRules.ModeChanged })
        {
            // Control relies on the lease from now on, and a gateway that does not know the mode would not check it.
            yield return All.One(topic.IsOnKafka(region) ? [] : KafkaReplicas.Note(topic, region, kafka.Id, isFilling: false));
            yield return All.One(ConfirmGateways(topic, topic.Mirrors.Add(region), needsAll: true));
        }

        long[] ends = [];
        if (task.Step is HomeStep.Fenced or HomeStep.Rejoined)
        {
            yield return All.One(Fence(topic, kafka));
            yield return All.One(kafka.ReadFinalEnds(read => ends = read));
        }
        else if (task.Step != HomeStep.None)
        {
            yield return kafka.ReadOffsets(LogPlace.Committed, out ends);
        }

        if (Array.IndexOf(ends, -1) is >= 0 and var leaderless)
        {
            yield return new Fail($"partition {leaderless} has no leader");
        }

        if (task.Step == HomeStep.Promoted && topic.IsPromoting)
        {
            yield return All.One(KafkaSettings.Promote(kafka, topic, acceptsWrites: true));

            // A late batch of the lost home would follow newer records. But producers must not wait for a cluster that refuses markers.
            var fences = Enumerable.Range(0, topic.Move!.IsFailover ? ends.Length : 0).Select(i => new[] { All.One(new KafkaLog(machine, kafka, i).FenceLinks()) with { MayFail = true } });
            yield return new All(fences, PartitionsAtOnce);
        }

        Result = new AlterAnswer(ErrorCode.None, null, ends, []);
    }

    /// <summary>Returns when no gateway and no coordinator writes to the replica any more.</summary>
    private IEnumerable<RegionCall> Fence(FederatedTopic topic, KafkaTopic kafka)
    {
        if (!topic.IsOnKafka(region))
        {
            // Gateways refuse writes only if the ledger says that the home is on Kafka.
            yield return All.One(KafkaReplicas.Note(topic, region, kafka.Id, isFilling: false));
        }

        // A mirror that becomes the home has had no writes. After a failover, other regions may be lost, and what their gateways still write becomes a fork.
        if (topic.Home == region && topic.Move is { IsFailover: true, IsRestore: false })
        {
            yield break;
        }

        var isPlanned = topic.Home == region && topic.IsHandingOver;
        yield return All.One(ConfirmGateways(topic, isPlanned ? topic.Mirrors.Add(region) : [region], needsAll: isPlanned));
        yield return All.One(KafkaTransactions.End(machine, kafka.Brokers, name => name == topic.ClusterName, mayAbort: !isPlanned));
    }

    /// <summary>Waits until the gateways of some regions have the present ledger.</summary>
    private IEnumerable<RegionCall> ConfirmGateways(FederatedTopic topic, IEnumerable<RegionId> regions, bool needsAll)
    {
        var waits = regions.Where(_ => topic.KafkaBug != KafkaBug.GatewaysNotAwaited)
            .Select(other => new AwaitGateways(other, machine.Image.Version) { Limit = GatewayLimit, MayFail = true }).ToList();
        yield return All.Calls(waits);
        if (needsAll && waits.Find(static wait => wait is not { Failure: null, Result: [] }) is { } silent)
        {
            yield return new Fail($"only gateways can stop writes to Apache Kafka, and not all in {silent.Region} have confirmed that. "
                + "Start the processes that `fed status` names, or remove them with `fed region forget`");
        }
    }

    private IEnumerable<RegionCall> Open(FederatedTopic topic, int partitions)
    {
        var kafka = new KafkaTopic(topic.ClusterName);
        yield return All.One(kafka.FindSurely());
        if (kafka.Id != topic.IdIn(region))
        {
            yield return All.One(KafkaReplicas.Create(topic, kafka));
            yield return All.One(KafkaReplicas.Note(topic, region, kafka.Id, isFilling: false));
        }

        yield return All.One(kafka.Grow(partitions));
    }

    /// <summary>
    /// Unless the caller has left out open and aborted transactions, the copy ends before the first transaction, as if the replicas
    /// differed there.
    /// </summary>
    private IEnumerable<RegionCall> Append(AppendRecords append)
    {
        var (topic, kafka) = (find(append.Topic.HomeId!.Value), new KafkaTopic(append.Topic.ClusterName));
        yield return kafka.Find();
        if (topic is null || topic.FencingEpoch != append.Topic.FencingEpoch || !topic.IsStartUnknown || kafka.Id != topic.IdIn(region))
        {
            yield return new Fail("the topic has changed");
        }

        var batches = RebuiltBatches.Split([append.Records]);
        var plain = batches.TakeWhile(batch =>
            append.IsCommitted || new RecordBatchHeader(batch.Span) is { IsTransactional: false } or { IsControl: true }).ToList();
        var log = new KafkaLog(machine, kafka, append.Partition) { Bug = topic!.KafkaBug };
        var isCompacted = topic.IsCompacted();
        yield return All.One(KafkaSettings.Promote(kafka, topic, acceptsWrites: false));
        var attempt = All.One(log.Append(new(plain, append.CompleteFrom, append.LogStart) { IsCompacted = isCompacted, IsHidden = !isCompacted })) with { MayFail = true };
        yield return attempt;
        var ends = log.Error is ErrorCode.CorruptMessage or ErrorCode.PolicyViolation || (log.Error == ErrorCode.None && plain.Count < batches.Count);
        Result = new AppendAnswer(ends ? ErrorCode.CorruptMessage : log.Error, attempt.Failure?.Message, log.End);
    }

    /// <summary>Deletes the replica that has the fork's records, but only if the home has all its other records.</summary>
    private IEnumerable<RegionCall> Discard(FederatedTopic topic, TopicFork fork)
    {
        var kafka = new KafkaTopic(topic.ClusterName);
        yield return All.One(kafka.FindSurely());
        if (fork.InTopic is null || kafka.Id != topic.IdIn(region) || topic.CutOf(region) is not { } cut)
        {
            yield break;
        }

        long[] ends = [];
        yield return All.One(kafka.ReadFinalEnds(read => ends = read));
        var kept = ends.Select((end, i) => fork.Ranges.FirstOrDefault(range => range.Partition == i) ?? new(i, Math.Min(end, cut.At(i)), Math.Min(end, cut.At(i)))).ToList();
        if (cut.FencingEpoch != fork.FencingEpoch || topic.Move is not null || kept.Exists(range => ends[range.Partition] > range.To))
        {
            Result = "the replica may have further records that the home lacks";
            yield break;
        }

        // A home with an old disk may end before the replica starts.
        yield return kafka.ReadOffsets(LogPlace.Start, out var starts);
        kept.RemoveAll(range => starts[range.Partition] >= range.From);
        var home = new ReadReplicas(topic.Home, [topic.HomeId!.Value]);
        yield return home;
        if (home.Result is not [var replica] || kept.Exists(range => replica.Ends.ElementAtOrDefault(range.Partition) < range.From)
            || !ReferenceEquals(machine.Image.Topics.GetValueOrDefault(topic.ClusterName), topic))
        {
            Result = $"{topic.Home} does not confirm that it has the replica's other records";
            yield break;
        }

        yield return All.One(kafka.Delete());
    }
}
