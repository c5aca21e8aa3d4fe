using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Acls;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.Homes;

public sealed class ActiveActiveRulesTests
{
    private static readonly TenantId Demo = new("demo");
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly RegionId Ap = new("ap");
    private readonly FederationLedger _ledger = new();

    public ActiveActiveRulesTests()
    {
        foreach (var region in new[] { Eu, Us, Ap, new("sa") })
        {
            Assert.Equal(FederationError.None, Do(new FederationCommand.JoinRegion(region)).Error);
        }
    }

    [Fact]
    public void Each_region_has_a_topic_of_its_own_and_the_plain_name_means_it()
    {
        Assert.Equal(FederationError.None, Join("orders", ["eu", "us"], ["ap"]).Error);
        Assert.Equal(["demo.orders.eu", "demo.orders.us"], _ledger.Image.Topics.Keys);
        var american = _ledger.Image.Topics["demo.orders.us"];
        Assert.Equal((Us, 6), (american.Home, american.Partitions));
        Assert.Equal([Eu, Ap], american.Mirrors);

        Assert.Equal("orders.eu", NameIn(Eu, "orders"));
        Assert.Equal("orders.us", NameIn(Us, "orders"));

        // In a region that only has mirrors, the plain name means the first region's topic. In a region without a replica, it names no topic.
        Assert.Equal("orders.eu", NameIn(Ap, "orders"));
        Assert.Null(NameIn(new("sa"), "orders"));
        Assert.Null(NameIn(Eu, "orders.eu"));
        Assert.Null(ActiveActiveTopic.NameIn(Eu, _ledger.Image, new("other"), "orders"));
        Assert.Equal("orders", ActiveActiveTopic.WholeOf(_ledger.Image, Demo, "orders.us"));
        Assert.Null(ActiveActiveTopic.WholeOf(_ledger.Image, Demo, "orders.ap"));
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("orders.eu")]
    [InlineData("orders.us")]
    public void Names_that_collide_are_refused_in_both_directions(string name)
    {
        Assert.Equal(FederationError.None, Do(Create(name)).Error);
        Assert.Equal((FederationError.Conflict, $"topic {name} exists, and the active-active topic orders needs that name"), Refusal(Join("orders", ["eu", "us"])));
        Assert.Equal(FederationError.None, Do(new FederationCommand.DeleteTopic("demo", name)).Error);

        // The regions have not removed the deleted topic yet.
        Assert.Equal(FederationError.Conflict, Join("orders", ["eu", "us"]).Error);
        Do(new FederationCommand.ForgetTopic("demo", name));
        Assert.Equal(FederationError.None, Join("orders", ["eu", "us"]).Error);
        Assert.Equal(FederationError.Conflict, Do(Create(name)).Error);
        Assert.Equal(FederationError.Conflict, Join("orders", ["eu", "us"]).Error);
        Assert.Equal(FederationError.None, Do(Create("orders.ap")).Error);
    }

    [Fact]
    public void An_active_active_topic_cannot_be_a_part_of_another()
    {
        Join("orders", ["eu", "us"]);
        Assert.Equal(
            (FederationError.Conflict, "topic orders.eu is a region's part of the active-active topic orders"), Refusal(Join("orders.eu", ["eu", "us"])));
        Assert.Equal(FederationError.None, Join("sales.eu", ["eu", "us"]).Error);
        Assert.Equal((FederationError.Conflict, "topic sales.eu exists: eu, us write to it"), Refusal(Join("sales", ["eu", "us"])));
    }

    [Fact]
    public void The_parts_are_deleted_together_only()
    {
        Join("orders", ["eu", "us"]);
        Assert.Equal(
            (FederationError.Conflict, "topic orders.eu is a region's part of the active-active topic orders; delete that"),
            Refusal(Do(new FederationCommand.DeleteTopic("demo", "orders.eu"))));
        Assert.Equal(FederationError.None, Do(new FederationCommand.PartRegions("demo", "orders")).Error);
        Assert.Empty(_ledger.Image.Topics);
        Assert.Empty(_ledger.Image.ActiveActive);
        Assert.Equal(["demo.orders.eu", "demo.orders.us"], _ledger.Image.Leaving.Keys);
        Assert.Equal(FederationError.NotFound, Do(new FederationCommand.PartRegions("demo", "orders")).Error);
    }

