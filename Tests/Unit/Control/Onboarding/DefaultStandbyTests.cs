using Federation.Cli.Tenants;
using Federation.Control.Quorum;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Onboarding;

/// <summary>The standbys that a new tenant gets from its file.</summary>
public sealed class DefaultStandbyTests
{
    private const string Us = "us, whose gateways send clients to eu";

    [Theory]
    [InlineData("topics: { a: { home: eu } }", Us)]
    [InlineData("bundles: { b: { prefix: b-, home: eu } }", Us)]
    [InlineData("standbys: [{ region: eu, standby: us }]", Us)]
    [InlineData("topics: { a: { home: eu } }\nstandbys: []", null)]
    [InlineData("topics: { a: { home: eu }, b: { home: us } }", null)]
    [InlineData("topics: { a: { active-active: [eu, us] } }", null)]
    [InlineData("topics: { a: { home: eu, mirrors: [] } }", null)]
    [InlineData("plan: small", null)]
    public void A_tenant_gets_one_if_it_names_one_or_all_its_topics_are_written_in_one_region(string file, string? standby)
    {
        var planner = TenantPlannerTests.Plan(Accounts.Ledger(), TenantFile.ParseText("a.yaml", $"tenant: acme\n{file}").Tenants[0].Wish);
        Assert.Empty(planner.Problems);
        Assert.Equal(standby, planner.Changes.Find(static change => change.What == "standby")?.After);
    }

    [Theory]
    [InlineData("{ region: eu }", "name two regions")]
    [InlineData("{ region: eu, standby: eu }", "name two regions")]
    [InlineData("{ region: eu, standby: mars }", "'mars' is not a region")]
    [InlineData("{ region: eu, standby: us }, { region: us, standby: eu }", "have a standby already")]
    public void A_mistake_changes_nothing(string standbys, string problem)
    {
        var wish = TenantFile.ParseText("a.yaml", $"tenant: acme\nstandbys: [{standbys}]").Tenants[0].Wish;
        Assert.Contains(problem, Assert.Single(TenantPlannerTests.Plan(Accounts.Ledger(), wish).Problems).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("us", "eu")]
    [InlineData("eu", "us")]
    public void Either_of_its_regions_can_be_removed_and_serves_none_of_its_clients_when_it_is_added_again(string removed, string kept)
    {
        var ledger = WithDefault();

        ledger.Do(new FederationCommand.RemoveTenantRegion("acme", removed, [], false));

        var routes = ClientRouting.Of(ledger.Image, "acme").Routes;
        Assert.Equal((kept, kept, null), (routes.RegionOf("shop", kept), routes.RegionOf("shop", removed), routes.SpareOf("shop", kept)));
        Assert.Equal([kept], routes.Targets(["eu", "us"]));
        Assert.Null(Assert.Single(TenantExport.Of(ledger.Image, "acme").Tenants).Standbys);
    }

    [Fact]
    public void It_does_not_keep_a_region_in_the_federation()
    {
        var ledger = WithDefault();
        ledger.Do(new FederationCommand.RemoveRegion("us", [], false));
        Assert.Null(ClientRouting.Of(ledger.Image, "acme").Routes.SpareOf("shop", "eu"));
    }

    [Theory]
    [InlineData(true, "standbys:\n  - {region: eu, standby: us}\n", Us)]
    [InlineData(false, "standbys: []\n", null)]
    public void An_export_has_the_standbys_and_gives_a_new_tenant_the_same(bool hasOne, string text, string? standby)
    {
        var ledger = hasOne ? WithDefault() : WithTenant();
        ledger.Do(new FederationCommand.CreateTopic("acme", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));

        var yaml = TenantYaml.Write(Assert.Single(TenantExport.Of(ledger.Image, "acme").Tenants));

        Assert.Contains(text, yaml, StringComparison.Ordinal);
        var wish = TenantFile.ParseText("a.yaml", yaml).Tenants[0].Wish;
        Assert.Empty(TenantPlannerTests.Plan(ledger, wish).Changes);
        Assert.Equal(standby, TenantPlannerTests.Plan(Accounts.Ledger(), wish).Changes.Find(static one => one.What == "standby")?.After);
    }

    [Fact]
    public void Its_clients_are_served_without_a_lease_so_older_versions_must_not_read_it()
    {
        var routing = ClientRouting.Of(WithDefault().Image, "acme");
        var named = routing with { Routes = new ClientWish.Standby(null, "eu", "us").ApplyTo(routing.Routes, [], ["eu", "us"]) };

        Assert.Equal((false, ControlCodec.SafeDefaults), (routing.Routes.StopsWithLease(), LevelOf(routing)));
        Assert.Equal((true, 1), (named.Routes.StopsWithLease(), LevelOf(named)));

        static int LevelOf(ClientRouting routing) => new ControlCodec().LevelOf(new FederationRecord.ClientsRouted("acme", routing));
    }

    private static FederationLedger WithTenant()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.CreateTenant("acme", [], null));
        return ledger;
    }

    private static FederationLedger WithDefault()
    {
        var ledger = WithTenant();
        ledger.Do(new FederationCommand.SetDefaultStandby("acme", "eu", "us"));
        return ledger;
    }
}
