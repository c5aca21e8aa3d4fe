using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Control.Tenants;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Core.Tenancy.Policies;
using Protocol.Contracts.Control;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Tenancy;

/// <summary>The ledger's rules for the policies mirrors and data-regions.</summary>
public sealed class RegionPoliciesTests
{
    private static readonly Dictionary<string, string> NoSettings = [];
    private readonly FederationLedger _ledger = new();

    public RegionPoliciesTests() =>
        Accept(new JoinRegion(new("eu")), new JoinRegion(new("us")), new JoinRegion(new("ap")), new CreateTenant("acme", [], null));

    [Fact]
    public void Each_kind_of_new_topic_gets_the_mirrors()
    {
        Accept(Topic("old", "eu"), Rule("mirrors", "us"), Rule("mirrors", "any", "exempt"));
        Accept(Topic("plain", "eu"), Topic("more", "eu", "ap"), Topic("there", "us"), Topic("exempt", "eu"));
        Accept(new JoinRegions("acme", "both", ["eu", "ap"], 1, [], NoSettings), new CreateBundle("acme", "app", "app-", [], "eu", []));
        Assert.Equal(
            ["__bundle_commits.app-:us", "both.ap:eu,us", "both.eu:ap,us", "exempt:", "more:ap,us", "old:", "plain:us", "there:"],
            _ledger.Image.Topics.Values.Select(static topic => $"{topic.Name}:{string.Join(',', topic.Mirrors)}"));
        Refuse(new RemoveTenantRegion("acme", "us", [], false), "first change its policy mirrors");
    }

    [Theory]
    [InlineData("eu", "acme.payments", true)]
    [InlineData("us", "acme.payments", false)]
    [InlineData("eu", "globex.payments", false)]
    [InlineData("eu", "acme.app-state", false)]
    [InlineData("eu", "acme._schemas", false)]
    [InlineData("eu", "acme.onboarding-check", false)]
    public void Only_the_ordinary_topics_of_clients_are_adopted(string region, string topic, bool isAdopted)
    {
        Accept(Rule("mirrors", "us"), new CreateBundle("acme", "app", "app-", [], "eu", []));
        Assert.Equal(isAdopted, MirrorPolicy.AdoptionOf(_ledger.Image, new(region), topic, 1) is not null);
    }

    [Fact]
    public void No_command_gives_another_region_a_home_or_a_mirror()
    {
        Accept(Topic("inside", "eu"), Topic("old", "eu", "us"), new NoteHome("acme", "old", Guid.NewGuid()));
        Accept(new JoinRegions("acme", "both", ["eu", "ap"], 1, [], NoSettings));
        Accept(new CreateBundle("acme", "app", "app-", [], "eu", []), new CreateBundle("acme", "wide", "wide-", [], "eu", ["us"]));
        FederationCommand[] commands =
        [
            Topic("new", "us"), Topic("new", "eu", "us"), Topic("new", "eu", "us") with { ExistsInHome = true },
            Topic("_schemas", "eu", "us"), Topic("wide-state", "eu", "us"),
            new AddMirror("acme", "inside", "us"), new AddMirror("acme", "__bundle_commits.app-", "us"),
            new JoinRegions("acme", "new", ["eu", "us"], 1, [], NoSettings), new AddWriters("acme", "both", ["us"]),
            new CreateBundle("acme", "new", "new-", [], "us", []), new AlterBundle("acme", "wide", ["inside"], []),
            new MoveTopic("acme", "old", "us"), new FailOverTopic("acme", "old", "eu", "us", new([], SilentMs: 1)),
        ];
        Assert.All(commands, command => Assert.Null(_ledger.Decide(command, default).Reply.Message));

        Accept(Rule("data-regions", "eu,ap"));
        Assert.All(commands, command => Refuse(command, "tenant acme may store no data in us"));
        Accept(new AddMirror("acme", "inside", "ap"));
    }

