using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Tests.Unit.Tenancy;
using static Tests.Unit.Control.DemoLedger;

namespace Tests.Unit.Control;

public class FederationLedgerTests
{
    [Fact]
    public void A_region_keeps_its_slot_for_ever()
    {
        var ledger = new FederationLedger();
        Assert.Equal(0, Do(ledger, Join("eu")).Slot);
        Assert.Equal(1, Do(ledger, Join("us")).Slot);
        Assert.Equal(0, Do(ledger, Join("eu")).Slot);
        Assert.Equal(2, Do(ledger, Join("ap")).Slot);
    }

    [Fact]
    public void Deciding_changes_nothing()
    {
        var ledger = TwoRegions();
        var before = ledger.Image;
        Assert.Equal(FederationError.None, ledger.Decide(Create("orders", "eu", "us"), Today).Reply.Error);
        Assert.Same(before, ledger.Image);
    }

    [Theory]
    [InlineData("orders", "mars", null, 1, "'mars' is not a region here")]
    [InlineData("orders", "eu", "eu", 1, "eu is the home")]
    [InlineData("orders", "eu", "us,us", 1, "twice")]
    [InlineData("orders", "eu", "moon", 1, "'moon' is not a region here")]
    [InlineData("orders", "eu", "us", 0, "partitions")]
    [InlineData("orders", "eu", "us", 10_001, "partitions")]
    [InlineData("or ders", "eu", "us", 1, "' ' is not allowed")]
    [InlineData("", "eu", "us", 1, "not a topic's name")]
    [InlineData("..", "eu", "us", 1, "not a topic's name")]
    [InlineData("_schemas", "eu", "us", 3, "exactly one partition")]
    [InlineData("__consumer_offsets", "eu", "us", 1, "Kafka's own")]
    [InlineData("__transaction_state", "eu", "us", 1, "Kafka's own")]
    [InlineData("__share_group_state", "eu", "us", 1, "Kafka's own")]
    [InlineData("__cluster_metadata", "eu", "us", 1, "Kafka's own")]
    public void What_makes_no_sense_is_refused_in_words(string name, string home, string? mirrors, int partitions, string because)
    {
        var reply = Do(TwoRegions(), new FederationCommand.CreateTopic("demo", name, partitions, home, mirrors?.Split(',') ?? [], new Dictionary<string, string>()));
        Assert.Equal(FederationError.Invalid, reply.Error);
        Assert.Contains(because, reply.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", null, "the topic has no mirror")]
    [InlineData("us", "2", "the topic has only 1 mirror")]
    [InlineData("us", null, null)]
    public void A_topic_whose_producers_wait_for_other_regions_needs_them(string mirrors, string? regions, string? because)
    {
        var configs = new Dictionary<string, string> { ["rpo.max"] = "5s" };
        if (regions is not null)
        {
            configs["rpo.regions"] = regions;
        }

        var reply = Do(TwoRegions(), new FederationCommand.CreateTopic("demo", "orders", 1, "eu", mirrors.Split(',', StringSplitOptions.RemoveEmptyEntries), configs));
        Assert.Equal(because is null, reply.Error == FederationError.None);
        Assert.Contains(because ?? "", reply.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void A_name_has_room_for_the_tenant()
    {
        var ledger = TwoRegions();
        Assert.Equal(FederationError.None, Do(ledger, Create(new string('x', 244), "eu", "us")).Error);
        Assert.Equal(FederationError.Invalid, Do(ledger, Create(new string('y', 245), "eu", "us")).Error);
        Assert.Equal(249, ledger.Image.Topics.Values.Single().ClusterName.Length);
    }

    [Fact]
    public void A_deleted_name_is_free_only_when_no_cluster_has_it()
    {
        var ledger = TwoRegions();
        Do(ledger, Create("orders", "eu", "us"));
        Assert.Equal(FederationError.Conflict, Do(ledger, Create("orders", "us")).Error);
        Assert.Equal(FederationError.None, Do(ledger, new FederationCommand.DeleteTopic("demo", "orders")).Error);
        Assert.Empty(ledger.Image.Topics);
        Assert.Single(ledger.Image.Leaving);
        Assert.Equal(FederationError.Conflict, Do(ledger, Create("orders", "us")).Error);
        Assert.Equal(FederationError.NotFound, Do(ledger, new FederationCommand.DeleteTopic("demo", "orders")).Error);
        Do(ledger, new FederationCommand.ForgetTopic("demo", "orders"));
        Assert.Equal(FederationError.None, Do(ledger, Create("orders", "us")).Error);
    }

    [Fact]
    public void A_topic_gets_more_partitions_and_never_fewer()
    {
        var ledger = TwoRegions();
        Do(ledger, Create("orders", "eu", "us"));
        Do(ledger, Create(FederatedTopic.SchemaLogName, "eu", "us") with { Partitions = 1 });
        Assert.Equal(FederationError.NotFound, Do(ledger, new FederationCommand.AddPartitions("demo", "other", 6)).Error);
        Assert.Contains("exactly one partition", Do(ledger, new FederationCommand.AddPartitions("demo", "_schemas", 6)).Message, StringComparison.Ordinal);
        Assert.Equal("Topic already has 3 partition(s).", Do(ledger, new FederationCommand.AddPartitions("demo", "orders", 3)).Message);
        Assert.Equal(FederationError.Invalid, Do(ledger, new FederationCommand.AddPartitions("demo", "orders", 10_001)).Error);
        Assert.Equal(6, Do(ledger, new FederationCommand.AddPartitions("demo", "orders", 6)).Topic!.Partitions);
        Assert.Equal(6, ledger.Image.Topics["demo.orders"].Partitions);
        Assert.Contains("would not be an increase", Do(ledger, new FederationCommand.AddPartitions("demo", "orders", 4)).Message, StringComparison.Ordinal);

        Do(ledger, new FederationCommand.MoveTopic("demo", "orders", "us"));
        Assert.Equal(FederationError.Conflict, Do(ledger, new FederationCommand.AddPartitions("demo", "orders", 9)).Error);
    }

    /// <summary>A client may add partitions under the plain name or under a region's name. The topics of all regions get the new count.</summary>
    [Theory]
    [InlineData("clicks")]
    [InlineData("clicks.us")]
    public void The_parts_of_an_active_active_topic_grow_together(string name)
    {
        var ledger = TwoRegions();
        Do(ledger, new FederationCommand.JoinRegions("demo", "clicks", ["eu", "us"], 3, [], new Dictionary<string, string>()));
        Assert.Equal(FederationError.None, Do(ledger, new FederationCommand.AddPartitions("demo", name, 4)).Error);
        Assert.Equal([4, 4], ledger.Image.Topics.Values.Select(topic => topic.Partitions));
    }

    /// <summary>A node sends a command again when the leader changes before it answers.</summary>
    [Fact]
    public void A_command_that_is_sent_again_is_carried_out_once()
    {
        var ledger = TwoRegions();
        var create = Create("orders", "eu", "us") with { CommandId = Guid.NewGuid() };
        var first = Do(ledger, create);
        var again = Do(ledger, create);
        Assert.Equal((FederationError.None, "demo.orders"), (again.Error, again.Topic?.ClusterName));
        Assert.Equal(first.Topic!.Partitions, again.Topic!.Partitions);
        Assert.Equal(FederationError.Conflict, Do(ledger, create with { CommandId = Guid.NewGuid() }).Error);

        var (old, next) = (Accounts.Secrets("old"), Accounts.Secrets("new"));
        Do(ledger, new FederationCommand.CreateTenant("acme", [], null));
        Do(ledger, new FederationCommand.CreateCredential("acme", "app", "app", old));
        var rotate = new FederationCommand.RotateCredential("acme", "app", next, OverlapMs: 1000) { CommandId = Guid.NewGuid() };
        Assert.Equal(FederationError.None, Do(ledger, rotate).Error);
        Assert.Equal(FederationError.None, Do(ledger, rotate).Error);
        var credential = ledger.Image.Tenants.Find("acme")!.Credentials["app"];
        Assert.Equal((next, old), (credential.Secrets, credential.Previous));

        // A repeated CreateTopic command does not restore a topic that has been deleted since.
        Do(ledger, new FederationCommand.DeleteTopic("demo", "orders"));
        Do(ledger, new FederationCommand.ForgetTopic("demo", "orders"));
        Assert.Equal(FederationError.NotFound, Do(ledger, create).Error);
        Assert.Empty(ledger.Image.Topics);
    }

    [Fact]
    public void Many_moves_do_not_make_the_ledger_forget_other_commands()
    {
        var ledger = TwoRegions();
        var create = Create("orders", "eu", "us") with { CommandId = Guid.NewGuid() };
        Do(ledger, create);
        for (var i = 0; i <= CompletedCommand.MaxRemembered / 2; i++)
        {
            Do(ledger, new FederationCommand.MoveTopic("demo", "orders", "us") { CommandId = Guid.NewGuid() });
            Do(ledger, new FederationCommand.CancelMove("demo", "orders") { CommandId = Guid.NewGuid() });
            Do(ledger, new FederationCommand.NotePromoted("demo", "orders", new("eu"), ledger.Image.Topics["demo.orders"].FencingEpoch, []));
        }

        Assert.Null(ledger.Image.Topics["demo.orders"].Move);
        Assert.Equal(FederationError.None, Do(ledger, create).Error);
    }
}
