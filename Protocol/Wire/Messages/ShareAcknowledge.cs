using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>A member of a share group accepts, releases or rejects records, or renews their locks (KIP-932).</summary>
[KafkaMessage(ApiKey.ShareAcknowledge, MessageKind.Request, Versions = "1-2", Flexible = "0+")]
public sealed partial class ShareAcknowledgeRequest
{
    [Field("0+", Nullable = "0+", Meaning = Meaning.GroupId)]
    public string? GroupId { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.MemberId)]
    public string? MemberId { get; set; } = "";

    [Field("0+")]
    public int ShareSessionEpoch { get; set; }

    [Field("2+")]
    public bool IsRenewAck { get; set; }

    [Field("0+")]
    public List<AcknowledgeTopic> Topics { get; set; } = [];

    [KafkaStruct]
    public sealed partial class AcknowledgeTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<AcknowledgePartition> Partitions { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AcknowledgePartition
    {
        [Field("0+")]
        public int PartitionIndex { get; set; }

        [Field("0+")]
        public List<AcknowledgementBatch> AcknowledgementBatches { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AcknowledgementBatch
    {
        [Field("0+")]
        public long FirstOffset { get; set; }

        [Field("0+")]
        public long LastOffset { get; set; }

        [Field("0+")]
        public List<sbyte> AcknowledgeTypes { get; set; } = [];
    }
}

/// <summary>The answer to <see cref="ShareAcknowledgeRequest"/>.</summary>
[KafkaMessage(ApiKey.ShareAcknowledge, MessageKind.Response, Versions = "1-2", Flexible = "0+")]
public sealed partial class ShareAcknowledgeResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
    public string? ErrorMessage { get; set; }

    [Field("2+")]
    public int AcquisitionLockTimeoutMs { get; set; }

    [Field("0+")]
    public List<ShareAcknowledgeTopicResponse> Responses { get; set; } = [];

    [Field("0+")]
    public List<NodeEndpoint> NodeEndpoints { get; set; } = [];

    [KafkaStruct]
    public sealed partial class ShareAcknowledgeTopicResponse
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<PartitionData> Partitions { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class PartitionData
    {
        [Field("0+")]
        public int PartitionIndex { get; set; }

        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }

        [Field("0+")]
        public LeaderIdAndEpoch CurrentLeader { get; set; } = new();
    }

    [KafkaStruct]
    public sealed partial class LeaderIdAndEpoch
    {
        [Field("0+", Meaning = Meaning.BrokerId)]
        public int LeaderId { get; set; }

        [Field("0+")]
        public int LeaderEpoch { get; set; }
    }

    [KafkaStruct]
    public sealed partial class NodeEndpoint
    {
        [Field("0+", Meaning = Meaning.BrokerId)]
        public int NodeId { get; set; }

        [Field("0+", Meaning = Meaning.BrokerHost)]
        public string Host { get; set; } = "";

        [Field("0+", Meaning = Meaning.BrokerPort)]
        public int Port { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.BrokerRack)]
        public string? Rack { get; set; }
    }
}
