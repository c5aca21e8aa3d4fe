using System.Collections.Immutable;
using Federation.Control.Regions;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;

namespace Tests.Unit.Control;

/// <summary>What `fed topic list` says about topics when a region is lost.</summary>
public sealed class TopicStatesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly FederatedTopic Topic = new(new TenantId("demo"), "orders", 1, Eu, [Us], 1, ImmutableSortedDictionary<string, string>.Empty) { HomeId = Guid.NewGuid() };
    private static readonly RegionReport Silent = RegionReport.Unreachable("unreachable") with { SilentSinceMs = 1 };

    private static RegionReport Running =>
        new([new("demo.orders", 0, "eu", "us", MirrorState.Following, SourceLogEnd: 5, CopyLogEnd: 5, LagMs: 0, Error: null)], new Dictionary<string, string?>(), []);

    [Fact]
    public void A_topic_is_ready_while_its_home_and_its_mirrors_answer() => Assert.Equal(("ready", null), StateOf(eu: Running, us: Running));

    [Fact]
    public void A_topic_whose_home_is_lost_is_not_ready() =>
        Assert.Equal(("failed", "eu does not answer, and other regions cannot write to the topic without it"), StateOf(eu: Silent, us: Running));

    [Fact]
    public void A_topic_whose_mirror_is_lost_is_not_being_created() => Assert.Equal(("degraded", "us does not answer"), StateOf(eu: Running, us: Silent));

    [Fact]
    public void A_topic_is_not_ready_while_a_mirror_catches_up() => Assert.Equal(
        ("catching-up", "us still has to mirror 4 records"),
        StateOf(eu: Running, us: Running with { Mirrors = [Running.Mirrors[0] with { State = MirrorState.CatchingUp, CopyLogEnd = 1 }] }));

    private static (string State, string? Reason) StateOf(RegionReport eu, RegionReport us)
    {
        var topic = TopicStates.Describe(Topic, new Dictionary<RegionId, RegionReport> { [Eu] = eu, [Us] = us });
        return (topic.State, topic.Reason);
    }
}
