using System.Collections.Immutable;
using Federation.Control;
using Federation.Control.Topics;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Tests.Unit.Control;

namespace Tests.Unit.Cli;

/// <summary>`fed topic create` reports what exists afterwards.</summary>
public sealed class TopicCommandsTests
{
    [Fact]
    public async Task A_missing_topic_cannot_be_adopted()
    {
        await using var api = await ControlApi.StartAsync();
        var run = await api.FedAsync("topic create missing --home eu --adopt");
        Assert.Equal((3, "fed: tenant demo has no topic missing in eu to adopt; without --adopt, the command creates one\n"), (run.Code, run.Errors));
        Assert.Empty(api.Ledger.Image.Topics);
    }

    [Theory]
    [InlineData(-1, 0, null, 0, "us has not reported how many records it has to mirror")]
    [InlineData(1500, 200, 200L, 0, "us still has to mirror 1300 records")]
    [InlineData(1500, 1500, null, 0, "us does not have the committed offsets of group billing yet")]
    [InlineData(1500, 1500, 200L, 0, "us does not have the committed offsets of group billing yet")]
    [InlineData(1500, 1500, 200L, 1, null)]
    [InlineData(1500, 1500, 1490L, 0, null)]
    public async Task An_adopted_topic_is_ready_when_its_mirror_has_the_records_and_the_offsets(long homeEnd, long mirrorEnd, long? offset, int members, string? missing)
    {
        await using var api = await ControlApi.StartAsync();
        api.Regions["eu"] = new FakeRegion("eu") { Existing = 1, Groups = [Billing("eu", 1490, members: 0)] };
        api.Regions["us"] = new FakeRegion("us")
        {
            Mirrors = [new("demo.t", 0, "eu", "us", MirrorState.Following, homeEnd, mirrorEnd, 0, null)],
            Groups = offset is { } stored ? [Billing("us", stored, members)] : [],
        };
        var time = new FakeTimeProvider();
        var control = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = region => api.Regions[region.Name], Clock = new Clock(time) }, api.Ledger);
        var adopting = control.AdoptTopicAsync(new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>()), CancellationToken.None);
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(5));
            return adopting.IsCompleted;
        });
        var outcome = await adopting;
        Assert.Equal((missing is null, missing is null ? "ready" : "catching-up", missing), (outcome.IsComplete, outcome.Topic!.State, outcome.Topic.Reason));
    }

    [Fact]
    public async Task An_adoption_waits_for_a_cluster_that_loads_its_groups()
    {
        var (time, region) = (new FakeTimeProvider(), new FakeRegion("us") { Mirrors = [new("demo.t", 0, "eu", "us", MirrorState.Following, 30, 30, 0, null)], GroupFailures = 1 });
        var topic = new FederatedTopic(new("demo"), "t", 1, new("eu"), [new("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        var waiting = new MirrorCatchUp(topic, _ => region, new Clock(time)).WaitAsync(CancellationToken.None);
        Assert.False(waiting.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(1));
        await waiting;
    }

    [Theory]
    [InlineData("bill", true)]
    [InlineData("other", false)]
    public async Task A_further_mirror_of_a_bundle_waits_only_for_the_groups_outside_it(string prefix, bool isComplete)
    {
        var home = new FakeRegion("eu") { Groups = [Billing("eu", 10, members: 0)] };
        var mirror = new FakeRegion("us") { Mirrors = [new("demo.t", 0, "eu", "us", MirrorState.Following, 30, 30, 0, null)] };
        var topic = new FederatedTopic(new("demo"), "t", 1, new("eu"), [new("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        var catchUp = new MirrorCatchUp(topic, region => region == topic.Home ? home : mirror, new Clock(new FakeTimeProvider()))
        {
            Bundle = new FederatedBundle(topic.Tenant, "app", prefix, ["t"]),
        };
        using var stop = new CancellationTokenSource();
        var waiting = catchUp.WaitAsync(stop.Token);
        await stop.CancelAsync();
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Equal(isComplete ? null : "us does not have the committed offsets of group billing yet", catchUp.Missing);
    }

    [Fact]
    public async Task All_topics_of_an_active_active_topic_are_shown()
    {
        await using var api = await ControlApi.StartAsync();
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", "topic", "create", "sales", "--active-active", "eu,us", "--url", $"{api.Url}");
        Assert.Equal(["NAME", "sales.eu", "sales.us"], run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split('\t')[1]));
    }

    private static GroupResource Billing(string region, long offset, int members) => new()
    {
        Tenant = "demo", Name = "billing", IsActiveInSeveralRegions = false,
        Regions = [new() { Region = region, State = "Empty", Members = members, Lag = 0, Positions = [new("t", 0, offset, 1500)] }],
    };
}
