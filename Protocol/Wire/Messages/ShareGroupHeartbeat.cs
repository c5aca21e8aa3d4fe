using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>A share consumer joins its group, stays in it or leaves, and learns its partitions (KIP-932).</summary>
[KafkaMessage(ApiKey.ShareGroupHeartbeat, MessageKind.Request, Versions = "1", Flexible = "0+")]
public sealed partial class ShareGroupHeartbeatRequest
{
    [Field("0+", Meaning = Meaning.GroupId)]
    public string GroupId { get; set; } = "";

    [Field("0+", Meaning = Meaning.MemberId)]
    public string MemberId { get; set; } = "";

    [Field("0+")]
    public int MemberEpoch { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? RackId { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.TopicName)]
    public List<string>? SubscribedTopicNames { get; set; }
}

/// <summary>The answer to <see cref="ShareGroupHeartbeatRequest"/>.</summary>
[KafkaMessage(ApiKey.ShareGroupHeartbeat, MessageKind.Response, Versions = "1", Flexible = "0+")]
public sealed partial class ShareGroupHeartbeatResponse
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
