using System.Net;
using Federation.Core.Homes;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>The gateway of eu, and a bundle with the prefix "billing-" and the topic "orders" whose home is us.</summary>
public sealed class BundleRoutesTests : IAsyncLifetime
{
    private const string Log = "__bundle_commits.billing-";
    private readonly LedgerView _ledger = new(Accounts.Ledger());
    private readonly FakeBroker _local = new() { Answer = static r => new(Accept(r)) };
    private readonly FakeBroker _home = new() { Answer = static r => new(Accept(r)) };
    private Door _door = null!;
    private FrameClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "orders", Guid.NewGuid()));
        _ledger.Do(new FederationCommand.CreateBundle("demo", "billing", "billing-", ["orders"], "us", ["eu"]));
        _ledger.Do(new FederationCommand.NoteHome("demo", Log, Guid.NewGuid()));
        _home.GrowTo(3);
        _door = await Door.OpenAsync(_local, directory: _ledger, clusterOf: _ => [new DnsEndPoint("127.0.0.1", _home.EndPoint.Port)]);
        _client = await _door.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _door.DisposeAsync();
        await _local.DisposeAsync();
        await _home.DisposeAsync();
    }

    [Fact]
    public async Task Groups_of_the_bundle_are_coordinated_in_its_home_from_the_first_request_on()
    {
        Assert.Equal(ErrorCode.None, await HeartbeatAsync("billing-app"));
        Assert.Equal(ErrorCode.None, await HeartbeatAsync("other"));
        Assert.Equal(["demo.billing-app"], Sent<HeartbeatRequest>(_home).Select(static request => request.GroupId));
        Assert.Equal(["demo.other"], Sent<HeartbeatRequest>(_local).Select(static request => request.GroupId));

        await Door.CallAsync<DescribeGroupsResponse>(_client, 5, new DescribeGroupsRequest { Groups = ["other", "billing-new"] });
        Assert.Equal(["demo.billing-new"], Sent<DescribeGroupsRequest>(_home).SelectMany(static request => request.Groups));
        Assert.Equal(["demo.other"], Sent<DescribeGroupsRequest>(_local).SelectMany(static request => request.Groups));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_deletes_the_topic_that_its_region_has(bool isMirror)
    {
        var id = Guid.NewGuid();
        _ledger.Do(new FederationCommand.CreateTopic("demo", "billing-tmp", 1, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "billing-tmp", id));
        _local.Topics = [new() { Name = "demo.billing-tmp", TopicId = isMirror ? id : Guid.NewGuid() }];
        _local.Answer = r => new(r.Message is MetadataRequest ? _local.DefaultMetadata() : Accept(r));
        await using var door = await Door.OpenAsync(_local, directory: _ledger, isFederated: _ledger.Image.Topics.ContainsKey);
        await using var client = await door.ConnectAsync();
        await Door.CallAsync<DeleteTopicsResponse>(client, 5, new DeleteTopicsRequest { TopicNames = ["billing-tmp"] });
        Assert.Equal(isMirror ? 0 : 1, _local.RequestsOf(ApiKey.DeleteTopics).Count());
        Assert.True(isMirror || _ledger.Image.Topics.ContainsKey("demo.billing-tmp"));
    }

    [Fact]
    public async Task Until_the_old_home_is_fenced_open_transactions_continue_and_new_ones_wait()
    {
        _home.Answer = static r => new(r.Message is DescribeTransactionsRequest { TransactionalIds: [var id] }
            ? new DescribeTransactionsResponse { TransactionStates = [new() { TransactionState = id[^1] == '1' ? "Ongoing" : "Empty" }] }
            : Accept(r));
        _ledger.Do(new FederationCommand.MoveTopic("demo", Log, "eu"));
        await using var other = await _door.ConnectAsync();
        var held = AddAsync(other, "billing-2");
        await Wait.UntilAsync(() => Task.FromResult(_home.Answered.Contains(ApiKey.DescribeTransactions)));

        await AddAsync(_client, "billing-1");
        Assert.Equal(ErrorCode.None, await HeartbeatAsync("billing-app"));
        Assert.Equal(0, (await Door.CallAsync<EndTxnResponse>(_client, 3, new EndTxnRequest { TransactionalId = "billing-1" })).ErrorCode);
        Assert.Equal("demo.billing-1", Assert.Single(Sent<AddPartitionsToTxnRequest>(_home)).V3AndBelowTransactionalId);

        _ledger.Do(new FederationCommand.CancelMove("demo", Log));
        await held;
        Assert.Equal(2, Sent<AddPartitionsToTxnRequest>(_home).Count());

        static async Task AddAsync(FrameClient client, string id) => await Door.CallAsync<AddPartitionsToTxnResponse>(
            client, 3, new AddPartitionsToTxnRequest { V3AndBelowTransactionalId = id, V3AndBelowTopics = [new() { Name = "orders" }] });
    }

    [Fact]
    public async Task While_the_bundle_moves_no_cluster_gets_its_requests()
    {
        _ledger.Do(new FederationCommand.MoveTopic("demo", Log, "eu"));
        _ledger.Do(new FederationCommand.NoteFenced("demo", "orders", 1, [0]));
        Assert.Equal(ErrorCode.NotCoordinator, await HeartbeatAsync("billing-app"));
        Assert.Equal([("billing-x", ErrorCode.RequestTimedOut)], await CreateAsync("billing-x"));
        Assert.Empty(_local.Requests.Concat(_home.Requests).Where(static r => r.Key is ApiKey.Heartbeat or ApiKey.CreateTopics).Select(static r => r.Key));
    }

    [Theory]
    [InlineData("billing-1", "orders", ErrorCode.None)]
    [InlineData("billing-1", "billing-new", ErrorCode.None)]
    [InlineData("billing-1", "other", ErrorCode.PolicyViolation)]
    [InlineData("shipping-1", "orders", ErrorCode.PolicyViolation)]
    [InlineData("shipping-1", "billing-new", ErrorCode.PolicyViolation)]
    public async Task A_transaction_stays_within_the_bundle_or_outside_it(string id, string topic, ErrorCode expected)
    {
        var request = new AddPartitionsToTxnRequest { V3AndBelowTransactionalId = id, V3AndBelowTopics = [new() { Name = topic, Partitions = [0] }] };
        var answer = await Door.CallAsync<AddPartitionsToTxnResponse>(_client, 3, request);
        Assert.Equal(expected, (ErrorCode)answer.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode);
        Assert.Equal(expected == ErrorCode.None ? 1 : 0, Sent<AddPartitionsToTxnRequest>(_home).Count());
        Assert.Empty(Sent<AddPartitionsToTxnRequest>(_local));
    }

    [Theory]
    [InlineData("billing-1", "billing-app", ErrorCode.None)]
    [InlineData("shipping-1", "shipping", ErrorCode.None)]
    [InlineData("billing-1", "shipping", ErrorCode.PolicyViolation)]
    [InlineData("shipping-1", "billing-app", ErrorCode.PolicyViolation)]
    public async Task So_do_its_offsets(string id, string group, ErrorCode expected)
    {
        var answer = await Door.CallAsync<AddOffsetsToTxnResponse>(_client, 3, new AddOffsetsToTxnRequest { TransactionalId = id, GroupId = group });
        Assert.Equal(expected, (ErrorCode)answer.ErrorCode);
    }

    [Fact]
    public async Task A_producer_that_the_home_does_not_know_is_fenced_and_not_told_to_abort()
    {
        _home.Answer = static _ => new(new EndTxnResponse { ErrorCode = (short)ErrorCode.InvalidProducerIdMapping });
        var answer = await Door.CallAsync<EndTxnResponse>(_client, 3, new EndTxnRequest { TransactionalId = "billing-1", Committed = true });
        Assert.Equal(ErrorCode.ProducerFenced, (ErrorCode)answer.ErrorCode);
    }

    [Fact]
    public async Task Topics_with_the_prefix_are_created_only_in_the_home()
    {
        Assert.Equal([("billing-x", ErrorCode.None), ("other", ErrorCode.None)], (await CreateAsync("other", "billing-x")).Order());
        Assert.Equal(["demo.billing-x"], Sent<CreateTopicsRequest>(_home).SelectMany(static request => request.Topics).Select(static topic => topic.Name));
        Assert.Equal(["demo.other"], Sent<CreateTopicsRequest>(_local).SelectMany(static request => request.Topics).Select(static topic => topic.Name));

        await Door.CallAsync<MetadataResponse>(_client, 12, new MetadataRequest { Topics = [new() { Name = "billing-y" }], AllowAutoTopicCreation = true });
        Assert.Equal(["demo.billing-y"], Sent<MetadataRequest>(_home).Where(static request => request.AllowAutoTopicCreation).SelectMany(Names));
        Assert.Empty(Sent<MetadataRequest>(_local).Where(static request => request.AllowAutoTopicCreation).SelectMany(Names));

        static IEnumerable<string?> Names(MetadataRequest request) => (request.Topics ?? []).Select(static topic => topic.Name);
    }

    [Theory]
    [InlineData(-1, true)]
    [InlineData(-2, false)]
    public async Task The_latest_offset_is_that_of_the_home(long timestamp, bool isFromHome)
    {
        var request = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = "orders", Partitions = [new() { Timestamp = timestamp, CurrentLeaderEpoch = 3 }] }] };
        var answer = (await Door.CallAsync<ListOffsetsResponse>(_client, 7, request)).Topics[0].Partitions[0];
        Assert.Equal((ErrorCode.None, isFromHome ? -1 : 9), ((ErrorCode)answer.ErrorCode, answer.LeaderEpoch));
        Assert.Equal(isFromHome ? -1 : 3, Assert.Single(Sent<ListOffsetsRequest>(isFromHome ? _home : _local)).Topics[0].Partitions[0].CurrentLeaderEpoch);
    }

    [Fact]
    public async Task Transactions_and_groups_are_listed_as_the_cluster_that_coordinates_them_has_them()
    {
        (_local.Answer, _home.Answer) = (static r => new(ListOf(r.Key, "local")), static r => new(ListOf(r.Key, "home")));
        var transactions = await Door.CallAsync<ListTransactionsResponse>(_client, 1, new ListTransactionsRequest());
        var groups = await Door.CallAsync<ListGroupsResponse>(_client, 4, new ListGroupsRequest());
        string[] expected = ["billing-1 home", "other local"];
        Assert.Equal(expected, transactions.TransactionStates.Select(static t => $"{t.TransactionalId} {t.TransactionState}").Order());
        Assert.Equal(expected, groups.Groups.Select(static group => $"{group.GroupId} {group.GroupState}").Order());

        // An application would take a shorter list for complete, and leave its transactions open.
        _ledger.Do(new FederationCommand.MoveTopic("demo", Log, "eu"));
        transactions = await Door.CallAsync<ListTransactionsResponse>(_client, 1, new ListTransactionsRequest());
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, (ErrorCode)transactions.ErrorCode);
        Assert.Equal(2, (await Door.CallAsync<ListGroupsResponse>(_client, 4, new ListGroupsRequest())).Groups.Count);

        static IWireMessage ListOf(ApiKey api, string state)
        {
            var (groups, transactions) = (new ListGroupsResponse(), new ListTransactionsResponse());
            foreach (var id in (string[])["demo.billing-1", "demo.other", "foreign.billing-1"])
            {
                groups.Groups.Add(new() { GroupId = id, GroupState = state });
                transactions.TransactionStates.Add(new() { TransactionalId = id, TransactionState = state });
            }

            return api == ApiKey.ListGroups ? groups : transactions;
        }
    }

    private static IEnumerable<T> Sent<T>(FakeBroker broker) => broker.Requests.Select(static r => r.Message).OfType<T>();

    private static IWireMessage Accept(FakeBroker.Received received) => received.Message switch
    {
        CreateTopicsRequest create => new CreateTopicsResponse { Topics = [new() { Name = create.Topics[0].Name }] },
        ListOffsetsRequest list => new ListOffsetsResponse { Topics = [new() { Name = list.Topics[0].Name, Partitions = [new() { LeaderEpoch = 9 }] }] },
        AddPartitionsToTxnRequest add => new AddPartitionsToTxnResponse { ResultsByTopicV3AndBelow = [new() { Name = add.V3AndBelowTopics[0].Name, ResultsByPartition = [new()] }] },
        _ => WireTypes.NewResponse(received.Key),
    };

    private async Task<ErrorCode> HeartbeatAsync(string group) =>
        (ErrorCode)(await Door.CallAsync<HeartbeatResponse>(_client, 4, new HeartbeatRequest { GroupId = group })).ErrorCode;

    private async Task<List<(string, ErrorCode)>> CreateAsync(params string[] names)
    {
        var request = new CreateTopicsRequest { Topics = [.. names.Select(static name => new CreateTopicsRequest.CreatableTopic { Name = name, NumPartitions = 1 })] };
        return (await Door.CallAsync<CreateTopicsResponse>(_client, 7, request)).Topics.ConvertAll(static topic => (topic.Name, (ErrorCode)topic.ErrorCode));
    }
}