    [Fact]
    public void What_is_elsewhere_is_kept_and_named_and_can_leave()
    {
        Accept(Topic("orders", "eu", "us"), Rule("data-regions", "eu"), Topic("stray", "us", "eu") with { ExistsInHome = true });
        Assert.Equal(
            [
                "Run `fed mirror remove orders --tenant acme --region us`.",
                "Run `fed topic move stray --tenant acme --to eu`, and then remove the mirror in us.",
            ],
            DataRegionChecks.Of(_ledger.Image, _ledger.Image.Tenants.Find("acme")!).Select(static finding => finding.Remedy));
        Accept(new NoteHome("acme", "stray", Guid.NewGuid()), new MoveTopic("acme", "stray", "eu"));
    }

    [Fact]
    public void A_bundle_without_topics_is_named_too()
    {
        Accept(new CreateBundle("acme", "app", "app-", [], "eu", ["us"]), Rule("data-regions", "eu"));
        var finding = Assert.Single(DataRegionChecks.Of(_ledger.Image, _ledger.Image.Tenants.Find("acme")!));
        Assert.StartsWith("us has a mirror of bundle app,", finding.Evidence, StringComparison.Ordinal);
    }

    [Fact]
    public void A_topic_that_is_created_again_is_seen_while_a_lost_region_still_has_the_deleted_one()
    {
        IEnumerable<string> LocalIn(string region) => RegionRemovalRules.LocalTopics(_ledger.Image, new(region), null, ["acme.orders"]);
        Accept(Topic("orders", "eu", "us"), new DeleteTopic("acme", "orders"));
        Assert.Empty(LocalIn("eu"));
        Accept(new NoteRemoved("acme", "orders", "eu"));
        Assert.Single(LocalIn("eu"));
        Assert.Empty(LocalIn("us"));
    }

    [Fact]
    public void Invalid_and_contradictory_rules_are_refused()
    {
        Accept(Rule("mirrors", "us", "orders"));
        Refuse(Rule("data-regions", "eu"), "the rule mirrors of topic orders names us");
        Refuse(Rule("data-regions", "eu,us", "orders"), "a rule for the whole tenant");
        Refuse(Rule("mirrors", "mars"), "mars");
        Assert.All(["", "eu,", "eu us", "*"], static value => Assert.Null(Rule("data-regions", value)));
    }

    [Fact]
    public void The_rules_are_stored()
    {
        var record = Assert.Single(_ledger.Decide(Rule("data-regions", "eu"), default).Records);
        Assert.Equal(record, ControlEntry.Decode(ControlEntry.Encode(record)));
    }

    [Fact]
    public void The_policies_of_a_file_hold_for_its_own_topics()
    {
        var planner = new TenantPlanner(_ledger.Image, "us", default);
        var wish = new TenantWish { Name = "globex", Policies = new() { ["data-regions"] = "eu" }, Topics = [new() { Name = "orders" }] };
        planner.Plan(0, wish);
        planner.Plan(1, wish with { Name = "initech", Topics = [new() { Name = "orders", Mirrors = ["us"] }] });
        Assert.Equal(("eu", 0), Assert.Single(planner.Tenants).Start!.Topics.Select(static one => (one.Home, one.Mirrors.Count)).Single());
        Assert.Contains("may store no data in us", $"{Assert.Single(planner.Problems)}", StringComparison.Ordinal);
    }

    private static CreateTopic Topic(string name, string home, params string[] mirrors) => new("acme", name, 1, home, mirrors, NoSettings);

    private static SetPolicy Rule(string name, string value, string topic = "") =>
        PolicyText.Read("acme", topic, new Dictionary<string, string> { [name] = value }).Command!;

    private void Accept(params FederationCommand[] commands)
    {
        foreach (var command in commands)
        {
            var (reply, after) = FederationLedger.Simulate(_ledger.Image, command, default);
            Assert.Null(reply.Message);
            _ledger.Return(after);
        }
    }

    private void Refuse(FederationCommand command, string why)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Empty(records);
        Assert.Contains(why, reply.Message, StringComparison.Ordinal);
    }
}
