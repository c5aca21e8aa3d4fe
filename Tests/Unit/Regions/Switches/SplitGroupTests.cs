using Federation.Core.Clients;
using Federation.Core.Health;
using Tests.Unit.Homes;

namespace Tests.Unit.Switches;

public sealed class SplitGroupTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(0, 0)]
    public void A_member_counts_only_while_its_own_connection_is_open(int connections, int findings)
    {
        var idle = ClientRoutesTests.Client("shop", "eu").Client;
        var member = idle with { Members = [new("g", "m", "127.0.0.1")] };
        var inEurope = Assert.Single(ApplicationLists.Merge([idle, member with { Connections = connections }]));
        Assert.Equal(findings, ClientChecks.OfSplitGroups(new OrdersLedger().Image, [new("eu", inEurope), new("us", member)]).Count());
    }
}
