using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Private API of our broker: makes this cluster the home of a federated topic, or a mirror. The home accepts producers' writes; a mirror accepts only the
/// link's appends. Idempotent. Errors: UNKNOWN_TOPIC_ID for an unknown topic, FENCED_LEADER_EPOCH for a fencing epoch below the stored one. The response comes
/// once the change is durable and all earlier records are committed. A home that hands the topic over answers with CONCURRENT_TRANSACTIONS while transactions are open
/// in it, because their markers are still to come. A new home first aborts the transactions that were open at a failover.
/// </summary>
[KafkaMessage(ApiKey.AlterHome, MessageKind.Request, Versions = "0-1", Flexible = "0+")]
public sealed partial class AlterHomeRequest
{
    [Field("0+", Meaning = Meaning.TopicId)]
    public Guid TopicId { get; set; }

    /// <summary>The new home region; null: this cluster.</summary>
    [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
    public string? HomeRegion { get; set; }

    /// <summary>Rises whenever a topic's home moves.</summary>
    [Field("0+")]
    public long FencingEpoch { get; set; }

    /// <summary>
    /// If another region is the home: the offsets where its log differs from this cluster's. Records from there on are removed, even committed ones.
    /// </summary>
    [Field("0+")]
    public List<PartitionCut> Cuts { get; set; } = [];

    /// <summary>If this cluster is the home: each broker accepts writes only while it has a lease (<see cref="GrantLeaseRequest"/>).</summary>
    [Field("1+")]
    public bool NeedsLease { get; set; }

    /// <summary>
    /// If this cluster is the home: the fencing epoch of the last home, this one or an earlier one, that took over from a lost home; 0 if there was none. Records may
    /// be missing since then, so producers may continue with a gap in their sequences.
    /// </summary>
    [Field("0+", Tag = 0, Tagged = "0+")]
    public long LastFailover { get; set; }

    /// <summary>Proves that the request comes from a machine of the federation (<c>LinkProof</c>).</summary>
    [Field("0+", Tag = 1, Tagged = "0+", Meaning = Meaning.Secret)]
    public ReadOnlyMemory<byte> Proof { get; set; }

    /// <summary>
    /// Deletes the topic instead, unless this cluster is its home or has a higher fencing epoch. The error is then UNKNOWN_TOPIC_ID, as for a repeated request.
    /// </summary>
    [Field("0+", Tag = 2, Tagged = "0+")]
    public bool DeletesMirror { get; set; }

    /// <summary>
    /// By partition, the offsets to which those of groups are lowered. Their members join again. No records are removed.
    /// </summary>
    [Field("0+", Tag = 3, Tagged = "0+")]
    public List<long> HighestCommits { get; set; } = [];

    [KafkaStruct]
    public sealed partial class PartitionCut
    {
        [Field("0+")]
        public int Index { get; set; }

        /// <summary>The first offset that is removed.</summary>
        [Field("0+")]
        public long Offset { get; set; }
    }
}

/// <summary>The answer to <see cref="AlterHomeRequest"/>, with the partitions that this broker leads.</summary>
[KafkaMessage(ApiKey.AlterHome, MessageKind.Response, Versions = "0-1", Flexible = "0+")]
public sealed partial class AlterHomeResponse
{
    [Field("0+")]
    public short ErrorCode { get; set; }

    [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
    public string? ErrorMessage { get; set; }

    [Field("0+")]
    public List<PartitionEnds> Partitions { get; set; } = [];

    /// <summary>With CONCURRENT_TRANSACTIONS: the producer ids of open transactions.</summary>
    [Field("0+", Tag = 0, Tagged = "0+")]
    public List<long> OpenProducerIds { get; set; } = [];

    [KafkaStruct]
    public sealed partial class PartitionEnds
    {
        [Field("0+")]
        public int Index { get; set; }

        [Field("0+")]
        public long LogStartOffset { get; set; }

        /// <summary>The end of the committed records, exclusive.</summary>
        [Field("0+")]
        public long LogEndOffset { get; set; }

        /// <summary>
        /// If this cluster is the home: how many records idempotent producers have left out since the last failover, because they do not send them again. At least so
        /// many: a broker forgets the number when it stops.
        /// </summary>
        [Field("0+", Tag = 0, Tagged = "0+")]
        public long SkippedRecords { get; set; }

        /// <summary>If this cluster is the home: how many transactions were aborted because they were open at the last failover.</summary>
        [Field("0+", Tag = 1, Tagged = "0+")]
        public int AbortedTransactions { get; set; }

        /// <summary>The first offset of the earliest of these transactions.</summary>
        [Field("0+", Tag = 2, Tagged = "0+")]
        public long AbortedFrom { get; set; }
    }
}
