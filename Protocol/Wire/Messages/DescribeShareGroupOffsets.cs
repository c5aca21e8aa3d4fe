using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>The start offsets of share groups, and their lag (KIP-932).</summary>
[KafkaMessage(ApiKey.DescribeShareGroupOffsets, MessageKind.Request, Versions = "0-1", Flexible = "0+")]
public sealed partial class DescribeShareGroupOffsetsRequest
{
    [Field("0+")]
    public List<AskedGroup> Groups { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AskedGroup
    {
        [Field("0+", Meaning = Meaning.GroupId)]
        public string GroupId { get; set; } = "";

        [Field("0+", Nullable = "0+")]
        public List<AskedTopic>? Topics { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AskedTopic
    {
        [Field("0+", Meaning = Meaning.TopicName)]
        public string TopicName { get; set; } = "";

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}

/// <summary>The answer to <see cref="DescribeShareGroupOffsetsRequest"/>.</summary>
[KafkaMessage(ApiKey.DescribeShareGroupOffsets, MessageKind.Response, Versions = "0-1", Flexible = "0+")]
public sealed partial class DescribeShareGroupOffsetsResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public List<GroupResult> Groups { get; set; } = [];

    [KafkaStruct]
    public sealed partial class GroupResult
    {
        [Field("0+", Meaning = Meaning.GroupId)]
        public string GroupId { get; set; } = "";

        [Field("0+")]
        public List<TopicResult> Topics { get; set; } = [];

        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }
    }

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
        public long StartOffset { get; set; }

        [Field("0+")]
        public int LeaderEpoch { get; set; }

        [Field("1+")]
        public long Lag { get; set; } = -1;

        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }
    }
}
