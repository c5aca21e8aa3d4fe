using System.Net;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Gateway;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Cluster;
using Tests.Unit.Partitions;

namespace Tests.Unit.Gateway;

/// <summary>A gateway in front of three real brokers in this process. The expected answers are those of Apache Kafka with three brokers.</summary>
public sealed class RealClusterTests(RealClusterTests.Region region) : IClassFixture<RealClusterTests.Region>
{
    private const string Java = "apache-kafka-java";
    private static readonly int[] Partitions = [0, 1, 2, 3, 4, 5];

    /// <summary>librdkafka would end after the broker's OUT_OF_ORDER_SEQUENCE_NUMBER, for example if its topic was created again.</summary>
    [Fact]
    public async Task A_batch_that_would_be_the_first_of_its_partition_with_a_later_sequence_has_to_be_repeated()
    {
        await using var client = await ConnectAsync();
        await CreateAsync(client, new() { Name = "unwritten", NumPartitions = 1, ReplicationFactor = 3 });
        var errors = new List<ErrorCode>();
        await Wait.UntilAsync(async () =>
        {
            var produce = PassingTests.Produce(0, PartitionWorld.Batch(producerId: 5, sequence: 40), topic: "unwritten");
            errors.Add((ErrorCode)(await Door.CallAsync<ProduceResponse>(client, 7, produce)).Responses[0].PartitionResponses[0].ErrorCode);
            return errors[^1] == ErrorCode.None;
        });
        Assert.Contains(ErrorCode.NotLeaderOrFollower, errors);
        Assert.DoesNotContain(ErrorCode.OutOfOrderSequenceNumber, errors);
    }

