using Federation.Control.Health;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Protocol.Contracts.Control;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Health;

/// <summary>`fed status` names a region whose homes or clients are away.</summary>
public sealed class FailbackChecksTests
{
    private readonly OrdersLedger _ledger = new();

    [Fact]
    public void A_failover_is_a_notice_with_the_command_for_the_way_back()
    {
        Assert.Empty(Findings());
        _ledger.FailOver(Us, [0, 0]);
        var finding = Assert.Single(Findings());
        Assert.Equal(("notice", "eu is failed over: other regions have the home of 1 topic"), (finding.Severity, finding.Evidence));
        Assert.Contains("`fed failback --region eu`", finding.Remedy, StringComparison.Ordinal);

        _ledger.Do(new FederationCommand.PreferHome("us", ["demo.orders"]));
        Assert.Empty(Findings());
    }

    [Fact]
    public void A_drain_is_shown_until_its_homes_and_clients_have_returned()
    {
        _ledger.Do(new FederationCommand.PreferHome("us", ["demo.orders"]));
        Route(new(null, "us", "eu", []));
        Assert.Equal("us is drained: other regions have the home of 1 topic and clients of 1 tenant", Assert.Single(Findings()).Evidence);

        _ledger.Do(new FederationCommand.PreferHome("eu", ["demo.orders"]));
        Assert.Equal("us is drained: other regions have clients of 1 tenant", Assert.Single(Findings()).Evidence);

        Route(new(null, "eu", "us", []) { IsReturn = true });
        Assert.Empty(Findings());
    }

    private void Route(ClientSwitch rule)
    {
        var number = ClientRouting.Of(_ledger.Image, "demo").Number;
        _ledger.Do(new FederationCommand.ChangeClients("demo", number, new(ClientRoutes.None with { Switches = [rule] }, 0, [])));
        _ledger.Do(new FederationCommand.EndClientChange("demo", number + 1, null, [], null));
    }

    private IEnumerable<FindingResource> Findings() =>
        FederationStatus.Describe("eu", [], null, null, _ledger.Image, 0).Findings!.Where(static one => one.Code == "awaits-failback");
}
