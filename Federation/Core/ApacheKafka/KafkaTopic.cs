using System.Net;
using Federation.Core.ClusterCalls;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>Which offset of a partition to ask for.</summary>
public enum LogPlace
{
    Start,

    /// <summary>The high watermark.</summary>
    Committed,

    /// <summary>The last stable offset.</summary>
    Stable,

    /// <summary>The offset that the next append gets.</summary>
    End,
}

/// <summary>A topic on Apache Kafka as it was last found, and the procedures that create, read and delete it. Pure; not thread-safe.</summary>
/// <param name="name">The topic's qualified name.</param>
public sealed class KafkaTopic(string name)
{
    /// <summary>How long a broker may take. It is below the hosts' limit, so that the procedures get the broker's error.</summary>
    internal const int TimeoutMs = 8_000;

    private const short MetadataVersion = 12;
    private const short ListOffsetsVersion = 7;
    private const short CreateVersion = 7;
    private const short GrowVersion = 3;
    private const int TopicsPerRequest = 1_000;

    // With this replica id, a broker returns the end of its own log.
    private const int DebuggingReplica = -2;

    // Brokers learn of a change a moment after the controller has made it.
    private const int MaxLooks = 40;
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(50);

    public string Name => name;

    /// <summary>The cluster's id for it; zero if the broker that was asked lacks the topic.</summary>
    public Guid Id { get; private set; }

    /// <summary>The leader of each partition; null where there is none.</summary>
    public IReadOnlyList<DnsEndPoint?> Leaders { get; private set; } = [];

    public IReadOnlyList<DnsEndPoint> Brokers { get; private set; } = [];

