using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;
using Topic = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic;

namespace Federation.Bridge.Sessions;

/// <summary>Asks the gateway about topics. Members throw <see cref="ProblemException"/>.</summary>
internal static class TopicCalls
{
    private const short MetadataVersion = 12;
    private const short MinListOffsetsVersion = 4;
    private const short MaxListOffsetsVersion = 8;

    public static string Describe(string topic) => $"topic {Problem.Quote(topic)}";

    /// <param name="topics">Null for all topics.</param>
    public static async Task<MetadataResponse> MetadataAsync(this GatewayConnection connection, List<MetadataRequest.MetadataRequestTopic>? topics, bool creates, CancellationToken cancel) =>
        await connection.AskAsync<MetadataRequest, MetadataResponse>(new() { Topics = topics, AllowAutoTopicCreation = creates }, MetadataVersion, MetadataVersion, cancel).ConfigureAwait(false);

    /// <summary>A topic with its partitions in their order.</summary>
    /// <param name="creates">Whether the cluster may create it, as for a Kafka producer.</param>
    public static async Task<Topic> FindAsync(this GatewayConnection connection, string name, CancellationToken cancel, bool creates = false)
    {
        if (name.Length is 0 or > Limits.MaxTopicNameChars)
        {
            throw new ProblemException(KafkaErrors.ProblemOf((short)ErrorCode.InvalidTopicException, Describe(name)));
        }

        return Checked(await connection.MetadataAsync([new() { Name = name }], creates, cancel).ConfigureAwait(false), name);
    }

    /// <summary>The topic with an id; null if there is none that the caller may see.</summary>
    public static async Task<Topic?> FindAsync(this GatewayConnection connection, Guid id, CancellationToken cancel) =>
        await connection.MetadataAsync([new() { Name = null, TopicId = id }], creates: false, cancel).ConfigureAwait(false) is { Topics: [{ ErrorCode: 0, Name: { } name }] } answer
            ? Checked(answer, name)
            : null;

    /// <summary>For each partition, the first offset at or after a time, with its leader epoch. The offset is -1 if there is none.</summary>
    /// <param name="timestampMs">A time, <see cref="Latest"/> or <see cref="Earliest"/>.</param>
    public static async Task<Dictionary<int, (long Offset, int Epoch)>> OffsetsAsync(
        this GatewayConnection connection, string topic, IEnumerable<int> partitions, long timestampMs, bool isCommitted, CancellationToken cancel)
    {
        var asked = partitions.Select(partition => new ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition { PartitionIndex = partition, Timestamp = timestampMs }).ToList();
        var request = new ListOffsetsRequest { ReplicaId = -1, IsolationLevel = (sbyte)(isCommitted ? 1 : 0), Topics = [new() { Name = topic, Partitions = asked }] };
        var answer = await connection.AskAsync<ListOffsetsRequest, ListOffsetsResponse>(request, MinListOffsetsVersion, MaxListOffsetsVersion, cancel).ConfigureAwait(false);
        var offsets = new Dictionary<int, (long Offset, int Epoch)>();
        foreach (var partition in answer.Topics.SelectMany(static answered => answered.Partitions))
        {
            // The topic is in the metadata, so its leader will soon know it too.
            var error = partition.ErrorCode == (short)ErrorCode.UnknownTopicOrPartition ? (short)ErrorCode.LeaderNotAvailable : partition.ErrorCode;
            offsets[partition.PartitionIndex] = error == 0 ? (partition.Offset, partition.LeaderEpoch) : throw new ProblemException(KafkaErrors.ProblemOf(error, Describe(topic)));
        }

        return offsets.Count == asked.Count ? offsets : throw ProblemKind.Unavailable.Error($"the brokers have not listed all offsets of {Describe(topic)}");
    }

    /// <summary>The error for a partition that a topic lacks.</summary>
    public static ProblemException NoPartition(string topic, int partition, int partitions) =>
        ProblemKind.UnknownPartition.Error($"{Describe(topic)} has no partition {partition}; its last one is {partitions - 1}");

    private static Topic Checked(MetadataResponse answer, string name)
    {
        var topic = answer.Topics.Count == 1 ? answer.Topics[0] : new() { ErrorCode = (short)ErrorCode.UnknownTopicOrPartition };
        if (topic.ErrorCode != 0 || topic.Partitions.Count == 0)
        {
            throw new ProblemException(KafkaErrors.ProblemOf(topic.ErrorCode != 0 ? topic.ErrorCode : (short)ErrorCode.LeaderNotAvailable, Describe(name)));
        }

        topic.Partitions.Sort(static (a, b) => a.PartitionIndex.CompareTo(b.PartitionIndex));
        return topic;
    }
}
