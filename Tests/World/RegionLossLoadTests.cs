using Xunit;

namespace Tests.World;

/// <summary>`fed load region-loss` with regions in processes of their own. The times depend on the machine, so they do not count here.</summary>
public sealed class RegionLossLoadTests
{
    [Fact(Explicit = true)]
    public async Task Applications_of_a_region_go_on_without_a_failure_when_another_region_is_killed()
    {
        await using var regions = TestFederation.OfSingleMachines("eu", "us");
        await regions.StartAsync();
        string[] arguments =
        [
            "load", "region-loss", "--url", regions.Url("eu"), "--region", "eu", "--other", "us", "--lose", $"kill -9 {regions["us"][1].ProcessId}",
            "--rate", "50", "--seconds", "6", "--warmup", "1", "--partitions", "2", "--ignore-timing",
        ];
        var ended = await Run.AsyncToEnd("dotnet", [Path.Combine(AppContext.BaseDirectory, "Loadtests.dll"), .. arguments], TimeSpan.FromMinutes(3));
        Assert.True(ended.ExitCode == 0, $"{ended}");
        foreach (var step in (string[])["produce", "end-to-end", "produce-after", "end-to-end-after"])
        {
            var columns = ended.Output.Split('\n').Single(line => line.StartsWith(step + " ", StringComparison.Ordinal)).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            Assert.NotEqual("0.0", columns[1]);
            Assert.Equal("0", columns[2]);
        }

        Assert.Contains("regions that could not be stopped: 0 regions", ended.Output, StringComparison.Ordinal);
    }
}
