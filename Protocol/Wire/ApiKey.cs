namespace Protocol.Wire;

/// <summary>API keys of the Kafka protocol, and above 20000 our own private ones, which no client-facing listener serves.</summary>
public enum ApiKey : short
{
    Produce = 0,
    Fetch = 1,
    ListOffsets = 2,
    Metadata = 3,
    LeaderAndIsr = 4,
    StopReplica = 5,
    UpdateMetadata = 6,
    ControlledShutdown = 7,
    OffsetCommit = 8,
    OffsetFetch = 9,
    FindCoordinator = 10,
    JoinGroup = 11,
    Heartbeat = 12,
    LeaveGroup = 13,
    SyncGroup = 14,
    DescribeGroups = 15,
    ListGroups = 16,
    SaslHandshake = 17,
    ApiVersions = 18,
    CreateTopics = 19,
    DeleteTopics = 20,
    DeleteRecords = 21,
    InitProducerId = 22,
    OffsetForLeaderEpoch = 23,
    AddPartitionsToTxn = 24,
    AddOffsetsToTxn = 25,
    EndTxn = 26,
    WriteTxnMarkers = 27,
    TxnOffsetCommit = 28,
    DescribeAcls = 29,
    CreateAcls = 30,
    DeleteAcls = 31,
    DescribeConfigs = 32,
    AlterConfigs = 33,
    AlterReplicaLogDirs = 34,
    DescribeLogDirs = 35,
    SaslAuthenticate = 36,
    CreatePartitions = 37,
    CreateDelegationToken = 38,
    RenewDelegationToken = 39,
    ExpireDelegationToken = 40,
    DescribeDelegationToken = 41,
    DeleteGroups = 42,
    ElectLeaders = 43,
    IncrementalAlterConfigs = 44,
    AlterPartitionReassignments = 45,
    ListPartitionReassignments = 46,
    OffsetDelete = 47,
    DescribeClientQuotas = 48,
    AlterClientQuotas = 49,
    DescribeUserScramCredentials = 50,
    AlterUserScramCredentials = 51,
    Vote = 52,
    BeginQuorumEpoch = 53,
    EndQuorumEpoch = 54,
    DescribeQuorum = 55,
    AlterPartition = 56,
    UpdateFeatures = 57,
    Envelope = 58,
    FetchSnapshot = 59,
    DescribeCluster = 60,
    DescribeProducers = 61,
    BrokerRegistration = 62,
    BrokerHeartbeat = 63,
    UnregisterBroker = 64,
    DescribeTransactions = 65,
    ListTransactions = 66,
    AllocateProducerIds = 67,
    ConsumerGroupHeartbeat = 68,
    ConsumerGroupDescribe = 69,
    ControllerRegistration = 70,
    GetTelemetrySubscriptions = 71,
    PushTelemetry = 72,
    AssignReplicasToDirs = 73,
    ListConfigResources = 74,
    DescribeTopicPartitions = 75,
    ShareGroupHeartbeat = 76,
    ShareGroupDescribe = 77,
    ShareFetch = 78,
    ShareAcknowledge = 79,
    AddRaftVoter = 80,
    RemoveRaftVoter = 81,
    UpdateRaftVoter = 82,
    InitializeShareGroupState = 83,
    ReadShareGroupState = 84,
    WriteShareGroupState = 85,
    DeleteShareGroupState = 86,
    ReadShareGroupStateSummary = 87,
    StreamsGroupHeartbeat = 88,
    StreamsGroupDescribe = 89,
    DescribeShareGroupOffsets = 90,
    AlterShareGroupOffsets = 91,
    DeleteShareGroupOffsets = 92,
    StreamsGroupTopologyDescriptionUpdate = 93,
    UnregisterController = 94,

    /// <summary>Private: opens a mirrored topic on its destination cluster. See <see cref="Messages.MirrorOpenRequest"/>.</summary>
    MirrorOpen = 20001,

    /// <summary>Private: appends a source's committed batches at their own offsets. See <see cref="Messages.MirrorAppendRequest"/>.</summary>
    MirrorAppend = 20002,

    /// <summary>Private: makes a cluster the home of a topic, or a mirror of it. See <see cref="Messages.AlterHomeRequest"/>.</summary>
    AlterHome = 20003,

    /// <summary>Private: stores offsets that groups committed in another region. See <see cref="Messages.ImportOffsetsRequest"/>.</summary>
    ImportOffsets = 20004,

    /// <summary>Private: lets a broker accept writes for some topics until a given time. See <see cref="Messages.GrantLeaseRequest"/>.</summary>
    GrantLease = 20005,

    /// <summary>Private: tells a broker how far another region has the records of some partitions. See <see cref="Messages.NoteCopiesRequest"/>.</summary>
    NoteCopies = 20006,

    /// <summary>Private: the homes and log end offsets of federated topics. See <see cref="Messages.DescribeHomesRequest"/>.</summary>
    DescribeHomes = 20007,

    /// <summary>Private: changes the homes of many topics. See <see cref="Messages.AlterHomesRequest"/>.</summary>
    AlterHomes = 20008,

    /// <summary>Private: a message of the cluster's metadata quorum. See <see cref="Messages.ClusterPeerRequest"/>.</summary>
    ClusterPeer = 20010,

    /// <summary>Private: sends a metadata change to the controller. See <see cref="Messages.ForwardCommandRequest"/>.</summary>
    ForwardCommand = 20011,

    /// <summary>Private: where the records of transactions are. See <see cref="Messages.DescribeRangesRequest"/>.</summary>
    DescribeRanges = 20020,

    /// <summary>Private: appends a record to a bundle's commit log. See <see cref="Messages.AppendCommitRequest"/>.</summary>
    AppendCommit = 20021,

    /// <summary>Private: tells a broker which records of a bundle it must keep. See <see cref="Messages.HoldRecordsRequest"/>.</summary>
    HoldRecords = 20022,

    /// <summary>Private: reads and writes the state of share groups. See <see cref="Messages.ShareStateRequest"/>.</summary>
    ShareState = 20030,

    /// <summary>Private: what the cluster's bucket has. See <see cref="Messages.DescribeBucketRequest"/>.</summary>
    DescribeBucket = 20040,

    /// <summary>Private: lets empty logs continue after the records in the bucket. See <see cref="Messages.RestoreLogsRequest"/>.</summary>
    RestoreLogs = 20041,
}
