using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Tests.Unit.Control;

namespace Tests.Unit.Homes;

public sealed class HomeMovesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly RegionId Ap = new("ap");

    [Fact]
    public async Task A_failover_waits_as_long_as_the_old_home_hands_over_one_topic_after_the_other()
    {
        var moves = await FailOverAsync("a", "b", "c");
        Assert.Equal([("a", "done", "none"), ("b", "done", "none"), ("c", "done", "none")], moves.Select(move => (move.Topic, move.State, move.Loss!)));
    }

    [Fact]
    public void Topics_without_a_mirror_stay_unless_the_request_names_them()
    {
        var ledger = Open(Clock.System, "orders");
        ledger.Execute(new FederationCommand.CreateTopic("demo", "audit", 1, "eu", [], new Dictionary<string, string>()));
        ledger.Execute(new FederationCommand.CreateTopic("demo", "other", 1, "us", [], new Dictionary<string, string>()));
        var moves = new HomeMoves(ledger, new Links(), Clock.System);
        Assert.Equal("audit", Assert.Single(moves.Staying(new MoveBody { From = "eu", Failover = true })).Name);
        Assert.Empty(moves.Staying(new MoveBody { Topics = ["audit"] }));
    }

    [Fact]
    public async Task A_drain_that_fails_halfway_says_what_it_has_begun()
    {
        var ledger = Open(Clock.System, "a", "b");
        ledger.Fails = static command => command is FederationCommand.MoveTopic { Name: "b" };
        var (_, _, moves) = await new HomeMoves(ledger, new Links(), Clock.System)
            .MoveAsync(new() { From = "eu", To = "us", AcceptWait = true }, TestContext.Current.CancellationToken);
        Assert.Equal([("a", "fencing"), ("b", "refused")], moves.Select(static move => (move.Topic, move.State)));
        Assert.Contains("no quorum", moves[1].Reason, StringComparison.Ordinal);
    }

    /// <summary>After the response, the old home continues to hand over topics. No record is lost, although the request would accept that.</summary>
    [Fact]
    public async Task A_failover_is_answered_after_20_seconds_although_the_old_home_still_hands_over_topics()
    {
        var names = Enumerable.Range(10, 25).Select(number => $"t{number}").ToArray();
        var moves = await FailOverAsync(names);
        Assert.Equal(19, moves.Count(move => move.State == "done"));
        Assert.Equal(6, moves.Count(move => move.State == "fencing"));
        Assert.All(moves, move => Assert.Null(move.AtRisk));
    }

    /// <summary>If eu were given up, the records that us has not copied yet would be missing.</summary>
    [Fact]
    public async Task A_failover_waits_as_long_as_the_new_home_copies_the_last_records()
    {
        var time = new FakeTimeProvider();
        var ledger = Open(new Clock(time), "orders");
        var links = new Links();
        var moving = new HomeMoves(ledger, links, new Clock(time)).MoveAsync(
            new MoveBody { From = "eu", Failover = true, AcceptLoss = true }, TestContext.Current.CancellationToken);
        Report(ledger, "orders", end: 10, Eu);
        for (var copied = 1; copied <= 9; copied++)
        {
            links.OfUs = Mirror(MirrorState.CatchingUp, sourceEnd: 10, copied);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Report(ledger, "orders", end: 10, Us, Us);
        var move = await EndAsync(moving, time);
        Assert.Equal(("done", "none"), (move.State, move.Loss));
    }

    /// <summary>Producers wait while a home moves, until the new home has copied everything.</summary>
    [Theory]
    [InlineData(MirrorState.CatchingUp, false, "refused", "lacks 900000 records")]
    [InlineData(MirrorState.Connecting, false, "refused", "receives nothing from eu")]
    [InlineData(MirrorState.CatchingUp, true, "fencing", null)]
    public async Task A_move_to_a_mirror_that_is_far_behind_begins_only_if_the_operator_accepts_the_wait(MirrorState state, bool acceptWait, string expected, string? reason)
    {
        var time = new FakeTimeProvider();
        var ledger = Open(new Clock(time), "orders");
        var links = new Links { OfUs = Mirror(state, sourceEnd: 1_000_000, copyEnd: 100_000) };
        var moving = new HomeMoves(ledger, links, new Clock(time)).MoveAsync(
            new MoveBody { Topics = ["orders"], To = "us", AcceptWait = acceptWait ? true : null }, TestContext.Current.CancellationToken);
        var move = await EndAsync(moving, time);
        Assert.Equal(expected, move.State);
        Assert.Contains(reason ?? "", move.Reason ?? "", StringComparison.Ordinal);
        Assert.Equal(acceptWait, ledger.Image.Topics["demo.orders"].Move is not null);
    }

    /// <summary>A mirror may always lack the newest records of a busy topic.</summary>
    [Fact]
    public async Task A_move_begins_when_the_mirror_has_the_records_that_existed_at_the_request()
    {
        var time = new FakeTimeProvider();
        var ledger = Open(new Clock(time), "orders");
        var links = new Links { OfUs = Mirror(MirrorState.CatchingUp, sourceEnd: 1_000_000, copyEnd: 100_000) };
        var moving = new HomeMoves(ledger, links, new Clock(time)).MoveAsync(new MoveBody { Topics = ["orders"], To = "us" }, TestContext.Current.CancellationToken);
        Assert.Null(ledger.Image.Topics["demo.orders"].Move);

        links.OfUs = Mirror(MirrorState.CatchingUp, sourceEnd: 2_000_000, copyEnd: 1_000_000);
        Assert.Equal("fencing", (await EndAsync(moving, time)).State);
    }

    [Fact]
    public void The_list_of_moves_shows_how_many_records_the_new_home_still_has_to_copy()
    {
        var ledger = Open(Clock.System, "orders");
        ledger.Execute(new FederationCommand.MoveTopic("demo", "orders", "us"));
        ledger.Execute(new FederationCommand.NoteFenced("demo", "orders", 1, [10]));
        var moves = new HomeMoves(ledger, new Links { OfUs = Mirror(MirrorState.Following, sourceEnd: 10, copyEnd: 4) }, Clock.System);
        var move = Assert.Single(moves.List("demo"));
        Assert.Equal(("draining", "us still has to copy 6 records"), (move.State, move.Reason));
    }

    [Fact]
    public void The_list_of_moves_shows_how_long_a_slow_move_took()
    {
        var time = new FakeTimeProvider();
        var ledger = Open(new Clock(time), "fast", "slow");
        foreach (var (name, seconds) in new[] { ("fast", 1), ("slow", 30) })
        {
            ledger.Execute(new FederationCommand.MoveTopic("demo", name, "us"));
            time.Advance(TimeSpan.FromSeconds(seconds));
            Report(ledger, name, end: 0, Eu, Us, Us);
        }

        var move = Assert.Single(new HomeMoves(ledger, new Links(), new Clock(time)).List(tenant: null));
        Assert.Equal(("slow", "eu", "us", "done", 30_000L), (move.Topic, move.From, move.To, move.State, move.TookMs ?? 0));
    }

    /// <summary>Region eu is still away, and has records from offset 7 on that no other region has.</summary>
    [Fact]
    public void The_list_of_moves_shows_a_failover_until_the_lost_region_returns_although_the_home_has_moved_since()
    {
        var ledger = OpenWithAp(Clock.System);
        ledger.Execute(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        Report(ledger, "orders", end: 7, Us, Us, Ap);
        ledger.Execute(new FederationCommand.MoveTopic("demo", "orders", "ap"));
        Report(ledger, "orders", end: 9, Us, Ap, Ap);

        var moves = new HomeMoves(ledger, new Links(), Clock.System);
        var move = Assert.Single(moves.List("demo"));
        Assert.Equal(("eu", "ap", "done", "possible"), (move.From, move.To, move.State, move.Loss));
        Assert.Equal([new AtRiskResource(0, 7, 7)], move.AtRisk!);

        Report(ledger, "orders", end: 7, Eu);
        Assert.Empty(moves.List("demo"));
    }

    /// <summary>If the move began, Apache Kafka would neither stop accepting writes nor confirm that the move is cancelled.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_home_that_cannot_become_a_mirror_keeps_its_topics(bool isFailover)
    {
        var ledger = Open(Clock.System, "orders");
        var regions = new PeerMirrors(static region => new FakeRegion(region.Name) { NoMirrors = "its cluster cannot have mirrors" });
        var (_, _, moves) = await new HomeMoves(ledger, regions, Clock.System).MoveAsync(
            new MoveBody { From = "eu", To = "us", Failover = isFailover }, TestContext.Current.CancellationToken);
        var move = Assert.Single(moves);
        Assert.Equal(("refused", "eu cannot hand over topic orders: its cluster cannot have mirrors"), (move.State, move.Reason));
        Assert.Null(ledger.Image.Topics["demo.orders"].Move);
    }

    /// <summary>Region ap has more records than us, but this control node has not asked it since it started.</summary>
    [Fact]
    public async Task The_new_home_is_chosen_by_what_the_mirrors_have_now()
    {
        var time = new FakeTimeProvider();
        var ledger = OpenWithAp(new Clock(time));
        var links = new Links { OfUs = Mirror(MirrorState.Following, sourceEnd: 20, copyEnd: 10), OfApWhenAsked = Mirror(MirrorState.Following, sourceEnd: 20, copyEnd: 20) };
        var moving = new HomeMoves(ledger, links, new Clock(time)).MoveAsync(new MoveBody { Topics = ["orders"], AcceptWait = true }, TestContext.Current.CancellationToken);
        Assert.Equal("ap", (await EndAsync(moving, time)).To);
    }

    /// <summary>The mirror was never opened, for example because too few brokers ran in us. If us became the home, no region would accept writes any more.</summary>
    [Fact]
    public async Task A_region_whose_cluster_lacks_the_topic_does_not_become_the_home()
    {
        var time = new FakeTimeProvider();
        var ledger = Open(new Clock(time), "orders");
        var links = new Links { OfUs = Mirror(MirrorState.Connecting, sourceEnd: -1, copyEnd: -1), HasTopics = false };
        var moves = new HomeMoves(ledger, links, new Clock(time));
        var failover = new MoveBody { From = "eu", Failover = true, AcceptLoss = true };
        var move = await EndAsync(moves.MoveAsync(failover, TestContext.Current.CancellationToken), time);
        Assert.Equal(("refused", "us has no mirror of topic orders yet, so it cannot become its home"), (move.State, move.Reason));

        // The same with automatic failover, after eu has confirmed the cancelled move and the mode.
        ledger.Execute(new FederationCommand.NotePromoted("demo", "orders", Eu, 2, [0]));
        ledger.Execute(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        ledger.Execute(new FederationCommand.NotePromoted("demo", "orders", Eu, 3, [0]));
        var outcomes = new List<TopicOutcome>();
        await RegionDriver.RunAsync(
            machine => LostRegions.FailOver(machine, new(Eu, Lease: 0, TimeSpan.FromSeconds(7)), outcomes), moves.Effects, new Clock(time), TestContext.Current.CancellationToken);
        Assert.Equal("no other region with a replica answers", Assert.Single(outcomes).Refusal);
        Assert.Equal(Eu, ledger.Image.Topics["demo.orders"].Home);
    }

    private static PartitionMirrorStatus Mirror(MirrorState state, long sourceEnd, long copyEnd) =>
        new("demo.orders", 0, "eu", "us", state, sourceEnd, copyEnd, LagMs: 60_000, Error: null);

    /// <summary>Lets time pass until the request for a move is answered.</summary>
    private static async Task<MoveResource> EndAsync(Task<(FederationError Error, string? Message, MoveResource[] Moves)> moving, FakeTimeProvider time)
    {
        while (!moving.IsCompleted)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }

        return Assert.Single((await moving).Moves);
    }

    /// <summary>Opens a ledger with topics whose home is eu and whose mirror is in us.</summary>
    private MemoryLedger Open(Clock clock, params string[] names)
    {
        var ledger = new MemoryLedger(clock);
        ledger.Execute(new FederationCommand.JoinRegion(Eu));
        ledger.Execute(new FederationCommand.JoinRegion(Us));
        foreach (var name in names)
        {
            ledger.Execute(new FederationCommand.CreateTopic("demo", name, 1, "eu", ["us"], new Dictionary<string, string>()));
            ledger.Execute(new FederationCommand.NoteHome("demo", name, Guid.NewGuid()));
        }

        return ledger;
    }

    /// <summary>Opens a ledger with the topic orders, whose home is eu and whose mirrors are in us and ap.</summary>
    private MemoryLedger OpenWithAp(Clock clock)
    {
        var ledger = Open(clock, "orders");
        ledger.Execute(new FederationCommand.JoinRegion(Ap));
        ledger.Execute(new FederationCommand.AddMirror("demo", "orders", "ap"));
        return ledger;
    }

    /// <summary>Regions carry out their tasks for a topic with one partition, one after the other.</summary>
    /// <param name="end">The partition's end offset in these regions.</param>
    private static void Report(MemoryLedger ledger, string name, long end, params RegionId[] regions)
    {
        foreach (var region in regions)
        {
            var topic = ledger.Image.Topics[$"demo.{name}"];
            ledger.Execute(HomeTask.Of(topic, region)!.Report(topic, region, [end])!);
        }
    }

    /// <summary>Fails over the topics of eu. It hands over one topic per second, until it has handed over all or the request is answered after 20 seconds.</summary>
    private async Task<MoveResource[]> FailOverAsync(params string[] names)
    {
        var time = new FakeTimeProvider();
        var clock = new Clock(time);
        var ledger = Open(clock, names);
        var links = new Links();
        var failover = new HomeMoves(ledger, links, clock).MoveAsync(new MoveBody { From = "eu", Failover = true, AcceptLoss = true }, TestContext.Current.CancellationToken);
        foreach (var name in names.Take(19))
        {
            time.Advance(TimeSpan.FromSeconds(1));
            Report(ledger, name, end: 0, Eu, Us, Us);
        }

        // The request is answered in this second, 20 seconds after it began.
        if (names.Length > 19)
        {
            time.Advance(TimeSpan.FromSeconds(1));
        }

        var (_, _, moves) = await failover;

        // A region's status has all of its partitions. If it were read for each topic, a failover of thousands of topics would take minutes.
        Assert.InRange(links.Reads, 1, 2);
        return moves;
    }

    internal sealed class Links : IMirrorView
    {
        /// <summary>The mirror that us reports; null for none.</summary>
        public PartitionMirrorStatus? OfUs { get; set; }

        /// <summary>Whether the regions' clusters have the topics.</summary>
        public bool HasTopics { get; init; } = true;

        /// <summary>The mirror that ap reports after it was asked; null for none.</summary>
        public PartitionMirrorStatus? OfApWhenAsked { get; init; }

        public int Reads { get; private set; }

        private bool IsApAsked { get; set; }

        public Task RefreshAsync(RegionId region, CancellationToken cancel)
        {
            IsApAsked |= region.Name == "ap";
            return Task.CompletedTask;
        }

        public Task<bool?> HasTopicAsync(FederatedTopic topic, RegionId region, CancellationToken cancel) => Task.FromResult<bool?>(HasTopics);

        public IReadOnlyList<PartitionMirrorStatus> StatusOf(RegionId region)
        {
            Reads++;
            var mirror = region == Us ? OfUs : IsApAsked ? OfApWhenAsked : null;
            return mirror is null ? [] : [mirror];
        }
    }
}
