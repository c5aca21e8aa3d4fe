using System.Text.Json;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>`fed drill` with a real producer and a real consumer.</summary>
public sealed class DrillCommandTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Applications_follow_a_drill_and_one_whose_control_node_is_killed_ends_by_itself()
    {
        await using var federation = new FederationProcess(["eu", "us"]);
        await federation.StartAsync();
        await federation.FedAsync("tenant", "create", "other", "--topic", "orders:1");
        await federation.FedAsync("topic", "create", "orders", "--partitions", "2", "--home", "eu", "--mirror", "us");
        using var http = new HttpClient { BaseAddress = new(federation.Url("us")) };
        async Task<string> HomeAsync(string tenant)
        {
            var topic = JsonElement.Parse(await http.GetStringAsync($"/v1/topics/orders?tenant={tenant}"));
            return $"{topic.GetProperty("home")} {topic.GetProperty("fencingEpoch")}";
        }

        async Task<DrillResource> LastAsync() =>
            JsonSerializer.Deserialize(await http.GetStringAsync("/v1/tenants/demo/drills/last"), DrillJson.Default.DrillResource)!;

        var other = await HomeAsync("other");
        string[] drill = ["drill", "--tenant", "demo", "--lose", "eu"];
        await using (var writer = new DotNetWriter("writer", federation.Gateway("eu"), "orders", 2, 1, isDisturbed: true, isLight: true))
        await using (var reader = new TopicReader(federation.Gateway("eu"), ["orders"], 2))
        {
            await reader.ContinuesAsync("orders", () => federation.Output);
            output.WriteLine(await federation.FedAsync([.. drill, "--duration", "1s"]));
            await writer.StopAsync();
            await reader.ReachesAsync("orders", writer.Written.Count, () => federation.Output);
        }

        var application = Assert.Single((await LastAsync()).Applications!);
        Assert.All(
            [application.Away, application.Back],
            static way => Assert.True(way is { State: "followed", WritePauseMs: >= 0, ReadPauseMs: >= 0 }, $"{way}"));

        await federation.FedAsync("topic", "create", "lonely", "--home", "eu");
        var plan = await Run.AsyncToEnd("dotnet", [Run.Fed, "--url", federation.Url("eu"), .. drill, "--dry-run"], Wait.Limit);
        Assert.Equal(9, plan.ExitCode);
        await federation.FedAsync([.. drill, "--duration", "3s", "--no-wait"]);
        await Wait.UntilAsync(async () => (await LastAsync()).HeldMs is not null, () => federation.Output);
        await federation.KillAsync();
        await federation.StartAsync();
        await Wait.UntilAsync(async () => (await LastAsync()).Ended is not null, () => federation.Output);
        Assert.Equal(("eu 5", other), (await HomeAsync("demo"), await HomeAsync("other")));
        Assert.Matches("(?s)demo\t2\t.*\tfailed\t.*demo\t1\t.*\tpassed\t", await federation.FedAsync("drill", "list"));
        var report = await federation.FedAsync("drill", "show", "--tenant", "demo");
        Assert.Contains("topic lonely: it has no mirror in us", report, StringComparison.Ordinal);
    }
}
