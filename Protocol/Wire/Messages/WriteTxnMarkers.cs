using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Asks the leaders of partitions to append the markers that end transactions.</summary>
[KafkaMessage(ApiKey.WriteTxnMarkers, MessageKind.Request, Versions = "1-2", Flexible = "1+")]
public sealed partial class WriteTxnMarkersRequest
{
    [Field("0+")]
    public List<WritableTxnMarker> Markers { get; set; } = [];

    [KafkaStruct]
    public sealed partial class WritableTxnMarker
    {
        [Field("0+", Meaning = Meaning.ProducerId)]
        public long ProducerId { get; set; }

        [Field("0+")]
        public short ProducerEpoch { get; set; }

        [Field("0+")]
        public bool TransactionResult { get; set; }

        [Field("0+")]
        public List<WritableTxnMarkerTopic> Topics { get; set; } = [];

        [Field("0+")]
        public int CoordinatorEpoch { get; set; }

        [Field("2+")]
        public sbyte TransactionVersion { get; set; }

        [KafkaStruct]
        public sealed partial class WritableTxnMarkerTopic
        {
            [Field("0+", Meaning = Meaning.TopicName)]
            public string Name { get; set; } = "";

            [Field("0+")]
            public List<int> PartitionIndexes { get; set; } = [];
        }
    }
}

/// <summary>The answer to <see cref="WriteTxnMarkersRequest"/>.</summary>
[KafkaMessage(ApiKey.WriteTxnMarkers, MessageKind.Response, Versions = "1-2", Flexible = "1+")]
public sealed partial class WriteTxnMarkersResponse
{
    [Field("0+")]
    public List<WritableTxnMarkerResult> Markers { get; set; } = [];

    [KafkaStruct]
    public sealed partial class WritableTxnMarkerResult
    {
        [Field("0+", Meaning = Meaning.ProducerId)]
        public long ProducerId { get; set; }

        [Field("0+")]
        public List<WritableTxnMarkerTopicResult> Topics { get; set; } = [];

        [KafkaStruct]
        public sealed partial class WritableTxnMarkerTopicResult
        {
            [Field("0+", Meaning = Meaning.TopicName)]
            public string Name { get; set; } = "";

            [Field("0+")]
            public List<WritableTxnMarkerPartitionResult> Partitions { get; set; } = [];

            [KafkaStruct]
            public sealed partial class WritableTxnMarkerPartitionResult
            {
                [Field("0+")]
                public int PartitionIndex { get; set; }

                [Field("0+")]
                public short ErrorCode { get; set; }
            }
        }
    }
}
