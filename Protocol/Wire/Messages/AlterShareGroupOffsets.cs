using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Sets the start offsets of a share group that has no members (KIP-932).</summary>
[KafkaMessage(ApiKey.AlterShareGroupOffsets, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class AlterShareGroupOffsetsRequest
{
    [Field("0+", Meaning = Meaning.GroupId)]
    public string GroupId { get; set; } = "";

    [Field("0+")]
    public List<AskedTopic> Topics { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AskedTopic
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string TopicName { get; set; } = "";

        [Field("0+")]
        public List<AskedPartition> Partitions { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AskedPartition
    {
        [Field("0+")]
        public int PartitionIndex { get; set; }

        [Field("0+")]
        public long StartOffset { get; set; }
    }
}

/// <summary>The answer to <see cref="AlterShareGroupOffsetsRequest"/>.</summary>
[KafkaMessage(ApiKey.AlterShareGroupOffsets, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class AlterShareGroupOffsetsResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
    public string? ErrorMessage { get; set; }

    [Field("0+")]
    public List<TopicResult> Responses { get; set; } = [];

    [KafkaStruct]
    public sealed partial class TopicResult
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string TopicName { get; set; } = "";

        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<PartitionResult> Partitions { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class PartitionResult
    {
        [Field("0+")]
        public int PartitionIndex { get; set; }

        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }
    }
}
