using System.Net;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Tenancy;
using Listed = Protocol.Wire.Messages.ListTransactionsResponse.ListedTransaction;
using Marker = Protocol.Wire.Messages.WriteTxnMarkersRequest.WritableTxnMarker;

namespace Tests.Unit.Gateway;

/// <summary>Transactions through the gateway of eu, in front of fake brokers. The topic "far" has its home in us.</summary>
public sealed class TransactionApisTests : IAsyncDisposable
{
    private const long ProducerId = 7;
    private static readonly Guid FarId = new("11111111-2222-3333-4444-555555555555");
    private readonly LedgerView _ledger = new(Accounts.Ledger());
    private readonly FakeBroker _broker = new() { Answer = static r => new(Accept(r)) };

    public TransactionApisTests()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "far", 1, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "far", FarId));
    }

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Theory]
    [InlineData(2, 2, 2)]
    [InlineData(2, 1, 1)]
    [InlineData(3, 3, 2)]
    [InlineData(2, null, null)]
    public async Task Clients_see_the_lowest_transaction_version_of_the_brokers(int first, int? second, int? shown)
    {
        List<FakeBroker> cluster = [];
        await using var one = new FakeBroker(1, cluster) { TransactionVersion = (short)first };
        await using var two = new FakeBroker(2, cluster) { TransactionVersion = (short?)second };
        await using var door = await Door.OpenAsync(one);
        await using var client = await door.ConnectAsync();
        await Wait.UntilAsync(async () =>
        {
            var answer = await Door.CallAsync<ApiVersionsResponse>(client, 3, new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" });
            return answer.FinalizedFeatures.SingleOrDefault()?.MaxVersionLevel == shown && answer.FinalizedFeaturesEpoch == (shown ?? -1);
        });
    }

    [Fact]
    public async Task Transactions_are_not_offered_if_the_cluster_has_none()
    {
        _broker.Versions = [.. new[] { ApiKey.Metadata, ApiKey.InitProducerId }.Select(key => new ApiVersionsResponse.ApiVersion { ApiKey = (short)key, MaxVersion = 12 })];
        await using var door = await Door.OpenAsync(_broker);
        await using var client = await door.ConnectAsync();
        var offered = (await Door.CallAsync<ApiVersionsResponse>(client, 0, new ApiVersionsRequest())).ApiKeys.Select(api => (ApiKey)api.ApiKey);
        Assert.Empty(offered.Intersect([ApiKey.AddPartitionsToTxn, ApiKey.AddOffsetsToTxn, ApiKey.EndTxn, ApiKey.TxnOffsetCommit, ApiKey.ListTransactions]));
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync<EndTxnResponse>(client, 3, new EndTxnRequest { TransactionalId = "t" }));
    }

    [Fact]
    public async Task A_topic_with_another_home_is_not_added_and_neither_are_the_others()
    {
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = "t",
            V3AndBelowTopics = [new() { Name = "near", Partitions = [0] }, new() { Name = "far", Partitions = [0] }],
        };
        var answer = await Door.CallAsync<AddPartitionsToTxnResponse>(client, 3, request);
        Assert.Equal(
            [("near", ErrorCode.OperationNotAttempted), ("far", ErrorCode.PolicyViolation)],
            answer.ResultsByTopicV3AndBelow.Select(topic => (topic.Name, (ErrorCode)Assert.Single(topic.ResultsByPartition).PartitionErrorCode)));
        Assert.Empty(_broker.RequestsOf(ApiKey.AddPartitionsToTxn));

        // The coordinator has never heard of the transaction, but the client can abort it.
        _broker.Answer = static _ => new(new EndTxnResponse { ErrorCode = (short)ErrorCode.InvalidTxnState });
        var abort = new EndTxnRequest { TransactionalId = "t" };
        Assert.Equal(ErrorCode.None, (ErrorCode)(await Door.CallAsync<EndTxnResponse>(client, 3, abort)).ErrorCode);
        Assert.Equal(ErrorCode.InvalidTxnState, (ErrorCode)(await Door.CallAsync<EndTxnResponse>(client, 3, abort)).ErrorCode);
    }

    [Theory]
    [InlineData(12)]
    [InlineData(13)]
    public async Task A_transactional_batch_for_another_home_is_refused_with_the_remedy(short version)
    {
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        using var cipher = new TopicIdCipher(Door.Secret, new TenantId("demo"));
        _broker.Answer = _ => new(_broker.DefaultMetadata());
        var batch = new RecordBatchBuilder { ProducerId = ProducerId, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        batch.Append(0, default, new byte[1]);
        var request = PassingTests.Produce(0, batch.Build(), topic: "far");
        (request.TransactionalId, request.TopicData[0].TopicId) = ("t", cipher.ToTenant(FarId));
        var answer = Assert.Single(Assert.Single((await Door.CallAsync<ProduceResponse>(client, version, request)).Responses).PartitionResponses);
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)answer.ErrorCode);
        Assert.EndsWith("fed bundle create NAME --tenant demo --prefix PREFIX --topic far --home us --mirror eu", answer.ErrorMessage, StringComparison.Ordinal);
        Assert.Empty(_broker.RequestsOf(ApiKey.Produce));
    }

    [Fact]
    public async Task The_gateway_follows_a_coordinator_that_has_moved()
    {
        List<FakeBroker> cluster = [];
        await using var old = new FakeBroker(1, cluster);
        await using var next = new FakeBroker(2, cluster);
        var coordinator = old;
        foreach (var broker in cluster)
        {
            broker.Answer = r => new(r.Message is FindCoordinatorRequest
                ? new FindCoordinatorResponse { Coordinators = [new() { Key = "demo.t", NodeId = coordinator.NodeId }] }
                : new EndTxnResponse { ErrorCode = (short)(broker == coordinator ? ErrorCode.None : ErrorCode.NotCoordinator) });
        }

        await using var door = await Door.OpenAsync(old);
        await using var client = await door.ConnectAsync();
        var end = new EndTxnRequest { TransactionalId = "t", Committed = true };
        Assert.Equal(0, (await Door.CallAsync<EndTxnResponse>(client, 3, end)).ErrorCode);
        coordinator = next;
        Assert.Equal(0, (await Door.CallAsync<EndTxnResponse>(client, 3, end)).ErrorCode);
        Assert.Equal("demo.t", ((EndTxnRequest)Assert.Single(next.RequestsOf(ApiKey.EndTxn)).Message).TransactionalId);

        // While no broker is the coordinator, the client has to try again.
        next.Answer = static _ => new(new EndTxnResponse { ErrorCode = (short)ErrorCode.NotCoordinator });
        Assert.Equal(ErrorCode.NotCoordinator, (ErrorCode)(await Door.CallAsync<EndTxnResponse>(client, 3, end)).ErrorCode);
    }

    [Fact]
    public async Task Offsets_are_committed_only_with_the_producer_id_of_the_transactional_id()
    {
        await using var door = await Door.OpenAsync(_broker);
        await using var client = await door.ConnectAsync();
        Assert.Equal(ErrorCode.None, await CommitAsync(ProducerId));
        Assert.Equal(ErrorCode.None, await CommitAsync(ProducerId));
        Assert.Single(_broker.RequestsOf(ApiKey.DescribeTransactions));
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, await CommitAsync(ProducerId + 1));

        _broker.Answer = static _ => new(new DescribeTransactionsResponse { TransactionStates = [new() { ErrorCode = (short)ErrorCode.NotCoordinator }] });
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await CommitAsync(ProducerId + 1));
        Assert.Equal(2, _broker.RequestsOf(ApiKey.TxnOffsetCommit).Count());

        async Task<ErrorCode> CommitAsync(long producer)
        {
            var request = new TxnOffsetCommitRequest { TransactionalId = "t", GroupId = "g", ProducerId = producer, Topics = [new() { Name = "near", Partitions = [new()] }] };
            return (ErrorCode)(await Door.CallAsync<TxnOffsetCommitResponse>(client, 3, request)).Topics[0].Partitions[0].ErrorCode;
        }
    }

    [Fact]
    public async Task A_description_has_only_the_tenants_topics()
    {
        await using var door = await Door.OpenAsync(_broker);
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<DescribeTransactionsResponse>(client, 0, new DescribeTransactionsRequest { TransactionalIds = ["a", "b", "c"] });
        Assert.Equal(["a", "b", "c"], answer.TransactionStates.Select(transaction => transaction.TransactionalId).Order());
        Assert.All(answer.TransactionStates, transaction => Assert.Equal("near", Assert.Single(transaction.Topics).Topic));
    }

    [Theory]
    [InlineData(null, "pay-1 pay-2 ship")]
    [InlineData("pay-.*", "pay-1 pay-2")]
    [InlineData("pay|ship", "ship")]
    [InlineData("^ship$", "ship")]
    [InlineData("demo.*|other.*", "")]
    [InlineData("a)|(.*", null)]
    [InlineData(@"(p)\1", null)]
    public async Task A_list_has_the_tenants_ids_that_match_as_a_whole(string? pattern, string? ids)
    {
        await using var door = await Door.OpenAsync(_broker);
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<ListTransactionsResponse>(client, 2, new ListTransactionsRequest { TransactionalIdPattern = pattern });
        Assert.Equal(ids is null ? ErrorCode.InvalidRegularExpression : ErrorCode.None, (ErrorCode)answer.ErrorCode);
        Assert.Equal(ids ?? "", string.Join(' ', answer.TransactionStates.Select(transaction => transaction.TransactionalId)));
        Assert.Equal([@"(?s)demo\..*"], _broker.RequestsOf(ApiKey.ListTransactions).Select(r => ((ListTransactionsRequest)r.Message).TransactionalIdPattern).Distinct());
    }

    [Theory]
    [InlineData("near", false, 1, ErrorCode.None)]
    [InlineData("near", true, 1, ErrorCode.ClusterAuthorizationFailed)]
    [InlineData("far", false, 1, ErrorCode.PolicyViolation)]
    [InlineData("near", false, Limits.MaxAbortedPartitions + 1, ErrorCode.InvalidRequest)]
    public async Task Clients_can_only_abort_and_only_in_their_region(string topic, bool isCommit, int partitions, ErrorCode expected)
    {
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        var marker = new Marker { ProducerId = ProducerId, TransactionResult = isCommit, Topics = [new() { Name = topic, PartitionIndexes = [.. Enumerable.Range(0, partitions)] }] };
        var answer = Assert.Single((await Door.CallAsync<WriteTxnMarkersResponse>(client, 1, new WriteTxnMarkersRequest { Markers = [marker] })).Markers);
        Assert.Equal((ProducerId, topic, expected), (answer.ProducerId, answer.Topics[0].Name, (ErrorCode)answer.Topics[0].Partitions[0].ErrorCode));
        Assert.Equal(expected == ErrorCode.None ? 1 : 0, _broker.RequestsOf(ApiKey.WriteTxnMarkers).Count());
    }

    [Fact]
    public async Task Records_are_deleted_in_the_home_with_the_first_request()
    {
        await using var home = new FakeBroker { Answer = static r => new(Accept(r)) };
        home.GrowTo(3);
        await using var door = await Door.OpenAsync(_broker, directory: _ledger, clusterOf: _ => [new DnsEndPoint("127.0.0.1", home.EndPoint.Port)]);
        await using var client = await door.ConnectAsync();
        var request = new DeleteRecordsRequest { Topics = [new() { Name = "far", Partitions = [new()] }, new() { Name = "near", Partitions = [new()] }] };
        var answer = await Door.CallAsync<DeleteRecordsResponse>(client, 2, request);
        Assert.Equal([("far", ErrorCode.None), ("near", ErrorCode.None)], answer.Topics.Select(topic => (topic.Name, (ErrorCode)Assert.Single(topic.Partitions).ErrorCode)));
        Assert.Equal("demo.far", Assert.Single(((DeleteRecordsRequest)Assert.Single(home.RequestsOf(ApiKey.DeleteRecords)).Message).Topics).Name);
        Assert.Equal("demo.near", Assert.Single(((DeleteRecordsRequest)Assert.Single(_broker.RequestsOf(ApiKey.DeleteRecords)).Message).Topics).Name);
    }

    /// <summary>The answers of a cluster that accepts everything. The requests of these tests have one topic and one partition for each broker.</summary>
    private static IWireMessage Accept(FakeBroker.Received received) => received.Message switch
    {
        DescribeTransactionsRequest asked => new DescribeTransactionsResponse
        {
            TransactionStates = asked.TransactionalIds.ConvertAll(id => new DescribeTransactionsResponse.DescribedTransaction
            {
                TransactionalId = id,
                ProducerId = ProducerId,
                Topics = [new() { Topic = "__consumer_offsets" }, new() { Topic = "demo.near" }],
            }),
        },
        ListTransactionsRequest => new ListTransactionsResponse
        {
            TransactionStates = [.. "demo.pay-1 demo.pay-2 other.pay-3 demo.ship".Split(' ').Select(id => new Listed { TransactionalId = id })],
        },
        TxnOffsetCommitRequest commit => new TxnOffsetCommitResponse { Topics = [new() { Name = commit.Topics[0].Name, Partitions = [new()] }] },
        WriteTxnMarkersRequest abort => new WriteTxnMarkersResponse { Markers = [new() { Topics = [new() { Name = abort.Markers[0].Topics[0].Name, Partitions = [new()] }] }] },
        DeleteRecordsRequest delete => new DeleteRecordsResponse { Topics = [new() { Name = delete.Topics[0].Name, Partitions = [new()] }] },
        _ => WireTypes.NewResponse(received.Key),
    };
}
