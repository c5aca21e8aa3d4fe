using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Federation.Gateway;
using Federation.Gateway.Upstream;
using Hosting;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using SchemaRegistry.Service.Log;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

/// <summary>A real broker that has topics and groups without a prefix, as the cluster of the tenant "legacy".</summary>
public sealed class ImportedClusterTests : IAsyncLifetime
{
    private static readonly TenantId Legacy = new("legacy");
    private static readonly byte[] Batch = TestRegion.Batch(records: 3, valueBytes: 1000, seed: 1);

    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();
    private TestRegion _eu = null!;
    private Guid _orders;

    private ClusterAddress Imported => new([_eu.Address]) { ImportedTenant = Legacy };

    public async ValueTask InitializeAsync()
    {
        _eu = await TestRegion.StartAsync("eu", _view, _links);
        await _eu.Mirror.StopAsync();
        _eu.ImportedTenant = Legacy;
        await _eu.StartMirrorAsync();
        await _eu.CreateTopicAsync("orders.v1", 1);
        _orders = await _eu.TopicIdAsync("orders.v1");
        Assert.Equal(0, (await _eu.ProduceAsync(_orders, 0, Batch)).ErrorCode);
        var committed = await _eu.AskAsync<OffsetCommitRequest, OffsetCommitResponse>(
            new() { GroupId = "billing", Topics = [new() { TopicId = _orders, Partitions = [new() { CommittedOffset = 2 }] }] });
        Assert.Equal(0, committed.Topics[0].Partitions[0].ErrorCode);
    }

