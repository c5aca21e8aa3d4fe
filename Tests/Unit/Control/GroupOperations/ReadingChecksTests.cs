using System.Text.Json;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Tests.Unit.Cli;
using Tests.Unit.Control;
using Tests.Unit.Measurements;

namespace Tests.Unit.GroupOperations;

/// <summary>A group that reads one topic in two regions, and groups that look like it.</summary>
public sealed class ReadingChecksTests
{
    private static readonly GroupReading Lasting = new("demo.app-g", "demo.orders", TimeSpan.FromHours(1), HasClassicMembers: true);

    [Theory]
    [InlineData(GroupType.Classic, GroupType.Classic, 32)]
    [InlineData(GroupType.Classic, GroupType.Consumer, 32)]
    [InlineData(GroupType.Consumer, GroupType.Consumer, 3)]
    [InlineData(GroupType.Share, GroupType.Share, 3)]
    public void Members_count_only_when_those_of_a_moved_group_would_have_timed_out(GroupType first, GroupType second, int minutes)
    {
        var (eu, us) = (new WatchedCluster { Type = first }, new WatchedCluster { Type = second });
        IEnumerable<Finding> Findings() =>
            ReadingChecks.Join([.. eu.Described.Readings.Select(one => ("eu", one)), .. us.Described.Readings.Select(one => ("us", one))]);
        eu.Members["a"] = us.Members["b"] = [0];
        eu.Run(3600);
        us.Run(minutes * 60);
        Assert.Empty(Findings());

        // A rebalance is no new beginning.
        us.Members["b"] = null;
        us.Run(2);
        Assert.Single(Findings());

        eu.Members.Clear();
        eu.Run();
        Assert.Empty(Findings());
    }

    [Fact]
    public void The_time_begins_again_after_an_outage_because_sessions_do()
    {
        var eu = new WatchedCluster { Members = { ["a"] = [0] } };
        eu.Run(10);
        eu.Watch.NoteOutage();
        eu.Run();
        Assert.Equal(TimeSpan.Zero, Assert.Single(eu.Described.Readings).Duration);
    }

    [Fact]
    public void Different_topics_and_two_clusters_of_one_region_are_no_finding() =>
        Assert.Empty(ReadingChecks.Join([("eu", Lasting), ("eu", Lasting), ("us", Lasting with { Topic = "demo.other" })]));

    [Fact]
    public void A_name_is_shown_as_text()
    {
        var reading = Lasting with { Group = "demo.`a`\u001b" };
        Assert.Equal("demo.?a??", Assert.Single(ReadingChecks.Join([("eu", reading), ("us", reading)])).Subject.Name);
    }

    [Fact]
    public async Task The_doctor_joins_the_regions_but_not_for_local_topics_other_tenants_older_regions_or_bundles()
    {
        await using var api = await ControlApi.StartAsync();
        api.Regions["eu"] = Region("eu");
        api.Regions["us"] = Region("us");
        Assert.False(await IsReportedAsync());

        api.Ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        Assert.True(await IsReportedAsync());
        Assert.Empty(Answer("eu", new(["acme"])).Readings);

        api.Regions["us"] = new FakeRegion("us") { Measure = static _ => Read("{}") };
        Assert.False(await IsReportedAsync());

        api.Regions["us"] = Region("us");
        api.Ledger.Execute(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us"]));
        Assert.False(await IsReportedAsync());

        async Task<bool> IsReportedAsync()
        {
            var run = await api.FedAsync("doctor --tenant demo");
            Assert.Equal(0, run.Code);
            return run.Output.Contains("group app-g of demo has members that read orders in eu and us", StringComparison.Ordinal);
        }

        FakeRegion Region(string name) => new(name) { Measure = call => call is MeasureCall.Examine e ? Answer(name, e.Audience) : new() };

        MeasureAnswer Answer(string region, Audience audience)
        {
            var group = new GroupLag(Lasting.Group, GroupType.Classic, "Stable", 1, [], [], []) { Readings = [Lasting] };
            var facts = new DoctorFacts(new(region), api.Ledger.Image, Sampled.ClusterAt(0)) { Groups = [group] };
            return Read(JsonSerializer.Serialize(new MeasureAnswer { Readings = ReadingChecks.In(facts, audience) }, LedgerJson.Options));
        }

        static MeasureAnswer Read(string json) => JsonSerializer.Deserialize<MeasureAnswer>(json, LedgerJson.Options)!;
    }
}
