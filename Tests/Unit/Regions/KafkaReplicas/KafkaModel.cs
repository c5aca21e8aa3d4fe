using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Tests.Unit.KafkaReplicas;

/// <summary>A topic of a <see cref="KafkaModel"/>.</summary>
internal sealed record ModelTopic(string Name, Guid Id)
{
    public List<ModelLog> Logs { get; } = [];

    public ImmutableSortedDictionary<string, string> Configs { get; set; } = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
}

/// <summary>
/// A cluster of Apache Kafka, as one broker that answers the public protocol. It has only the rules that mirrors depend on. KafkaMirrorsTests in Tests/World checks
/// them with a real one.
/// </summary>
internal sealed class KafkaModel : IKafkaSender<object>
{
    private const string TimestampType = "message.timestamp.type";
    private static readonly string[] Settings = ["cleanup.policy", "retention.ms", "max.message.bytes", "compression.type", "delete.retention.ms", TimestampType];
    private long _producerIds;

    public SortedDictionary<string, ModelTopic> Topics { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether the user lacks the right to write markers.</summary>
    public bool RefusesMarkers { get; set; }

    /// <summary>The high watermark of the metadata log.</summary>
    public long MetadataEnd { get; set; }

    public ModelTopic Create(string name, int partitions)
    {
        var topic = Topics[name] = new(name, Guid.NewGuid());
        topic.Logs.AddRange(Enumerable.Range(0, partitions).Select(static _ => new ModelLog()));
        return topic;
    }

    public ModelLog? Find(string topic, int partition) => Topics.GetValueOrDefault(topic)?.Logs.ElementAtOrDefault(partition);

    public object Send<TRequest, TResponse>(KafkaCall<TRequest, TResponse> request)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new() => Answer(request.Request);

    private object Answer(object request) => request switch
    {
        ApiVersionsRequest => new ApiVersionsResponse { ApiKeys = [new() { ApiKey = (short)ApiKey.WriteTxnMarkers, MinVersion = 1, MaxVersion = 1 }] },
        MetadataRequest ask => new MetadataResponse
        {
            Brokers = [new() { Host = "kafka", Port = 9092 }],
            Topics = [.. (ask.Topics?.Select(static topic => topic.Name!) ?? Topics.Keys).Select(Describe)],
        },
        CreateTopicsRequest create => new CreateTopicsResponse { Topics = [new() { ErrorCode = (short)Create(create) }] },
        CreatePartitionsRequest grow => new CreatePartitionsResponse { Results = [new() { ErrorCode = (short)Grow(grow.Topics[0].Name, grow.Topics[0].Count) }] },
        DeleteTopicsRequest delete => new DeleteTopicsResponse { Responses = [new() { ErrorCode = (short)Delete(delete.Topics[0].TopicId) }] },
        DescribeConfigsRequest ask => new DescribeConfigsResponse { Results = [DescribeSettings(ask.Resources[0].ResourceName)] },
        IncrementalAlterConfigsRequest alter => new IncrementalAlterConfigsResponse { Responses = [new() { ErrorCode = (short)Alter(alter.Resources[0]) }] },
        ListOffsetsRequest ask => ListOffsets(ask),
        DescribeProducersRequest { Topics: [var topic] } => new DescribeProducersResponse
        {
            Topics = [new() { Partitions = [Find(topic.Name, topic.PartitionIndexes[0]) is { } log ? new() { ActiveProducers = log.Producers } : new() { ErrorCode = 3 }] }],
        },
        ProduceRequest { TopicData: [var topic] } => new ProduceResponse { Responses = [new() { PartitionResponses = [Produce(topic)] }] },
        WriteTxnMarkersRequest write => new WriteTxnMarkersResponse { Markers = [new() { Topics = [new() { Partitions = [new() { ErrorCode = (short)Write(write) }] }] }] },
        FetchRequest { Topics: [{ Partitions: [var part] } topic] } => new FetchResponse { Responses = [new() { Partitions = [Fetch(Find(topic.Topic, part.Partition), part)] }] },
        DeleteRecordsRequest { Topics: [var topic] } => new DeleteRecordsResponse { Topics = [new() { Partitions = [new() { ErrorCode = (short)DeleteRecords(topic) }] }] },
        DescribeQuorumRequest => new DescribeQuorumResponse { Topics = [new() { Partitions = [new() { HighWatermark = MetadataEnd }] }] },
        InitProducerIdRequest => new InitProducerIdResponse { ProducerId = ++_producerIds },
        _ => throw new NotSupportedException($"the model does not know {request.GetType().Name}"),
    };

    /// <summary>So many fetches find nothing, because their records are on the way from tiered storage.</summary>
    public int Downloads { get; set; }

    public ErrorCode Delete(Guid id)
    {
        if (Topics.Values.FirstOrDefault(topic => topic.Id == id) is not { } topic)
        {
            return ErrorCode.UnknownTopicId;
        }

        Topics.Remove(topic.Name);
        return ErrorCode.None;
    }

    public ErrorCode Grow(string name, int partitions)
    {
        if (Topics.GetValueOrDefault(name) is not { } topic || topic.Logs.Count >= partitions)
        {
            return Topics.ContainsKey(name) ? ErrorCode.InvalidPartitions : ErrorCode.UnknownTopicOrPartition;
        }

        topic.Logs.AddRange([.. Enumerable.Range(0, partitions - topic.Logs.Count).Select(static _ => new ModelLog())]);
        return ErrorCode.None;
    }

    private FetchResponse.FetchableTopicResponse.PartitionData Fetch(ModelLog? log, FetchRequest.FetchTopic.FetchPartition part) =>
        log is null ? new() { ErrorCode = (short)ErrorCode.UnknownTopicOrPartition }
        : part.FetchOffset < log.Start || part.FetchOffset > log.End ? new() { ErrorCode = (short)ErrorCode.OffsetOutOfRange }
        : Downloads-- > 0 ? new() { HighWatermark = log.End, Records = new(ReadOnlyMemory<byte>.Empty) }
        : new() { Records = new(log.Read(part.FetchOffset, part.PartitionMaxBytes == 1 ? 1 : 100)) };

    private MetadataResponse.MetadataResponseTopic Describe(string name) => Topics.GetValueOrDefault(name) is not { } topic
        ? new() { Name = name, ErrorCode = (short)ErrorCode.UnknownTopicOrPartition }
        : new() { Name = name, TopicId = topic.Id, Partitions = [.. topic.Logs.Select(static (_, i) => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = i })] };

