using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>The epoch of a share group (record type 11).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ShareGroupMetadataValue
{
    [Field("0+")]
    public int Epoch { get; set; }

    [Field("0+")]
    public long MetadataHash { get; set; }
}

/// <summary>The subscription of a member of a share group (record type 10).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ShareGroupMemberMetadataValue
{
    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? RackId { get; set; } = "";

    [Field("0+", Meaning = Meaning.Opaque)]
    public string ClientId { get; set; } = "";

    [Field("0+", Meaning = Meaning.Opaque)]
    public string ClientHost { get; set; } = "";

    [Field("0+", Meaning = Meaning.Opaque)]
    public List<string> SubscribedTopicNames { get; set; } = [];
}

/// <summary>The present assignment of a member of a share group (record type 14).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ShareGroupCurrentMemberAssignmentValue
{
    [Field("0+")]
    public int MemberEpoch { get; set; }

    [Field("0+")]
    public int PreviousMemberEpoch { get; set; }

    [Field("0+")]
    public sbyte State { get; set; }

    [Field("0+")]
    public List<AssignedTopic> AssignedPartitions { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AssignedTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}
