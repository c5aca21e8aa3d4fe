using Broker.Node.Fetching;
using Broker.Node.Replication;
using Kernel;

namespace Broker.Node.Apis;

/// <summary>The APIs that a node serves. They are listed here, and not found by reflection, so that none is served by accident.</summary>
internal static class ApiList
{
    /// <summary>One instance of each API. ApiVersions returns this list to clients.</summary>
    public static IReadOnlyList<IApi> Create(BrokerNode node) => Create(node, new ClusterBrokers(node.Metadata, node.Options));

    /// <summary>The APIs of a node without a broker. Brokers forward DescribeQuorum to the controller that leads the quorum.</summary>
    internal static IReadOnlyList<IApi> OfController(BrokerNode node) =>
    [
        new ApiVersionsApi(() => node.Apis, node.Metadata, node.Options.NodeId),
        new DescribeQuorumApi(node.Metadata, node.Cluster, node.Options.Clock),
    ];

    private static IReadOnlyList<IApi> Create(BrokerNode node, ClusterBrokers brokers) =>
    [
        // Cluster
        new ApiVersionsApi(() => node.Apis, node.Metadata, node.Options.NodeId),
        new MetadataApi(node.Metadata, node.Partitions, brokers),
        new DescribeClusterApi(node.Metadata, brokers, () => node.HasController),
        new CreateTopicsApi(node.Metadata),
        new DeleteTopicsApi(node.Metadata),
        new CreatePartitionsApi(node.Metadata),
        new DescribeConfigsApi(node.Metadata),
        new AlterConfigsApi(node.Metadata),
        new IncrementalAlterConfigsApi(node.Metadata),
        new ListConfigResourcesApi(node.Metadata),
        new DescribeTopicPartitionsApi(node.Metadata, node.Partitions, brokers),
        new AlterPartitionReassignmentsApi(node.Metadata),
        new ListPartitionReassignmentsApi(node.Metadata),
        new ElectLeadersApi(node.Metadata),
        new UnregisterBrokerApi(node.Metadata),
        new UpdateFeaturesApi(node.Metadata),
        new DescribeQuorumApi(node.Metadata, node.Cluster, node.Options.Clock),
        new InitProducerIdApi(node.Metadata, node.ProducerIds, node.Transactions),
        new SaslHandshakeApi(),
        new SaslAuthenticateApi(),

        // Data
        new ProduceApi(node.Partitions, node.Wheel, node.TransactionCheck, (id, listener) => brokers.Find(node.Metadata.Image, id, listener)),
        new FetchApi(
            node.Partitions, node.FetchSessions, node.Wheel, node.Options.NodeId, Math.Min(node.Settings.Int("fetch.max.bytes"), Limits.MaxFetchBytes),
            (id, listener) => brokers.Find(node.Metadata.Image, id, listener),
            node.Settings.Find("replica.selector.class") == RackAwareReplicaSelector.ClassName,
            ReplicationThrottle.OfLeader(node.Metadata.Configs, () => node.Metadata.Image, node.Options.Clock), node.Metrics),
        new ListOffsetsApi(node.Partitions, () => node.Settings.Milliseconds("remote.list.offsets.request.timeout.ms")),
        new OffsetForLeaderEpochApi(node.Partitions),
        new DeleteRecordsApi(node.Partitions) { Holds = node.Bundles },
        new DescribeProducersApi(node.Partitions),
        new WriteTxnMarkersApi(node.Markers),
        new DescribeLogDirsApi(node.Partitions),
        new AlterReplicaLogDirsApi(node.Partitions),

        // Groups and transactions
        new FindCoordinatorApi(node.Groups, node.Transactions, brokers),
        .. GroupApis.Create(node.Groups),
        new DescribeShareGroupOffsetsApi(node.Groups, new PartitionEnds(node.Partitions, node.Cluster)),
        new ShareFetchApi(node.Shares, (id, listener) => brokers.Find(node.Metadata.Image, id, listener)),
        new ShareAcknowledgeApi(node.Shares, (id, listener) => brokers.Find(node.Metadata.Image, id, listener)),
        .. TransactionApis.Create(node.Transactions, node.Groups),
        new TxnOffsetCommitApi(node.Groups, node.TransactionCheck, node.InputCheck),

        // Private
        new MirrorAppendApi(node.Partitions, node.Options.FederationSecret),
        new MirrorOpenApi(node.Metadata, node.Partitions, node.Options.FederationSecret),
        new AlterHomeApi(node.Metadata, node.Partitions, node.Groups, node.Options.FederationSecret),
        new AlterHomesApi(node.Metadata, new(node.Metadata, node.Partitions, node.Groups, node.Options.FederationSecret)),
        new ImportOffsetsApi(node.Groups, node.Partitions, node.Cluster, new ApiProofs(node.Options), node.Options),
        new GrantLeaseApi(node.Partitions, new ApiProofs(node.Options)),
        new NoteCopiesApi(node.Partitions, new ApiProofs(node.Options)),
        new DescribeHomesApi(node.Metadata, node.Partitions),
        new DescribeBucketApi(node.Tiering, node.Metadata, new ApiProofs(node.Options), node.Options.Clock),
        new RestoreLogsApi(node.Tiering, node.Metadata, node.Partitions, new ApiProofs(node.Options)),
        new DescribeRangesApi(node.CommitParts),
        new AppendCommitApi(node.CommitParts, new ApiProofs(node.Options)),
        new HoldRecordsApi(node.Bundles, new ApiProofs(node.Options)),
        new ShareStateApi(node.Groups, new ApiProofs(node.Options)),
    ];
}
