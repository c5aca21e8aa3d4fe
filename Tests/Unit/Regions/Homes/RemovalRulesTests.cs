using Federation.Control.Quorum;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Kernel.Ids;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Homes;

/// <summary>What the control ledger refuses to remove, and what it remembers of a removal.</summary>
public sealed class RemovalRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly RegionId Ap = new("ap");
    private static readonly Dictionary<string, string> NoConfigs = [];
    private readonly FederationLedger _ledger = Accounts.Ledger();

    public RemovalRulesTests()
    {
        _ledger.Do(new JoinRegion(Ap));
        _ledger.Do(new CreateTenant("acme", [], null));
    }

    private FederatedTopic Orders => _ledger.Image.Topics["acme.orders"];

    [Fact]
    public void A_replica_that_the_topic_needs_is_not_removed()
    {
        Create("orders", "us");
        _ledger.Do(new CreateTopic("acme", "auto", 1, "eu", ["us"], NoConfigs) { Failover = FailoverMode.Auto });
        Promote("auto", Eu);
        _ledger.Do(new CreateTopic("acme", "safe", 1, "eu", ["us", "ap"], new Dictionary<string, string> { ["rpo.max"] = "0", ["rpo.regions"] = "2" }));
        Create("_schemas", "us");

        Refuses(new RemoveMirror("acme", "orders", "eu"), "`fed topic move orders --tenant acme`");
        Refuses(new RemoveMirror("acme", "auto", "us"), "--failover manual");
        Refuses(new RemoveMirror("acme", "safe", "ap"), "lower rpo.regions");
        Refuses(new RemoveMirror("acme", "_schemas", "us"), "fed tenant remove-region acme --region us");
        Refuses(new RemoveMirror("acme", "orders", "ap"), "no mirror in ap", FederationError.NotFound);
        _ledger.Do(new MoveTopic("acme", "orders", "us"));
        Refuses(new RemoveMirror("acme", "orders", "us"), "is moving to us");
    }

    [Fact]
    public void A_removed_mirror_cannot_become_the_home_until_it_is_added_again()
    {
        Create("orders", "us");
        _ledger.Do(new RemoveMirror("acme", "orders", "us"));
        _ledger.Do(new RemoveMirror("acme", "orders", "us"));
        Assert.Equal(Us, Assert.Single(Orders.Replicas()));
        Refuses(new FailOverTopic("acme", "orders", "eu", "us"), "does not replicate", FederationError.Invalid);

        _ledger.Do(Note(FormerMirrorState.Deleting));
        Refuses(new AddMirror("acme", "orders", "us"), "is deleting");
        _ledger.Do(Note(FormerMirrorState.Kept));
        _ledger.Do(new AddMirror("acme", "orders", "us"));
        Assert.Empty(Orders.FormerMirrors);
        _ledger.Do(new FailOverTopic("acme", "orders", "eu", "us"));
    }

    [Fact]
    public void A_deletion_is_refused_after_a_failover_or_with_an_old_copy_of_the_ledger()
    {
        Create("orders", "us", "ap");
        _ledger.Do(new RemoveMirror("acme", "orders", "us"));
        var old = Note(FormerMirrorState.Deleting);
        _ledger.Do(new AddMirror("acme", "orders", "us"));
        Refuses(old, "has changed");
        _ledger.Do(new RemoveMirror("acme", "orders", "us"));
        Refuses(old, "has changed");

        var compared = Note(FormerMirrorState.Deleting);
        FailOverToAp();
        Refuses(compared, "has changed");
        Refuses(Note(FormerMirrorState.Deleting), "has changed");
        _ledger.Do(new NoteRejoined("acme", "orders", Us, Orders.FencingEpoch));
        _ledger.Do(Note(FormerMirrorState.Deleting));
    }

    [Fact]
    public void A_deleted_topic_is_also_removed_from_a_region_that_still_has_a_removed_mirror()
    {
        Create("orders", "us");
        _ledger.Do(new RemoveMirror("acme", "orders", "us"));
        _ledger.Do(new DeleteTopic("acme", "orders"));
        _ledger.Do(new NoteRemoved("acme", "orders", "eu"));
        Assert.True(_ledger.Image.Leaving["acme.orders"].IsIn(Us));

        _ledger.Do(new RemoveRegion("us", null, AcceptsLoss: true));
        Assert.Empty(_ledger.Image.Leaving);
    }

    [Fact]
    public void A_region_that_stops_writing_keeps_its_regional_topic_and_can_continue_it()
    {
        _ledger.Do(new JoinRegions("acme", "orders", ["eu", "us"], 1, [], NoConfigs));
        Refuses(new RemoveMirror("acme", "orders", "us"), "fed topic remove-region orders --tenant acme --region us");
        _ledger.Do(new RemoveWriter("acme", "orders", "us"));
        Refuses(new RemoveWriter("acme", "orders", "eu"), "last region");
        Assert.Equal("orders.eu", ActiveActiveTopic.NameIn(Us, _ledger.Image, new("acme"), "orders"));
        Assert.Equal("orders", ActiveActiveTopic.WholeOf(_ledger.Image, new("acme"), "orders.us"));
        Refuses(new RemoveMirror("acme", "orders", "us"), "us is the home of acme.orders.us");

        var part = _ledger.Image.Topics["acme.orders.us"];
        _ledger.Do(new AddWriters("acme", "orders", ["us"]));
        Assert.Same(part, _ledger.Image.Topics["acme.orders.us"]);
        Refuses(new DeleteTopic("acme", "orders.us"), "a region's part");

        _ledger.Do(new RemoveWriter("acme", "orders", "us"));
        _ledger.Do(new DeleteTopic("acme", "orders.us"));
        Assert.Empty(_ledger.Image.ActiveActive["acme.orders"].FormerRegions);
        _ledger.Do(new RemoveMirror("acme", "orders", "us"));
    }

    [Fact]
    public void A_tenant_leaves_a_region_only_if_nothing_is_only_there()
    {
        Create("orders", "us");
        Create("_schemas", "us");
        var local = RegionRemovalRules.LocalTopics(_ledger.Image, Us, "acme", ["__consumer_offsets", "acme.orders", "acme.clicks", "acme2.other"]);
        Assert.Equal("acme.clicks", Assert.Single(local));
        Refuses(new RemoveTenantRegion("acme", "us", local, AcceptsLoss: true), "fed topic create clicks --tenant acme --home us --mirror REGION --adopt");
        Refuses(new RemoveTenantRegion("acme", "us", null, AcceptsLoss: false), "--accept-loss");
        Refuses(new RemoveTenantRegion("acme", "eu", [], AcceptsLoss: false), "2 things prevent");

        _ledger.Do(new RemoveTenantRegion("acme", "us", [], AcceptsLoss: false));
        Assert.All(_ledger.Image.Topics.Values, static topic => Assert.False(topic.IsIn(Us)));
        Assert.Equal("ap,eu", string.Join(',', _ledger.Image.Tenants.Find("acme")!.Regions));

        // Without regions, a tenant could use all.
        _ledger.Do(new CreateTenant("globex", ["ap"], null));
        Refuses(new RemoveRegion("ap", [], AcceptsLoss: false), "only region of tenant globex");
        _ledger.Do(new AddTenantRegion("globex", "us"));
        _ledger.Do(new RemoveRegion("ap", [], AcceptsLoss: false));
        Assert.Equal("us", Assert.Single(_ledger.Image.Tenants.Find("globex")!.Regions));
    }

    [Fact]
    public void A_region_that_answers_is_removed_after_its_replicas_and_keeps_its_slot()
    {
        Create("orders", "us");
        _ledger.Do(new AnnounceNode("us", "us-2", NoConfigs));
        _ledger.Do(new RemoveRegion("us", [], AcceptsLoss: true));
        Assert.Contains("us", _ledger.Image.Regions.Keys);
        _ledger.Do(Note(FormerMirrorState.Deleted));
        _ledger.Do(new RemoveRegion("us", [], AcceptsLoss: false));
        Assert.Empty(_ledger.Image.Nodes);
        Assert.Equal("us-2,us", string.Join(',', RegionRemovalRules.RemovedNodes(_ledger.Image)));

        Refuses(new JoinRegion(Us), "`fed region add us`");
        _ledger.Do(new JoinRegion(new("sa")));
        _ledger.Do(new AllowRegion("us"));
        _ledger.Do(new JoinRegion(Us));
        Assert.Equal((1, 3), (_ledger.Image.Regions["us"], _ledger.Image.Regions["sa"]));
        Assert.Empty(RegionRemovalRules.RemovedNodes(_ledger.Image));
    }

    [Fact]
    public void A_lost_region_that_joins_again_keeps_its_own_records_as_a_fork()
    {
        Create("orders", "ap");
        FailOverToAp();
        Assert.Single(LossRules.Open(Orders));
        Refuses(new RemoveRegion("eu", [], AcceptsLoss: true), "fed moves close orders --tenant acme --region eu");
        _ledger.Do(new RemoveRegion("eu", null, AcceptsLoss: true));
        Assert.Empty(LossRules.Open(Orders));
        Assert.Empty(Orders.Cuts);
        Assert.Empty(Orders.Replicas());

        _ledger.Do(new AllowRegion("eu"));
        _ledger.Do(new JoinRegion(Eu));
        Assert.Equal(7, Orders.CutOf(Eu)!.At(0));
        _ledger.Do(new NoteFork("acme", "orders", Eu, Orders.FencingEpoch, [new(0, 7, 9)], "orders.fork"));
        _ledger.Do(new NoteRejoined("acme", "orders", Eu, Orders.FencingEpoch));
        Refuses(new RemoveRegion("eu", null, AcceptsLoss: true), "fed moves reconcile orders.fork --tenant acme");
    }

    [Fact]
    public void A_lost_region_that_joins_again_has_to_delete_what_was_deleted_without_it()
    {
        _ledger.Do(new CreateTopic("acme", "alone", 1, "us", [], NoConfigs));
        _ledger.Do(new NoteHome("acme", "alone", Guid.NewGuid()));
        Create("orders", "us");
        Create("kept", "us");
        _ledger.Do(new DeleteTopic("acme", "alone"));
        _ledger.Do(new RemoveRegion("us", null, AcceptsLoss: true));
        _ledger.Do(new DeleteTopic("acme", "orders"));
        _ledger.Do(new NoteRemoved("acme", "orders", "eu"));
        Create("orders");
        _ledger.Do(new AllowRegion("us"));
        _ledger.Do(new JoinRegion(Us));
        Assert.Equal([(Us, "acme.alone"), (Us, "acme.orders")], _ledger.Image.Leftovers.Select(static left => (left.Region, left.Name)));

        var again = new CreateTopic("acme", "alone", 1, "us", [], NoConfigs);
        Refuses(again, "still removing a deleted topic", FederationError.Invalid);
        Refuses(new AddMirror("acme", "orders", "us"), "still removing a deleted topic");
        _ledger.Do(new NoteLeftoverDeleted(Us, _ledger.Image.Leftovers[0].Id));
        _ledger.Do(again);
        Assert.NotEqual(Orders.HomeId, Assert.Single(_ledger.Image.Leftovers).Id);
    }

    [Fact]
    public void A_lost_region_has_to_delete_the_fork_that_was_discarded_without_it()
    {
        Create("orders", "ap");
        FailOverToAp();
        _ledger.Do(new NoteFork("acme", "orders", Eu, Orders.FencingEpoch, [new(0, 7, 9)], "orders.fork"));
        _ledger.Do(new NoteRejoined("acme", "orders", Eu, Orders.FencingEpoch));
        _ledger.Do(new SettleFork("acme", "orders", "orders.fork", Discard: true));
        _ledger.Do(new RemoveRegion("eu", null, AcceptsLoss: true));
        Assert.Equal(new Leftover(Eu, "acme.orders.fork", Orders.Forks[0].IdOf(Orders)), Assert.Single(_ledger.Image.Leftovers));
    }

    [Fact]
    public void A_topic_of_clients_in_a_region_that_its_tenant_has_left_is_a_finding()
    {
        string[] present = ["acme.clicks", "acme.orders", "demo.clicks", "__consumer_offsets"];
        Create("orders", "us");
        Assert.Empty(RemovalChecks.OfStranded(Us, _ledger.Image, present, _ledger.Image));

        // The removed mirror is deleted while the cluster is asked.
        _ledger.Do(new RemoveTenantRegion("acme", "us", null, AcceptsLoss: true));
        var before = _ledger.Image;
        _ledger.Do(Note(FormerMirrorState.Deleted));
        var finding = Assert.Single(RemovalChecks.OfStranded(Us, before, present, _ledger.Image));
        Assert.Equal(("region-removal-unfinished", Severity.Notice, "acme.clicks"), (finding.Code, finding.Severity, finding.Subject.Name));
        Assert.Contains("`fed tenant add-region acme --region us`", finding.Remedy, StringComparison.Ordinal);
        Assert.Empty(RemovalChecks.OfStranded(Ap, _ledger.Image, present, _ledger.Image));
    }

    private void Create(string name, params string[] mirrors)
    {
        _ledger.Do(new CreateTopic("acme", name, 1, "eu", mirrors, NoConfigs));
        _ledger.Do(new NoteHome("acme", name, Guid.NewGuid()));
    }

    private void Promote(string name, RegionId home) => _ledger.Do(new NotePromoted("acme", name, home, _ledger.Image.Topics[$"acme.{name}"].FencingEpoch, [7]));

    private void FailOverToAp()
    {
        _ledger.Do(new FailOverTopic("acme", "orders", "eu", "ap", new([new(0, 7, 9)], SilentMs: 0)));
        _ledger.Do(new NoteFenced("acme", "orders", Orders.FencingEpoch, [7]) { IsFailover = true });
        Promote("orders", Ap);
    }

    private NoteFormerMirror Note(FormerMirrorState state) => new("acme", "orders", Us, Orders.FencingEpoch, Orders.FormerMirrorIn(Us)!.Since, state);

    private void Refuses(FederationCommand command, string text, FederationError error = FederationError.Conflict)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Equal((error, 0), (reply.Error, records.Count));
        Assert.Contains(text, reply.Message, StringComparison.Ordinal);
    }
}
