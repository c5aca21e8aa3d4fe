using Federation.Control.Quorum;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Kernel;
using Kernel.Ids;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Homes;

/// <summary>What the control ledger accepts for bundles, and that it keeps their members together.</summary>
public sealed class BundleRulesTests
{
    private const string Log = "__bundle_commits.billing-";
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly Dictionary<string, string> NoConfigs = [];
    private readonly FederationLedger _ledger = Accounts.Ledger();

    public BundleRulesTests()
    {
        _ledger.Do(new JoinRegion(new("ap")));
        _ledger.Do(new CreateTenant("acme", [], null));
        Create("orders");
        _ledger.Do(new CreateBundle("acme", "billing", "billing-", ["orders"], "eu", ["us"]));
        _ledger.Do(new NoteHome("acme", Log, Guid.NewGuid()));
        Create("billing-state", "us");
    }

    private FederationImage Image => _ledger.Image;

    private FederatedBundle Billing => Image.FindBundle("acme", "billing")!;

    private IReadOnlyList<FederatedTopic> Members => Image.MembersOf(Billing);

    [Fact]
    public void A_member_that_has_continued_after_its_bucket_lets_the_whole_bundle_fail_over_to_its_home()
    {
        var orders = Image.Topics["acme.orders"];
        var own = new ReplicaState(orders.HomeId!.Value, Source: null, orders.FencingEpoch, [5]);
        Assert.Null(RepairRules.RepairAfterBucket(Image, orders, Eu, own));

        _ledger.Do(RepairRules.RepairAfterBucket(Image, orders, Eu, own with { HasContinued = true })!);
        Assert.All(Members, static member => Assert.True(member is { IsStartUnknown: true, Home.Name: "eu" }));
    }

    [Fact]
    public void A_bundle_has_its_log_its_named_topics_and_the_names_with_its_prefix()
    {
        Create("other");
        Assert.Equal([Log, "billing-state", "orders"], Members.Select(static member => member.Name));
        Assert.All(Members, static member => Assert.Equal([Us], member.Mirrors));
        Assert.Same(Billing, Image.BundleOfId("acme", "billing-app"));
        Assert.Null(Image.BundleOfId("acme", "orders"));
        Assert.Null(Image.BundleOfTopic("demo", "orders"));
        Assert.Equal(
            [("billing-new", 3)],
            Image.Unadopted(Billing, new Dictionary<string, int> { ["acme.billing-new"] = 3, ["acme.billing-state"] = 1, ["acme.billing-state.fork-2-0a1b2c3d-eu"] = 1, ["demo.billing-x"] = 1 }));
    }

    [Theory]
    [InlineData("Big", "x-", null, FederationError.Invalid, "not a bundle's name")]
    [InlineData("b", "", null, FederationError.Invalid, "needs a prefix")]
    [InlineData("b", "_", null, FederationError.Invalid, "needs a prefix")]
    [InlineData("b", "x*", null, FederationError.Invalid, "needs a prefix")]
    [InlineData("b", "x-", "_schemas", FederationError.Invalid, "schema registry")]
    [InlineData("b", "x-", Log, FederationError.Invalid, "reserved")]
    [InlineData("billing", "x-", null, FederationError.Conflict, "bundle billing exists")]
    [InlineData("b", "billing-", null, FederationError.Conflict, "overlaps")]
    [InlineData("b", "bill", null, FederationError.Conflict, "overlaps")]
    [InlineData("b", "billing-x", null, FederationError.Conflict, "overlaps")]
    [InlineData("b", "ord", null, FederationError.Conflict, "topic orders is in bundle billing")]
    [InlineData("b", "x-", "billing-later", FederationError.Conflict, "is in bundle billing")]
    [InlineData("b", "clicks.e", null, FederationError.Conflict, "active-active topic clicks")]
    [InlineData("b", "x-", "far", FederationError.Conflict, "`fed topic move far --tenant acme --to eu`")]
    [InlineData("b", "wi", null, FederationError.Conflict, "`fed mirror remove wide --tenant acme --region ap`")]
    public void A_bundle_that_cannot_be_one_unit_is_refused(string name, string prefix, string? topic, FederationError error, string text)
    {
        _ledger.Do(new JoinRegions("acme", "clicks", ["eu", "us"], 1, [], NoConfigs));
        _ledger.Do(new CreateTopic("acme", "far", 1, "us", ["eu"], NoConfigs));
        Create("wide", "us", "ap");
        Refuses(new CreateBundle("acme", name, prefix, topic is null ? [] : [topic], "eu", ["us"]), text, error);
    }

