using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Runs scenarios of `fed load` for a few seconds each. All requests must succeed. The times depend on the machine, so they do not count here.
/// </summary>
[Collection(nameof(TwoRegions))]
public sealed class LoadScenariosTests(TwoRegions world)
{
    [Theory]
    [InlineData("produce", "produce")]
    [InlineData("read", "produce,end-to-end,mirror-lag")]
    [InlineData("http", "produce,end-to-end", Explicit = true)]
    [InlineData("grpc", "produce,end-to-end", Explicit = true)]
    public async Task A_scenario_measures_its_steps_without_a_failure(string scenario, string steps)
    {
        var report = Path.Combine(world.Federation.DataFolder, $"{scenario}.html");
        var (code, output, errors) = await LoadAsync(scenario, "--rate", "50", "--seconds", "3", "--warmup", "1", "--partitions", "2", "--ignore-timing", "--report", report);
        Assert.True(code == 0, output + errors);
        foreach (var step in steps.Split(','))
        {
            var columns = output.Split('\n').Single(line => line.StartsWith(step + " ", StringComparison.Ordinal)).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            Assert.Equal(("50.0", "0"), (columns[1], columns[2]));
            Assert.Contains($"<td>{step}<td>50.0<td>0<td>", await File.ReadAllTextAsync(report), StringComparison.Ordinal);
        }

        // The scenario has deleted its topics.
        Assert.DoesNotContain("load-", await world.Federation.FedAsync("topic", "list", "--federated"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("neighbour", "neighbour's records that failed: 0 records", Explicit = true)]
    [InlineData("quota", "records that failed: 0 records")]
    public async Task A_tenant_that_asks_for_more_than_its_quota_gets_no_error(string scenario, string finding)
    {
        // Run it twice: the second run uses the tenants of the first one again.
        for (var run = 0; run < 2; run++)
        {
            var (code, output, errors) = await LoadAsync(scenario, "--rate", "20", "--seconds", "3", "--warmup", "3", "--partitions", "2", "--ignore-timing");
            Assert.True(code == 0, output + errors);
            Assert.Contains(finding, output, StringComparison.Ordinal);
            Assert.DoesNotContain(" × ", output, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task What_cannot_be_run_says_why()
    {
        Assert.Contains("there is no scenario 'x'; there are produce, read", (await LoadAsync("x")).Errors, StringComparison.Ordinal);
        Assert.Contains("there is no region asia", (await LoadAsync("produce", "--region", "asia")).Errors, StringComparison.Ordinal);
        Assert.Equal(2, (await LoadAsync("produce", "--speed", "9")).ExitCode);
    }

    private async Task<(int ExitCode, string Output, string Errors)> LoadAsync(params string[] arguments)
    {
        var ended = await Run.AsyncToEnd(
            "dotnet", [Path.Combine(AppContext.BaseDirectory, "Loadtests.dll"), "load", .. arguments, "--url", world.Federation.Url("eu")], Run.Limit);
        return (ended.ExitCode, ended.Output, ended.Errors);
    }
}
