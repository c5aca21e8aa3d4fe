using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Unit.SeveralClusters;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Importing;

/// <summary>The control ledger's rules for imported tenants.</summary>
public sealed class ImportRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly ImportTenant Import = new("legacy", "old", [ImportPlanTests.Allow("User:billing")], [new("legacy", "billing", "", [new("produce", 1024)])]);
    private readonly FederationLedger _ledger = Accounts.Ledger();

    public ImportRulesTests() => _ledger.Do(ClusterRulesTests.Add("old") with { IsDraining = true });

    private FederationImage Image => _ledger.Image;

    [Fact]
    public void The_tenant_gets_its_cluster_only_after_its_acls_and_quotas()
    {
        Step(PeerCodec.Read(PeerCodec.Write(Import, "us")), () => Assert.True(
            Image.PlacementOf(Eu, "legacy") == "eu" || (Image.Tenants.Find("legacy")!.Acls.All.Count, Image.Quotas.Count, Image.Clusters["old"].Owner) == (1, 1, "legacy")));
        Assert.Equal("old", Image.PlacementOf(Eu, "legacy"));
    }

    [Fact]
    public void A_cluster_is_not_released_while_it_lacks_a_topic()
    {
        _ledger.Do(Import);
        _ledger.Do(new CreateTopic("legacy", "orders", 1, "us", [], new Dictionary<string, string>()));
        Refused(new DeleteTenant("legacy", WithTopics: true), "its records would be lost");
    }

    [Fact]
    public void A_cluster_is_not_released_while_it_has_a_mirror()
    {
        _ledger.Do(Import);
        _ledger.Do(new CreateTopic("legacy", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        Refused(new DeleteTenant("legacy", WithTopics: true), "`fed topic move orders --tenant legacy --to eu`");
    }

    [Fact]
    public void Deleting_a_tenant_that_has_moved_does_not_pass_for_undoing_its_import()
    {
        _ledger.Do(Import);
        _ledger.Do(new BeginTenantMove("legacy", "eu", ClusterKind.ApacheKafka, ClusterKind.Federation, new()));
        var notes = new MoveNotes([new("legacy.orders", Guid.NewGuid(), Guid.NewGuid(), 1, IsMirror: false)], [], [], [], 0);
        TenantMovePhase?[] phases =
            [TenantMovePhase.Copying, TenantMovePhase.Holding, TenantMovePhase.Switching, TenantMovePhase.Rejoining, null];
        foreach (var phase in phases)
        {
            _ledger.Do(new AdvanceTenantMove("legacy", Eu, Image.MoveOf(Eu, "legacy")!.Step, phase) { Notes = notes });
        }

        Refused(new DeleteTenant("legacy", WithTopics: true), "old lacks its records since then");
        _ledger.Do(new RemoveCluster("old", AcceptsLoss: false));
        Assert.Null(FederationLedger.Preview(Image, new DeleteTenant("legacy", WithTopics: true), default).Message);
    }

    [Fact]
    public void An_import_that_cannot_be_complete_changes_nothing()
    {
        Refused(Import with { Acls = [.. Enumerable.Range(0, AclSet.MaxAcls + 1).Select(static number => ImportPlanTests.Allow($"User:{number}"))] }, "10001 ACLs cannot be imported");
        Refused(Import with { Quotas = [new("legacy", "a\nb", "", [new("produce", 1)])] }, "no line breaks");
        Refused(Import with { Tenant = "Legacy" }, "not a tenant's name");
        _ledger.Do(new DrainCluster("old", IsDraining: false));
        _ledger.Do(new CreateTenant("acme", [], null) { Clusters = ["old"] });
        Refused(Import with { Tenant = "acme" }, "tenant acme exists");
        Refused(Import, "has the tenant acme");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_workers_of_the_cluster_never_see_the_deletion_of_its_tenant(bool hasMoved)
    {
        _ledger.Do(Import);
        _ledger.Do(new CreateTopic("legacy", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        _ledger.Do(new PlaceTenant("legacy", hasMoved ? "eu" : "old"));
        Step(new DeleteTenant("legacy", WithTopics: true), () =>
        {
            var seen = new ClusterImages(Eu).With(Image).Of("old");
            Assert.Empty(seen.Leaving);
            Assert.DoesNotContain(seen.Tenants.Tenants.Values, static account => account.IsSweepDue(Eu));
        });
        Assert.Equal((null, ClusterState.Draining, 0), (Image.Clusters["old"].Owner, Image.Clusters["old"].State, Image.Clusters["old"].Tenants));
        Assert.Null(FederationLedger.Preview(Image, new RemoveCluster("old", AcceptsLoss: false), default).Message);
        Refused(new CreateTenant("other", [], null) { Clusters = ["old"] }, "gets no new tenants");
        _ledger.Do(Import with { Tenant = "other" });
    }

    [Theory]
    [InlineData("old")]
    [InlineData("us")]
    public void An_imported_cluster_of_Apache_Kafka_gets_bundles(string cluster)
    {
        _ledger.Do(Import with { Cluster = cluster });
        _ledger.Do(new CreateBundle("legacy", "billing", "billing-", [], "eu", ["us"]));
        Assert.Single(Image.Bundles);
    }

    [Fact]
    public void An_imported_cluster_of_our_brokers_gets_no_bundle()
    {
        _ledger.Do(new ReserveCluster("ours", "eu"));
        var slot = Image.Clusters["ours"].Slot;
        _ledger.Do(ClusterRulesTests.Add("ours") with { Kind = ClusterKind.Federation, BrokerSlot = slot, IsDraining = true });
        _ledger.Do(Import with { Cluster = "ours" });
        Refused(new CreateBundle("legacy", "billing", "billing-", [], "eu", []), "cannot have bundles");
        Refused(new CreateBundle("legacy", "billing", "billing-", [], "us", ["eu"]), "cannot have bundles");
        _ledger.Do(new CreateBundle("legacy", "billing", "billing-", [], "us", []));
        var mirror = new AddMirror("legacy", Assert.Single(Image.Topics.Values).Name, "eu");
        Refused(mirror, "cannot have bundles");
        _ledger.Do(new PlaceTenant("legacy", "eu"));
        _ledger.Do(mirror);
        Refused(new PlaceTenant("legacy", "ours"), "cannot have bundles");
    }

    [Fact]
    public void A_file_adopts_topics_in_the_region_of_the_cluster_and_its_export_names_the_import()
    {
        _ledger.Do(Import);
        var planner = new TenantPlanner(Image, here: "us", default);
        planner.Plan(0, new() { Name = "legacy", Topics = [new() { Name = "orders" }] });
        Assert.Contains("home eu, mirrored to us", Assert.Single(planner.Changes).After, StringComparison.Ordinal);
        Assert.Contains(TenantExport.Of(Image, "legacy").Notes, static note => note.Contains("fed tenant import legacy --cluster old", StringComparison.Ordinal));
    }

    [Fact]
    public void An_imported_default_cluster_keeps_the_log_of_the_registry_and_takes_nothing_else()
    {
        var settings = new Dictionary<string, string>();
        _ledger.Do(new CreateTopic("demo", "orders", 1, "us", [], settings));
        Refused(Import with { Cluster = "us" }, "has the topic orders of tenant demo");
        _ledger.Do(Import with { Cluster = "eu" });
        _ledger.Do(new CreateTopic("demo", "_schemas", 1, "eu", ["us"], settings));
        Refused(new CreateTopic("demo", "payments", 1, "eu", [], settings), "takes no topic of tenant demo");
        Refused(new AddMirror("demo", "orders", "eu"), "takes no topic of tenant demo");
        Refused(new CreateTenant("acme", [], null), "none of eu takes new tenants");
        _ledger.Do(new DrainCluster("old", IsDraining: false));
        _ledger.Do(new CreateTenant("acme", [], null));
        Assert.Equal("old", Image.PlacementOf(Eu, "acme"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_region_without_another_cluster_never_has_anything_to_delete_for_a_released_tenant(bool hasMirrorCluster)
    {
        var import = Import with { Cluster = "eu", MirrorClusters = hasMirrorCluster ? [new("us", "legacy", ForeignNames.None)] : [] };
        _ledger.Do(PeerCodec.Read(PeerCodec.Write(import, "us")));
        _ledger.Do(new CreateTopic("legacy", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        Step(new DeleteTenant("legacy", WithTopics: true), () =>
        {
            Assert.All(Image.Leaving.Values, static topic => Assert.Contains(Eu, topic.RemovedFrom));
            Assert.False(Image.Tenants.Find("legacy")!.IsSweepDue(Eu));
        });
        Assert.Equal((hasMirrorCluster, !hasMirrorCluster), (Image.Leaving.IsEmpty, Image.Tenants.Find("legacy")!.IsSweepDue(new("us"))));
        Refused(new CreateTenant("acme", [], null), "`fed cluster drain eu --cancel`");
        _ledger.Do(new RemoveCluster("old"));
        _ledger.Do(import with { Tenant = "other" });
    }

    [Fact]
    public void A_mirror_cluster_has_plain_names_except_those_that_it_had_before()
    {
        var add = new AddMirrorCluster("us", "legacy", new(["audit"], ["readers"]));
        Refused(add, "no cluster was imported");
        Refused(Import with { MirrorClusters = [add with { Cluster = "old" }] }, "is in another region");
        Refused(Import with { MirrorClusters = [add with { Cluster = "eu" }] }, "both in eu");
        _ledger.Do(Import);
        Refused(add with { Cluster = "eu" }, "already has the cluster old");
        Refused(add with { Foreign = new([.. Enumerable.Repeat(new string('a', 200), 3000)], []) }, "too many topics");
        Step(PeerCodec.Read(PeerCodec.Write(add, "us")), () => Assert.Equal("legacy", Image.Clusters["us"].Owner));
        Assert.Empty(_ledger.Decide(add, default).Records);

        var names = Federation.Clusters.MemberClusters.WithNames(new([]), Image.Clusters["us"]).Names!;
        string[] qualified = ["legacy.orders", "legacy.audit", "legacy.readers"];
        Assert.Equal(["orders", "legacy.audit", "readers"], qualified.Select(names.TopicToCluster));
        Assert.Equal(["orders", "audit", "legacy.readers"], qualified.Select(names.GroupToCluster));
        Assert.Equal(("audit", "demo._schemas"), (names.TopicToFederation("audit"), names.TopicToCluster("demo._schemas")));
    }

    /// <summary>Applies the records of a command as they are stored, and checks the state after each one.</summary>
    private void Step(FederationCommand command, Action check)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Null(reply.Message);
        foreach (var record in records)
        {
            _ledger.Apply(ControlEntry.Decode(ControlEntry.Encode(record)));
            check();
        }
    }

    private void Refused(FederationCommand command, string reason)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Contains(reason, reply.Message, StringComparison.Ordinal);
        Assert.Empty(records);
    }
}
