using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>Private API of our broker: which region this cluster takes for the home of some federated topics, and where their logs end. Changes nothing.</summary>
[KafkaMessage(ApiKey.DescribeHomes, MessageKind.Request, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeHomesRequest
{
    [Field("0+", Meaning = Meaning.TopicId)]
    public List<Guid> Topics { get; set; } = [];

    /// <summary>Asks for <see cref="DescribeHomesResponse.TopicHome.CompletePartitions"/>. Leaders then list their objects.</summary>
    [Field("0+", Tag = 0, Tagged = "0+")]
    public bool ChecksStore { get; set; }
}

/// <summary>The answer to <see cref="DescribeHomesRequest"/>, without the topics that the cluster does not have.</summary>
[KafkaMessage(ApiKey.DescribeHomes, MessageKind.Response, Versions = "0", Flexible = "0+")]
public sealed partial class DescribeHomesResponse
{
    [Field("0+")]
    public List<TopicHome> Topics { get; set; } = [];

    /// <summary>New with each start of the active controller's process; zero if this broker does not know it.</summary>
    [Field("0+", Tag = 0, Tagged = "0+", Meaning = Meaning.Opaque)]
    public Guid ControllerIncarnationId { get; set; }

    [KafkaStruct]
    public sealed partial class TopicHome
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        /// <summary>The region of which the topic is a mirror; null if this cluster accepts writes.</summary>
        [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
        public string? HomeRegion { get; set; }

        /// <summary>0 for a home that has never moved.</summary>
        [Field("0+")]
        public long FencingEpoch { get; set; }

        /// <summary>The log end offset of each partition, by number; -1 if this broker does not lead it, or does not know it.</summary>
        [Field("0+")]
        public List<long> LogEndOffsets { get; set; } = [];

        /// <summary>Since the last failover, a log has continued after the object store's records, because its disk lacked them.</summary>
        [Field("0+", Tag = 0, Tagged = "0+")]
        public bool HasContinued { get; set; }

        /// <summary>The log start offset of each partition, by number; -1 if this broker does not lead it.</summary>
        [Field("0+", Tag = 1, Tagged = "0+")]
        public List<long> LogStartOffsets { get; set; } = [];

        /// <summary>When a client last changed the topic's settings; 0 if none has.</summary>
        [Field("0+", Tag = 2, Tagged = "0+")]
        public long SettingsChangedMs { get; set; } = -1;

        /// <summary>The partitions that this broker leads, and whose records are on its disk or were just found in the store.</summary>
        [Field("0+", Tag = 3, Tagged = "0+")]
        public List<int> CompletePartitions { get; set; } = [];
    }
}