    [Fact]
    public void Further_regions_write_to_topics_of_their_own()
    {
        // Region ap has mirrors, and sa has nothing yet.
        Join("orders", ["eu", "us"], ["ap"]);
        Assert.Equal("orders.ap", Add("orders", "ap", "sa").Topic!.Name);
        Assert.Equal([Eu, Us, Ap, new("sa")], _ledger.Image.ActiveActive["demo.orders"].Regions);
        Assert.Equal("orders.ap", NameIn(Ap, "orders"));
        Assert.Equal(4, _ledger.Image.Topics.Count);
        foreach (var topic in _ledger.Image.Topics.Values)
        {
            Assert.Equal((topic.Name, 6, 3), (ActiveActiveTopic.RegionalName("orders", topic.Home.Name), topic.Partitions, topic.Mirrors.Distinct().Count()));
            Assert.Equal(3, topic.Mirrors.Length);
        }

        var version = _ledger.Image.Version;
        Assert.Equal(FederationError.None, Add("orders", "eu", "ap").Error);
        Assert.Equal(version, _ledger.Image.Version);
    }

    [Fact]
    public void Regions_that_cannot_write_are_refused()
    {
        Join("orders", ["eu", "us"]);
        Do(Create("single"));
        Do(Create("orders.ap"));
        Assert.Equal((FederationError.Conflict, "topic orders.ap exists, and the active-active topic orders needs that name"), Refusal(Add("orders", "ap")));
        Assert.Equal((FederationError.Invalid, "'mars' is not a region here; there are ap, eu, sa, us"), Refusal(Add("orders", "mars")));
        Assert.Equal((FederationError.Invalid, "topic orders.eu is a region's part of the active-active topic orders; alter that"), Refusal(Add("orders.eu", "sa")));
        Assert.StartsWith("topic single has one home, ap", Add("single", "sa").Message, StringComparison.Ordinal);
        Assert.Equal(FederationError.NotFound, Add("missing", "sa").Error);
        Assert.Equal([Eu, Us], _ledger.Image.ActiveActive["demo.orders"].Regions);
    }

    [Fact]
    public void What_makes_no_sense_is_refused_in_words_and_changes_nothing()
    {
        Assert.Equal("an active-active topic needs two or more different regions", Join("orders", []).Message);
        Assert.Equal("an active-active topic needs two or more different regions", Join("orders", ["eu", "eu"]).Message);
        Assert.Equal("'mars' is not a region here; there are ap, eu, sa, us", Join("orders", ["eu", "mars"]).Message);
        Assert.Equal("a region is named twice among the mirrors", Join("orders", ["eu", "us", "ap"], ["ap"]).Message);
        Assert.Contains("at most", Join(new string('o', 244), ["eu", "us"]).Message, StringComparison.Ordinal);
        Assert.Equal("'' is not a topic's name", Join("", ["eu", "us"]).Message);
        Assert.Equal("'.' is not a topic's name", Join(".", ["eu", "us"]).Message);
        Assert.Contains("Kafka's own", Join("__consumer_offsets", ["eu", "us"]).Message, StringComparison.Ordinal);
        Assert.Contains("log of the schema registry", Join("_schemas", ["eu", "us"]).Message, StringComparison.Ordinal);
        Assert.Equal(4, _ledger.Image.Version);
    }

    [Fact]
    public void Answers_use_the_name_that_the_client_asked_with()
    {
        Join("orders", ["eu", "us"]);
        var names = new TenantNames(Demo, name => NameIn(Eu, name));
        var (plain, regional) = (names.ForConnection(), names.ForConnection());
        Assert.Equal("demo.orders.eu", plain.TopicToCluster("orders"));
        Assert.Equal("orders", plain.TopicToTenant("demo.orders.eu"));
        Assert.Equal("orders.us", plain.TopicToTenant("demo.orders.us"));
        Assert.Equal("demo.orders.eu", regional.TopicToCluster("orders.eu"));
        Assert.Equal("orders.eu", regional.TopicToTenant("demo.orders.eu"));
    }

