using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Adds partitions to a transaction. Clients send versions up to 3. With later versions, a leader adds or verifies a partition (KIP-890).</summary>
[KafkaMessage(ApiKey.AddPartitionsToTxn, MessageKind.Request, Versions = "0-5", Flexible = "3+")]
public sealed partial class AddPartitionsToTxnRequest
{
    [Field("4+")]
    public List<AddPartitionsToTxnTransaction> Transactions { get; set; } = [];

    [Field("0-3", Meaning = Meaning.TransactionalId)]
    public string V3AndBelowTransactionalId { get; set; } = "";

    [Field("0-3", Meaning = Meaning.ProducerId)]
    public long V3AndBelowProducerId { get; set; }

    [Field("0-3")]
    public short V3AndBelowProducerEpoch { get; set; }

    [Field("0-3")]
    public List<AddPartitionsToTxnTopic> V3AndBelowTopics { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AddPartitionsToTxnTransaction
    {
        [Field("4+", Meaning = Meaning.TransactionalId)]
        public string TransactionalId { get; set; } = "";

        [Field("4+", Meaning = Meaning.ProducerId)]
        public long ProducerId { get; set; }

        [Field("4+")]
        public short ProducerEpoch { get; set; }

        [Field("4+")]
        public bool VerifyOnly { get; set; }

        [Field("4+")]
        public List<AddPartitionsToTxnTopic> Topics { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AddPartitionsToTxnTopic
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string Name { get; set; } = "";

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}

/// <summary>The answer to <see cref="AddPartitionsToTxnRequest"/>.</summary>
[KafkaMessage(ApiKey.AddPartitionsToTxn, MessageKind.Response, Versions = "0-5", Flexible = "3+")]
public sealed partial class AddPartitionsToTxnResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("4+")]
    public short ErrorCode { get; set; }

    [Field("4+")]
    public List<AddPartitionsToTxnResult> ResultsByTransaction { get; set; } = [];

    [Field("0-3")]
    public List<AddPartitionsToTxnTopicResult> ResultsByTopicV3AndBelow { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AddPartitionsToTxnResult
    {
        [Field("4+", Meaning = Meaning.TransactionalId)]
        public string TransactionalId { get; set; } = "";

        [Field("4+")]
        public List<AddPartitionsToTxnTopicResult> TopicResults { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AddPartitionsToTxnTopicResult
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string Name { get; set; } = "";

        [Field("0+")]
        public List<AddPartitionsToTxnPartitionResult> ResultsByPartition { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AddPartitionsToTxnPartitionResult
    {
        [Field("0+")]
        public int PartitionIndex { get; set; }

        [Field("0+")]
        public short PartitionErrorCode { get; set; }
    }
}