    [Fact]
    public async Task An_answer_names_each_topic_once_although_several_brokers_lead_its_partitions()
    {
        await using var client = await ConnectAsync();
        await CreateAsync(client, new() { Name = "t", NumPartitions = Partitions.Length, ReplicationFactor = 3 });
        var produce = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = "t", PartitionData = Each<ProduceRequest.TopicProduceData.PartitionProduceData>(p => new() { Index = p, Records = new(PartitionWorld.Batch()) }) }],
        };
        await Wait.UntilAsync(async () =>
        {
            var produced = Assert.Single((await Door.CallAsync<ProduceResponse>(client, 9, produce)).Responses).PartitionResponses;
            Assert.Equal(Partitions, produced.Select(p => p.Index).Order());
            return produced.TrueForAll(p => p.ErrorCode == 0);
        });

        var fetched = await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest
        {
            MaxBytes = 1_000_000, Topics = [new() { Topic = "t", Partitions = Each<FetchRequest.FetchTopic.FetchPartition>(p => new() { Partition = p, PartitionMaxBytes = 1000 }) }],
        });
        Assert.Equal(Partitions, Assert.Single(fetched.Responses).Partitions.Select(p => p.PartitionIndex).Order());
        var listed = await Door.CallAsync<ListOffsetsResponse>(client, 7, new ListOffsetsRequest
        {
            ReplicaId = -1, Topics = [new() { Name = "t", Partitions = Each<ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition>(p => new() { PartitionIndex = p, Timestamp = -1 }) }],
        });
        Assert.Equal(Partitions, Assert.Single(listed.Topics).Partitions.Select(p => p.PartitionIndex).Order());
        var ends = await Door.CallAsync<OffsetForLeaderEpochResponse>(client, 4, new OffsetForLeaderEpochRequest
        {
            Topics = [new() { Topic = "t", Partitions = Each<OffsetForLeaderEpochRequest.OffsetForLeaderTopic.OffsetForLeaderPartition>(p => new() { Partition = p }) }],
        });
        Assert.Equal(Partitions, Assert.Single(ends.Topics).Partitions.Select(p => p.Partition).Order());
        var deleted = await Door.CallAsync<DeleteRecordsResponse>(client, 2, new DeleteRecordsRequest
        {
            TimeoutMs = 30_000, Topics = [new() { Name = "t", Partitions = Each<DeleteRecordsRequest.DeleteRecordsTopic.DeleteRecordsPartition>(p => new() { PartitionIndex = p }) }],
        });
        Assert.Equal(Partitions, Assert.Single(deleted.Topics).Partitions.Select(p => p.PartitionIndex).Order());

        static List<T> Each<T>(Func<int, T> make) => [.. Partitions.Select(make)];
    }

    [Theory]
    [InlineData(Java, 3)]
    [InlineData("librdkafka", 1)]
    public async Task Every_client_sees_three_replicas_and_those_that_accept_aliases_see_three_brokers(string software, int brokers)
    {
        await using var client = await ConnectAsync(software);
        await CreateAsync(client, new() { Name = software, NumPartitions = 1, ReplicationFactor = 3 });
        var metadata = await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = software }] });
        var partition = Assert.Single(Assert.Single(metadata.Topics).Partitions);
        Assert.Equal(3, partition.ReplicaNodes.Distinct().Count());
        Assert.Equal(partition.ReplicaNodes, partition.IsrNodes);

        var ids = partition.ReplicaNodes[..brokers];
        Assert.Equal(ids, metadata.Brokers.Select(broker => broker.NodeId));
        Assert.Equal(ids, (await Door.CallAsync<DescribeClusterResponse>(client, 1, new DescribeClusterRequest())).Brokers.Select(broker => broker.BrokerId));
        var resources = await Door.CallAsync<ListConfigResourcesResponse>(client, 1, new ListConfigResourcesRequest { ResourceTypes = [ResourceTypes.Broker] });
        Assert.Equal(ids.Select(id => $"{id}"), resources.ConfigResources.Select(resource => resource.ResourceName));
    }

    [Fact]
    public async Task An_alias_accepts_connections_has_settings_and_takes_replicas()
    {
        const int Alias = VirtualBrokers.FirstAlias;
        await using var client = await ConnectAsync(Java);
        var hello = new ApiVersionsRequest { ClientSoftwareName = Java, ClientSoftwareVersion = "4.4.0", ClusterId = Door.ClusterId, NodeId = Alias };
        Assert.Equal(0, (await Door.CallAsync<ApiVersionsResponse>(client, 5, hello)).ErrorCode);

        var described = await Door.CallAsync<DescribeConfigsResponse>(
            client, 4, new DescribeConfigsRequest { Resources = [new() { ResourceType = ResourceTypes.Broker, ResourceName = $"{Alias}", ConfigurationKeys = ["node.id"] }] });
        var result = Assert.Single(described.Results);
        Assert.Equal(($"{Alias}", $"{Alias}"), (result.ResourceName, Assert.Single(result.Configs).Value));

        await CreateAsync(client, new() { Name = "placed", NumPartitions = -1, ReplicationFactor = -1, Assignments = [new() { BrokerIds = [Alias + 1, Door.NodeId, Alias] }] });
        await Wait.UntilAsync(() => region.Brokers.Nodes[1].Metadata.Image.Find("demo.placed") is not null);
        Assert.Equal([3, 1, 2], region.Brokers.Nodes[1].Metadata.Image.Find("demo.placed")!.Partitions[0].Replicas);
    }

    [Fact]
    public async Task Each_broker_lists_all_brokers_as_resources_with_settings()
    {
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", region.Brokers.Controllers[1].Port, "test");
        var resources = await Door.CallAsync<ListConfigResourcesResponse>(client, 1, new ListConfigResourcesRequest { ResourceTypes = [ResourceTypes.Broker] });
        Assert.Equal(["1", "2", "3"], resources.ConfigResources.Select(resource => resource.ResourceName).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task The_empty_group_is_refused_for_members_and_can_store_offsets()
    {
        await using var client = await ConnectAsync();
        var join = new JoinGroupRequest { ProtocolType = "consumer", SessionTimeoutMs = 30_000, RebalanceTimeoutMs = 30_000, Protocols = [new() { Name = "range" }] };
        Assert.All(
            [
                (await Door.CallAsync<JoinGroupResponse>(client, 9, join)).ErrorCode,
                (await Door.CallAsync<SyncGroupResponse>(client, 3, new SyncGroupRequest())).ErrorCode,
                (await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest())).ErrorCode,
                (await Door.CallAsync<LeaveGroupResponse>(client, 5, new LeaveGroupRequest())).ErrorCode,
                (await Door.CallAsync<OffsetDeleteResponse>(client, 0, new OffsetDeleteRequest())).ErrorCode,
            ],
            (short error) => Assert.Equal(ErrorCode.InvalidGroupId, (ErrorCode)error));

        foreach (var broker in region.Brokers.Controllers)
        {
            await using var direct = await FrameClient.ConnectAsync(broker.Host, broker.Port, "test");
            Assert.Equal(ErrorCode.InvalidGroupId, (ErrorCode)(await Door.CallAsync<HeartbeatResponse>(direct, 4, new HeartbeatRequest())).ErrorCode);
            Assert.Equal(ErrorCode.InvalidRequest, (ErrorCode)(await Door.CallAsync<ShareGroupHeartbeatResponse>(direct, 1, new ShareGroupHeartbeatRequest())).ErrorCode);
        }

        // The client has found its coordinator through another gateway.
        await CreateAsync(client, new() { Name = "read", NumPartitions = 1, ReplicationFactor = 1 });
        var commit = new OffsetCommitRequest { Topics = [new() { Name = "read", Partitions = [new() { CommittedOffset = 7 }] }] };
        await Wait.UntilAsync(async () => (await Door.CallAsync<OffsetCommitResponse>(client, 8, commit)).Topics[0].Partitions[0].ErrorCode == 0);
    }

    [Fact]
    public async Task The_features_of_consumer_groups_and_share_groups_are_announced()
    {
        await Wait.UntilAsync(() => region.Brokers.Nodes.Values.All(static node => node.Metadata.Image.Features.Count >= 3));
        await using var gateway = await region.StartGatewayAsync("demo");
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", gateway.EndPoint.Port, "test");
        var hello = new ApiVersionsRequest { ClientSoftwareName = Java, ClientSoftwareVersion = "4.3.1" };
        var answer = await Door.CallAsync<ApiVersionsResponse>(client, 4, hello);
        string[] expected = ["group.version 1", "share.version 1", "transaction.version 2"];
        Assert.Equal(expected, answer.FinalizedFeatures.Select(static feature => $"{feature.Name} {feature.MaxVersionLevel}"));
        Assert.Equal(expected, answer.SupportedFeatures.Select(static feature => $"{feature.Name} {feature.MaxVersion}"));
    }

    [Fact]
    public async Task A_client_that_asks_all_aliases_gets_a_transaction_once_and_a_client_with_the_same_id_misses_none()
    {
        await using FrameClient a = await ConnectAsync(Java), b = await ConnectAsync(Java), c = await ConnectAsync(Java);
        await using FrameClient x = await ConnectAsync(Java), y = await ConnectAsync(Java), z = await ConnectAsync(Java);
        var init = new InitProducerIdRequest { TransactionalId = "listed", TransactionTimeoutMs = 60_000 };
        await Wait.UntilAsync(async () => (await Door.CallAsync<InitProducerIdResponse>(a, 4, init)).ErrorCode == 0);
        await Wait.UntilAsync(async () => (await ListAsync(a)).ErrorCode == 0);
        Assert.Equal(1, await CountAsync(a, b, c));
        Assert.InRange(await CountAsync(x, y, z), 1, 3);
        Assert.Equal(1, await CountAsync(c, b, a));

        static Task<ListTransactionsResponse> ListAsync(FrameClient client) =>
            Door.CallAsync<ListTransactionsResponse>(client, 1, new ListTransactionsRequest());

        static async Task<int> CountAsync(params FrameClient[] connections) =>
            (await Task.WhenAll(connections.Select(ListAsync))).Sum(static answer => answer.TransactionStates.Count);
    }

    [Fact]
    public async Task A_client_changes_the_replication_factor_of_its_topic_but_cannot_place_replicas()
    {
        const int Own = Door.NodeId, Alias = VirtualBrokers.FirstAlias;
        await using var client = await ConnectAsync("sarama");
        await CreateAsync(client, new() { Name = "resized", NumPartitions = 1, ReplicationFactor = 1 });
        foreach (var replicas in (List<int>[])[[Own, Alias + 1, Alias], [Own, Alias], [Own, Alias]])
        {
            Assert.Equal(ErrorCode.None, await AlterAsync(replicas));
            await Wait.UntilAsync(async () => await Door.CallAsync<ListPartitionReassignmentsResponse>(
                client, 0, new ListPartitionReassignmentsRequest()) is { ErrorCode: 0, Topics: [] });
            var metadata = await Door.CallAsync<MetadataResponse>(client, 12, MetadataLookUp.Of(["resized"]));
            Assert.Equal(replicas.Order(), metadata.Topics[0].Partitions[0].IsrNodes);
        }

        foreach (var replicas in (List<int>[])[[Alias, Own], [Own, Own, Alias], [Own, Alias, 77], []])
        {
            Assert.Equal(ErrorCode.InvalidReplicaAssignment, await AlterAsync(replicas));
        }

        Assert.Equal(ErrorCode.NoReassignmentInProgress, await AlterAsync(null));
        Assert.Equal(ErrorCode.InvalidReplicationFactor, await AlterAsync([Own], allowsChange: false));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, await AlterAsync([Own], "missing"));

        async Task<ErrorCode> AlterAsync(List<int>? replicas, string topic = "resized", bool allowsChange = true)
        {
            var answer = await Door.CallAsync<AlterPartitionReassignmentsResponse>(client, 1, new AlterPartitionReassignmentsRequest
            {
                AllowReplicationFactorChange = allowsChange,
                Topics = [new() { Name = topic, Partitions = [new() { Replicas = replicas }] }],
            });
            Assert.Equal(topic, Assert.Single(answer.Responses).Name);
            return (ErrorCode)Assert.Single(answer.Responses[0].Partitions).ErrorCode;
        }
    }

    private static async Task CreateAsync(FrameClient client, CreateTopicsRequest.CreatableTopic topic)
    {
        var created = Assert.Single((await Door.CallAsync<CreateTopicsResponse>(client, 7, new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] })).Topics);
        Assert.True(created.ErrorCode == 0, created.ErrorMessage);
    }

    private async Task<FrameClient> ConnectAsync(string software = "test")
    {
        var client = await FrameClient.ConnectAsync("127.0.0.1", region.Gateway.EndPoint.Port, "test");
        await Door.CallAsync<ApiVersionsResponse>(client, 3, new ApiVersionsRequest { ClientSoftwareName = software, ClientSoftwareVersion = "1.0" });
        return client;
    }

    /// <summary>The brokers and the gateway, which all tests of the class share.</summary>
    public sealed class Region : IAsyncLifetime
    {
        internal BrokerCluster Brokers { get; } = new(3);

        internal GatewayNode Gateway { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            await Brokers.StartAsync(1, 2, 3);
            foreach (var broker in Brokers.Controllers)
            {
                await using var client = await FrameClient.ConnectAsync(broker.Host, broker.Port, "test");
                await Wait.UntilAsync(async () => (await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [] })).Brokers.Count == 3);
            }

            Gateway = await StartGatewayAsync("demo");
        }

        /// <summary>The caller disposes the gateway.</summary>
        internal async Task<GatewayNode> StartGatewayAsync(string tenant, IFederationView? directory = null)
        {
            var gateway = await GatewayNode.StartAsync(new GatewayOptions
            {
                Region = new RegionId("eu"),
                Bind = new IPEndPoint(IPAddress.Loopback, 0),
                Bootstrap = [.. Brokers.Controllers.Select(static broker => new DnsEndPoint(broker.Host, broker.Port))],
                Tenant = new TenantId(tenant),
                Directory = directory,
                Secret = Door.Secret,
                ClusterId = Door.ClusterId,
                NodeId = Door.NodeId,
                Drain = TimeSpan.Zero,
            });
            await Wait.UntilAsync(() => gateway.IsReady);
            return gateway;
        }

        public async ValueTask DisposeAsync()
        {
            await Gateway.DisposeAsync();
            await Brokers.DisposeAsync();
        }
    }
}
