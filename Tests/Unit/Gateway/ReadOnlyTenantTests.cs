using Federation.Core.Homes;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>What a gateway does with the requests of a tenant that an operator has begun to delete.</summary>
public sealed class ReadOnlyTenantTests
{
    [Fact]
    public async Task Clients_can_read_but_not_write_until_the_tenant_is_resumed()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        await using var broker = new FakeBroker
        {
            Answer = r => new(r.Message switch { ProduceRequest produce => PassingTests.Produced(produce), _ => new FetchResponse() }),
        };
        await using var door = await Door.OpenAsync(broker, directory: ledger);
        await using var client = await door.ConnectAsync();
        ledger.Do(new FederationCommand.RefuseWrites("demo"));
        var refused = await WriteAsync();
        Assert.Equal((3, ErrorCode.NotEnoughReplicas), (refused.Index, (ErrorCode)refused.ErrorCode));
        Assert.Contains("`fed tenant resume demo`", refused.ErrorMessage, StringComparison.Ordinal);
        Assert.Empty(broker.RequestsOf(ApiKey.Produce));
        await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest { SessionEpoch = -1, Topics = [new() { Topic = "t", Partitions = [new()] }] });
        Assert.Single(broker.RequestsOf(ApiKey.Fetch));

        ledger.Do(new FederationCommand.ResumeTenant("demo"));
        Assert.Equal(ErrorCode.None, (ErrorCode)(await WriteAsync()).ErrorCode);

        // With acks=0 there is no answer that could have the error.
        ledger.Do(new FederationCommand.RefuseWrites("demo"));
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync(client, ApiKey.Produce, 9, PassingTests.Produce(3, [1, 2], acks: 0)));
        Assert.Single(broker.RequestsOf(ApiKey.Produce));

        async Task<ProduceResponse.TopicProduceResponse.PartitionProduceResponse> WriteAsync() =>
            Assert.Single(Assert.Single((await Door.CallAsync<ProduceResponse>(client, 9, PassingTests.Produce(3, [1, 2]))).Responses).PartitionResponses);
    }
}
