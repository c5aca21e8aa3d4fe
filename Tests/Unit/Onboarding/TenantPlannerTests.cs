using Federation.Cli.Tenants;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Policies;
using Kernel.Machines;
using Protocol.Contracts.Control;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Onboarding;

/// <summary>What `fed apply` would change in ledgers that already have a part of it.</summary>
public sealed class TenantPlannerTests
{
    private static readonly Now Now = new(new Instant(0), 1_000_000);

    private static readonly TenantWish Acme = new()
    {
        Name = "acme",
        Plan = "small",
        Regions = ["eu", "us"],
        Quotas = new() { ["produce"] = "10 MB/s" },
        Topics = [new() { Name = "orders", Partitions = 6 }],
        Credentials = ["app"],
        Acls = [new() { ResourceType = "topic", Name = "orders", Principal = "app", Operation = "read" }],
    };

    [Fact]
    public void What_was_done_is_not_planned_again()
    {
        var ledger = Accounts.Ledger();
        var first = Plan(ledger, Acme);
        Assert.Empty(first.Problems);
        Assert.Equal(
            [
                "tenant", "quota connections", "quota fetch", "quota partitions", "quota produce", "quota requests", "quota storage", "quota topic-changes", "topic orders",
                "ACL Allow User:app Read Topic orders", "credential app",
            ],
            first.Changes.Select(c => c.What));
        Do(ledger, Assert.Single(first.Tenants));

        var second = Plan(ledger, Acme);
        Assert.Empty(second.Problems);
        Assert.Empty(second.Changes);
        Assert.Empty(second.Tenants);
        Assert.Equal(10_000_000, ledger.Image.Quotas.Values.Single(q => q.Dimension == "produce").Rate);
        Assert.Equal("us", Assert.Single(Assert.Single(ledger.Image.Topics.Values).Mirrors).Name);
    }

    [Fact]
    public void Only_what_is_mentioned_changes()
    {
        var ledger = Accounts.Ledger();
        Do(ledger, Assert.Single(Plan(ledger, Acme).Tenants));

        Assert.Empty(Plan(ledger, new TenantWish { Name = "acme" }).Changes);
        var changed = Plan(ledger, new TenantWish { Name = "acme", Regions = ["eu"], Quotas = new() { ["produce"] = "1MB/s" }, Acls = [] });
        Assert.Equal(
            [
                ("change", "regions", "regions eu, us", "regions eu"), ("change", "quota produce", "10MB/s", "1MB/s"), ("remove", "quota connections", "1k", null),
                ("remove", "quota fetch", "10MB/s", null), ("remove", "quota partitions", "1k", null), ("remove", "quota requests", "500/s", null),
                ("remove", "quota storage", "1500GB", null), ("remove", "quota topic-changes", "5/s", null), ("remove", "ACL Allow User:app Read Topic orders", null, null),
            ],
            changed.Changes.Select(c => (c.Action, c.What, c.Before, c.After)));
        Do(ledger, Assert.Single(changed.Tenants));
        Assert.Single(ledger.Image.Quotas);
        Assert.Equal(["eu"], ledger.Image.Tenants.Find("acme")!.Regions);
        Assert.Empty(changed.Tenants[0].NewRegions);
        Assert.Equal(["us"], Assert.Single(Plan(ledger, new TenantWish { Name = "acme", Regions = [] }).Tenants).NewRegions);
        Assert.Equal("small", ledger.Image.Tenants.Find("acme")!.Plan);
    }

    [Fact]
    public void What_is_not_possible_has_its_place_and_changes_nothing()
    {
        var ledger = Accounts.Ledger();
        Do(ledger, Assert.Single(Plan(ledger, Acme).Tenants));
        var planner = Plan(
            ledger,
            new TenantWish { Name = "beta", Plan = "smal" },
            new TenantWish { Name = "gamma", Regions = ["eu", "uss"] },
            new TenantWish { Name = "delta", Quotas = new() { ["fetch"] = "much" } },
            new TenantWish { Name = "acme", Topics = [new() { Name = "orders", Partitions = 12, Home = "us" }] },
            new TenantWish { Name = "acme" },
            new TenantWish { Name = "epsilon", Acls = [new() { ResourceType = "topic", Name = "a", Principal = "b", Operation = "raed" }] },
            new TenantWish { Name = "Zeta" });
        Assert.Empty(planner.Tenants);
        Assert.Equal(
            [(0, "plan"), (1, "regions/uss"), (2, "quotas/fetch"), (3, "topics/orders/partitions"), (3, "topics/orders/home"), (4, ""), (5, "acls/0"), (6, "")],
            planner.Problems.Select(p => (p.Tenant, p.Path)));
        Assert.Equal("there is no plan 'smal'; did you mean small?", planner.Problems[0].Message);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("us", false)]
    [InlineData("eu", false)]
    [InlineData(null, false)]
    public void A_file_without_an_existing_mirror_is_refused_unless_the_home_has_moved(string? mirrors, bool isRefused)
    {
        var ledger = Accounts.Ledger();
        Do(ledger, Assert.Single(Plan(ledger, Acme).Tenants));
        var planner = Plan(ledger, Acme with { Topics = [new() { Name = "orders", Mirrors = mirrors?.Split(',', StringSplitOptions.RemoveEmptyEntries) }] });
        Assert.Equal(
            isRefused ? "topic orders has a mirror in us, and mirrors cannot be removed. Write [us], or leave out `mirrors`" : null, planner.Problems.SingleOrDefault()?.Message);
    }

