using System.Net.Http.Json;
using Federation.Control;
using Federation.Control.Groups;
using Federation.Control.Topics.Inventory;
using Federation.Core.Health;
using Hosting;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;

namespace Tests.Unit.Control;

/// <summary>Topics that clients have created count when their region is lost.</summary>
public sealed class TopicInventoryTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("inventory-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_plan_and_a_drain_name_them_as_far_as_they_are_known()
    {
        await using var api = await ControlApi.StartAsync();
        using var http = new HttpClient { BaseAddress = api.Url };
        async Task<FailoverPlan> PlanAsync(string more = "") =>
            (await http.GetFromJsonAsync($"/v1/moves/plan?region=eu{more}", MoveJson.Default.FailoverPlan))!;

        var lost = api.Regions["eu"] = new FakeRegion("eu") { Topics = null };
        Assert.Contains((await PlanAsync()).Unknown, static text => text.Contains("no earlier list", StringComparison.Ordinal));

        api.Regions["eu"] = Having("acme.payments", "demo.other");
        var all = (await PlanAsync()).Topics.Select(static topic => (topic.Topic, topic.To, topic.Records));
        Assert.Equal([("payments", null, 1000L), ("other", null, 1000L)], all);
        var drain = await api.FedAsync("region drain eu");
        Assert.Contains("they have no mirror: acme.payments, demo.other", drain.Errors, StringComparison.Ordinal);

        api.Regions["eu"] = lost;
        var own = await PlanAsync("&tenant=acme");
        Assert.Equal([("payments", 1000L)], own.Topics.Select(static topic => (topic.Topic, topic.Records)));
        Assert.Contains(own.Unknown, static text => text.Contains("have added in eu since", StringComparison.Ordinal));
        var failover = await api.FedAsync("failover --region eu --accept-loss");
        Assert.Contains("acme.payments, demo.other. Not known: which topics", failover.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task They_are_known_after_a_restart_and_missed_when_the_cluster_returns_without_them()
    {
        await using var api = await ControlApi.StartAsync();
        var options = new ControlOptions
        {
            Regions = static () => [new(new("eu")), new(new("us"))], PeerOf = region => api.Regions[region.Name], Clock = Clock.System,
            InventoryFile = Path.Combine(_folder, "topics.json"),
        };
        var first = new ControlNode(options, api.Ledger).Inventory;
        api.Regions["eu"] = Having("acme.payments", "acme.kept", "acme.deleted");
        await first.RefreshAllAsync(CancellationToken.None);
        api.Regions["eu"] = Having("acme.payments", "acme.kept");
        await first.RefreshAllAsync(CancellationToken.None);

        var second = new ControlNode(options, api.Ledger).Inventory;
        api.Regions["eu"] = new FakeRegion("eu") { Topics = null };
        var (topics, _) = await second.ReadAsync(new("eu"), null, Audience.All, CancellationToken.None);
        Assert.Equal(["kept", "payments"], topics.Select(static topic => topic.Name));

        api.Regions["eu"] = Having("acme.kept");
        api.Regions["us"] = new FakeRegion("us") { Measure = static _ => new() { Inventory = [new("acme", "seen-by-us", 1, 1)] } };
        await second.RefreshAllAsync(CancellationToken.None);
        var missing = await second.MissingAsync(new("eu"), "eu", CancellationToken.None);
        Assert.Equal(["payments", "seen-by-us"], missing.Select(static topic => topic.Name));
    }

    [Fact]
    public void A_damaged_file_has_only_complete_entries()
    {
        var valid = """{"eu":{"AtMs":1,"Topics":[{"Tenant":"a","Name":"b","Records":2,"SeenMs":1}],"Vanished":[]}}"""u8.ToArray();
        Assert.Single(InventoryFile.Parse(valid));
        Assert.Empty(InventoryFile.Parse("""{"eu":null,"us":{"AtMs":1,"Topics":[null],"Vanished":[]}}"""u8));
        var random = new Random(61);
        for (var round = 0; round < 500; round++)
        {
            byte[] damaged = [.. valid];
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            Assert.All(InventoryFile.Parse(damaged).Values.SelectMany(static one => one.Topics), static one => Assert.NotNull(one.Name));
        }
    }

    private static FakeRegion Having(params string[] topics) => new("eu")
    {
        Topics = topics.ToDictionary(static name => name, static _ => 1),
        OnGroupCall = _ => new() { Logs = [.. topics.Select(static name => new PartitionLog(new(name, 0), new(5, 1005), -1))] },
    };
}
