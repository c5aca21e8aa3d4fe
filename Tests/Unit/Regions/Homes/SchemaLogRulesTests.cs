using Federation.Core.Homes;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Homes;

public sealed class SchemaLogRulesTests
{
    [Fact]
    public void A_schema_log_that_an_operator_creates_is_compacted_so_that_no_schema_expires()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.CreateTopic("demo", "_schemas", 1, "eu", ["us"], new Dictionary<string, string> { ["segment.ms"] = "5" }));
        Assert.Equal([new("cleanup.policy", "compact"), new("segment.ms", "5")], ledger.Image.Topics["demo._schemas"].Configs.ToList());
    }
}
