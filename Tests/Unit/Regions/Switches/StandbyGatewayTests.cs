using Federation.Core.Clients;
using Federation.Core.Homes;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Switches;

/// <summary>A standby's gateway between the loss of the clients' region and the failover.</summary>
public sealed class StandbyGatewayTests
{
    [Theory]
    [InlineData("confluent-kafka-dotnet", true)]
    [InlineData("apache-kafka-java", false)]
    public async Task It_keeps_the_connection_of_a_library_that_would_forget_its_brokers(string library, bool isKept)
    {
        var (ledger, routes) = (new FederationLedger(), ClientRoutes.None with { Standbys = [new(null, "us", "eu")] });
        ledger.Apply(new FederationRecord.ClientsRouted("demo", ClientRouting.None with { Routes = routes }));
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger), brokers: 1);
        await using var client = await door.ConnectAsync();
        var hello = new ApiVersionsRequest { ClientSoftwareName = library, ClientSoftwareVersion = "2.16.0" };
        await Door.CallAsync<ApiVersionsResponse>(client, 3, hello);

        var asking = Door.CallAsync<MetadataResponse>(client, 13, new MetadataRequest { Topics = [new() { Name = "orders" }] });

        if (!isKept)
        {
            await Assert.ThrowsAnyAsync<IOException>(() => asking);
            return;
        }

        var metadata = await asking;
        Assert.Equal(((short)ErrorCode.RequestTimedOut, true), (metadata.ErrorCode, metadata.Brokers.Count > 0));
        var coordinator = await Door.CallAsync<FindCoordinatorResponse>(client, 2, new FindCoordinatorRequest { Key = "billing" });
        Assert.Equal((short)ErrorCode.CoordinatorNotAvailable, coordinator.ErrorCode);
        var id = await Door.CallAsync<InitProducerIdResponse>(client, 4, new InitProducerIdRequest { TransactionalId = null });
        Assert.Equal((short)ErrorCode.CoordinatorLoadInProgress, id.ErrorCode);
    }
}
