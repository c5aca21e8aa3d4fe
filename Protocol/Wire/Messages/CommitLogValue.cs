using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// A record of a bundle's commit log: a transaction that its coordinator commits, or a checkpoint, which replaces the records before <see cref="ReplayFrom"/>. The version comes
/// before it. All names are those on the clusters.
/// </summary>
[KafkaMessage(MessageKind.Data, Versions = "0", Flexible = "0+")]
public sealed partial class CommitLogValue
{
    /// <summary>The fencing epoch with which the home that wrote the record took the bundle over.</summary>
    [Field("0+")]
    public long HomeSince { get; set; }

    /// <summary>The transaction's producer; -1 in a checkpoint.</summary>
    [Field("0+")]
    public long ProducerId { get; set; } = -1;

    /// <summary>In a checkpoint: the transactions before this offset of the commit log have their markers before the ends of the ranges.</summary>
    [Field("0+")]
    public long ReplayFrom { get; set; }

    /// <summary>In a checkpoint: when its ranges were read, in milliseconds since the Unix epoch.</summary>
    [Field("0+")]
    public long SampledMs { get; set; }

    [Field("0+")]
    public List<PartitionRange> Ranges { get; set; } = [];

    /// <summary>The offsets that the transaction commits. In a checkpoint: the last ones of the transactions before <see cref="ReplayFrom"/>.</summary>
    [Field("0+")]
    public List<GroupOffset> Offsets { get; set; } = [];

    /// <summary>A region that has the commit log's record needs the partition's records before <see cref="End"/>, too.</summary>
    [KafkaStruct]
    public sealed partial class PartitionRange
    {
        [Field("0+", Meaning = Meaning.Opaque)]
        public string Topic { get; set; } = "";

        [Field("0+", Meaning = Meaning.Opaque)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public int Index { get; set; }

        /// <summary>The transaction's first record; -1 if it has only read the partition. In a checkpoint: the last stable offset.</summary>
        [Field("0+")]
        public long First { get; set; } = -1;

        /// <summary>The offset after the last record that the transaction has written or read. In a checkpoint: the high watermark.</summary>
        [Field("0+")]
        public long End { get; set; }

        /// <summary>The leader epoch of the record before <see cref="End"/>; -1 if it is unknown. A replica from an old disk may have another record there.</summary>
        [Field("0+")]
        public int LeaderEpoch { get; set; } = -1;
    }

    [KafkaStruct]
    public sealed partial class GroupOffset
    {
        [Field("0+", Meaning = Meaning.Opaque)]
        public string Group { get; set; } = "";

        [Field("0+", Meaning = Meaning.Opaque)]
        public string Topic { get; set; } = "";

        [Field("0+", Meaning = Meaning.Opaque)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public int Index { get; set; }

        [Field("0+")]
        public long Offset { get; set; }

        [Field("0+")]
        public int LeaderEpoch { get; set; } = -1;

        [Field("0+", Meaning = Meaning.Opaque)]
        public string Metadata { get; set; } = "";

        /// <summary>
        /// The commit's timestamp, which rises with each commit in one home. A coordinator may repeat a record late, so this decides which
        /// one is the later. A checkpoint has the negated timestamp for a commit of an earlier home, or -1.
        /// </summary>
        [Field("0+")]
        public long CommittedMs { get; set; }

        /// <summary>The group's offset before the transaction; -1 if it had none.</summary>
        [Field("0+")]
        public long PreviousOffset { get; set; } = -1;

        /// <summary>When <see cref="PreviousOffset"/> was committed, in milliseconds since the Unix epoch.</summary>
        [Field("0+")]
        public long PreviousMs { get; set; }
    }
}
