using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>The producer and the current transaction of a transactional id in __transaction_state.</summary>
[KafkaMessage(MessageKind.Data, Versions = "0-1", Flexible = "1+")]
public sealed partial class TransactionLogValue
{
    [Field("0+")]
    public long ProducerId { get; set; }

    [Field("1+", Tag = 0, Tagged = "1+")]
    public long PreviousProducerId { get; set; } = -1;

    [Field("1+", Tag = 1, Tagged = "1+")]
    public long NextProducerId { get; set; } = -1;

    [Field("0+")]
    public short ProducerEpoch { get; set; }

    [Field("1+", Tag = 3, Tagged = "1+")]
    public short NextProducerEpoch { get; set; } = -1;

    [Field("0+")]
    public int TransactionTimeoutMs { get; set; }

    [Field("0+")]
    public sbyte TransactionStatus { get; set; }

    [Field("0+", Nullable = "0+")]
    public List<PartitionsSchema>? TransactionPartitions { get; set; } = [];

    [Field("0+")]
    public long TransactionLastUpdateTimestampMs { get; set; }

    [Field("0+")]
    public long TransactionStartTimestampMs { get; set; }

    [Field("1+", Tag = 2, Tagged = "1+")]
    public short ClientTransactionVersion { get; set; }

    /// <summary>For an id of a bundle: the fencing epoch with which this cluster had taken the bundle over when the producer started.</summary>
    [Field("1+", Tag = FieldAttribute.FirstOwnTag, Tagged = "1+")]
    public long HomeSince { get; set; }

    [KafkaStruct]
    public sealed partial class PartitionsSchema
    {
        [Field("0+", Meaning = Meaning.Opaque)]
        public string Topic { get; set; } = "";

        [Field("0+")]
        public List<int> PartitionIds { get; set; } = [];

        /// <summary>The fencing epoch of the topic's last failover before it joined the transaction; 0 for none, -1 if unknown.</summary>
        [Field("1+", Tag = FieldAttribute.FirstOwnTag, Tagged = "1+")]
        public long LastFailover { get; set; } = -1;
    }
}
