using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Hosting;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

public sealed class KeyedGrowthTests
{
    [Theory]
    [InlineData("t", 0, ErrorCode.PolicyViolation)]
    [InlineData("t", 2, ErrorCode.None)]
    [InlineData("other", 0, ErrorCode.None)]
    public async Task A_topic_does_not_grow_while_Apache_Kafka_has_its_idempotency_keys(string keyed, int daysAgo, ErrorCode error)
    {
        var ledger = Accounts.Ledger();
        ledger.Apply(new FederationRecord.TenantsUsed(UseRules.DayOf(Clock.System.WallMs) - daysAgo, [new("demo", UseKind.Key, keyed)]));
        await using var broker = new FakeBroker();
        broker.Answer = static _ => new(new CreatePartitionsResponse { Results = [new() { Name = "demo.t" }] });
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger));
        await using var client = await door.ConnectAsync();
        var request = new CreatePartitionsRequest { Topics = [new() { Name = "t", Count = 2 }] };
        Assert.Equal(error, (ErrorCode)(await Door.CallAsync<CreatePartitionsResponse>(client, 3, request)).Results.Single().ErrorCode);
        Assert.Equal(error == ErrorCode.None, broker.RequestsOf(ApiKey.CreatePartitions).Any());
    }
}
