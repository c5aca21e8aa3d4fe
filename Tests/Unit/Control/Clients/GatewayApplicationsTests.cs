using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Gateway.Applications;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;
using Tests.Unit.Partitions;

namespace Tests.Unit.Clients;

/// <summary>What a gateway learns about applications from their requests.</summary>
public sealed class GatewayApplicationsTests
{
    private static readonly Guid Orders = new("11111111-2222-3333-4444-555555555555");

    [Theory]
    [InlineData(ErrorCode.None, 1)]
    [InlineData(ErrorCode.NotLeaderOrFollower, 0)]
    public async Task An_application_has_the_names_of_its_requests_and_periods_for_those_that_succeed(ErrorCode error, int periods)
    {
        await using var broker = BrokerWith((short)error);
        await using var door = await Door.OpenAsync(broker, brokers: 1);
        await using (var client = await door.ConnectAsync("shop"))
        {
            var id = (await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = null })).Topics[0].TopicId;
            Assert.Empty(door.Node.Applications.Read(null));
            await Door.CallAsync<FetchResponse>(client, 13, new FetchRequest { Topics = [new() { TopicId = id, Partitions = [new()] }] });
            await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "billing" });
            await Door.CallAsync<ProduceResponse>(client, 9, new ProduceRequest
            {
                Acks = -1, TopicData = [new() { Name = "bills", PartitionData = [new() { Records = new(PartitionWorld.Batch()) }] }],
            });
            Assert.Equal(1, Assert.Single(door.Node.Applications.Read(["demo"])).Connections);
            Assert.Empty(door.Node.Applications.Read(["acme"]));
            Assert.Equal(["demo"], door.Node.Applications.TakeNews());
            await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "billing" });
            Assert.Empty(door.Node.Applications.TakeNews());
        }

        await Wait.UntilAsync(() => door.Node.Applications.Read(null) is [{ Connections: 0 }]);
        var left = door.Node.Applications.Read(null)[0];
        Assert.Equal(("demo", "ANONYMOUS", "shop"), (left.Tenant, left.Principal, left.ClientId));
        Assert.Equal(("orders", "bills", "billing"), (left.ReadTopics.Single(), left.WrittenTopics.Single(), left.Groups.Single()));
        Assert.Equal((periods, periods, periods > 0), (left.Reads.Count, left.Writes.Count, left.LacksIdempotence));
    }

    [Fact]
    public async Task Onboarding_is_no_application_and_a_name_beyond_the_limit_is_not_kept()
    {
        await using var broker = BrokerWith(0);
        await using var door = await Door.OpenAsync(broker, brokers: 1);
        foreach (var clientId in new[] { "federation-onboarding", "shop" })
        {
            await using var client = await door.ConnectAsync(clientId);
            await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = new('g', ConnectionUse.MaxNameChars + 1) });
        }

        Assert.True(door.Node.Applications.Read(null) is [{ ClientId: "shop", HasMoreNames: true, Groups: [] }]);
    }

    [Theory]
    [InlineData("kgo", 107, 0)]
    [InlineData("federation-http", 7, 1)]
    public async Task Routes_shift_epochs_and_end_connections_only_for_Kafka_clients(string library, int epoch, int connections)
    {
        var (ledger, shifted) = (new FederationLedger(), ClientRouting.None with { Shifts = [new("eu", 100)] });
        ledger.Apply(new FederationRecord.ClientsRouted("demo", shifted));
        await using var broker = BrokerWith(0);
        broker.Topics[0].Partitions[0].LeaderEpoch = 7;
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger), brokers: 1);
        await using var client = await door.ConnectAsync();
        var hello = new ApiVersionsRequest { ClientSoftwareName = library, ClientSoftwareVersion = "1" };
        await Door.CallAsync<ApiVersionsResponse>(client, 3, hello);
        var metadata = await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = null });
        Assert.Equal(epoch, metadata.Topics[0].Partitions[0].LeaderEpoch);

        await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "billing" });
        var away = ClientRoutes.None.With(new(null, null, "us", []), []);
        ledger.Apply(new FederationRecord.ClientsRouted("demo", shifted with { Routes = away }));
        Assert.Equal(connections, Assert.Single(door.Node.Applications.Read(null)).Connections);
    }

    [Fact]
    public async Task A_client_that_comes_after_a_switch_is_not_older_than_it_if_the_ledgers_clock_is_ahead()
    {
        var (ledger, changedMs) = (new FederationLedger(), DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());
        ledger.Apply(new FederationRecord.ClientsRouted("demo", ClientRouting.None with { ChangedMs = changedMs }));
        await using var broker = BrokerWith(0);
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger), brokers: 1);
        await using var client = await door.ConnectAsync();
        await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "billing" });
        Assert.Equal(changedMs, Assert.Single(door.Node.Applications.Read(null)).SinceMs);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("orders.eu")]
    public async Task A_fetch_by_id_has_the_name_by_which_the_client_has_asked_for_an_active_active_topic(string name)
    {
        var ledger = new FederationLedger();
        ledger.Apply(new FederationRecord.TopicCreated("demo", "orders.eu", 1, "eu", ["us"], 1, new Dictionary<string, string>()));
        ledger.Apply(new FederationRecord.RegionsJoined("demo", "orders", ["eu", "us"]));
        await using var broker = BrokerWith(0);
        broker.Topics[0].Name = "demo.orders.eu";
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger), brokers: 1);
        await using var first = await door.ConnectAsync();
        await using var second = await door.ConnectAsync();
        var id = (await Door.CallAsync<MetadataResponse>(first, 12, new MetadataRequest { Topics = null })).Topics[0].TopicId;
        await Door.CallAsync<MetadataResponse>(first, 12, new MetadataRequest { Topics = [new() { Name = name }] });
        await Door.CallAsync<FetchResponse>(second, 13, new FetchRequest { Topics = [new() { TopicId = id, Partitions = [new()] }] });
        Assert.Equal([name], Assert.Single(door.Node.Applications.Read(null)).ReadTopics);
    }

    private static FakeBroker BrokerWith(short error)
    {
        var broker = new FakeBroker { Topics = [new() { Name = "demo.orders", TopicId = Orders, Partitions = [new() { LeaderId = 1 }] }] };
        broker.Answer = received => ValueTask.FromResult<IWireMessage?>(received.Key switch
        {
            ApiKey.Metadata => broker.DefaultMetadata(),
            ApiKey.Fetch => new FetchResponse { Responses = [new() { TopicId = Orders, Partitions = [new() { ErrorCode = error }] }] },
            ApiKey.Produce =>
                new ProduceResponse { Responses = [new() { Name = "demo.bills", PartitionResponses = [new() { ErrorCode = error }] }] },
            _ => new HeartbeatResponse(),
        });
        return broker;
    }
}