    [Fact]
    public void Bundles_and_their_topics_have_limits()
    {
        Refuses(new CreateBundle("acme", "long", new('x', 228), [], "eu", []), "at most 227 characters", FederationError.Invalid);
        Refuses(new AlterBundle("acme", "billing", [.. Enumerable.Range(0, Limits.MaxBundleTopics).Select(static i => $"t{i}")], []), "at most", FederationError.Invalid);
        for (var i = 2; i < Limits.MaxBundleTopics; i++)
        {
            _ledger.Do(Image.AdoptionOf(Billing, $"billing-{i}", 1));
        }

        Refuses(Image.AdoptionOf(Billing, "billing-more", 1), "at most", FederationError.Invalid);
        for (var i = 1; i < Limits.MaxBundlesPerTenant; i++)
        {
            _ledger.Do(new CreateBundle("acme", $"b{i}", $"p{i}-", [], "eu", []));
        }

        Refuses(new CreateBundle("acme", "more", "more-", [], "eu", []), "at most", FederationError.Invalid);
    }

    [Fact]
    public void A_member_changes_only_with_its_bundle()
    {
        Refuses(new MoveTopic("acme", "orders", "us"), "`fed bundle move billing --tenant acme --to us`");
        Refuses(new FailOverTopic("acme", "orders", "eu", "us"), "`fed failover --region eu`");
        Refuses(new AddMirror("acme", "orders", "ap"), "`fed bundle alter billing --tenant acme --mirror ap`");
        Refuses(new RemoveMirror("acme", "orders", "us"), "--remove-mirror us`");
        Refuses(new SetFailover("acme", "orders", FailoverMode.Auto), "--failover auto`");
        Refuses(new DeleteTopic("acme", Log), "`fed bundle delete billing --tenant acme`");
        Refuses(new AddPartitions("acme", Log, 2), "exactly one partition", FederationError.Invalid);
        Refuses(new CreateTopic("acme", "billing-x", 1, "us", ["eu"], NoConfigs), "--home eu --mirror us", FederationError.Invalid);
        Refuses(new JoinRegions("acme", "billing-x", ["eu", "us"], 1, [], NoConfigs), "a bundle has one home");

        _ledger.Do(new AddMirror("acme", Log, "ap"));
        _ledger.Do(new RemoveMirror("acme", Log, "us"));
        _ledger.Do(new SetFailover("acme", Log, FailoverMode.Auto));
        _ledger.Do(Image.AdoptionOf(Billing, "billing-x", 1));
        Assert.All(Members, static member => Assert.Equal(("ap", FailoverMode.Auto), (Assert.Single(member.Mirrors).Name, member.Failover)));
    }

    [Fact]
    public void The_home_changes_when_all_members_are_drained()
    {
        _ledger.Do(new MoveTopic("acme", Log, "us"));
        Refuses(Image.AdoptionOf(Billing, "billing-x", 1), "is moving to us");
        Refuses(new DeleteBundle("acme", "billing"), "is moving to us");
        _ledger.Do(new NoteFenced("acme", Log, 1, [0]));
        _ledger.Do(new NoteFenced("acme", "orders", 1, [7]));
        Ignores(new NoteDrained("acme", "orders", Us, 1));
        Ignores(Step(HomeStep.Drained));

        _ledger.Do(new NoteFenced("acme", "billing-state", 1, [7]));
        Ignores(Step(HomeStep.Drained) with { Members = [.. Step(HomeStep.Drained).Members.Skip(1)] });
        _ledger.Do(Step(HomeStep.Drained));
        Assert.All(Members, static member => Assert.Equal(Us, member.Home));
        Ignores(new NotePromoted("acme", Log, Us, 2, [0]));
        Assert.True(Image.IsMoving(Billing));
        _ledger.Do(Step(HomeStep.Promoted));
        Assert.All(Members, static member => Assert.Null(member.Move));
    }

