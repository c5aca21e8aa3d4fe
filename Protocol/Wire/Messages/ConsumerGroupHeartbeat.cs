using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>A consumer joins its group, stays in it or leaves, and learns its partitions (KIP-848). Fields that are null have not changed since its last heartbeat.</summary>
[KafkaMessage(ApiKey.ConsumerGroupHeartbeat, MessageKind.Request, Versions = "0-1", Flexible = "0+")]
public sealed partial class ConsumerGroupHeartbeatRequest
{
    [Field("0+", Meaning = Meaning.GroupId)]
    public string GroupId { get; set; } = "";

    [Field("0+", Meaning = Meaning.MemberId)]
    public string MemberId { get; set; } = "";

    [Field("0+")]
    public int MemberEpoch { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.MemberId)]
    public string? InstanceId { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? RackId { get; set; }

    [Field("0+")]
    public int RebalanceTimeoutMs { get; set; } = -1;

    [Field("0+", Nullable = "0+", Meaning = Meaning.TopicName)]
    public List<string>? SubscribedTopicNames { get; set; }

    /// <summary>In RE2 syntax. It is matched against the names on the cluster, so a gateway must not pass it on.</summary>
    [Field("1+", Nullable = "1+", Meaning = Meaning.Opaque)]
    public string? SubscribedTopicRegex { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? ServerAssignor { get; set; }

    [Field("0+", Nullable = "0+")]
    public List<OwnedTopic>? TopicPartitions { get; set; }

    /// <summary>
    /// Set in each heartbeat by a gateway that resolves the member's regular expression. Members with the same expression and the same
    /// scope subscribe to the same topics.
    /// </summary>
    [Field("1+", Nullable = "1+", Tag = FieldAttribute.FirstOwnTag, Tagged = "1+", Meaning = Meaning.Opaque)]
    public string? PatternScope { get; set; }

    [KafkaStruct]
    public sealed partial class OwnedTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}

/// <summary>The answer to <see cref="ConsumerGroupHeartbeatRequest"/>.</summary>
[KafkaMessage(ApiKey.ConsumerGroupHeartbeat, MessageKind.Response, Versions = "0-1", Flexible = "0+")]
public sealed partial class ConsumerGroupHeartbeatResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
    public string? ErrorMessage { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.MemberId)]
    public string? MemberId { get; set; }

    [Field("0+")]
    public int MemberEpoch { get; set; }

    [Field("0+")]
    public int HeartbeatIntervalMs { get; set; }

    [Field("0+", Nullable = "0+")]
    public MemberAssignment? Assignment { get; set; }

    [KafkaStruct]
    public sealed partial class MemberAssignment
    {
        [Field("0+")]
        public List<AssignedTopic> TopicPartitions { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AssignedTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}
