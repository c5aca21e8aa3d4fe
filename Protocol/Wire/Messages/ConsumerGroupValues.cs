using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>The key of the records in __consumer_offsets that are about a whole consumer group or share group.</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "none")]
public sealed partial class ConsumerGroupMetadataKey
{
    [Field("0", Meaning = Meaning.Opaque)]
    public string GroupId { get; set; } = "";
}

/// <summary>The epoch of a consumer group (record type 3).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ConsumerGroupMetadataValue
{
    [Field("0+")]
    public int Epoch { get; set; }

    [Field("0+", Tag = 0, Tagged = "0+")]
    public long MetadataHash { get; set; }
}

/// <summary>The key of the records in __consumer_offsets that are about one member of a consumer group or share group.</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "none")]
public sealed partial class ConsumerGroupMemberMetadataKey
{
    [Field("0", Meaning = Meaning.Opaque)]
    public string GroupId { get; set; } = "";

    [Field("0", Meaning = Meaning.Opaque)]
    public string MemberId { get; set; } = "";
}

/// <summary>The subscription of a member of a consumer group (record type 5).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ConsumerGroupMemberMetadataValue
{
    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? InstanceId { get; set; } = "";

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? RackId { get; set; } = "";

    [Field("0+", Meaning = Meaning.Opaque)]
    public string ClientId { get; set; } = "";

    [Field("0+", Meaning = Meaning.Opaque)]
    public string ClientHost { get; set; } = "";

    [Field("0+", Meaning = Meaning.Opaque)]
    public List<string> SubscribedTopicNames { get; set; } = [];

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? SubscribedTopicRegex { get; set; } = "";

    [Field("0+")]
    public int RebalanceTimeoutMs { get; set; } = -1;

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? ServerAssignor { get; set; } = "";

    [Field("0+", Nullable = "0+", Tag = 0, Tagged = "0+")]
    public ClassicMetadata? ClassicMemberMetadata { get; set; }

    [KafkaStruct]
    public sealed partial class ClassicMetadata
    {
        [Field("0+")]
        public int SessionTimeoutMs { get; set; }

        [Field("0+")]
        public List<ClassicProtocol> SupportedProtocols { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class ClassicProtocol
    {
        [Field("0+", Meaning = Meaning.Opaque)]
        public string Name { get; set; } = "";

        [Field("0+", Meaning = Meaning.Opaque)]
        public ReadOnlyMemory<byte> Metadata { get; set; }
    }
}

/// <summary>The epoch of the target assignment of a consumer group or share group (record types 6 and 12).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ConsumerGroupTargetAssignmentMetadataValue
{
    [Field("0+")]
    public int AssignmentEpoch { get; set; }

    [Field("0+", Tag = 0, Tagged = "0+")]
    public long AssignmentTimestamp { get; set; }
}

/// <summary>The target assignment of a member of a consumer group or share group (record types 7 and 13).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ConsumerGroupTargetAssignmentMemberValue
{
    [Field("0+")]
    public List<AssignedTopic> TopicPartitions { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AssignedTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}

/// <summary>The present assignment of a member of a consumer group (record type 8).</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ConsumerGroupCurrentMemberAssignmentValue
{
    [Field("0+")]
    public int MemberEpoch { get; set; }

    [Field("0+")]
    public int PreviousMemberEpoch { get; set; }

    [Field("0+")]
    public sbyte State { get; set; }

    [Field("0+")]
    public List<AssignedTopic> AssignedPartitions { get; set; } = [];

    [Field("0+")]
    public List<AssignedTopic> PartitionsPendingRevocation { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AssignedTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];

        [Field("0+", Nullable = "0+", Tag = 0, Tagged = "0+")]
        public List<int>? AssignmentEpochs { get; set; }
    }
}