    [Fact]
    public void A_failover_and_the_repair_of_one_member_stop_all_members_until_their_starts_are_known()
    {
        _ledger.Do(new FailOverTopic("acme", Log, "eu", "us", new([], 0)) { MembersAtRisk = new Dictionary<string, FailoverEvidence> { ["orders"] = new([new(0, 7, 9)], 0) } });
        Assert.Equal(new(0, 7, 9), Members[2].Move!.AtRisk!.Ranges[0]);
        Ignores(new NoteFenced("acme", "orders", 2, [7]) { IsFailover = true });
        Ignores(Step(HomeStep.Promoted));
        _ledger.Do(Step(HomeStep.Fenced));
        _ledger.Do(Step(HomeStep.Promoted));

        _ledger.Do(new RestoreHome("acme", "orders", Members[2].HomeId!.Value, 2, IsHandingOver: false, "it lost records"));
        Assert.All(Members, static member => Assert.Equal((Us, HomeStep.Fenced), (member.Home, HomeTask.Of(member, Us)!.Step)));
    }

    [Fact]
    public void The_time_since_which_a_bundle_has_its_home_does_not_go_back_with_an_old_ledger()
    {
        _ledger.Do(new NoteNewerEpoch("acme", Log, Members[0].HomeId!.Value, 3, Eu));
        Assert.True(Members[0].HomeSince > 3);
        Assert.All(Members, static member => Assert.Equal((Eu, true), (member.Home, member.IsStartUnknown)));
    }

    [Fact]
    public void A_cancelled_move_of_an_old_ledger_becomes_a_failover_although_the_cluster_has_its_epoch()
    {
        _ledger.Do(new MoveTopic("acme", Log, "us"));
        _ledger.Return(RepairRules.AfterRestore(Image));
        _ledger.Do(new CancelMove("acme", Log));
        var log = Members[0];
        Assert.IsType<RestoreHome>(RepairRules.RepairOf(log, Eu, new(log.HomeId!.Value, null, log.FencingEpoch, [7]), []));
    }

    [Fact]
    public void A_commit_log_is_replaced_only_if_all_regions_have_lost_it()
    {
        var create = new CreateTopic("acme", Log, 1, "eu", ["us"], NoConfigs);
        Refuses(RepairRules.Adoption(create, Members[0], [false, true]), "reserved", FederationError.Invalid);
        var adoption = RepairRules.Adoption(create, Members[0], [false, false]);
        Refuses(adoption with { Partitions = 2 }, "exactly one partition", FederationError.Invalid);
        Refuses(adoption with { Mirrors = [] }, "--home eu --mirror us", FederationError.Invalid);
        _ledger.Do(adoption);
        Assert.Equal((3, null), (Members.Count, Members[0].HomeId));
    }

    [Fact]
    public void A_member_can_raise_its_start_until_the_failover_ends()
    {
        _ledger.Do(new FailOverTopic("acme", Log, "eu", "us", new([], 0)));
        _ledger.Do(Step(HomeStep.Fenced));
        _ledger.Do(new NoteFenced("acme", "orders", 2, [9]) { IsFailover = true });
        Ignores(new NoteFenced("acme", "orders", 2, [8]) { IsFailover = true });
        _ledger.Do(Step(HomeStep.Promoted));
        Ignores(new NoteFenced("acme", "orders", 2, [10]) { IsFailover = true });
        Assert.Equal(9, Members[2].HomeStart[0]);
    }

    [Fact]
    public void A_process_that_has_missed_the_end_of_a_failover_does_not_begin_another_one()
    {
        _ledger.Do(new FailOverTopic("acme", Log, "eu", "us", new([], 0)));
        _ledger.Do(Step(HomeStep.Fenced));
        Ignores(new NoteNewerEpoch("acme", Log, Members[0].HomeId!.Value, 3, Us) { IsBeforeStart = true });
    }

    [Fact]
    public void A_diverged_mirror_of_one_member_cancels_the_move_of_all()
    {
        _ledger.Do(new MoveTopic("acme", Log, "us"));
        _ledger.Do(new NoteDiverged("acme", "orders", Members[2].HomeId!.Value, 1, Us, 1, [new(0, 3, 5)]));
        Assert.All(Members, static member => Assert.True(member.Move!.IsCancelled));
    }

    [Fact]
    public void Control_gives_up_a_home_only_if_all_members_need_a_lease()
    {
        _ledger.Do(new SetFailover("acme", Log, FailoverMode.Auto));
        _ledger.Do(new NotePromoted("acme", Log, Eu, 2, [0]));
        _ledger.Do(new NotePromoted("acme", "orders", Eu, 2, [0]));
        var automatic = new FailOverTopic("acme", Log, "eu", "us") { Lease = 0 };
        Refuses(automatic, "not automatic");
        Assert.Equal(FederationError.None, FederationLedger.Preview(Image, automatic with { Lease = null }, default).Error);

        _ledger.Do(new NotePromoted("acme", "billing-state", Eu, 2, [0]));
        _ledger.Do(automatic);
        Assert.All(Members, static member => Assert.Equal(Us, member.Home));
    }

