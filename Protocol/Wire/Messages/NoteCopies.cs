using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: says how far another region has copied partitions of topics with rpo.max. The broker then acknowledges the writes that have waited for
/// this. The link of the home region sends it when the other region has copied more, and repeats it every second, for example for new leaders.
/// </summary>
[KafkaMessage(ApiKey.NoteCopies, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class NoteCopiesRequest
{
    /// <summary>The region that has the copies.</summary>
    [Field("0+", Meaning = Meaning.Opaque)]
    public string Region { get; set; } = "";

    [Field("0+")]
    public List<PartitionCopy> Partitions { get; set; } = [];

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Tag = 0, Tagged = "0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }

    /// <summary>The region gets the records of a transaction only after its commit, as a mirror on Apache Kafka does.</summary>
    [Field("0+", Tag = 1, Tagged = "0+")]
    public bool IsCommittedOnly { get; set; }

    [KafkaStruct]
    public sealed partial class PartitionCopy
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public int Index { get; set; }

        /// <summary>The region has every record below this offset on disk.</summary>
        [Field("0+")]
        public long EndOffset { get; set; }
    }
}

/// <summary>The answer to <see cref="NoteCopiesRequest"/>.</summary>
[KafkaMessage(ApiKey.NoteCopies, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class NoteCopiesResponse
{
    /// <summary>NOT_LEADER_OR_FOLLOWER if this broker does not lead one of the partitions. The other partitions were noted.</summary>
    [Field("0+")]
    public short ErrorCode { get; set; }
}
