using Federation.Core.Homes;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

public sealed class RegistryStartTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_tenant_with_schemas_gets_no_records_until_the_registry_answers(bool hasSchemas)
    {
        var (ledger, started) = (new LedgerView(Accounts.Ledger()), new TaskCompletionSource());
        var owner = hasSchemas ? "demo" : "other";
        ledger.Do(new FederationCommand.CreateTopic(owner, FederatedTopic.SchemaLogName, 1, "eu", [], new Dictionary<string, string>()));
        await using var broker = new FakeBroker
        {
            Answer = _ => new(new FetchResponse
            {
                Responses = [new() { Topic = "demo.t", Partitions = [new() { Records = new WireRecords(new byte[] { 1 }) }] }],
            }),
        };
        await using var door = await Door.OpenAsync(broker, directory: ledger, registryStarted: started.Task);
        await using var client = await door.ConnectAsync();
        var fetch = new FetchRequest { Topics = [new() { Topic = "t", Partitions = [new()] }] };

        var early = await Door.CallAsync<FetchResponse>(client, 12, fetch);
        Assert.Equal(((short)ErrorCode.None, hasSchemas ? 0 : 1), (early.ErrorCode, early.Responses.Count));
        started.SetResult();
        Assert.Single((await Door.CallAsync<FetchResponse>(client, 12, fetch)).Responses);
    }
}
