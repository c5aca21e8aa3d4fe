using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Stores consumer positions of a group that take effect when a transaction commits.</summary>
[KafkaMessage(ApiKey.TxnOffsetCommit, MessageKind.Request, Versions = "0-5", Flexible = "3+")]
public sealed partial class TxnOffsetCommitRequest
{
    [Field("0+", Meaning = Meaning.TransactionalId)]
    public string TransactionalId { get; set; } = "";

    [Field("0+", Meaning = Meaning.GroupId)]
    public string GroupId { get; set; } = "";

    [Field("0+", Meaning = Meaning.ProducerId)]
    public long ProducerId { get; set; }

    [Field("0+")]
    public short ProducerEpoch { get; set; }

    [Field("3+")]
    public int GenerationId { get; set; } = -1;

    [Field("3+", Meaning = Meaning.MemberId)]
    public string MemberId { get; set; } = "";

    [Field("3+", Nullable = "3+", Meaning = Meaning.MemberId)]
    public string? GroupInstanceId { get; set; }

    [Field("0+")]
    public List<TxnOffsetCommitRequestTopic> Topics { get; set; } = [];

    /// <summary>Not in Kafka: the region whose mirrors the client has read. A gateway sets it for the home of a bundle.</summary>
    [Field("3+", Tag = FieldAttribute.FirstOwnTag, Tagged = "3+", Meaning = Meaning.Opaque)]
    public string MirrorRegion { get; set; } = "";

    [KafkaStruct]
    public sealed partial class TxnOffsetCommitRequestTopic
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string Name { get; set; } = "";

        [Field("0+")]
        public List<TxnOffsetCommitRequestPartition> Partitions { get; set; } = [];

        [KafkaStruct]
        public sealed partial class TxnOffsetCommitRequestPartition
        {
            [Field("0+")]
            public int PartitionIndex { get; set; }

            [Field("0+")]
            public long CommittedOffset { get; set; }

            [Field("2+")]
            public int CommittedLeaderEpoch { get; set; } = -1;

            [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
            public string? CommittedMetadata { get; set; } = "";
        }
    }
}

/// <summary>The answer to <see cref="TxnOffsetCommitRequest"/>.</summary>
[KafkaMessage(ApiKey.TxnOffsetCommit, MessageKind.Response, Versions = "0-5", Flexible = "3+")]
public sealed partial class TxnOffsetCommitResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public List<TxnOffsetCommitResponseTopic> Topics { get; set; } = [];

    [KafkaStruct]
    public sealed partial class TxnOffsetCommitResponseTopic
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string Name { get; set; } = "";

        [Field("0+")]
        public List<TxnOffsetCommitResponsePartition> Partitions { get; set; } = [];

        [KafkaStruct]
        public sealed partial class TxnOffsetCommitResponsePartition
        {
            [Field("0+")]
            public int PartitionIndex { get; set; }

            [Field("0+")]
            public short ErrorCode { get; set; }
        }
    }
}
