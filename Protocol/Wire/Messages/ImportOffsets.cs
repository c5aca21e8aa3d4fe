using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: stores offsets that consumer groups committed in another region, with the time of the commit. An offset is stored only if its
/// group does not consume in this cluster and the stored offset is older.
/// If the local log is shorter than the offset, the log's end is stored. Requests may be
/// repeated. A group without offsets in the request means that the group has members in the other region: this cluster then restarts the retention time of the
/// group's stored offsets.
/// </summary>
[KafkaMessage(ApiKey.ImportOffsets, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class ImportOffsetsRequest
{
    [Field("0+")]
    public List<ImportedGroup> Groups { get; set; } = [];

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Tag = 0, Tagged = "0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }

    /// <summary>
    /// The offsets are those of a bundle's commit log. They replace later ones too, also in groups with members. An offset of -1 deletes
    /// the stored one. A negative commit time means now, but later than its absolute value.
    /// </summary>
    [Field("0+", Tag = 1, Tagged = "0+")]
    public bool Replaces { get; set; }

    /// <summary>The region that has sent the offsets; empty for a commit log.</summary>
    [Field("0+", Tag = 2, Tagged = "0+", Meaning = Meaning.Opaque)]
    public string SourceRegion { get; set; } = "";

    [KafkaStruct]
    public sealed partial class ImportedGroup
    {
        [Field("0+", Meaning = Meaning.GroupId)]
        public string GroupId { get; set; } = "";

        [Field("0+")]
        public List<ImportedOffset> Offsets { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class ImportedOffset
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string Topic { get; set; } = "";

        [Field("0+")]
        public int Partition { get; set; }

        [Field("0+")]
        public long Offset { get; set; }

        [Field("0+")]
        public int LeaderEpoch { get; set; } = -1;

        [Field("0+", Meaning = Meaning.Opaque)]
        public string Metadata { get; set; } = "";

        [Field("0+")]
        public long CommitTimestampMs { get; set; }

        /// <summary>
        /// A lower offset was stored for this commit before. If the group has no offset for the partition any more, it was deleted: then nothing is stored.
        /// </summary>
        [Field("0+", Tag = 0, Tagged = "0+")]
        public bool IsStored { get; set; }

        /// <summary>The offset is stored only if the topic has this id. Zero: the topic may have any id.</summary>
        [Field("0+", Tag = 1, Tagged = "0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        /// <summary>The offset is the start offset of a share group. If its commit time is -1, it replaces only a lower one.</summary>
        [Field("0+", Tag = 2, Tagged = "0+")]
        public bool IsShare { get; set; }

        /// <inheritdoc cref="OffsetCommitValue.FencingEpoch"/>
        [Field("0+", Tag = 3, Tagged = "0+")]
        public long FencingEpoch { get; set; }
    }
}

/// <summary>The answer to <see cref="ImportOffsetsRequest"/>, in its order.</summary>
[KafkaMessage(ApiKey.ImportOffsets, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class ImportOffsetsResponse
{
    [Field("0+")]
    public List<GroupResult> Groups { get; set; } = [];

    [KafkaStruct]
    public sealed partial class GroupResult
    {
        /// <summary>
        /// NON_EMPTY_GROUP: the group consumes in this cluster. UNSTABLE_OFFSET_COMMIT: an open transaction has a newer offset. Send the
        /// offsets again: the members may be gone by then, and the transaction aborted.
        /// </summary>
        [Field("0+")]
        public short ErrorCode { get; set; }

        /// <summary>
        /// For each offset of the group: the offset itself, or the log's end if the local log is shorter; then send the offset again when the log has grown.
        /// -1: nothing is stored, because there is no such partition or its leader does not answer; then send the offset again too.
        /// </summary>
        [Field("0+")]
        public List<long> Reached { get; set; } = [];
    }
}
