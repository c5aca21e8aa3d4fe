using Federation.Cli.Tenants;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Kernel.Machines;
using Protocol.Contracts.Control;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Onboarding;

/// <summary>What `fed apply` would change in ledgers that already have a part of it.</summary>
public sealed class TenantPlannerTests
{
    internal static readonly CredentialSecrets Secrets = Accounts.Secrets("secret");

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
    public void A_bundle_can_name_only_topics_that_exist_or_that_the_file_has()
    {
        var plan = Plan(Accounts.Ledger(), Acme with { Bundles = [new() { Name = "billing", Prefix = "billing-", Topics = ["orders", "ordres"] }] });
        Assert.Equal(new(0, "bundles/billing/topics", "there is no federated topic ordres: correct the name, or add the topic below `topics`"), Assert.Single(plan.Problems));
    }

    [Fact]
    public void What_was_done_is_not_planned_again()
    {
        var ledger = Accounts.Ledger();
        var first = Plan(ledger, Acme);
        Assert.Empty(first.Problems);
        Assert.Equal(
            [
                "tenant", "quota connections", "quota fetch", "quota partitions", "quota produce", "quota requests", "quota storage", "quota topic-changes", "topic orders",
                "standby", "ACL Allow User:app Read Topic orders", "acl-default", "credential app",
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
            new TenantWish { Name = "acme", Topics = [new() { Name = "orders", Partitions = 12, Home = "mars" }] },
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
            isRefused ? "topic orders has a mirror in us, and `fed apply` removes no mirror. Write [us], or leave out `mirrors`. "
                + "To remove it, first run `fed mirror remove orders --tenant acme --region us`" : null,
            planner.Problems.SingleOrDefault()?.Message);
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
            "acme.yaml:2: a tenant acme was deleted, and may still have data in eu, us. `fed tenant delete acme` waits until they are removed. "
                + "If a region is lost for good, remove it with `fed region remove`",
            described.Mistake(problem.Path, problem.Message).ToString());
        Assert.Empty(planner.Tenants);
    }

