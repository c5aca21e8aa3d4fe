using System.Globalization;
using Loadtests.Bench;
using Loadtests.Costs;
using Loadtests.Production;

namespace Loadtests.Requests;

/// <summary>
/// `requests`: what three machines with default settings do for one Produce request, as a Markdown table. Unlike times, these counts hardly
/// depend on other programs. Needs `perf`, and the right to count system calls.
/// </summary>
internal sealed class RequestsCommand(ProductionOptions options)
{
    /// <summary>Heartbeats and other regular work have smaller counts.</summary>
    private const double LeastShown = 0.05;

    private static readonly (string Name, int RecordBytes, int BatchBytes)[] Sizes = [("one record", 256, 256), ("64 KiB", 1024, 65_536)];

    private readonly Started _started = new();

    public Task<int> RunAsync() => UntilInterrupted.RunAsync(_started, MeasureAllAsync);

    private async Task<int> MeasureAllAsync()
    {
        var region = _started.Add(() => new InstalledRegion(options));
        await region.InitAsync().ConfigureAwait(false);
        var place = await region.StartAsync().ConfigureAwait(false);
        var columns = new List<Dictionary<string, double>>();
        foreach (var (name, recordBytes, batchBytes) in Sizes)
        {
            CostsCommand.Progress(name);

            // With one request at a time, no step serves two of them.
            var load = $"--topic t{batchBytes} --create --rf 3 --in-flight 1 --record-size {recordBytes} --batch-bytes {batchBytes}";
            await new Kload(options.Peers, _started) { AllowsErrors = true }
                .RunAsync("produce", place, warmUp: 0, Math.Max(0.1, options.WarmUpSeconds), $"{load}").ConfigureAwait(false);
            columns.Add(await CountAsync(region, place, load).ConfigureAwait(false));
        }

        Console.WriteLine($"| for each request | {string.Join(" | ", Sizes.Select(static size => size.Name))} |\n|---|---:|---:|");
        foreach (var row in columns.SelectMany(static column => column.Keys).Distinct().Order(StringComparer.Ordinal))
        {
            var counts = columns.ConvertAll(column => column.GetValueOrDefault(row));
            if (!counts.TrueForAll(static count => count < LeastShown))
            {
                Console.WriteLine($"| {row} | {string.Join(" | ", counts.Select(TextOf))} |");
            }
        }

        return columns.Exists(static column => column.Values.Any(double.IsNaN)) ? 1 : 0;
    }

    private static string TextOf(double count) =>
        double.IsNaN(count) ? "**not counted**" : count.ToString(count < 100 ? "F1" : "N0", CultureInfo.InvariantCulture);

    private async Task<Dictionary<string, double>> CountAsync(InstalledRegion region, Place place, string load)
    {
        var file = Path.Combine(region.Folder, "counts.csv");
        string[] perf = ["perf", "stat", "-x,", "-o", file, "-e", RequestCounts.Events, "-p", string.Join(',', region.Pids), "--"];
        var before = await ReadMetricsAsync(region).ConfigureAwait(false);
        var figures = await new Kload(options.Peers, _started) { StartedBy = perf }
            .RunAsync("produce", place, warmUp: 0, options.Seconds, $"{load}").ConfigureAwait(false);
        var after = await ReadMetricsAsync(region).ConfigureAwait(false);
        var requests = figures("records_with_warmup") / figures("records_per_batch");
        return after.Concat(before.Select(static one => (one.Row, Count: -one.Count)))
            .Concat(RequestCounts.OfKernel(await File.ReadAllLinesAsync(file).ConfigureAwait(false)))
            .GroupBy(static one => one.Row, static one => one.Count).ToDictionary(static row => row.Key, row => row.Sum() / requests);
    }

    private static async Task<List<(string Row, double Count)>> ReadMetricsAsync(InstalledRegion region)
    {
        using var http = new HttpClient();
        var texts = await Task.WhenAll(region.MetricsAddresses.Select(address => http.GetStringAsync(address))).ConfigureAwait(false);
        return [.. texts.SelectMany(RequestCounts.OfMetrics)];
    }
}
