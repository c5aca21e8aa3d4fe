using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Tells the state and the partitions of transactions (KIP-664).</summary>
[KafkaMessage(ApiKey.DescribeTransactions, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeTransactionsRequest
{
    [Field("0+", Meaning = Meaning.TransactionalId)]
    public List<string> TransactionalIds { get; set; } = [];
}

/// <summary>The answer to <see cref="DescribeTransactionsRequest"/>.</summary>
[KafkaMessage(ApiKey.DescribeTransactions, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeTransactionsResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public List<DescribedTransaction> TransactionStates { get; set; } = [];

    [KafkaStruct]
    public sealed partial class DescribedTransaction
    {
        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Meaning = Meaning.TransactionalId)]
        public string TransactionalId { get; set; } = "";

        [Field("0+", Meaning = Meaning.Opaque)]
        public string TransactionState { get; set; } = "";

        [Field("0+")]
        public int TransactionTimeoutMs { get; set; }

        [Field("0+")]
        public long TransactionStartTimeMs { get; set; }

        [Field("0+", Meaning = Meaning.ProducerId)]
        public long ProducerId { get; set; }

        [Field("0+")]
        public short ProducerEpoch { get; set; }

        [Field("0+")]
        public List<TopicData> Topics { get; set; } = [];

        [KafkaStruct]
        public sealed partial class TopicData
        {
            [Field("0+", Meaning = Meaning.TopicName)]
            public string Topic { get; set; } = "";

            [Field("0+")]
            public List<int> Partitions { get; set; } = [];
        }
    }
}
