using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>A member of a share group acquires records, and may acknowledge earlier ones (KIP-932).</summary>
[KafkaMessage(ApiKey.ShareFetch, MessageKind.Request, Versions = "1-2", Flexible = "0+")]
public sealed partial class ShareFetchRequest
{
    [Field("0+", Nullable = "0+", Meaning = Meaning.GroupId)]
    public string? GroupId { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.MemberId)]
    public string? MemberId { get; set; } = "";

    [Field("0+")]
    public int ShareSessionEpoch { get; set; }

    [Field("0+")]
    public int MaxWaitMs { get; set; }

    [Field("0+")]
    public int MinBytes { get; set; }

    [Field("0+")]
    public int MaxBytes { get; set; } = int.MaxValue;

    [Field("1+")]
    public int MaxRecords { get; set; }

    [Field("1+")]
    public int BatchSize { get; set; }

    [Field("2+")]
    public sbyte ShareAcquireMode { get; set; }

    [Field("2+")]
    public bool IsRenewAck { get; set; }

    [Field("0+")]
    public List<FetchTopic> Topics { get; set; } = [];

    [Field("0+")]
    public List<ForgottenTopic> ForgottenTopicsData { get; set; } = [];

    /// <summary>Set by a gateway while the tenant may store no more records. Dead letters of the request's partitions then wait.</summary>
    [Field("1+", Tag = FieldAttribute.FirstOwnTag, Tagged = "1+")]
    public bool HoldsDeadLetters { get; set; }

    /// <summary>Set by a gateway: the prefix of the tenant's names. A dead-letter topic must have it, and the headers of dead letters leave it out.</summary>
    [Field("1+", Tag = FieldAttribute.FirstOwnTag + 1, Tagged = "1+", Meaning = Meaning.Opaque)]
    public string TenantPrefix { get; set; } = "";

    [KafkaStruct]
    public sealed partial class FetchTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<FetchPartition> Partitions { get; set; } = [];

        /// <summary>Set by a gateway for another tenant's topic: the reader's name for it, for the headers of dead letters.</summary>
        [Field("1+", Tag = FieldAttribute.FirstOwnTag, Tagged = "1+", Meaning = Meaning.Opaque)]
        public string Alias { get; set; } = "";
    }

    [KafkaStruct]
    public sealed partial class FetchPartition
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

    [KafkaStruct]
    public sealed partial class ForgottenTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}

/// <summary>The answer to <see cref="ShareFetchRequest"/>.</summary>
[KafkaMessage(ApiKey.ShareFetch, MessageKind.Response, Versions = "1-2", Flexible = "0+")]
public sealed partial class ShareFetchResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
    public string? ErrorMessage { get; set; }

    [Field("1+")]
    public int AcquisitionLockTimeoutMs { get; set; }

    [Field("0+")]
    public List<ShareFetchableTopicResponse> Responses { get; set; } = [];

    [Field("0+")]
    public List<NodeEndpoint> NodeEndpoints { get; set; } = [];

    /// <summary>For a gateway, which counts them against the tenant's quota: the bytes of dead letters that were written since the last answer.</summary>
    [Field("1+", Tag = FieldAttribute.FirstOwnTag, Tagged = "1+")]
    public long DeadLetterBytes { get; set; }

    [KafkaStruct]
    public sealed partial class ShareFetchableTopicResponse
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
        public short AcknowledgeErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? AcknowledgeErrorMessage { get; set; }

        [Field("0+")]
        public LeaderIdAndEpoch CurrentLeader { get; set; } = new();

        [Field("0+", Meaning = Meaning.Records)]
        public WireRecords Records { get; set; }

        [Field("0+")]
        public List<AcquiredRange> AcquiredRecords { get; set; } = [];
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
    public sealed partial class AcquiredRange
    {
        [Field("0+")]
        public long FirstOffset { get; set; }

        [Field("0+")]
        public long LastOffset { get; set; }

        [Field("0+")]
        public short DeliveryCount { get; set; }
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
