using System.Collections.Immutable;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Tests.Unit.Control;

namespace Tests.Unit.Homes;

public sealed class FailoverPlannerTests : IDisposable
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");

    // Region us lacks five records of partition 0.
    private static readonly PartitionMirrorStatus[] Replicas =
    [
        new("demo.orders", 0, "eu", "us", MirrorState.Following, SourceLogEnd: 100, CopyLogEnd: 95, LagMs: 30, Error: null),
        new("demo.orders", 1, "eu", "us", MirrorState.Following, SourceLogEnd: 50, CopyLogEnd: 50, LagMs: 0, Error: null),
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("federation-plan-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_plan_shows_what_the_new_home_would_lack()
    {
        using var ledger = ControlStore.Open(_folder, Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(Eu));
        ledger.Execute(new FederationCommand.JoinRegion(Us));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "alone", 1, "eu", [], new Dictionary<string, string>()));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
        var moves = new HomeMoves(ledger, new Links(), Clock.System);
        var planner = new FailoverPlanner(ledger, moves, new GroupAdmin(static () => [], static _ => null, Clock.System), static region => new FakeRegion(region.Name));
        var (_, plan) = await planner.PlanAsync("eu", to: null, TestContext.Current.CancellationToken);
        Assert.Equal([("alone", null, -1L, -1L), ("orders", "us", 5L, 30L)], plan!.Topics.Select(topic => (topic.Topic, topic.To, topic.Records, topic.LagMs)));
        Assert.Equal([new AtRiskResource(0, 95, 100)], plan.Topics[1].AtRisk);
        Assert.DoesNotContain(plan.Topics, static topic => topic.MayLackMore);

        var (problem, _) = await planner.PlanAsync("eur", to: null, TestContext.Current.CancellationToken);
        Assert.Equal("'eur' is not a region here; there are eu, us", problem);
    }

    [Fact]
    public async Task For_a_lost_region_a_plan_says_what_is_not_known()
    {
        using var ledger = ControlStore.Open(_folder, Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(Eu));
        ledger.Execute(new FederationCommand.JoinRegion(Us));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
        var id = Guid.NewGuid();
        ledger.Execute(new FederationCommand.NoteHome("demo", "orders", id));

        // After its last message to the mirror, eu has acknowledged the record at offset 52 of partition 1 to a gateway in us.
        var moves = new HomeMoves(ledger, new Links { Gateways = new([new(id, 1, 0, 53)], []) }, Clock.System);
        var planner = new FailoverPlanner(ledger, moves, new GroupAdmin(static () => [], static _ => null, Clock.System), static _ => null);
        var (_, plan) = await planner.PlanAsync("eu", to: null, TestContext.Current.CancellationToken);
        var topic = Assert.Single(plan!.Topics);
        Assert.Equal((8, true), (topic.Records, topic.MayLackMore));
        Assert.Equal([new AtRiskResource(0, 95, 100), new AtRiskResource(1, 50, 53)], topic.AtRisk);
        Assert.Equal(["the clients of eu, and which records it has acknowledged since its last message: it does not answer"], plan.Unknown);
    }

    [Fact]
    public async Task The_count_of_a_topic_without_a_mirror_is_a_lower_bound_if_its_region_does_not_answer()
    {
        var ledger = new MemoryLedger(Clock.System);
        Array.ForEach([Eu, Us], region => ledger.Execute(new FederationCommand.JoinRegion(region)));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "alone", 1, "eu", [], new Dictionary<string, string>()));
        var groups = new GroupAdmin(static () => [], static _ => null, Clock.System);
        var planner = new FailoverPlanner(ledger, new HomeMoves(ledger, new Links(), Clock.System), groups, static _ => null);
        var (_, plan) = await planner.PlanAsync("eu", to: null, TestContext.Current.CancellationToken);
        Assert.True(Assert.Single(plan!.Topics).MayLackMore);
    }

    /// <summary>Region ap has started again since eu was lost, so its link does not know where its mirror ends. Region us has the last record of partition 1.</summary>
    [Fact]
    public async Task A_plan_counts_the_records_of_all_mirrors_also_after_their_restart()
    {
        var ledger = new MemoryLedger(Clock.System);
        Array.ForEach(["eu", "us", "ap"], region => ledger.Execute(new FederationCommand.JoinRegion(new(region))));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us", "ap"], new Dictionary<string, string>()));
        ledger.Execute(new FederationCommand.NoteHome("demo", "orders", Guid.AllBitsSet));
        var moves = new HomeMoves(ledger, new Links { OfAp = new(Guid.AllBitsSet, "eu", 1, [100, 49]) }, Clock.System);
        var planner = new FailoverPlanner(ledger, moves, new GroupAdmin(static () => [], static _ => null, Clock.System), static _ => null);
        var (_, plan) = await planner.PlanAsync("eu", to: null, TestContext.Current.CancellationToken);
        Assert.Equal([("ap", 0L)], plan!.Topics.Select(topic => (topic.To!, topic.Records)));
    }

    [Fact]
    public void A_group_reads_again_what_it_has_committed_since_its_offsets_were_copied()
    {
        var topic = new FederatedTopic(new TenantId("demo"), "orders", 2, Eu, [Us], 1, ImmutableSortedDictionary<string, string>.Empty);
        GroupResource[] groups =
        [
            Group("late", In("eu", (0, 100), (1, 50)), In("us", (0, 90), (1, 50))),
            Group("level", In("eu", (0, 40), (1, 50)), In("us", (0, 40), (1, 50))),
            Group("new", In("eu", (0, 10))),
        ];
        Assert.Equal(
            [("late", 5L), ("new", -1L)], FailoverPlanner.Repeating(topic, Us, Replicas, Eu, groups).Select(group => (group.Group, group.Records)));
    }

    [Theory]
    [InlineData("apache-kafka-java", "3.9.1", true)]
    [InlineData("apache-kafka-java", "4.1.0", false)]
    [InlineData("confluent-kafka-dotnet", "2.16.0-librdkafka-2.16.0", false)]
    [InlineData("librdkafka", "1.9.2", null)]
    [InlineData("", "", null)]
    public void Some_libraries_do_not_return_to_their_bootstrap_servers(string name, string version, bool? needsRestart) =>
        Assert.Equal(needsRestart, new ClientSoftware(name, version).NeedsRestart);

    private static GroupResource Group(string name, params GroupInRegion[] regions) =>
        new() { Tenant = "demo", Name = name, IsActiveInSeveralRegions = false, Regions = regions };

    private static GroupInRegion In(string region, params (int Partition, long Offset)[] positions) => new()
    {
        Region = region, State = "Stable", Members = 0, Lag = 0, Positions = [.. positions.Select(position => new GroupPosition("orders", position.Partition, position.Offset, -1))],
    };

    private sealed class Links : IMirrorView
    {
        public GatewayReport? Gateways { get; init; }

        /// <summary>What the cluster of ap has.</summary>
        public ReplicaState? OfAp { get; init; }

        public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(RegionId region, IReadOnlyList<Guid> topics, CancellationToken cancel) =>
            Task.FromResult<IReadOnlyList<ReplicaState>?>(OfAp is null ? null : [OfAp]);

        public IReadOnlyList<PartitionMirrorStatus> StatusOf(RegionId region) => region == Us ? Replicas : [];

        public GatewayReport? GatewaysOf(RegionId region) => region == Us ? Gateways : null;
    }
}
