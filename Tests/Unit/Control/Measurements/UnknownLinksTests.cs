using Federation.Control.Measurements;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Tests.Unit.Control;

namespace Tests.Unit.Measurements;

public sealed class UnknownLinksTests
{
    [Fact]
    public void The_links_into_a_lost_region_are_those_of_the_callers_topics()
    {
        var ledger = new MemoryLedger(Clock.System);
        Array.ForEach(["eu", "us", "ap"], region => ledger.Execute(new FederationCommand.JoinRegion(new(region))));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 2, "us", ["eu", "ap"], new Dictionary<string, string>()));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "refunds", 3, "us", ["ap"], new Dictionary<string, string>()));
        Assert.Equal(
            [("us", "ap", "unknown", 5)], TrafficAdmin.UnknownLinks(ledger.Image, Audience.All, ["us", "ap"]).Select(static link => (link.Source, link.Region, link.State, link.Partitions)));
        Assert.Empty(TrafficAdmin.UnknownLinks(ledger.Image, new(["acme"]), ["us", "ap"]));
    }
}
