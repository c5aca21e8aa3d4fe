using System.Net.Http.Json;
using System.Text.Json;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>The sample consumer exits at one record of 1,000, and is started again each time, as by Kubernetes.</summary>
[Collection(nameof(TwoRegions))]
public sealed class PoisonPillTests(TwoRegions world)
{
    [Fact(Timeout = 900_000, Explicit = true)]
    public async Task The_finding_has_the_record_parking_unblocks_the_group_and_a_replay_delivers_the_record_again()
    {
        var (path, federation) = (Path.Combine(SourceTree.Root, "Samples", "poison-pill.cs"), world.Federation);
        Task<Run.Ended> SampleAsync(string command) => FileApp.RunAsync(path, command, federation.Gateway("eu"));
        await FileApp.BuildAsync(path);
        await federation.CreateTopicAsync("sample-orders");
        await federation.CreateTopicAsync("dlq.sample-orders");
        Assert.Equal(0, (await SampleAsync("produce")).ExitCode);

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var runs = new List<string>();
        var restarts = Task.Run(
            async () =>
            {
                for (var code = 1; code != 0 && !stop.IsCancellationRequested;)
                {
                    (code, var output, _) = await SampleAsync("consume");
                    runs.Add(output.Trim());
                }
            },
            CancellationToken.None);
        try
        {
            Assert.Contains("Suspect offsets: sample-orders:0:617-999.", await EvidenceAsync(isExpected: true), StringComparison.Ordinal);
            await federation.FedAsync("group", "park", "sample-billing", "sample-orders:0:617");
            await restarts.WaitAsync(Wait.Limit, stop.Token);
        }
        finally
        {
            await stop.CancelAsync();
            await restarts;
        }

        Assert.Equal(("processed: 617; cannot process sample-orders:0:617", "processed: 382"), (runs[0], runs[^1]));
        await EvidenceAsync(isExpected: false);
        await federation.FedAsync("dlq", "replay", "dlq.sample-orders", "--all");
        Assert.Equal("replayed: order-617\nprocessed: 1\n", (await SampleAsync("consume-fixed")).Output);
    }

    /// <summary>Waits until the other region shows the finding, or does not show it.</summary>
    private async Task<string?> EvidenceAsync(bool isExpected)
    {
        using var http = new HttpClient();
        string? evidence = null;
        await Wait.UntilAsync(
            async () =>
            {
                var status = await http.GetFromJsonAsync<JsonElement>($"{world.Federation.Url("us")}/v1/status");
                evidence = status.GetProperty("findings").EnumerateArray().Where(static finding => finding.GetProperty("subject").GetProperty("name").GetString() == "demo.sample-billing")
                    .Select(static finding => finding.GetProperty("evidence").GetString()).FirstOrDefault();
                return (evidence is not null) == isExpected;
            },
            () => $"the finding is: {evidence ?? "missing"}\n{world.Federation.Output}");
        return evidence;
    }
}
