using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Directories of logs with their partitions and sizes (KIP-113, KIP-827).</summary>
[KafkaMessage(ApiKey.DescribeLogDirs, MessageKind.Request, Versions = "1-5", Flexible = "2+")]
public sealed partial class DescribeLogDirsRequest
{
    [Field("0+", Nullable = "0+")]
    public List<DescribableLogDirTopic>? Topics { get; set; } = [];

    [KafkaStruct]
    public sealed partial class DescribableLogDirTopic
    {
        [Field("0+", Meaning = Meaning.TopicName, Key = true)]
        public string Topic { get; set; } = "";

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}

/// <summary>The answer to <see cref="DescribeLogDirsRequest"/>.</summary>
[KafkaMessage(ApiKey.DescribeLogDirs, MessageKind.Response, Versions = "1-5", Flexible = "2+")]
public sealed partial class DescribeLogDirsResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("3+")]
    public short ErrorCode { get; set; }

    [Field("0+")]
    public List<DescribeLogDirsResult> Results { get; set; } = [];

    [KafkaStruct]
    public sealed partial class DescribeLogDirsResult
    {
        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Meaning = Meaning.Opaque)]
        public string LogDir { get; set; } = "";

        [Field("0+")]
        public List<DescribeLogDirsTopic> Topics { get; set; } = [];

        [Field("4+")]
        public long TotalBytes { get; set; } = -1;

        [Field("4+")]
        public long UsableBytes { get; set; } = -1;

        [Field("5+")]
        public bool IsCordoned { get; set; }

        [KafkaStruct]
        public sealed partial class DescribeLogDirsTopic
        {
            [Field("0+", Meaning = Meaning.TopicName)]
            public string Name { get; set; } = "";

            [Field("0+")]
            public List<DescribeLogDirsPartition> Partitions { get; set; } = [];

            [KafkaStruct]
            public sealed partial class DescribeLogDirsPartition
            {
                [Field("0+")]
                public int PartitionIndex { get; set; }

                [Field("0+")]
                public long PartitionSize { get; set; }

                [Field("0+")]
                public long OffsetLag { get; set; }

                [Field("0+")]
                public bool IsFutureKey { get; set; }

                /// <summary>Only our broker sends this: the partition's size in tiered storage, as far as this replica knows.</summary>
                [Field("2+", Tag = FieldAttribute.FirstOwnTag, Tagged = "2+")]
                public long RemoteBytes { get; set; }

                /// <summary>The part of <see cref="RemoteBytes"/> that this replica does not have too. With <see cref="PartitionSize"/>, each byte counts once.</summary>
                [Field("2+", Tag = FieldAttribute.FirstOwnTag + 1, Tagged = "2+")]
                public long OnlyRemoteBytes { get; set; }
            }
        }
    }
}