    private ErrorCode Create(CreateTopicsRequest request)
    {
        var wanted = request.Topics[0];
        if (Topics.ContainsKey(wanted.Name) || request.ValidateOnly)
        {
            return Topics.ContainsKey(wanted.Name) ? ErrorCode.TopicAlreadyExists : ErrorCode.None;
        }

        Create(wanted.Name, wanted.NumPartitions).Configs = wanted.Configs.ToImmutableSortedDictionary(static one => one.Name, static one => one.Value!, StringComparer.Ordinal);
        return ErrorCode.None;
    }

    private DescribeConfigsResponse.DescribeConfigsResult DescribeSettings(string name) => Topics.GetValueOrDefault(name) is not { } topic
        ? new() { ErrorCode = (short)ErrorCode.UnknownTopicOrPartition }
        : new()
        {
            ResourceName = name,
            Configs =
            [
                .. Settings.Select(setting => new DescribeConfigsResponse.DescribeConfigsResult.DescribeConfigsResourceResult
                {
                    Name = setting, Value = topic.Configs.GetValueOrDefault(setting, "default"), ConfigSource = (sbyte)(topic.Configs.ContainsKey(setting) ? 1 : 5),
                }),
            ],
        };

    private ErrorCode Alter(IncrementalAlterConfigsRequest.AlterConfigsResource resource)
    {
        if (Topics.GetValueOrDefault(resource.ResourceName) is not { } topic)
        {
            return ErrorCode.UnknownTopicOrPartition;
        }

        resource.Configs.ForEach(change => topic.Configs = change.ConfigOperation == 0 ? topic.Configs.SetItem(change.Name, change.Value!) : topic.Configs.Remove(change.Name));
        return ErrorCode.None;
    }

    private ListOffsetsResponse ListOffsets(ListOffsetsRequest request) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new ListOffsetsResponse.ListOffsetsTopicResponse
        {
            Name = topic.Name,
            Partitions = topic.Partitions.ConvertAll(partition => new ListOffsetsResponse.ListOffsetsTopicResponse.ListOffsetsPartitionResponse
            {
                PartitionIndex = partition.PartitionIndex,
                Offset = Find(topic.Name, partition.PartitionIndex) is not { } log ? -1 : partition.Timestamp == -2 ? log.Start : log.End,
            }),
        }),
    };

    private ProduceResponse.TopicProduceResponse.PartitionProduceResponse Produce(ProduceRequest.TopicProduceData topic)
    {
        var log = Topics.GetValueOrDefault(topic.Name)?.Id == topic.TopicId ? Find(topic.Name, topic.PartitionData[0].Index) : null;
        var end = log?.End;
        var (error, offset) = log?.Produce(topic.PartitionData[0].Records.Memory.Span) ?? (ErrorCode.UnknownTopicOrPartition, -1);

        // For a repeated batch, Kafka answers with the time of the stored one.
        return new()
        {
            ErrorCode = (short)error, BaseOffset = offset, LogStartOffset = log?.Start ?? -1, LogAppendTimeMs = offset < end ? 0 : -1,
        };
    }

    /// <summary>Each marker is appended by itself. The answer has only the result of the last one.</summary>
    private ErrorCode Write(WriteTxnMarkersRequest request) => RefusesMarkers ? ErrorCode.ClusterAuthorizationFailed : request.Markers.ConvertAll(marker =>
    {
        var log = Find(marker.Topics[0].Name, marker.Topics[0].PartitionIndexes[0]);
        return log?.WriteMarker(marker.ProducerId, marker.ProducerEpoch, marker.CoordinatorEpoch) ?? ErrorCode.UnknownTopicOrPartition;
    })[^1];

    private ErrorCode DeleteRecords(DeleteRecordsRequest.DeleteRecordsTopic topic)
    {
        var (log, offset) = (Find(topic.Name, topic.Partitions[0].PartitionIndex), topic.Partitions[0].Offset);
        if (log is null || offset > log.End || Topics[topic.Name].Configs.GetValueOrDefault("cleanup.policy") == "compact")
        {
            return log is null ? ErrorCode.UnknownTopicOrPartition : offset > log.End ? ErrorCode.OffsetOutOfRange : ErrorCode.PolicyViolation;
        }

        log.DeleteBefore(offset);
        return ErrorCode.None;
    }
}
