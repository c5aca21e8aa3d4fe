using Protocol.Wire;

namespace Federation.Gateway.Apis;

/// <summary>The APIs that a gateway forwards to brokers, by key. The connection itself answers ApiVersions.</summary>
internal static class GatewayApis
{
    private static readonly IGatewayApi?[] ByKey = Index(
        new ProduceApi(), new FetchApi(), new ListOffsetsApi(), new OffsetForLeaderEpochApi(), new DeleteRecordsApi(),
        new MetadataApi(), new DescribeClusterApi(), new FindCoordinatorApi(),
        new JoinGroupApi(), new SyncGroupApi(), new HeartbeatApi(), new LeaveGroupApi(),
        new OffsetCommitApi(), new OffsetFetchApi(), new OffsetDeleteApi(), new InitProducerIdApi(),
        new AddPartitionsToTxnApi(), new AddOffsetsToTxnApi(), new TxnOffsetCommitApi(), new EndTxnApi(),
        new DescribeTransactionsApi(), new ListTransactionsApi(), new DescribeProducersApi(), new WriteTxnMarkersApi(),
        new DescribeGroupsApi(), new ListGroupsApi(), new DeleteGroupsApi(),
        new ConsumerGroupHeartbeatApi(), new ConsumerGroupDescribeApi(),
        new ShareGroupHeartbeatApi(), new ShareGroupDescribeApi(), new ShareFetchApi(), new ShareAcknowledgeApi(),
        new DescribeShareGroupOffsetsApi(), new AlterShareGroupOffsetsApi(), new DeleteShareGroupOffsetsApi(),
        new CreateTopicsApi(), new DeleteTopicsApi(), new CreatePartitionsApi(),
        new AlterPartitionReassignmentsApi(), new ListPartitionReassignmentsApi(),
        new DescribeConfigsApi(), new IncrementalAlterConfigsApi(), new AlterConfigsApi(), new ListConfigResourcesApi(),
        new DescribeTopicPartitionsApi(), new DescribeLogDirsApi(),
        new DescribeAclsApi(), new CreateAclsApi(), new DeleteAclsApi(),
        new DescribeUserScramCredentialsApi(), new AlterUserScramCredentialsApi(),
        new DescribeClientQuotasApi(), new AlterClientQuotasApi());

    /// <summary>The API of this key; null when the gateway does not serve it.</summary>
    public static IGatewayApi? Find(short key) => (uint)key < (uint)ByKey.Length ? ByKey[key] : null;

    private static IGatewayApi?[] Index(params ReadOnlySpan<IGatewayApi> apis)
    {
        var index = new IGatewayApi?[128];
        foreach (var api in apis)
        {
            index[(int)api.Key] = api;
        }

        return index;
    }
}