    /// <summary>Finds topics and their leaders.</summary>
    public static IEnumerable<RegionCall> Find(IEnumerable<KafkaTopic> topics)
    {
        foreach (var some in topics.Chunk(TopicsPerRequest))
        {
            var ask = new KafkaCall<MetadataRequest, MetadataResponse>(null, MetadataLookUp.Of(some.Select(static topic => topic.Name)), MetadataVersion);
            yield return ask;
            var brokers = ask.Answer.Brokers.ToDictionary(static broker => broker.NodeId, static broker => new DnsEndPoint(broker.Host, broker.Port));
            var answers = ask.Answer.Topics.ToLookup(static topic => topic.Name);
            foreach (var topic in some)
            {
                var found = answers[topic.Name].FirstOrDefault();
                if (found is null || (ErrorCode)found.ErrorCode is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition))
                {
                    yield return new Fail($"the cluster does not describe {topic.Name}: {(ErrorCode?)found?.ErrorCode}");
                }

                (topic.Id, topic.Brokers) = (found!.ErrorCode == 0 ? found.TopicId : Guid.Empty, [.. brokers.Values]);
                topic.Leaders = [.. found.Partitions.OrderBy(static partition => partition.PartitionIndex).Select(partition => brokers.GetValueOrDefault(partition.LeaderId))];
            }
        }
    }

    /// <summary>Reads an offset of partitions from their leaders. Those whose leader does not say are left out.</summary>
    public static RegionCall ReadOffsets(IEnumerable<(KafkaTopic Topic, int Partition)> partitions, LogPlace place, Action<KafkaTopic, int, long> result) => new All(
        partitions.GroupBy(static one => one.Topic.Leaders.ElementAtOrDefault(one.Partition)).Where(static led => led.Key is not null)
            .Select(led => ReadOffsets(led.Key!, [.. led], place, result)));

    /// <inheritdoc cref="Find(IEnumerable{KafkaTopic})"/>
    public RegionCall Find() => All.One(Find([this]));

    /// <summary>Reads an offset of all partitions; -1 for those whose leader does not say.</summary>
    public RegionCall ReadOffsets(LogPlace place, out long[] offsets)
    {
        var read = offsets = [.. Leaders.Select(static _ => -1L)];
        return ReadOffsets(read.Select((_, partition) => (this, partition)), place, (_, partition, offset) => read[partition] = offset);
    }

    /// <summary>Finds the topic, and has the controller confirm if it is missing. A broker may not know it yet.</summary>
    public IEnumerable<RegionCall> FindSurely()
    {
        yield return Find();
        if (Id == Guid.Empty)
        {
            var ask = Creation(partitions: 1, validateOnly: true);
            yield return ask;
            if ((ErrorCode)ask.Answer.Topics[0].ErrorCode is ErrorCode.TopicAlreadyExists or ErrorCode.RequestTimedOut or ErrorCode.NotController)
            {
                yield return new Fail($"Apache Kafka cannot tell yet whether it has {name}");
            }
        }
    }

    /// <summary>Creates the topic for a mirror, and waits until the brokers know it. It succeeds also if a topic has the name: check which one that is.</summary>
    /// <param name="isOwn">Gets whether this call or an interrupted one has created the topic.</param>
    public IEnumerable<RegionCall> Create(int partitions, Action<bool> isOwn)
    {
        var create = Creation(partitions, validateOnly: false);
        yield return create;
        var result = create.Answer.Topics[0];
        yield return (ErrorCode)result.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists ? All.One(FindUntil(() => Id != Guid.Empty))
            : new Fail($"Apache Kafka does not create {name}: {result.ErrorMessage ?? $"{(ErrorCode)result.ErrorCode}"}");
        if (result.ErrorCode == 0)
        {
            isOwn(true);
            yield break;
        }

        yield return All.One(KafkaSettings.ReadMark(this, isOwn));
    }

    /// <summary>Adds partitions if the topic has fewer.</summary>
    public IEnumerable<RegionCall> Grow(int partitions)
    {
        if (Leaders.Count >= partitions)
        {
            yield break;
        }

        var request = new CreatePartitionsRequest { TimeoutMs = TimeoutMs, Topics = [new() { Name = name, Count = partitions, Assignments = null }] };
        var grow = new KafkaCall<CreatePartitionsRequest, CreatePartitionsResponse>(null, request, GrowVersion);
        yield return grow;

        // With INVALID_PARTITIONS, another process has added them.
        var result = grow.Answer.Results[0];
        yield return (ErrorCode)result.ErrorCode is ErrorCode.None or ErrorCode.InvalidPartitions ? All.One(FindUntil(() => Leaders.Count >= partitions))
            : new Fail($"Apache Kafka adds no partitions to {name}: {result.ErrorMessage ?? $"{(ErrorCode)result.ErrorCode}"}");
    }

    /// <summary>Deletes the topic that was found, and no other one with its name.</summary>
    public IEnumerable<RegionCall> Delete()
    {
        string? refusal = null;
        yield return All.One(ReplicaChanges.Delete(Id, why => refusal = why));
        if (refusal is not null)
        {
            yield return new Fail($"Apache Kafka does not delete {name}: {refusal}");
        }
    }

    /// <summary>Reads the end offsets of a topic that gets no more writes. Fails while a partition has no leader, or has records that are not committed.</summary>
    public IEnumerable<RegionCall> ReadFinalEnds(Action<long[]> result)
    {
        yield return ReadOffsets(LogPlace.Stable, out var stable);
        yield return ReadOffsets(LogPlace.End, out var ends);
        for (var i = 0; i < ends.Length; i++)
        {
            if (stable[i] < 0 || stable[i] != ends[i])
            {
                yield return new Fail(Math.Min(stable[i], ends[i]) < 0 ? $"partition {i} has no leader"
                    : $"partition {i} has an open transaction, or records that are not replicated yet, from offset {stable[i]} on");
            }
        }

        result(ends);
    }

    private static IEnumerable<RegionCall> ReadOffsets(DnsEndPoint leader, List<(KafkaTopic Topic, int Partition)> partitions, LogPlace place, Action<KafkaTopic, int, long> result)
    {
        var topics = partitions.GroupBy(static one => one.Topic, static one => one.Partition).ToDictionary(static topic => topic.Key.Name, StringComparer.Ordinal);
        var request = new ListOffsetsRequest
        {
            ReplicaId = place == LogPlace.End ? DebuggingReplica : -1,
            IsolationLevel = (sbyte)(place == LogPlace.Stable ? 1 : 0),
            Topics =
            [
                .. topics.Select(topic => new ListOffsetsRequest.ListOffsetsTopic
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Value.Select(i => new ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition { PartitionIndex = i, Timestamp = place == LogPlace.Start ? -2 : -1 })],
                }),
            ],
        };
        var ask = new KafkaCall<ListOffsetsRequest, ListOffsetsResponse>(leader, request, ListOffsetsVersion) { MayFail = true };
        yield return ask;
        foreach (var topic in ask.Failure is null ? ask.Answer.Topics : [])
        {
            foreach (var partition in topic.Partitions.Where(static partition => partition is { ErrorCode: 0, Offset: >= 0 }))
            {
                result(topics[topic.Name].Key, partition.PartitionIndex, partition.Offset);
            }
        }
    }

    /// <summary>A compacted topic cannot delete the records that fill its start. It gets its settings afterwards.</summary>
    private KafkaCall<CreateTopicsRequest, CreateTopicsResponse> Creation(int partitions, bool validateOnly)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = -1,
            Configs =
            [
                new() { Name = "cleanup.policy", Value = "delete" },
                new() { Name = KafkaSettings.TimestampType, Value = KafkaSettings.CreateTime },
                new() { Name = KafkaSettings.Mark, Value = KafkaSettings.MarkValue },
            ],
        };
        return new(null, new() { TimeoutMs = TimeoutMs, ValidateOnly = validateOnly, Topics = [topic] }, CreateVersion);
    }

    private IEnumerable<RegionCall> FindUntil(Func<bool> isKnown)
    {
        for (var looks = 0; looks < MaxLooks; looks++)
        {
            yield return Find();
            if (isKnown())
            {
                yield break;
            }

            yield return new Pause(LookAgainAfter);
        }

        yield return new Fail($"the brokers of Apache Kafka do not know the last change of {name} yet");
    }
}
