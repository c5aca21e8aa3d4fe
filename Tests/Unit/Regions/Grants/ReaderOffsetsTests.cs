using System.Text.Json;
using Federation.Control.Moves;
using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Grants;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel.Ids;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Grants;

/// <summary>Tenant billing reads demo's orders as "theirs": in eu on the owner's cluster, and in us from a copy on Apache Kafka.</summary>
public sealed class ReaderOffsetsTests
{
    private static readonly Guid CopyId = new("99999999-2222-3333-4444-555555555555");
    private static readonly GroupCommit OfReader = new("billing.g", "demo.orders", 0, 120, 7, "", 1);
    private static readonly RegionOffset Offset = new("g", new("demo.orders", 0), 10, HasMembers: false, IsShare: false);
    private static readonly LinkRoute ToCopy = new(new(Eu, "eu"), new(Us, "us-b"));

    private static readonly ClientApplication Client =
        new("billing", "app", "app", ClientSoftware.Unknown) { Connections = 1, Groups = ["g"], ReadTopics = ["theirs"] };

    private readonly OrdersLedger _ledger = new();
    private readonly MachineDriver _driver = new(Us);
    private string? _behind;

    public ReaderOffsetsTests()
    {
        Do(new FederationCommand.AddCluster("us-b", "us", ClusterKind.ApacheKafka, "id", ["127.0.0.1:1"], null));
        Do(new FederationCommand.CreateTenant("billing", ["eu", "us"], null) { Clusters = ["us-b"] });
        Attach();
        CompareCopy();
    }

    private FederationImage Image => _ledger.Image;

    [Theory]
    [InlineData("billing.g", "us", "us-b", true)]
    [InlineData("billing.g", "us", "us", false)]
    [InlineData("billing.g", "ap", "ap", false)]
    [InlineData("demo.g", "us", "us-b", false)]
    [InlineData("demo.g", "us", "us", true)]
    [InlineData("without.tenant", "ap", "ap", true)]
    public void A_commit_travels_to_the_clusters_and_regions_of_its_group(string group, string region, string cluster, bool travels)
    {
        var (route, commit) = (ToCopy with { Destination = new(new(region), cluster) }, OfReader with { Group = group });
        Assert.Equal((travels, !travels), (route.Carries(Image, commit), route.Drops(Image, commit)));
    }

    [Fact]
    public void Offsets_stop_with_the_grant_and_are_copied_again_with_the_next_one()
    {
        var first = Assert.Single(ToCopy.KeysOf(Image)).Key;
        Do(new FederationCommand.RevokeTopic("demo", "orders", "billing"));
        Assert.True(ToCopy.Drops(Image, OfReader));
        Assert.Empty(OffsetRoutes.SourcesOfReaders(Image, Us));

        Attach();
        Assert.False(ToCopy.Carries(Image, first));
        Assert.True(ToCopy.Carries(Image, Assert.Single(ToCopy.KeysOf(Image)).Key));
        Do(new FederationCommand.DeleteTenant("billing"));
        Assert.True(ToCopy.Drops(Image, OfReader));
    }

    [Fact]
    public void A_commit_on_a_copy_gets_the_topics_id_and_loses_its_leader_epoch_but_the_owners_keeps_it()
    {
        var sent = CommitRules.SentBy(Us, [OfReader with { TopicId = CopyId }, OfReader with { Group = "demo.g" }], Image);
        Assert.Equal([(OrdersId, -1), (OrdersId, 7)], sent.Select(static commit => (commit.TopicId, commit.LeaderEpoch)));
    }

    [Fact]
    public void Until_a_copy_is_truncated_it_gets_no_commits_and_its_own_end_at_the_failover()
    {
        long Highest() => CommitRules.HighestOffset(CommitRules.SentBy(Us, [OfReader], Image).Single(), Image);
        _ledger.FailOver(Us, [100, 100]);
        Assert.Equal((100, false), (Highest(), CommitRules.CanImport(OfReader, Image, Us)));
        CompareCopy();
        Assert.Equal((long.MaxValue, true), (Highest(), CommitRules.CanImport(OfReader, Image, Us)));
    }

    [Theory]
    [InlineData("us", null, false)]
    [InlineData("us", "offset", true)]
    [InlineData("ap", "offset", false)]
    public void A_move_reports_a_readers_missing_offsets_and_neither_they_nor_its_settings_stop_it(string to, string? behind, bool warns)
    {
        _behind = behind;
        var request = new MoveRequest([_ledger.Orders], to) { AcceptsWait = true };
        _driver.Machine.Start(request.Run(_driver.Machine));
        Run(1);
        _ledger.Report([5, 5], Eu, new(to), new(to));
        Run(45);
        string[] expected = warns ? ["us accepts writes, but may lack the last commits of tenant billing, which reads the topic"] : [];
        Assert.Equal((to, true), (_ledger.Orders.Home.Name, _driver.Machine.IsIdle));
        Assert.Equal(expected, request.MissingOffsets.Values);
    }

