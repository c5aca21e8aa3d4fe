using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;

namespace Tests.Unit.Control;

/// <summary>Which node addresses the ledger keeps for each region, and how topics are added to regions and removed from them.</summary>
public class RegionRulesTests
{
    private static readonly Dictionary<string, string> Addresses = new() { ["link"] = "http://eu-1:18080", ["kafka"] = "eu-1:9092" };

    [Fact]
    public void A_node_that_moves_replaces_its_addresses()
    {
        var ledger = DemoLedger.TwoRegions();
        Assert.Equal(FederationError.None, Announce(ledger, "eu", "eu-1", Addresses).Error);
        var version = ledger.Image.Version;
        Announce(ledger, "eu", "eu-1", Addresses);
        Assert.Equal(version, ledger.Image.Version);
        Announce(ledger, "eu", "eu-1", new() { ["link"] = "http://[fd00::7]:18080" });
        var eu = RegionAddresses.Of(ledger.Image)[0];
        Assert.Equal((new RegionId("eu"), "http://[fd00::7]:18080", null), (eu.Region, eu.Link?.OriginalString, eu.Kafka));
    }

    [Fact]
    public void A_regions_addresses_come_from_all_its_nodes()
    {
        var ledger = DemoLedger.TwoRegions();
        Announce(ledger, "us", "gateway", new() { ["kafka"] = "gw:9092" });
        Announce(ledger, "us", "storage", new() { ["kafka"] = "later:9092", ["broker"] = "st:19092" });
        var us = RegionAddresses.Of(ledger.Image)[1];
        Assert.Equal(("gw:9092", "st:19092"), (us.Kafka, us.Broker));
        DemoLedger.Do(ledger, new FederationCommand.RemoveNode("us", "gateway"));
        Assert.Equal("later:9092", RegionAddresses.Of(ledger.Image)[1].Kafka);
    }

    [Fact]
    public void A_region_runs_the_roles_that_its_nodes_announce()
    {
        var ledger = DemoLedger.TwoRegions();
        var quota = new RegionAddresses(new("us")) { Kafka = "gw:9092", Quota = new("http://gw:8083") };
        Announce(ledger, "us", "gateway", new(quota.ToDictionary()));
        Announce(ledger, "us", "us-4", new(new RegionAddresses(new("us")) { Controller = "c:19092" }.ToDictionary()));
        Assert.Equal(["controller", "gateway", "quota"], RegionAddresses.Of(ledger.Image)[1].Roles);
    }

    [Theory]
    [InlineData("mars", "a", 1, FederationError.NotFound, "'mars' is not a region here; there are eu, us")]
    [InlineData("eu", "", 1, FederationError.Invalid, "a node's name has 1 to 255 characters")]
    [InlineData("eu", "a/b", 1, FederationError.Invalid, "no '/'")]
    [InlineData("eu", "a", 129, FederationError.Invalid, "at most 128 addresses")]
    public void An_announcement_that_cannot_be_is_refused(string region, string node, int addresses, FederationError error, string because)
    {
        var reply = Announce(DemoLedger.TwoRegions(), region, node, Enumerable.Range(0, addresses).ToDictionary(i => $"{i}", i => "x"));
        Assert.Equal(error, reply.Error);
        Assert.Contains(because, reply.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_region_that_joins_later_can_get_a_mirror()
    {
        var ledger = DemoLedger.TwoRegions();
        DemoLedger.Do(ledger, DemoLedger.Create("orders", "eu"));
        Assert.Equal(FederationError.None, Mirror(ledger, "us").Error);
        var version = ledger.Image.Version;
        Assert.Equal([FederationError.None, FederationError.None, FederationError.Invalid], [Mirror(ledger, "us").Error, Mirror(ledger, "eu").Error, Mirror(ledger, "mars").Error]);
        Assert.Equal(version, ledger.Image.Version);
        Assert.Equal([new RegionId("us")], ledger.Image.Topics["demo.orders"].Mirrors);
    }

    [Fact]
    public void A_name_is_free_when_every_region_has_removed_the_topic()
    {
        var ledger = DemoLedger.TwoRegions();
        DemoLedger.Do(ledger, DemoLedger.Create("orders", "eu", "us"));
        DemoLedger.Do(ledger, new FederationCommand.DeleteTopic("demo", "orders"));
        DemoLedger.Do(ledger, new FederationCommand.NoteRemoved("demo", "orders", "eu"));
        DemoLedger.Do(ledger, new FederationCommand.NoteRemoved("demo", "orders", "eu"));
        Assert.Equal([new RegionId("eu")], ledger.Image.Leaving["demo.orders"].RemovedFrom);
        DemoLedger.Do(ledger, new FederationCommand.NoteRemoved("demo", "orders", "us"));
        Assert.Empty(ledger.Image.Leaving);
    }

    private static FederationReply Announce(FederationLedger ledger, string region, string node, Dictionary<string, string> addresses) =>
        DemoLedger.Do(ledger, new FederationCommand.AnnounceNode(region, node, addresses));

    private static FederationReply Mirror(FederationLedger ledger, string region) =>
        DemoLedger.Do(ledger, new FederationCommand.AddMirror("demo", "orders", region));
}
