using Federation.Control;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;

namespace Tests.Unit.Control;

/// <summary>What becomes of requests to the control host.</summary>
public sealed class ControlNodeTests
{
    [Fact]
    public async Task A_topic_whose_copy_needs_a_person_is_made_and_says_why_it_is_not_complete()
    {
        var store = new MemoryLedger(Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        var home = new FakeRegion("eu") { OnTry = topic => store.Changed += () => Note(store, topic) };
        var peers = new Dictionary<RegionId, IRegionPeer> { [new("eu")] = home, [new("us")] = new FakeRegion("us") { Failure = "it is not touched" } };
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = peers.GetValueOrDefault, Clock = Clock.System }, store);
        var create = new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>());
        var outcome = await node.CreateTopicAsync(create, adopt: false, CancellationToken.None);
        Assert.Equal((FederationError.None, false), (outcome.Error, outcome.IsComplete));
        Assert.Equal(("failed", "us: it is not touched"), (outcome.Topic?.State, outcome.Topic?.Reason));
    }

    /// <summary>The ledger is from a backup. Since then, the topic was deleted, and created again with its home in us.</summary>
    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(null, false)]
    public async Task An_adopted_topic_replaces_one_only_if_no_region_has_that_any_more(bool? isInMirror, bool isReplaced)
    {
        var (store, old) = (new MemoryLedger(Clock.System), Guid.NewGuid());
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        store.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>()));
        store.Execute(new FederationCommand.NoteHome("demo", "t", old));
        var wasLeaving = false;
        store.Changed += () => wasLeaving |= !store.Image.Leaving.IsEmpty;
        var peers = new Dictionary<RegionId, IRegionPeer>
        {
            [new("eu")] = new FakeRegion("eu") { Ids = [], Failure = "this ends the wait" },
            [new("us")] = new FakeRegion("us")
            {
                Ids = isInMirror is { } has ? has ? [old] : [] : null, Existing = 3, OnTry = topic => store.Changed += () => Note(store, topic),
            },
        };
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = peers.GetValueOrDefault, Clock = Clock.System }, store);
        var outcome = await node.AdoptTopicAsync(new FederationCommand.CreateTopic("demo", "t", 1, "us", ["eu"], new Dictionary<string, string>()), CancellationToken.None);
        var now = store.Image.Topics["demo.t"];
        Assert.Equal(isReplaced ? (FederationError.None, "us", 3, false) : (FederationError.Conflict, "eu", 1, true), (outcome.Error, now.Home.Name, now.Partitions, now.HomeId == old));
        Assert.False(wasLeaving, "the home would remove the new topic");
    }

    [Fact]
    public async Task An_adopted_topic_does_not_replace_one_that_a_removed_mirror_still_has()
    {
        var (store, old) = (new MemoryLedger(Clock.System), Guid.NewGuid());
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        store.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>()));
        store.Execute(new FederationCommand.NoteHome("demo", "t", old));
        store.Execute(new FederationCommand.RemoveMirror("demo", "t", "us"));
        IRegionPeer PeerOf(RegionId region) => new FakeRegion(region.Name) { Ids = region.Name == "us" ? [old] : [], Existing = 1 };
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = PeerOf, Clock = Clock.System }, store);
        var outcome = await node.AdoptTopicAsync(new FederationCommand.CreateTopic("demo", "t", 1, "eu", [], new Dictionary<string, string>()), CancellationToken.None);
        Assert.Equal((FederationError.Conflict, old), (outcome.Error, store.Image.Topics["demo.t"].HomeId));
    }

    [Fact]
    public async Task A_topic_that_all_regions_have_confirmed_is_ready_although_their_reports_are_older()
    {
        var store = new MemoryLedger(Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        var home = new FakeRegion("eu") { OnTry = topic => store.Changed += () => Note(store, topic) };
        var peers = new Dictionary<RegionId, IRegionPeer> { [new("eu")] = home, [new("us")] = new FakeRegion("us") };
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = peers.GetValueOrDefault, Clock = Clock.System }, store);
        var create = new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>());
        var outcome = await node.CreateTopicAsync(create, adopt: false, CancellationToken.None);
        Assert.Equal((true, "ready", null), (outcome.IsComplete, outcome.Topic?.State, outcome.Topic?.Reason));
    }

    [Fact]
    public async Task A_topic_is_refused_if_a_region_cannot_have_its_mirror()
    {
        var store = new MemoryLedger(Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        var options = new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name) { NoMirrors = "it has other brokers" }, Clock = Clock.System };
        var create = new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>());
        var outcome = await new ControlNode(options, store).CreateTopicAsync(create, adopt: false, CancellationToken.None);
        Assert.Equal((FederationError.Invalid, "us refuses the topic: it has other brokers"), (outcome.Error, outcome.Message));
        Assert.Empty(store.Image.Topics);
    }

    /// <summary>After a restore of the ledger, an adopted topic may have its mirror already.</summary>
    [Theory]
    [InlineData(false, false, FederationError.Conflict)]
    [InlineData(true, false, FederationError.Conflict)]
    [InlineData(true, true, FederationError.None)]
    public async Task A_topic_is_refused_if_another_one_has_the_name_of_its_mirror(bool adopts, bool isMirror, FederationError expected)
    {
        var (store, id) = (new MemoryLedger(Clock.System), Guid.NewGuid());
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        var (eu, us) = (new FakeRegion("eu") { Existing = adopts ? 1 : 0, Ids = [id] }, new FakeRegion("us") { Existing = 1, Ids = [isMirror ? id : Guid.NewGuid()] });
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = region => region.Name == "eu" ? eu : us, Clock = Clock.System }, store);
        var create = new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>());
        Assert.Equal(expected, (await node.CreateTopicAsync(create, adopts, mustExist: adopts, isDryRun: true, CancellationToken.None)).Error);
    }

    [Fact]
    public async Task A_topic_is_not_called_invalid_if_its_cluster_cannot_decide()
    {
        var store = new MemoryLedger(Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        var home = new FakeRegion("eu") { Refuses = static _ => true, Refusal = ErrorCode.RequestTimedOut };
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = _ => home, Clock = Clock.System }, store);
        var create = new FederationCommand.CreateTopic("demo", "t", 1, "eu", [], new Dictionary<string, string>());
        await Assert.ThrowsAsync<IOException>(() => node.CreateTopicAsync(create, adopt: false, CancellationToken.None));
        Assert.Empty(store.Image.Topics);
    }

    [Fact]
    public async Task A_request_does_not_wait_for_slow_mirrors_when_another_one_has_failed()
    {
        var time = new FakeTimeProvider();
        var store = new MemoryLedger(Clock.System);
        foreach (var name in new[] { "eu", "us", "ap" })
        {
            store.Execute(new FederationCommand.JoinRegion(new RegionId(name)));
        }

        var home = new FakeRegion("eu") { OnTry = topic => store.Changed += () => Note(store, topic) };
        var peers = new Dictionary<RegionId, IRegionPeer> { [new("eu")] = home, [new("us")] = new FakeRegion("us") { Failure = "it is gone" }, [new("ap")] = new FakeRegion("ap") { IsSlow = true } };
        var options = new ControlOptions { Regions = () => [], PeerOf = peers.GetValueOrDefault, Clock = new Clock(time), Patience = Timeout.InfiniteTimeSpan };
        var create = new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us", "ap"], new Dictionary<string, string>());
        var creating = new ControlNode(options, store).CreateTopicAsync(create, adopt: false, CancellationToken.None);
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return creating.IsCompleted;
        });
        Assert.False((await creating).IsComplete);
    }

    [Theory]
    [InlineData(false, "deleting")]
    [InlineData(true, "deleted")]
    public async Task A_deletion_says_whether_a_region_still_has_the_topic(bool isRemoved, string state)
    {
        var store = new MemoryLedger(Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "eu", [], new Dictionary<string, string>()));
        store.Changed += () =>
        {
            if (isRemoved && store.Image.Leaving.ContainsKey("demo.t"))
            {
                store.Execute(new FederationCommand.NoteRemoved("demo", "t", "eu"));
            }
        };
        var options = new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name), Clock = Clock.System, Patience = TimeSpan.FromMilliseconds(isRemoved ? 60_000 : 50) };
        var outcome = await new ControlNode(options, store).DeleteTopicAsync("demo", "t", CancellationToken.None);
        Assert.Equal((isRemoved, state), (outcome.IsComplete, outcome.Topic?.State));
    }

    [Fact]
    public async Task A_topic_gets_another_mirror_while_a_region_with_a_mirror_is_lost()
    {
        var store = OpenWithTopics();
        PartitionMirrorStatus[] mirrors = [.. store.Image.Topics.Keys.Select(static topic => new PartitionMirrorStatus(topic, 0, "us", "ap", MirrorState.Following, 0, 0, 0, null))];
        var options = new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name) { IsSlow = region.Name == "eu", Mirrors = mirrors }, Clock = Clock.System };
        var node = new ControlNode(options, store);
        var outcome = await node.Mirrors.AddAsync("demo", "t", ["ap"], CancellationToken.None);
        Assert.True(outcome.IsComplete);
        Assert.Equal(["eu", "ap"], outcome.Topic!.Mirrors);

        // All regional topics of an active-active topic get the mirror.
        await node.Mirrors.AddAsync("demo", "both", ["ap"], CancellationToken.None);
        Assert.Equal(["us", "ap"], store.Image.Topics["demo.both.eu"].Mirrors.Select(region => region.Name));
        Assert.Equal(["eu", "ap"], store.Image.Topics["demo.both.us"].Mirrors.Select(region => region.Name));
    }

    [Fact]
    public async Task If_one_region_cannot_have_a_mirror_none_is_added()
    {
        var store = OpenWithTopics();
        var options = new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name) { NoMirrors = "it has other brokers" }, Clock = Clock.System };
        var node = new ControlNode(options, store);
        Assert.Equal("ap refuses the topic: it has other brokers", (await node.Mirrors.AddAsync("demo", "t", ["ap"], CancellationToken.None)).Message);
        Assert.Equal("'moon' is not a region here; there are ap, eu, us", (await node.Mirrors.AddAsync("demo", "t", ["moon", "ap"], CancellationToken.None)).Message);
        Assert.Equal("'' is not a region here; there are ap, eu, us", (await node.Mirrors.AddAsync("demo", "t", [null!], CancellationToken.None)).Message);
        Assert.Equal("eu", Assert.Single(store.Image.Topics["demo.t"].Mirrors).Name);
    }

    [Fact]
    public async Task Automatic_failover_needs_three_control_nodes()
    {
        var store = new MemoryLedger(Clock.System);
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = _ => null, Clock = Clock.System }, store);
        var outcome = await node.Failover.SetAsync("demo", "t", FailoverMode.Auto, CancellationToken.None);
        Assert.Equal(FederationError.Invalid, outcome.Error);
        Assert.Contains("needs 3 control nodes", outcome.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_region_that_does_not_answer_is_a_trouble_of_its_own()
    {
        var store = new MemoryLedger(Clock.System);
        var peers = new Dictionary<RegionId, IRegionPeer> { [new("eu")] = new FakeRegion("eu"), [new("us")] = new FakeRegion("us") { Trouble = "us does not answer" } };
        var regions = new RegionAddresses[] { new(new("eu")), new(new("us")) };
        var node = new ControlNode(new ControlOptions { Regions = () => regions, PeerOf = peers.GetValueOrDefault, Clock = Clock.System }, store);
        Assert.Equal([("eu", true), ("us", false)], (await node.RegionsAsync(CancellationToken.None)).Select(region => (region.Name, region.Ready)));
        Assert.Equal(["us does not answer"], await node.TroublesAsync(new("us"), CancellationToken.None));
    }

    /// <summary>Three regions, the topic t with its home in us and a mirror in eu, and a topic that both regions write to.</summary>
    private MemoryLedger OpenWithTopics()
    {
        var store = new MemoryLedger(Clock.System);
        foreach (var name in new[] { "eu", "us", "ap" })
        {
            store.Execute(new FederationCommand.JoinRegion(new RegionId(name)));
        }

        store.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "us", ["eu"], new Dictionary<string, string>()));
        store.Execute(new FederationCommand.JoinRegions("demo", "both", ["eu", "us"], 1, [], new Dictionary<string, string>()));
        foreach (var topic in store.Image.Topics.Values)
        {
            store.Execute(new FederationCommand.NoteHome(topic.Tenant.Name, topic.Name, Guid.NewGuid()));
        }

        return store;
    }

    /// <summary>Writes the topic's id into the ledger, as the home's reconciler does after it has created the topic.</summary>
    private static void Note(MemoryLedger store, FederatedTopic topic)
    {
        if (store.Image.Topics.GetValueOrDefault(topic.ClusterName) is { HomeId: null })
        {
            store.Execute(new FederationCommand.NoteHome(topic.Tenant.Name, topic.Name, Guid.AllBitsSet));
        }
    }
}