    [Fact]
    public void Null_in_a_list_is_not_possible_and_has_its_place()
    {
        var ledger = Accounts.Ledger();
        Do(ledger, Assert.Single(Plan(ledger, Acme).Tenants));
        var topic = new TopicWish { Name = "orders", Mirrors = ["us", null!] };
        var planner = Plan(ledger, null!, new TenantWish { Name = "acme", Quotas = new() { ["produce"] = null! }, Topics = [topic], Acls = [null!], Credentials = [null!] });
        Assert.Equal(
            [(0, ""), (1, "quotas/produce"), (1, "topics/orders/mirrors"), (1, "acls/0"), (1, "credentials/")], planner.Problems.Select(p => (p.Tenant, p.Path)));
    }

    [Fact]
    public void A_file_with_the_name_of_a_deleted_tenant_is_refused_with_its_line_and_the_fix()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.CreateTenant("acme", [], null));
        ledger.Do(new FederationCommand.DeleteTenant("acme"));
        var (tenants, mistakes) = TenantFile.ParseText("acme.yaml", "plan: small\ntenant: acme");
        Assert.Empty(mistakes);
        var described = Assert.Single(tenants);
        var planner = Plan(ledger, described.Wish);
        var problem = Assert.Single(planner.Problems);
        Assert.Equal(
            "acme.yaml:2: a tenant acme was deleted, and names are not given again: choose another one", described.Mistake(problem.Path, problem.Message).ToString());
        Assert.Empty(planner.Tenants);
    }

    [Fact]
    public void A_tenant_and_its_topics_get_the_policies_of_the_file_and_keep_no_others()
    {
        var ledger = Accounts.Ledger();
        Do(ledger, Assert.Single(Plan(ledger, Acme with { Policies = new() { ["acks"] = "all", ["max-retention"] = "7d" } }).Tenants));
        var wish = new TenantWish
        {
            Name = "acme",
            Topics = [new() { Name = "orders", Policies = new() { ["acks"] = "any" } }],
            Policies = new() { ["acks"] = "all", ["idempotence"] = "required" },
        };
        var changed = Plan(ledger, wish);
        Assert.Equal(
            [("add", "policy idempotence", null, "required"), ("remove", "policy max-retention", "7d", null), ("add", "policy acks of topic orders", null, "any")],
            changed.Changes.Select(c => (c.Action, c.What, c.Before, c.After)));
        Do(ledger, Assert.Single(changed.Tenants));
        var account = ledger.Image.Tenants.Find("acme")!;
        Assert.Equal(new TopicPolicy(AllAcks: true, Idempotence: true), account.PolicyOf(null));
        Assert.Equal(new TopicPolicy(AllAcks: false, Idempotence: true), account.PolicyOf("orders"));
        Assert.Empty(Plan(ledger, wish).Changes);
        Assert.Equal("policies/ack", Assert.Single(Plan(ledger, new TenantWish { Name = "acme", Policies = new() { ["ack"] = "all" } }).Problems).Path);
    }

    private static TenantPlanner Plan(FederationLedger ledger, params TenantWish[] wishes)
    {
        var planner = new TenantPlanner(ledger.Image, "eu", Now);
        for (var i = 0; i < wishes.Length; i++)
        {
            planner.Plan(i, wishes[i]);
        }

        return planner;
    }

    /// <summary>Carries out a plan as the host does, but without waiting.</summary>
    private static void Do(FederationLedger ledger, PlannedTenant planned)
    {
        foreach (var command in (planned.Start is { } start ? [start with { Coordinator = "eu" }] : Array.Empty<FederationCommand>()).Concat(planned.Commands).Concat(planned.Topics))
        {
            ledger.Do(command);
        }

        foreach (var topic in planned.Start?.Topics ?? [])
        {
            ledger.Do(new FederationCommand.CreateTopic(planned.Name, topic.Name, topic.Partitions, topic.Home, topic.Mirrors, new Dictionary<string, string>()));
        }

        foreach (var credential in planned.Credentials)
        {
            ledger.Do(new FederationCommand.CreateCredential(planned.Name, credential, credential, Accounts.Secrets("secret")));
        }
    }
}
