using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: the leader of partitions reads or writes the state of share groups at their coordinator. Requests may be repeated.
/// FENCED_STATE_EPOCH: since the leader read the state, another one has read it, or the start offset was set or deleted.
/// </summary>
[KafkaMessage(ApiKey.ShareState, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class ShareStateRequest
{
    [Field("0+")]
    public List<AskedPartition> Partitions { get; set; } = [];

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }

    [KafkaStruct]
    public sealed partial class AskedPartition
    {
        [Field("0+", Meaning = Meaning.GroupId)]
        public string GroupId { get; set; } = "";

        [Field("0+", Meaning = Meaning.TopicName)]
        public string Topic { get; set; } = "";

        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public int Index { get; set; }

        /// <summary>A read stores <see cref="StartOffset"/> only if the group has no state for the partition yet.</summary>
        [Field("0+")]
        public bool IsRead { get; set; }

        [Field("0+")]
        public long StartOffset { get; set; }

        /// <summary>An encoded <see cref="ShareStateValue"/>.</summary>
        [Field("0+", Meaning = Meaning.Opaque)]
        public ReadOnlyMemory<byte> State { get; set; }

        /// <summary>The leader wants to deliver a record for the last time, after consumers have died with it. Only one partition of a group may do so at a time.</summary>
        [Field("0+")]
        public bool WantsTurn { get; set; }
    }
}

/// <summary>The answer to <see cref="ShareStateRequest"/>, in its order.</summary>
[KafkaMessage(ApiKey.ShareState, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class ShareStateResponse
{
    [Field("0+")]
    public List<PartitionResult> Partitions { get; set; } = [];

    [KafkaStruct]
    public sealed partial class PartitionResult
    {
        [Field("0+")]
        public short ErrorCode { get; set; }

        /// <summary>After a read.</summary>
        [Field("0+")]
        public long StartOffset { get; set; }

        /// <summary>After a read: an encoded <see cref="ShareStateValue"/>.</summary>
        [Field("0+", Meaning = Meaning.Opaque)]
        public ReadOnlyMemory<byte> State { get; set; }

        [Field("0+")]
        public bool HasTurn { get; set; }
    }
}

/// <summary>What a share group knows about the records of a partition from its start offset on. It is stored with that offset in __consumer_offsets.</summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class ShareStateValue
{
    /// <summary>Changes when a leader reads the state, and when anything but that leader sets the start offset.</summary>
    [Field("0+")]
    public long StateEpoch { get; set; }

    /// <summary>Rises with each write of a leader, so that a late one cannot replace a newer one.</summary>
    [Field("0+")]
    public long Revision { get; set; }

    /// <summary>By rising offset. Records that are in none of them were not delivered yet.</summary>
    [Field("0+")]
    public List<Run> Runs { get; set; } = [];

    /// <summary>How many partitions the topic had when the group got its first start offset in it; 0 if that is not known.</summary>
    [Field("0+", Tag = 0, Tagged = "0+")]
    public int InitialPartitions { get; set; }

    [KafkaStruct]
    public sealed partial class Run
    {
        [Field("0+")]
        public long FirstOffset { get; set; }

        [Field("0+")]
        public long LastOffset { get; set; }

        [Field("0+")]
        public sbyte State { get; set; }

        [Field("0+")]
        public short DeliveryCount { get; set; }
    }
}
