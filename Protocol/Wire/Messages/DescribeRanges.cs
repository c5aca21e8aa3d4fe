using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: asks the leader of some partitions for the contents of a record in a bundle's commit log. One partition's error fails the request, but
/// partitions that do not exist are left out. With rpo.max, the answer for a transaction waits for other regions as a producer would.
/// </summary>
[KafkaMessage(ApiKey.DescribeRanges, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeRangesRequest
{
    /// <summary>The producer whose transaction is committed; -1 asks for a checkpoint's ranges and for all open transactions.</summary>
    [Field("0+")]
    public long ProducerId { get; set; } = -1;

    /// <summary>If the producer has a marker of a later coordinator, the error is TRANSACTION_COORDINATOR_FENCED: its open transaction may be the next one.</summary>
    [Field("0+")]
    public int CoordinatorEpoch { get; set; }

    [Field("0+")]
    public List<AskedPartition> Partitions { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AskedPartition
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string Topic { get; set; } = "";

        [Field("0+")]
        public int Index { get; set; }

        /// <summary>The offset that the transaction commits for the partition; -1 asks for the records that it has written.</summary>
        [Field("0+")]
        public long ReadTo { get; set; } = -1;
    }
}

/// <summary>The answer to <see cref="DescribeRangesRequest"/>.</summary>
[KafkaMessage(ApiKey.DescribeRanges, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeRangesResponse
{
    [Field("0+")]
    public short ErrorCode { get; set; }

    /// <summary>The broker's time before it read the ranges, in milliseconds since the Unix epoch.</summary>
    [Field("0+")]
    public long ClockMs { get; set; }

    [Field("0+")]
    public List<CommitLogValue.PartitionRange> Ranges { get; set; } = [];

    /// <summary>The producer's pending offsets in the partitions of __consumer_offsets.</summary>
    [Field("0+")]
    public List<CommitLogValue.GroupOffset> Offsets { get; set; } = [];

    [Field("0+")]
    public List<OpenTransaction> Open { get; set; } = [];

    /// <summary>With a checkpoint's ranges: the leader epochs of each partition, in the order of its log.</summary>
    [Field("0+")]
    public List<PartitionEpoch> Epochs { get; set; } = [];

    [KafkaStruct]
    public sealed partial class PartitionEpoch
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public int Index { get; set; }

        [Field("0+")]
        public int LeaderEpoch { get; set; }

        [Field("0+")]
        public long StartOffset { get; set; }
    }

    [KafkaStruct]
    public sealed partial class OpenTransaction
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public int Index { get; set; }

        [Field("0+")]
        public long ProducerId { get; set; }

        [Field("0+")]
        public short ProducerEpoch { get; set; }

        /// <summary>That of the producer's last marker; -1 if it has none.</summary>
        [Field("0+")]
        public int CoordinatorEpoch { get; set; }

        [Field("0+")]
        public long First { get; set; }

        /// <summary>The offset after its last record.</summary>
        [Field("0+")]
        public long End { get; set; }
    }
}