    [Theory]
    [InlineData("orders", AclPermission.Allow, true)]
    [InlineData("orders.eu", AclPermission.Allow, true)]
    [InlineData("orders.eu", AclPermission.Deny, false)]
    [InlineData("orders", AclPermission.Deny, false)]
    public void An_ACL_counts_for_both_names_of_a_topic(string name, AclPermission permission, bool isAllowed)
    {
        Join("orders", ["eu", "us"]);
        var acls = AclSet.Empty.With([
            new Acl(AclResource.Topic, name, AclPattern.Literal, "User:alice", "*", AclOperation.Read, permission),
            new Acl(AclResource.Topic, "*", AclPattern.Literal, "User:admin", "*", AclOperation.All, AclPermission.Allow)]);
        var access = new RequestAccess(acls, "User:alice", "h", _ => null, topic => NameIn(Eu, topic) ?? ActiveActiveTopic.WholeOf(_ledger.Image, Demo, topic));
        Assert.Equal(isAllowed, access.May(AclOperation.Read, AclResource.Topic, "orders"));
        Assert.Equal(isAllowed, access.May(AclOperation.Read, AclResource.Topic, "orders.eu"));
    }

    [Fact]
    public void A_region_that_writes_again_gets_the_new_partitions_and_keeps_its_settings()
    {
        Join("orders", ["eu", "us"]);
        Assert.Null(ActiveActiveTopic.WhyUnequal(Parts()));
        Do(new FederationCommand.RemoveWriter("demo", "orders", "us"));
        Do(new FederationCommand.AddPartitions("demo", "orders", 9));
        Do(new FederationCommand.NoteSettings("demo", "orders.eu", "eu", new Dictionary<string, string> { ["retention.ms"] = "1" }));

        Assert.Equal(FederationError.None, Add("orders", "us").Error);
        Assert.Equal([9, 9], Parts().Select(static part => part.Partitions));
        Assert.StartsWith("the regional topics differ in retention.ms;", ActiveActiveTopic.WhyUnequal(Parts()), StringComparison.Ordinal);

        IReadOnlyList<FederatedTopic> Parts() => ActiveActiveTopic.TopicsOf(_ledger.Image, "demo", "orders");
    }

    /// <summary>Its producers may have written to another region's topic in between.</summary>
    [Fact]
    public void Gaps_in_the_sequences_of_a_regional_topic_are_no_evidence_of_a_loss()
    {
        Join("orders", ["eu", "us"]);
        Do(new FederationCommand.CreateTopic("demo", "single", 6, "eu", ["us"], new Dictionary<string, string>()));
        foreach (var name in (string[])["orders.eu", "single"])
        {
            Do(new FederationCommand.FailOverTopic("demo", name, "eu", "us"));
            Do(new FederationCommand.NoteFenced("demo", name, 2, new long[6]));
            Do(new FederationCommand.NotePromoted("demo", name, Us, 2, new long[6]));
            Do(new FederationCommand.NoteHome("demo", name, Guid.NewGuid()));
            Assert.Equal(Us, _ledger.Image.Topics[$"demo.{name}"].Home);
        }

        Assert.Equal("single", Assert.Single(SkippedRules.Due(_ledger.Image, Us)).Name);
    }

    private static (FederationError, string?) Refusal(FederationReply reply) => (reply.Error, reply.Message);

    private static FederationCommand.CreateTopic Create(string name) => new("demo", name, 1, "ap", [], new Dictionary<string, string>());

    private string? NameIn(RegionId region, string name) => ActiveActiveTopic.NameIn(region, _ledger.Image, Demo, name);

    private FederationReply Join(string name, string[] regions, string[]? mirrors = null) =>
        Do(new FederationCommand.JoinRegions("demo", name, regions, 6, mirrors ?? [], new Dictionary<string, string>()));

    private FederationReply Add(string name, params string[] regions) => Do(new FederationCommand.AddWriters("demo", name, regions));

    private FederationReply Do(FederationCommand command)
    {
        var decision = _ledger.Decide(command, new Now(new Instant(0), 0));
        foreach (var record in decision.Records)
        {
            _ledger.Apply(record);
        }

        return decision.Reply;
    }
}
