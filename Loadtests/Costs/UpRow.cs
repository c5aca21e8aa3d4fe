using Loadtests.Bench;
using Loadtests.Measure;

namespace Loadtests.Costs;

/// <summary>The row about `fed up` with its defaults: two regions in one process, and flush `batch`.</summary>
internal static class UpRow
{
    /// <summary>The regions' ports with this offset are below those of the other benches.</summary>
    private const int PortOffset = 1_300;

    public static async Task<Figure[]> MeasureAsync(CostsOptions options, Started started)
    {
        var regions = started.Add(static () => new Regions(["eu", "us"], PortOffset));
        await regions.StartAsync("batch").ConfigureAwait(false);
        var (eu, us) = (new Place("eu", new($"127.0.0.1:{9092 + PortOffset}")), $"127.0.0.1:{9192 + PortOffset}");
        await BenchTopics.CreateMirroredAsync($"http://127.0.0.1:{8080 + PortOffset}", "mirrored", 3, eu.Listener, new(us)).ConfigureAwait(false);
        var kload = new Kload(options.Peers, started);
        List<double> loaded = [], lags = [], idle = [];
        for (var round = 1; round <= options.Rounds; round++)
        {
            var figures = await kload.RunAsync(
                "latency", eu, round == 1 ? options.WarmUpSeconds : 0.5, 2 * options.Seconds, $"--topic mirrored --consume-bootstrap {us} --rate 1000 --pid {regions.Pid}")
                .ConfigureAwait(false);
            loaded.Add(figures("subject_cpu_percent"));
            lags.Add(figures("e2e_p99_ms"));
            CostsCommand.Progress($"fed up: round {round}: {loaded[^1]:F0} %");
        }

        // The system counts processor time in steps of 10 ms, so an idle process needs one long measurement.
        await Task.Delay(TimeSpan.FromSeconds(options.WarmUpOf(isKafka: false))).ConfigureAwait(false);
        idle.Add(await ProcessCost.PercentAsync([regions.Pid], () => Task.Delay(TimeSpan.FromSeconds(2 * options.Seconds * options.Rounds))).ConfigureAwait(false));
        return
        [
            new("CPU of `fed up` while it mirrors 1,000 records/s", " %", loaded, Aim.AtMost(25)),
            new("p99 until the other region reads them", " ms", lags, Aim: null),
            new("CPU of `fed up` when idle", " %", idle, Aim.AtMost(1)),
        ];
    }
}
