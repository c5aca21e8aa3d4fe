using Federation.Control.Quorum;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.SeveralClusters;

/// <summary>The control ledger's rules for clusters, and for the cluster on which a tenant lives.</summary>
public sealed class ClusterRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly Dictionary<string, string> NoConfigs = [];
    private readonly FederationLedger _ledger = Accounts.Ledger();

    private FederationImage Image => _ledger.Image;

    public static AddCluster Add(string name, string region = "eu") => new(name, region, ClusterKind.ApacheKafka, $"id-of-{name}", [$"{name}.example:9092"], null);

    [Fact]
    public void A_federation_without_further_clusters_writes_nothing_about_them()
    {
        var records = _ledger.Decide(new CreateTenant("acme", [], null) { Clusters = ["eu"] }, default).Records;
        Assert.IsType<FederationRecord.TenantCreated>(Assert.Single(records));
        Assert.Empty(_ledger.Decide(new NoteCluster("eu", ClusterKind.Federation, "eu", new(3, 5, true)), default).Records);
    }

    [Fact]
    public void New_tenants_go_to_the_cluster_with_the_fewest_partitions_per_broker()
    {
        _ledger.Do(Add("eu-2"));
        Assert.Equal(["eu-2", "eu", "eu-2", "eu"], Create("a", "b", "c", "d"));

        _ledger.Do(new NoteCluster("eu", ClusterKind.Federation, "eu", new(9, 900, true)));
        _ledger.Do(new NoteCluster("eu-2", ClusterKind.ApacheKafka, null, new(3, 600, true)));
        Assert.Equal(["eu", "eu"], Create("e", "f"));

        _ledger.Do(new NoteCluster("eu", ClusterKind.Unknown, null, new(9, 900, IsReachable: false)));
        Assert.Equal(["eu-2"], Create("g"));
        Assert.Equal(("eu", "us"), (Image.ClusterOf(Eu).ClusterId, Image.PlacementOf(Us, "g")));
        Assert.Equal([5, 3], Image.ClustersOf(Eu).Select(cluster => cluster.Tenants));
    }

    [Fact]
    public void A_tenant_gets_the_clusters_that_are_named()
    {
        _ledger.Do(Add("eu-2"));
        _ledger.Do(Add("us-2", "us"));
        _ledger.Do(new StartOnboarding("acme", [], null, [], [], "eu") { Clusters = ["eu", "us-2"] });
        Assert.Equal(("eu", "us-2"), (Image.PlacementOf(Eu, "acme"), Image.ClusterOf(Us, new("acme")).Name));
        Refused(new CreateTenant("b", [], null) { Clusters = ["eu", "eu-2"] }, "are both in eu");
        Refused(new CreateTenant("b", [], null) { Clusters = ["eu-3"] }, "there is no cluster 'eu-3'; there are eu, eu-2, us, us-2");
    }

    [Fact]
    public void A_drained_cluster_gets_no_tenants_and_a_region_keeps_one_that_does()
    {
        Refused(new DrainCluster("eu"), "only cluster of eu");
        _ledger.Do(Add("eu-2"));
        _ledger.Do(new DrainCluster("eu"));
        Assert.Equal(["eu-2", "eu-2", "eu-2"], Create("a", "b", "c"));
        Refused(new CreateTenant("d", [], null) { Clusters = ["eu"] }, "gets no new tenants");
        Refused(new PlaceTenant("a", "eu"), "gets no new tenants");
        Refused(new DrainCluster("eu-2"), "only cluster of eu");
        Refused(new RemoveCluster("eu-2", AcceptsLoss: true), "only cluster of eu");
        _ledger.Do(new DrainCluster("eu", IsDraining: false));
        Assert.Equal(["eu"], Create("d"));
    }

    [Fact]
    public void A_cluster_is_removed_only_when_it_has_removed_its_last_tenant()
    {
        _ledger.Do(Add("eu-2") with { Credentials = "x" });
        Create("acme");
        _ledger.Do(new CreateTopic("acme", "orders", 1, "eu", [], NoConfigs));
        Refused(new RemoveCluster("eu"), "default cluster");
        Refused(new RemoveCluster("eu-2"), "still has a tenant: acme.");
        _ledger.Do(new DeleteTenant("acme", WithTopics: true));
        Refused(new RemoveCluster("eu-2"), "acme (being deleted)");
        _ledger.Do(new NoteTenantRemoved("acme", "eu", 1, 0));
        Refused(new RemoveCluster("eu-2"), "acme (being deleted)");
        _ledger.Do(new NoteRemoved("acme", "orders", "eu"));
        _ledger.Do(new RemoveCluster("eu-2"));
        Assert.Empty(Image.Placements);
        Assert.Null(Image.FindCluster("eu-2"));
        Assert.Null(Image.Clusters["eu-2"].Credentials);
    }

    [Fact]
    public void The_tenants_of_a_lost_cluster_are_spread_over_the_others()
    {
        _ledger.Do(Add("eu-2"));
        foreach (var tenant in new[] { "a", "b", "c" })
        {
            _ledger.Do(new CreateTenant(tenant, [], null) { Clusters = ["eu-2"] });
        }

        _ledger.Do(Add("eu-3"));
        _ledger.Do(new RemoveCluster("eu-2", AcceptsLoss: true));
        Assert.Equal([("eu", 2), ("eu-3", 2)], Image.ClustersOf(Eu).Select(cluster => (cluster.Name, cluster.Tenants)));
    }

    [Fact]
    public void A_lost_home_with_a_mirror_does_not_go_to_Apache_Kafka_which_cannot_copy_it_back()
    {
        _ledger.Do(Add("eu-2"));
        _ledger.Do(Add("eu-k"));
        _ledger.Do(new NoteCluster("eu", ClusterKind.Federation, "eu", new(1, 900, true)));
        foreach (var (tenant, home, mirror) in new[] { ("home", "eu", "us"), ("mirror", "us", "eu") })
        {
            _ledger.Do(new CreateTenant(tenant, [], null) { Clusters = ["eu-2"] });
            _ledger.Do(new CreateTopic(tenant, "t", 1, home, [mirror], NoConfigs));
        }

        _ledger.Do(new DrainCluster("eu"));
        Refused(new RemoveCluster("eu-2", AcceptsLoss: true), "cannot copy home.t back from its mirrors: first run `fed failover --region eu --cluster eu-2 --accept-loss`");
        _ledger.Do(new DrainCluster("eu", IsDraining: false));
        _ledger.Do(new RemoveCluster("eu-2", AcceptsLoss: true));
        Assert.Equal(("eu", "eu-k"), (Image.PlacementOf(Eu, "home"), Image.PlacementOf(Eu, "mirror")));
    }

    [Fact]
    public void The_same_brokers_are_not_added_twice()
    {
        _ledger.Do(Add("eu-2"));
        _ledger.Do(new NoteCluster("eu", ClusterKind.Federation, "first", new(1, 0, true)));
        Refused(Add("eu-2"), "already a member of eu");
        Refused(Add("us-2", "us") with { ClusterId = "id-of-eu-2" }, "cluster eu-2 of region eu has their cluster id");
        Refused(Add("eu-3") with { ClusterId = "first" }, "cluster eu of region eu has their cluster id");
        Refused(Add("eu-2") with { ClusterId = "other", IsUpdate = true }, "another cluster");
        Refused(Add("us"), "name of a region");
        Refused(new JoinRegion(new("eu-2")), "name of a cluster");
        _ledger.Do(Add("eu-2") with { Addresses = ["[::1]:9092"], IsUpdate = true });
        Assert.Equal(["[::1]:9092"], Image.Clusters["eu-2"].Addresses);
    }

    [Theory]
    [InlineData("kafka")]
    [InlineData("kafka:")]
    [InlineData(":9092")]
    [InlineData("kafka:0")]
    [InlineData("kafka:65536")]
    [InlineData("::1:9092")]
    [InlineData("[]:9092")]
    [InlineData("SSL://kafka:9092")]
    public void An_address_needs_a_host_and_a_port(string address) => Refused(Add("eu-2") with { Addresses = [address] }, "is not a broker's address");

    [Fact]
    public void No_two_clusters_get_the_same_slot()
    {
        _ledger.Do(new ReserveCluster("ours", "eu"));
        Assert.Equal(63, _ledger.Decide(new ReserveCluster("ours", "eu"), default).Reply.Slot);
        Assert.False(Image.HasSeveralClusters(Eu));
        Refused(Add("ours") with { Kind = ClusterKind.Federation, BrokerSlot = 0 }, "--region-slot 63");
        _ledger.Do(Add("ours") with { Kind = ClusterKind.Federation, BrokerSlot = 63 });

        // The same cluster gets its slot again. Another one with its name counts producer ids from zero.
        int SlotAfter(AddCluster add)
        {
            _ledger.Do(add);
            var slot = Image.SlotOf(Image.FindCluster("kafka")!);
            _ledger.Do(new RemoveCluster("kafka"));
            return slot;
        }

        Assert.Equal((62, 62, 61), (SlotAfter(Add("kafka")), SlotAfter(Add("kafka")), SlotAfter(Add("kafka") with { ClusterId = "new" })));
        for (var slot = 60; slot >= 2; slot--)
        {
            _ledger.Do(Add($"c{slot}"));
        }

        Assert.Empty(Image.SlotRanges);
        _ledger.Do(Add("c62"));
        _ledger.Do(Add("c61"));
        Refused(Add("more"), $"at most {Limits.MaxRegions}");
        Refused(new JoinRegion(new("ap")), $"at most {Limits.MaxRegions}");
    }

    [Fact]
    public void An_imported_cluster_takes_no_other_tenant()
    {
        _ledger.Do(Add("old") with { IsDraining = true });
        _ledger.Do(new CreateTenant("legacy", [], null) { Imports = "old" });
        Assert.Equal(("legacy", "old"), (Image.Clusters["old"].Owner, Image.PlacementOf(Eu, "legacy")));
        Assert.Equal(["eu", "eu"], Create("a", "b"));
        Refused(new CreateTenant("c", [], null) { Imports = "eu" }, "has the tenant a");
        Refused(new PlaceTenant("a", "old"), "takes no other tenant");
        Refused(new CreateTenant("c", [], null) { Imports = "old" }, "already imported");
        _ledger.Do(new PlaceTenant("legacy", "eu", From: "old"));
        _ledger.Do(new PlaceTenant("legacy", "old", From: "eu"));
    }

    [Fact]
    public void A_removed_region_finds_its_tenants_on_their_clusters_when_it_joins_again()
    {
        _ledger.Do(Add("eu-2"));
        Create("acme");
        _ledger.Do(new RemoveRegion("eu", [], false));
        Refused(new CreateTenant("b", [], null) { Clusters = ["eu-2"] }, "there is no cluster");
        _ledger.Do(new AllowRegion("eu"));
        _ledger.Do(new JoinRegion(Eu));
        Assert.Equal("eu-2", Image.PlacementOf(Eu, "acme"));
    }

    [Fact]
    public void Only_the_lease_of_the_cluster_that_is_silent_ends()
    {
        _ledger.Do(Add("eu-2"));
        Create("acme");
        foreach (var tenant in new[] { "acme", "demo" })
        {
            _ledger.Do(new CreateTopic(tenant, "orders", 1, "eu", ["us"], NoConfigs) { Failover = FailoverMode.Auto });
            _ledger.Do(new NotePromoted(tenant, "orders", Eu, Image.Topics[$"{tenant}.orders"].FencingEpoch, [0]));
        }

        var watch = new LeaseWatch();
        Assert.Empty(watch.Ended(Image, 1, default));
        _ledger.Do(new RenewLease("eu"));
        Assert.Equal("eu-2", Assert.Single(watch.Ended(Image, 1, default(Instant) + (2 * HomeLease.Duration))).Cluster);
        Refused(new RenewLease("us") { Cluster = "eu-2" }, "there is no cluster");
    }

    [Fact]
    public void Credentials_are_read_only_with_the_secret_and_for_their_cluster()
    {
        var (secret, credentials) = (new byte[32], new ClusterCredentials { IsEncrypted = true, Authority = "CA", User = "fed", Password = "pässword", Mechanism = "PLAIN" });
        var text = credentials.Encrypt(secret, "eu-2")!;
        Assert.Equal(credentials, ClusterCredentials.Decrypt(text, secret, "eu-2"));
        Assert.Null(ClusterCredentials.None.Encrypt(secret, "eu-2"));
        Assert.Throws<InvalidDataException>(() => ClusterCredentials.Decrypt(text, secret, "eu-3"));
        Assert.Throws<InvalidDataException>(() => ClusterCredentials.Decrypt(text, [1, .. new byte[31]], "eu-2"));
        for (var i = 0; i < Convert.FromBase64String(text).Length; i++)
        {
            var bytes = Convert.FromBase64String(text);
            Assert.Throws<InvalidDataException>(() => ClusterCredentials.Decrypt(Convert.ToBase64String(bytes[..i]), secret, "eu-2"));
            bytes[i] ^= 1;
            Assert.Throws<InvalidDataException>(() => ClusterCredentials.Decrypt(Convert.ToBase64String(bytes), secret, "eu-2"));
        }
    }

    [Fact]
    public void After_any_changes_each_cluster_sees_exactly_its_tenants()
    {
        var random = new Random(39);
        string Any(params string[] names) => names[random.Next(names.Length)];
        var (images, placed) = (new ClusterImages(Eu), 0);
        for (var step = 0; step < 3000; step++)
        {
            var (tenant, topic, name) = (Any("a", "a-b", "b", "demo", "unlisted"), Any("x", "y"), Any("eu", "eu-2", "eu-3"));
            FederationCommand[] commands =
            [
                Add(name), new RemoveCluster(name, random.Next(4) == 0), new DrainCluster(name, random.Next(3) == 0), new PlaceTenant(tenant, name),
                new CreateTenant(tenant == "unlisted" ? "a" : tenant, [], null), new DeleteTenant(tenant, WithTopics: random.Next(3) == 0),
                new NoteTenantRemoved(tenant, Any("eu", "us"), 0, 0), new CreateTopic(tenant, topic, 1, "eu", [], NoConfigs), new AddPartitions(tenant, topic, 1 + (step / 10)),
                new DeleteTopic(tenant, topic), new NoteRemoved(tenant, topic, "eu"),
            ];
            foreach (var record in _ledger.Decide(commands[random.Next(commands.Length)], default).Records)
            {
                _ledger.Apply(record);
                placed += record is FederationRecord.TenantPlaced ? 1 : 0;
            }

            // Hosts do not see every image.
            if (random.Next(3) == 0)
            {
                continue;
            }

            images = images.With(Image);
            foreach (var cluster in Image.ClustersOf(Eu))
            {
                var seen = images.Of(cluster.Name);
                bool IsThere(TenantId owner) => Image.PlacementOf(Eu, owner.Name) == cluster.Name;
                Assert.Equal(Image.Topics.Values.Where(each => IsThere(each.Tenant)), seen.Topics.Values);
                Assert.Equal(Image.Leaving.Values.Where(each => IsThere(each.Tenant)), seen.Leaving.Values);
                Assert.Equal(Image.Tenants.Tenants.Values.Where(each => IsThere(each.Id)), seen.Tenants.Tenants.Values);
                Assert.Equal((Image.Version, IsThere(new(tenant))), (seen.Version, seen.Holds(tenant)));
                Assert.True(!Image.HasSeveralClusters(Eu) || cluster.Tenants == seen.Tenants.Tenants.Values.Count(each => each.WhyRefused(Eu) is null));
            }
        }

        Assert.InRange(placed, 20, 3000);
    }

    [Fact]
    public void A_change_of_a_topic_concerns_only_its_cluster()
    {
        _ledger.Do(Add("eu-2"));
        Create("acme");
        var before = new ClusterImages(Eu).With(Image);
        _ledger.Do(new CreateTopic("acme", "orders", 1, "eu", [], NoConfigs) { CommandId = Guid.NewGuid() });
        _ledger.Do(new RenewLease("eu"));
        var after = before.With(Image);
        Assert.Equal((false, true), (ClusterImages.Differ(before.Of("eu"), after.Of("eu")), ClusterImages.Differ(before.Of("eu-2"), after.Of("eu-2"))));
        Assert.Same(Image, new ClusterImages(Us).With(Image).Of("us"));
    }

    [Fact]
    public void The_tenants_of_a_removed_cluster_do_not_seem_to_change()
    {
        var images = new ClusterImages(Eu).With(Image);
        Assert.Same(images.Of("eu-2").Tenants, images.Of("eu-2").Tenants);
    }

    private List<string> Create(params string[] tenants)
    {
        foreach (var tenant in tenants)
        {
            _ledger.Do(new CreateTenant(tenant, [], null));
        }

        return [.. tenants.Select(tenant => Image.PlacementOf(Eu, tenant))];
    }

    private void Refused(FederationCommand command, string reason)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Contains(reason, reply.Message, StringComparison.Ordinal);
        Assert.Empty(records);
    }
}
