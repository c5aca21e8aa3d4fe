using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Private API of our broker: what the store of tiered storage has, also if it belongs to another cluster. Any broker answers it. Changes nothing.</summary>
[KafkaMessage(ApiKey.DescribeBucket, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeBucketRequest
{
    /// <summary>Null for all.</summary>
    [Field("0+", Nullable = "0+", Meaning = Meaning.TopicId)]
    public List<Guid>? Topics { get; set; }

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }
}

/// <summary>The answer to <see cref="DescribeBucketRequest"/>. INVALID_CONFIG: the broker has no store. KAFKA_STORAGE_ERROR: the store fails.</summary>
[KafkaMessage(ApiKey.DescribeBucket, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeBucketResponse
{
    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? ErrorMessage { get; set; }

    /// <summary>The id of the cluster that owns the bucket; null if this cluster does, or none.</summary>
    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? OtherOwner { get; set; }

    [Field("0+")]
    public List<BucketTopic> Topics { get; set; } = [];

    /// <summary>The newest remote records of a topic, with the facts of its newest manifest.</summary>
    [KafkaStruct]
    public sealed partial class BucketTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        /// <summary>Empty if none of its manifests can be read.</summary>
        [Field("0+", Meaning = Meaning.TopicName)]
        public string Name { get; set; } = "";

        /// <summary>The highest one with which a manifest was written.</summary>
        [Field("0+")]
        public long FencingEpoch { get; set; }

        [Field("0+")]
        public List<BucketConfig> Configs { get; set; } = [];

        /// <summary>All partitions, by number.</summary>
        [Field("0+")]
        public List<BucketPartition> Partitions { get; set; } = [];

        [KafkaStruct]
        public sealed partial class BucketConfig
        {
            [Field("0+", Meaning = Meaning.Opaque)]
            public string Name { get; set; } = "";

            [Field("0+", Meaning = Meaning.Opaque)]
            public string Value { get; set; } = "";

            /// <summary>The broker needs it to find the objects, and does not describe it to clients.</summary>
            [Field("0+")]
            public bool IsHidden { get; set; }
        }

        /// <summary>The offsets are 0 if the bucket has no manifest that can be read.</summary>
        [KafkaStruct]
        public sealed partial class BucketPartition
        {
            [Field("0+")]
            public long StartOffset { get; set; }

            [Field("0+")]
            public long EndOffset { get; set; }

            [Field("0+")]
            public long Bytes { get; set; }

            /// <summary>-1 if there are no records.</summary>
            [Field("0+")]
            public long MaxTimestampMs { get; set; } = -1;

            /// <summary>Whether it has a manifest that cannot be read.</summary>
            [Field("0+")]
            public bool IsDamaged { get; set; }

            /// <summary>The ranges whose objects are missing. Only for topics that the cluster lacks.</summary>
            [Field("0+")]
            public List<MissingRange> Missing { get; set; } = [];

            /// <summary>Whether its last days have transactions. Only in a list of all topics, if the cluster lacks it.</summary>
            [Field("0+", Tag = 0, Tagged = "0+")]
            public bool HasTransactions { get; set; }

            [KafkaStruct]
            public sealed partial class MissingRange
            {
                [Field("0+")]
                public long From { get; set; }

                /// <summary>The first offset after it.</summary>
                [Field("0+")]
                public long To { get; set; }
            }
        }
    }
}