    [Fact]
    public void The_members_fail_over_with_the_lease_of_their_own_cluster()
    {
        _ledger.Do(new AddCluster("eu-2", "eu", ClusterKind.Federation, "id", ["eu-2.example:9092"], null));
        _ledger.Do(new PlaceTenant("acme", "eu-2"));
        _ledger.Do(new SetFailover("acme", Log, FailoverMode.Auto));
        Array.ForEach([Log, "orders", "billing-state"], name => _ledger.Do(new NotePromoted("acme", name, Eu, 2, [0])));
        _ledger.Do(new RenewLease("eu") { Cluster = "eu-2" });
        _ledger.Do(new FailOverTopic("acme", Log, "eu", "us") { Lease = 1 });
        Assert.All(Members, static member => Assert.Equal(Us, member.Home));
    }

    [Fact]
    public void A_fork_of_the_commit_log_needs_no_operator()
    {
        _ledger.Do(new FailOverTopic("acme", Log, "eu", "us", new([], 0)));
        _ledger.Do(Step(HomeStep.Fenced));
        _ledger.Do(Step(HomeStep.Promoted));
        _ledger.Do(new NoteFork("acme", Log, Eu, 2, [new(0, 7, 9)], "fork"));
        _ledger.Do(new NoteRejoined("acme", Log, Eu, 2));
        Assert.Equal(ForkState.Discarding, Assert.Single(Members[0].Forks).State);
    }

    [Fact]
    public void A_bundle_ends_with_its_tenant_or_alone_and_loses_the_mirrors_of_a_removed_region()
    {
        _ledger.Do(new RemoveRegion("us", null, AcceptsLoss: true));
        Assert.All(Members, static member => Assert.Empty(member.Mirrors));
        Assert.Empty(FederationLedger.Simulate(Image, new DeleteTenant("acme", WithTopics: true), default).After.Bundles);

        _ledger.Do(new DeleteBundle("acme", "billing"));
        Assert.Empty(Image.Bundles);
        Assert.Equal(["acme.billing-state", "acme.orders"], Image.Topics.Keys);
        Refuses(new CreateBundle("acme", "billing", "billing-", [], "eu", []), "still being removed");
    }

    [Fact]
    public void The_commit_log_gets_the_strictest_limit_on_loss()
    {
        Assert.Empty(LogSettings.ChangesOf(Image, Billing));
        _ledger.Do(new NoteSettings("acme", "orders", "eu", new Dictionary<string, string> { ["rpo.max"] = "500ms" }));
        _ledger.Do(new NoteSettings("acme", "billing-state", "eu", new Dictionary<string, string> { ["rpo.max"] = "1s", ["rpo.regions"] = "2" }));
        Assert.Equal(new Dictionary<string, string?> { ["rpo.max"] = "500ms", ["rpo.regions"] = "2" }, LogSettings.ChangesOf(Image, Billing));
    }

    [Fact]
    public void Clients_cannot_name_the_commit_log()
    {
        var names = new TenantNames(new("acme"));
        Assert.False(names.Shows(Billing.LogClusterName));
        Assert.NotEqual(Billing.LogClusterName, names.TopicToCluster(Log));
        Assert.Equal(Log, names.TopicToTenant(names.TopicToCluster(Log)));
    }

    [Fact]
    public void A_refusal_names_the_bundle_instead_of_its_commit_log() =>
        Refuses(new RemoveMirror("acme", Log, "eu"), "eu is the home of bundle billing: move it with `fed bundle move billing --tenant acme`");

    private void Create(string name, params string[] mirrors)
    {
        _ledger.Do(new CreateTopic("acme", name, 1, "eu", mirrors, NoConfigs));
        _ledger.Do(new NoteHome("acme", name, Guid.NewGuid()));
    }

    private NoteBundleStep Step(HomeStep step) => new("acme", Log, Us, step, [.. Members.Select(static member => new MemberEnds(member.Name, member.FencingEpoch, [7]))]);

    private void Ignores(FederationCommand command)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Equal((FederationError.None, 0), (reply.Error, records.Count));
    }

    private void Refuses(FederationCommand command, string text, FederationError error = FederationError.Conflict)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Contains(text, reply.Message, StringComparison.Ordinal);
        Assert.Equal((error, 0), (reply.Error, records.Count));
    }
}
