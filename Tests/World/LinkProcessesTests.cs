using System.Diagnostics;
using System.Net.Http.Json;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Both regions have machines that only mirror. Applications write to a topic with rpo.max=0, so each write needs the link process that has its partition. The test prints how
/// long writes pause, for docs/reference/links.md.
/// </summary>
public sealed class LinkProcessesTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Partitions = 6;
    private const string First = $"broker gateway {RegionPlan.Services}";
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };
    private readonly TestFederation _federation = new(new RegionPlan("eu", First, "link"), new RegionPlan("us", First, "link", "link"));

    [Fact]
    public async Task The_partitions_of_a_lost_link_process_go_to_the_others()
    {
        await _federation.StartAsync();
        await UntilWorkingAsync("eu eu-2 us us-2 us-3");
        await _federation.FedAsync("eu", "topic", "create", "orders", "--partitions", $"{Partitions}", "--home", "eu", "--mirror", "us", "--config", "rpo.max=0");
        var parts = (await _federation.FedAsync("eu", "mirror", "processes", "--topic", "orders")).Trim().Split('\n').Skip(1).Select(static line => line.Split('\t'));
        Assert.Equal(
            ["eu sends 3", "eu-2 sends 3", "us receives 2", "us-2 receives 2", "us-3 receives 2"], parts.Select(static part => $"{part[1]} {part[2]} {part[5].Split(' ').Length}"));
        await using var load = new CheckedLoad(_federation.Gateway("eu"), "orders", Partitions, perSecond: 100);
        await load.GroupCommitsAsync(Output);

        await FaultAsync("a receiver is killed", load, _federation["us"][2].KillAsync, "eu eu-2 us us-3");
        await FaultAsync("a sender freezes", load, () => Task.Run(_federation["eu"][2].Freeze), "eu us us-3");
        await FaultAsync("it continues", load, () => Task.Run(_federation["eu"][2].Thaw), "eu eu-2 us us-3");
        await FaultAsync("a receiver stops in order", load, _federation["us"][3].StopAsync, "eu eu-2 us");
        await FaultAsync("it starts again", load, _federation["us"][3].StartAsync, "eu eu-2 us us-3");

        Assert.Contains("eu\tus\t1kB/s", await _federation.FedAsync("us", "mirror", "limit", "1kB/s", "--from", "eu", "--to", "US"), StringComparison.Ordinal);
        await Wait.UntilAsync(async () => (await Http.GetStringAsync($"{_federation.Url("us")}/v1/status")).Contains("link-limited", StringComparison.Ordinal), Output);
        await _federation.FedAsync("us", "mirror", "limit", "none", "--from", "eu", "--to", "us");

        // A move needs the lag of all partitions.
        await _federation.FedAsync("eu", "topic", "move", "orders", "--to", "us");
        await load.ContinuesAsync(Output);
        await load.CheckAsync([_federation.Gateway("us"), _federation.Gateway("eu")]);
    }

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    private string Output() => _federation.Output;

    private async Task FaultAsync(string what, CheckedLoad load, Func<Task> fault, string working)
    {
        var since = Stopwatch.GetTimestamp();
        await fault();
        await UntilWorkingAsync(working);
        await Wait.UntilAsync(
            async () => (await Http.GetFromJsonAsync($"{_federation.Url("eu")}/v1/mirrors?topic=orders", ControlJson.Default.MirrorList))!.Mirrors
                .Count(static mirror => mirror.State == "following") == Partitions,
            Output);
        output.WriteLine($"{what}: longest time without an acknowledgement {(await load.LongestGapAsync(Enumerable.Range(0, Partitions), since, Output)).TotalSeconds:F1} s");
    }

    private Task UntilWorkingAsync(string names) => Wait.UntilAsync(
        async () => names == string.Join(' ', (await Http.GetFromJsonAsync($"{_federation.Url("eu")}/v1/mirrors/processes", LinkJson.Default.LinkProcessList))!.Processes
            .Where(static process => process.State == "working").Select(static process => process.Name)),
        Output);
}
