using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: tells a broker which records of a bundle it must keep, because a failover may undo the transactions that have replaced or consumed them. It replaces
/// the last request for the bundle. Brokers do not store it: until they get one, they keep all records of the tenant.
/// </summary>
[KafkaMessage(ApiKey.HoldRecords, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class HoldRecordsRequest
{
    /// <summary>The bundle's commit log.</summary>
    [Field("0+", Meaning = Meaning.TopicId)]
    public Guid LogId { get; set; }

    /// <summary>The bundle's other topics. Their partitions keep all records, unless they are in <see cref="Partitions"/>.</summary>
    [Field("0+", Meaning = Meaning.TopicId)]
    public List<Guid> Topics { get; set; } = [];

    [Field("0+")]
    public List<PartitionHold> Partitions { get; set; } = [];

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }

    [KafkaStruct]
    public sealed partial class PartitionHold
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public int Index { get; set; }

        /// <summary>Compaction stays below this offset.</summary>
        [Field("0+")]
        public long CleanableEnd { get; set; }

        /// <summary>DeleteRecords stays below this offset.</summary>
        [Field("0+")]
        public long DeletableEnd { get; set; }
    }
}

/// <summary>The answer to <see cref="HoldRecordsRequest"/>.</summary>
[KafkaMessage(ApiKey.HoldRecords, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class HoldRecordsResponse
{
    [Field("0+")]
    public short ErrorCode { get; set; }
}
