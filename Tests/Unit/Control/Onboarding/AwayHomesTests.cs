using Federation.Core.Homes;
using Protocol.Contracts.Control;
using Tests.Unit.Tenancy;
using static Tests.Unit.Onboarding.TenantPlannerTests;

namespace Tests.Unit.Onboarding;

/// <summary>`fed apply` while topics are not in the home that their file names.</summary>
public sealed class AwayHomesTests
{
    private static readonly TenantWish Acme = new()
    {
        Name = "acme",
        Topics = [new() { Name = "orders", Home = "eu", Mirrors = ["us"] }],
        Bundles = [new() { Name = "billing", Prefix = "billing-", Home = "eu", Mirrors = ["us"] }],
    };

    [Fact]
    public void The_rest_of_the_file_is_applied_also_if_a_mirror_replaces_the_lost_region()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.JoinRegion(new("ap")));
        ledger.Do(new FederationCommand.CreateTenant("acme", [], null));
        ledger.Do(new FederationCommand.CreateTopic("acme", "orders", 1, "us", ["eu", "ap"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.CreateBundle("acme", "billing", "billing-", [], "us", ["eu", "ap"]));

        var planner = Plan(ledger, Acme with { Quotas = new() { ["produce"] = "1MB/s" } });

        Assert.Empty(planner.Problems);
        Assert.Equal("quota produce", Assert.Single(planner.Changes).What);
    }
}