    public ValueTask DisposeAsync() => _eu.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Clients_of_a_gateway_use_the_topics_and_groups_with_their_own_names(bool throughLink)
    {
        var options = Options();
        using var link = throughLink ? new HomeLink(_eu.Id, options with { LinkOf = region => _links[region.Name] }) : null;
        await using var gateway = await GatewayNode.StartAsync(options with { Link = link });
        await using var client = await ConnectAsync(gateway);

        Assert.Equal("orders.v1", Assert.Single((await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = null })).Topics).Name);
        var produced = await Door.CallAsync<ProduceResponse>(client, 9, new ProduceRequest
        {
            Acks = -1, TimeoutMs = 30_000, TopicData = [new() { Name = "orders.v1", PartitionData = [new() { Records = new(Batch) }] }],
        });
        Assert.Equal(("orders.v1", 3), (produced.Responses[0].Name, produced.Responses[0].PartitionResponses[0].BaseOffset));
        var fetched = await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest
        {
            MaxBytes = 1_000_000, Topics = [new() { Topic = "orders.v1", Partitions = [new() { PartitionMaxBytes = 1_000_000 }] }],
        });
        Assert.Equal("orders.v1", fetched.Responses[0].Topic);
        Assert.Equal((await _eu.ReadAllAsync(_orders, "orders.v1", 0)).Bytes, fetched.Responses[0].Partitions[0].Records.Memory.ToArray());

        Assert.Equal("billing", Assert.Single((await Door.CallAsync<ListGroupsResponse>(client, 4, new ListGroupsRequest())).Groups).GroupId);
        var offsets = await Door.CallAsync<OffsetFetchResponse>(client, 8, new OffsetFetchRequest { Groups = [new() { GroupId = "billing", Topics = null }] });
        var topic = Assert.Single(offsets.Groups[0].Topics);
        Assert.Equal(("orders.v1", 2), (topic.Name, topic.Partitions[0].CommittedOffset));

        var created = await Door.CallAsync<CreateTopicsResponse>(client, 7, new CreateTopicsRequest
        {
            TimeoutMs = 30_000, Topics = [new() { Name = "orders.v1", NumPartitions = 1, ReplicationFactor = 1 }, new() { Name = "new", NumPartitions = 1, ReplicationFactor = 1 }],
        });
        Assert.Contains("orders.v1", created.Topics.Single(static result => result.Name == "orders.v1").ErrorMessage, StringComparison.Ordinal);
        Assert.NotEqual(Guid.Empty, await _eu.TopicIdAsync("new"));
    }

    [Fact]
    public async Task Members_and_transactions_of_a_gateway_look_like_those_of_the_clusters_own_clients()
    {
        await using var gateway = await GatewayNode.StartAsync(Options());
        await using var client = await ConnectAsync(gateway);
        byte[] subscription = [0, 0, .. WireTypes.Bytes(new ConsumerProtocolSubscription { Topics = ["orders.v1"] }, 0)];
        byte[] assignment = [0, 0, .. WireTypes.Bytes(new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = "orders.v1", Partitions = [0] }] }, 0)];
        var joined = await Door.CallAsync<JoinGroupResponse>(client, 3, new JoinGroupRequest
        {
            GroupId = "billing", SessionTimeoutMs = 60_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = subscription }],
        });
        Assert.Equal(subscription, Assert.Single(joined.Members).Metadata.ToArray());
        var synced = await Door.CallAsync<SyncGroupResponse>(client, 3, new SyncGroupRequest
        {
            GroupId = "billing", GenerationId = joined.GenerationId, MemberId = joined.MemberId, Assignments = [new() { MemberId = joined.MemberId, Assignment = assignment }],
        });
        Assert.Equal(assignment, synced.Assignment.ToArray());
        var member = Assert.Single((await _eu.AskAsync<DescribeGroupsRequest, DescribeGroupsResponse>(new() { Groups = ["billing"] })).Groups[0].Members);
        Assert.Equal(subscription, member.MemberMetadata.ToArray());
        Assert.Equal(assignment, member.MemberAssignment.ToArray());

        await Wait.UntilAsync(async () =>
        {
            await Door.CallAsync<FindCoordinatorResponse>(client, 4, new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = ["payer"] });
            return (await Door.CallAsync<InitProducerIdResponse>(client, 4, new InitProducerIdRequest { TransactionalId = "payer", TransactionTimeoutMs = 60_000 })).ErrorCode == 0;
        });
        Assert.Equal("payer", Assert.Single((await Door.CallAsync<ListTransactionsResponse>(client, 0, new ListTransactionsRequest())).TransactionStates).TransactionalId);
        Assert.Equal("payer", Assert.Single((await _eu.AskAsync<ListTransactionsRequest, ListTransactionsResponse>(new())).TransactionStates).TransactionalId);
    }

    [Fact]
    public async Task Pages_of_topics_continue_after_the_internal_topics()
    {
        // This name sorts before "__consumer_offsets", and "orders.v1" after it.
        await _eu.CreateTopicAsync("Audit", 1);
        await using var gateway = await GatewayNode.StartAsync(Options());
        await using var client = await ConnectAsync(gateway);
        var (request, names) = (new DescribeTopicPartitionsRequest { ResponsePartitionLimit = 1 }, new List<string?>());
        for (var pages = 0; pages < 10 && (pages == 0 || request.Cursor is not null); pages++)
        {
            var page = await Door.CallAsync<DescribeTopicPartitionsResponse>(client, 0, request);
            names.AddRange(page.Topics.Select(static topic => topic.Name));
            request.Cursor = page.NextCursor is { } next ? new() { TopicName = next.TopicName, PartitionIndex = next.PartitionIndex } : null;
        }

        Assert.Equal(["Audit", "orders.v1"], names);
        Assert.Null(request.Cursor);
    }

    [Fact]
    public async Task A_mirror_in_another_region_has_qualified_names_and_the_groups_offsets()
    {
        await using var us = await TestRegion.StartAsync("us", _view, _links);
        var topic = new FederatedTopic(Legacy, "orders.v1", 1, _eu.Id, [us.Id], 1, ImmutableSortedDictionary<string, string>.Empty);
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, topic) });

        await Wait.UntilAsync(async () =>
            (await us.AskAsync<OffsetFetchRequest, OffsetFetchResponse>(new() { Groups = [new() { GroupId = "legacy.billing", Topics = null }] })).Groups[0].Topics
                is [{ Partitions: [{ CommittedOffset: 2 }] }]);
        await Wait.UntilAsync(async () => await us.OffsetAsync("legacy.orders.v1", 0, -1) == 3);
        Assert.Equal((await _eu.ReadAllAsync(_orders, "orders.v1", 0)).Bytes, (await us.ReadAllAsync(_orders, "legacy.orders.v1", 0)).Bytes);
    }

    [Fact]
    public async Task Control_and_the_registry_use_qualified_names_and_no_other_tenant_reaches_the_cluster()
    {
        await using var admin = new ClusterAdmin(Imported, Clock.System);
        Assert.Equal(_orders, (await admin.FindAsync("legacy.orders.v1", default)).Topic?.Id);
        var foreign = new FederatedTopic(new TenantId("acme"), "orders", 1, _eu.Id, [], 1, ImmutableSortedDictionary<string, string>.Empty);
        var refusal = await Assert.ThrowsAsync<IOException>(() => admin.CreateAsync([foreign], validateOnly: false, default));
        Assert.Contains("'acme.orders' is not a name of tenant legacy", refusal.Message, StringComparison.Ordinal);

        // The first is the topic of another schema registry.
        await _eu.CreateTopicAsync("_schemas", 1);
        var (log, _) = await new KafkaTopic(new() { Cluster = Imported, Topic = "legacy._schemas" }).FindAsync(default);
        Assert.Equal(log, await _eu.TopicIdAsync("legacy._schemas"));
        Assert.Equal(["__consumer_offsets", "_schemas", "legacy._schemas", "legacy.orders.v1"], (await admin.ListAsync(default)).Keys.Order(StringComparer.Ordinal));
    }

    private static async Task<FrameClient> ConnectAsync(GatewayNode gateway)
    {
        await Wait.UntilAsync(() => gateway.IsReady);
        return await FrameClient.ConnectAsync("127.0.0.1", gateway.EndPoint.Port, "test");
    }

    private GatewayOptions Options() => new()
    {
        Region = _eu.Id, Bind = new IPEndPoint(IPAddress.Loopback, 0), Cluster = Imported, Tenant = Legacy, Secret = Door.Secret, Drain = TimeSpan.Zero,
    };
}
