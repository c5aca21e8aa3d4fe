using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: <see cref="AlterHomeRequest"/> for many topics, with one change of the metadata. It removes no records. It
/// waits for no transaction and no replica, because one topic would then delay all others.
/// </summary>
[KafkaMessage(ApiKey.AlterHomes, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class AlterHomesRequest
{
    /// <summary>The changes, each for another topic.</summary>
    [Field("0+")]
    public List<TopicHome> Topics { get; set; } = [];

    /// <summary>The change of one topic. <see cref="AlterHomeRequest"/> describes the fields.</summary>
    [KafkaStruct]
    public sealed partial class TopicHome
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
        public string? HomeRegion { get; set; }

        [Field("0+")]
        public long FencingEpoch { get; set; }

        [Field("0+")]
        public bool NeedsLease { get; set; }

        [Field("0+")]
        public long LastFailover { get; set; }

        [Field("0+", Meaning = Meaning.Secret)]
        public ReadOnlyMemory<byte> Proof { get; set; }
    }
}

/// <summary>The answer to <see cref="AlterHomesRequest"/>.</summary>
[KafkaMessage(ApiKey.AlterHomes, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class AlterHomesResponse
{
    /// <summary>The topics that are finished or refused. For each of the others, send an <see cref="AlterHomeRequest"/>.</summary>
    [Field("0+")]
    public List<TopicResult> Topics { get; set; } = [];

    /// <summary>The result for one topic. <see cref="AlterHomeResponse"/> describes the fields.</summary>
    [KafkaStruct]
    public sealed partial class TopicResult
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }

        [Field("0+")]
        public List<AlterHomeResponse.PartitionEnds> Partitions { get; set; } = [];
    }
}
