using Federation.Core.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>A topic replaces one with rpo.max in the ledger. Only eu runs Apache Kafka.</summary>
public sealed class AdoptedRpoTests
{
    [Theory]
    [InlineData("eu", true, "rpo.max=0")]
    [InlineData("eu", false, "")]
    [InlineData("us", true, "")]
    public void A_mirrored_topic_keeps_the_setting_that_its_cluster_cannot_store(string home, bool isMirrored, string expected)
    {
        var ledger = new OrdersLedger(new() { ["rpo.max"] = "0", ["retention.ms"] = "1000" });
        var known = ledger.Orders with { KafkaReplicas = [new(Eu, OrdersId, IsFilling: false)] };
        var create = new FederationCommand.CreateTopic("demo", "orders", 2, home, isMirrored ? ["ap"] : [], known.Configs.Clear());
        Assert.Equal(FederationError.None, ledger.Do(RepairRules.Adoption(create, known, [false, false, false])).Error);
        Assert.Equal(expected, string.Join(',', ledger.Orders.Configs.Select(static setting => $"{setting.Key}={setting.Value}")));
    }
}
