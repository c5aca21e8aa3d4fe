using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: appends committed batches of the source at the offsets they have there. Refused: a gap
/// (OFFSET_OUT_OF_RANGE; except where retention or compaction removed the source's records), an overlap with other bytes
/// (CORRUPT_MESSAGE), a stale fencing epoch (FENCED_LEADER_EPOCH), a topic that is not a mirror (INVALID_TOPIC_EXCEPTION). An overlap with the same bytes is
/// accepted and not stored again. Answered when the batches are as durable as an acks=all produce.
/// </summary>
[KafkaMessage(ApiKey.MirrorAppend, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class MirrorAppendRequest
{
    [Field("0+", Meaning = Meaning.TopicId)]
    public Guid TopicId { get; set; }

    [Field("0+")]
    public long FencingEpoch { get; set; }

    /// <summary>
    /// The topic's home is this cluster, with exactly this fencing epoch, and the batches are records that only a former home had: they are added at the end of the log,
    /// at new offsets and with their producers' ids and sequences.
    /// </summary>
    [Field("0+", Tag = 0, Tagged = "0+")]
    public bool IsFromFork { get; set; }

    [Field("0+")]
    public List<PartitionBatches> Partitions { get; set; } = [];

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Tag = 1, Tagged = "0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }

    [KafkaStruct]
    public sealed partial class PartitionBatches
    {
        [Field("0+")]
        public int Index { get; set; }

        /// <summary>Log start offset of the source: what lies below may be dropped, and a first batch may begin here.</summary>
        [Field("0+")]
        public long SourceLogStartOffset { get; set; }

        /// <summary>
        /// From this offset up to the last record, the request has every record that the source has: missing offsets were removed by compaction. -1: offsets
        /// may be missing because batches were lost on the way.
        /// </summary>
        [Field("0+", Tag = 0, Tagged = "0+")]
        public long CompleteFrom { get; set; } = -1;

        /// <summary>
        /// With <see cref="IsFromFork"/> and one batch: it is refused with OFFSET_OUT_OF_RANGE unless the log ends at this offset.
        /// -1: any end.
        /// </summary>
        [Field("0+", Tag = 1, Tagged = "0+")]
        public long ExpectedEnd { get; set; } = -1;

        /// <summary>Whole batches, base offsets included, as they are in the source's log.</summary>
        [Field("0+", Nullable = "0+", Meaning = Meaning.Records)]
        public WireRecords Records { get; set; }
    }
}

/// <summary>The answer to <see cref="MirrorAppendRequest"/>.</summary>
[KafkaMessage(ApiKey.MirrorAppend, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class MirrorAppendResponse
{
    [Field("0+")]
    public List<PartitionResult> Partitions { get; set; } = [];

    [KafkaStruct]
    public sealed partial class PartitionResult
    {
        [Field("0+")]
        public int Index { get; set; }

        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }

        [Field("0+")]
        public long LogStartOffset { get; set; }

        /// <summary>Durable end of the copy, also after an error: where to resume.</summary>
        [Field("0+")]
        public long LogEndOffset { get; set; }

        /// <summary>With <see cref="MirrorAppendRequest.IsFromFork"/>: how many records were not added, because their producer has sent them again.</summary>
        [Field("0+", Tag = 0, Tagged = "0+")]
        public int PresentRecords { get; set; }
    }
}