    [Fact]
    public void A_file_creates_a_tenant_with_its_topics_when_the_name_of_a_deleted_one_is_free()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.CreateTenant("acme", [], null));
        ledger.Do(new FederationCommand.DeleteTenant("acme"));
        ledger.Do(new FederationCommand.NoteTenantRemoved("acme", "eu", 0, 0));
        ledger.Do(new FederationCommand.NoteTenantRemoved("acme", "us", 0, 0));
        var planned = Assert.Single(Plan(ledger, Acme).Tenants);
        Assert.NotNull(planned.Start);
        Assert.Equal("orders", Assert.Single(planned.Start.Topics).Name);
        Do(ledger, planned);
        Assert.Empty(Plan(ledger, Acme).Changes);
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

    [Fact]
    public void Only_the_settings_that_a_file_names_change()
    {
        var ledger = Accounts.Ledger();
        Do(ledger, Assert.Single(Plan(ledger, Acme).Tenants));
        var ofClients = new Dictionary<string, string> { ["segment.ms"] = "5", ["retention.bytes"] = "7", ["rpo.max"] = "5000ms" };
        ledger.Do(new FederationCommand.NoteSettings("acme", "orders", "eu", ofClients));
        var wish = new TenantWish
        {
            Name = "acme",
            Topics = [new() { Name = "orders", Failover = "AUTO", Configs = new() { ["retention.ms"] = "1d", ["retention.bytes"] = "default", ["rpo.max"] = "5s" } }],
        };
        var changed = Plan(ledger, wish);
        Assert.Equal(
            [
                ("add", "setting retention.ms of topic orders", null, "86400000"), ("remove", "setting retention.bytes of topic orders", "7", null),
                ("change", "failover of topic orders", "manual", "auto"),
            ],
            changed.Changes.Select(c => (c.Action, c.What, c.Before, c.After)));
        Do(ledger, Assert.Single(changed.Tenants));
        Assert.Equal(["retention.ms", "rpo.max", "segment.ms"], ledger.Image.Topics["acme.orders"].Configs.Keys);
        Assert.Empty(Plan(ledger, wish).Changes);
    }

    [Fact]
    public void An_active_active_topic_gets_further_regions_and_mirrors()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.JoinRegion(new("ap")));
        ledger.Do(new FederationCommand.JoinRegion(new("sa")));
        Do(ledger, Assert.Single(Plan(ledger, new TenantWish { Name = "acme", Topics = [new() { Name = "sales", ActiveActive = ["eu", "us"], Mirrors = [] }] }).Tenants));
        var wish = new TenantWish { Name = "acme", Topics = [new() { Name = "sales", ActiveActive = ["eu", "us", "ap"], Mirrors = ["sa"] }] };
        Do(ledger, Assert.Single(Plan(ledger, wish).Tenants));
        Assert.Equal([("sales.ap", 3), ("sales.eu", 3), ("sales.us", 3)], ledger.Image.Topics.Values.Select(topic => (topic.Name, topic.Mirrors.Length)));
        Assert.Empty(Plan(ledger, wish).Changes);
    }

    [Theory]
    [InlineData("topics:\n  orders:\n    configs:\n      retention.ms: soon", "acme.yaml:5: retention.ms: ")]
    [InlineData("topics:\n  orders:\n    configs:\n      retention.ms: none", "acme.yaml:5: retention.ms: ")]
    [InlineData("topics:\n  orders:\n    configs: { retention.sm: default }", "acme.yaml:4: topics have no setting 'retention.sm'")]
    [InlineData("topics:\n  orders:\n    failover: always", "acme.yaml:4: `failover` is manual or auto")]
    [InlineData("topics:\n  orders:\n    configs: { rpo.max: 0, rpo.regions: 2 }", "acme.yaml:4: with rpo.max, producers wait until 2 other regions")]
    [InlineData("topics:\n  orders:\n    active-active: [eu, us]", "acme.yaml:4: topic orders has one home")]
    [InlineData("topics:\n  new: { active-active: [eu, us], home: eu }", "acme.yaml:3: topic new is active-active")]
    [InlineData("credentials:\n  - { name: app, principal: other }", "acme.yaml:3: credential app signs in as app")]
    [InlineData("application-quotas:\n  - { produce: 1MB/s }", "acme.yaml:3: name an `application`")]
    [InlineData("application-quotas:\n  - { application: app, prodce: 1MB/s }", "acme.yaml:3: 'prodce' cannot be limited")]
    public void An_impossible_part_is_reported_with_its_line(string part, string says)
    {
        var ledger = Accounts.Ledger();
        Do(ledger, Assert.Single(Plan(ledger, Acme).Tenants));
        var described = Assert.Single(TenantFile.ParseText("acme.yaml", $"tenant: acme\n{part}").Tenants);
        var planner = Plan(ledger, described.Wish);
        var problem = Assert.Single(planner.Problems);
        Assert.StartsWith(says, described.Mistake(problem.Path, problem.Message).ToString(), StringComparison.Ordinal);
        Assert.Empty(planner.Tenants);
    }

    internal static TenantPlanner Plan(FederationLedger ledger, params TenantWish[] wishes)
    {
        var planner = new TenantPlanner(ledger.Image, "eu", Now);
        for (var i = 0; i < wishes.Length; i++)
        {
            planner.Plan(i, wishes[i]);
        }

        return planner;
    }

    /// <summary>Carries out a plan as the host does, but without waiting.</summary>
    internal static void Do(FederationLedger ledger, PlannedTenant planned)
    {
        foreach (var command in (planned.Start is { } start ? [start with { Coordinator = "eu" }] : Array.Empty<FederationCommand>()).Concat(planned.Commands).Concat(planned.Topics))
        {
            ledger.Do(command);
        }

        foreach (var topic in planned.Start?.Topics ?? [])
        {
            ledger.Do(new FederationCommand.CreateTopic(planned.Name, topic.Name, topic.Partitions, topic.Home, topic.Mirrors, new Dictionary<string, string>()));
        }

        foreach (var settings in planned.Settings)
        {
            foreach (var topic in ActiveActiveTopic.TopicsOf(ledger.Image, planned.Name, settings.Topic))
            {
                ledger.Do(new FederationCommand.NoteSettings(planned.Name, topic.Name, topic.Home.Name, settings.Changes.ApplyTo(topic.Configs)));
            }
        }

        foreach (var credential in planned.Start is null ? planned.Credentials : planned.Credentials.Append("admin"))
        {
            ledger.Do(new FederationCommand.CreateCredential(planned.Name, credential, planned.Principals?.GetValueOrDefault(credential) ?? credential, Secrets));
        }
    }
}
