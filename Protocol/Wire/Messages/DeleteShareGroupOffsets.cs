using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Removes the start offsets of topics from a share group that has no members (KIP-932).</summary>
[KafkaMessage(ApiKey.DeleteShareGroupOffsets, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class DeleteShareGroupOffsetsRequest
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
    }
}

/// <summary>The answer to <see cref="DeleteShareGroupOffsetsRequest"/>.</summary>
[KafkaMessage(ApiKey.DeleteShareGroupOffsets, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class DeleteShareGroupOffsetsResponse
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
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }
    }
}