    [Theory]
    [InlineData("offset", "topic theirs: it lacks the last commit of group g")]
    [InlineData("records", "the shared topic theirs in us lacks records")]
    public void A_switch_waits_for_the_readers_offsets_and_copy(string behind, string reason)
    {
        (_, _behind) = (new ClientChanges(_driver.Machine), behind);
        Assert.Contains(reason, Switch().Refusal!.Message, StringComparison.Ordinal);
        _behind = null;
        Assert.Null(Switch().Refusal);
        Assert.True(ClientRouting.Of(Image, "billing").ShiftOf("us") > 0);
    }

    [Fact]
    public void Plans_know_where_a_shared_topic_is()
    {
        Assert.Empty(FollowCheck.ObstaclesOf(Image, Client, Us, listeners: null));
        Assert.Empty(FollowCheck.ObstaclesOf(Image, Client with { ShareGroups = ["g"] }, Us, listeners: null));
        Assert.Contains("billing", RegionWishes.TenantsIn(Image, "eu", []));
        Assert.Equal(Us, Assert.Single(FailoverPlanner.SharedTopicsIn(Image, Eu, to: null)).To);

        _ledger.Image = Image.WithTopic(_ledger.Orders with { Mirrors = [Ap] });
        Assert.Contains("only demo can add", Assert.Single(FollowCheck.ObstaclesOf(Image, Client, Us, null)), StringComparison.Ordinal);
        Assert.Null(Assert.Single(FailoverPlanner.SharedTopicsIn(Image, Eu, to: null)).To);
    }

    [Fact]
    public void After_a_lost_disk_groups_wait_for_the_readers_offset_although_the_owners_group_has_the_same_name()
    {
        _behind = "offset";
        var groups = new ReturningGroups(_driver.Machine, Image, static _ => false, hasEmptyDisk: true, () => Image);
        object Answer(RegionCall call) => call is ReadGroupOffsets read ? OffsetsOf(read) : new RegionFailure("unknown");
        _driver.Run(_ledger, 5, Answer);
        Assert.True(groups.Awaits("demo.orders"));
        _behind = null;
        _driver.Run(_ledger, 1, Answer);
        Assert.False(groups.Awaits("demo.orders"));
    }

    [Fact]
    public void A_readers_bundle_has_neither_a_shared_topic_nor_its_offsets()
    {
        var bundle = new FederationCommand.CreateBundle("billing", "app", "app-", [], "eu", []);
        Assert.Contains("shared topic", _ledger.Do(bundle with { Prefix = "the" }).Message, StringComparison.Ordinal);
        Do(bundle);
        Assert.NotNull(Image.WhyNoTransaction("billing", "app-g", ["own", "theirs"]));
        Assert.Null(Image.WhyNoTransaction("billing", "app-g", ["own"]) ?? Image.WhyNoTransaction("billing", "g", ["theirs"]));

        Do(new FederationCommand.DetachTopic("billing", "theirs"));
        var attach = new FederationCommand.AttachTopic("billing", "demo", "orders", "app-input");
        Assert.Contains("bundle app", _ledger.Do(attach).Message, StringComparison.Ordinal);
    }

    private void Do(FederationCommand command) => Assert.Null(_ledger.Do(command).Message);

    private void Attach()
    {
        Do(new FederationCommand.GrantTopic("demo", "orders", "billing"));
        Do(new FederationCommand.AttachTopic("billing", "demo", "orders", "theirs"));
    }

    private void CompareCopy()
    {
        var copy = new SharedCopy("us-b", "demo.orders", OrdersId, IsOnKafka: true)
        {
            State = SharedCopyState.Ready, KafkaId = CopyId, FencingEpoch = _ledger.Orders.FencingEpoch, Source = "us",
        };
        _ledger.Image = Image with { SharedCopies = Image.SharedCopies.SetItem(copy.Key, copy) };
    }

    private ClientRequest Switch()
    {
        var plan = new ClientPlan(_driver.Machine, "billing", new ClientWish.Switch(null, "eu", "us"));
        var request = new ClientRequest(_driver.Machine, plan);
        _driver.Machine.Start(plan.Read().Concat(request.Run(TimeSpan.FromMinutes(1))));
        Run(45);
        return request;
    }

    private void Run(int seconds) => _driver.Run(_ledger, seconds, call => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        ReadGroupOffsets read => OffsetsOf(read),
        ReadClients read => new RegionClients(read.Region == Eu ? [Client] : [], Image.Version, [], ["clients"]),
        ReadTenantFacts read => JsonSerializer.Deserialize<TenantFacts>(JsonSerializer.Serialize(FactsOf(read.Region))),
        ReadRegionSettings read => new RegionSettings(
            [read.Region.Name], read.Region == Eu ? [new("billing.g", "x", "y")] : [], new() { ["demo.orders"] = [] },
            [new("billing.g", true, ["demo.orders"])]),
        _ => null,
    });

    private TenantFacts FactsOf(RegionId region) => new(new Dictionary<string, bool>(), new Dictionary<string, int>())
    {
        Attached = new Dictionary<string, AttachedLog> { ["demo.orders"] = new(0, [At(region, "records"), 0]) },
    };

    private List<RegionOffset> OffsetsOf(ReadGroupOffsets read) =>
        new List<RegionOffset> { Offset, Offset with { Reader = "billing", Offset = At(read.Region, "offset") } }
            .FindAll(offset => read.Tenant is null || read.Tenant == (offset.Reader ?? "demo"));

    private long At(RegionId region, string what) => region != Eu && _behind == what ? 9 : 10;
}
