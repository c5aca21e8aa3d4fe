using Loadtests.Bench;
using Loadtests.Load;
using Loadtests.Measure;
using Loadtests.Registry;
using Loadtests.Scenarios;

namespace Loadtests.Protocols;

/// <summary>
/// `protocols`: what writing over HTTP and gRPC costs. It starts a region, and compares batches with the Kafka protocol through the same gateway, and single records with a
/// bare Kestrel endpoint. Prints two Markdown tables; progress goes to standard error.
/// </summary>
internal sealed class ProtocolsBenchCommand(BenchRegion region, ProtocolsBenchOptions options)
{
    private const int SingleConnections = 64;

    /// <summary>About the size of the answer to a single record.</summary>
    private const int AnswerBytes = 80;

    private int _topics;

    public static Task<int> RunAsync(ProtocolsBenchOptions options)
    {
        var region = new BenchRegion(options.Flush);
        return UntilInterrupted.RunAsync(region, new ProtocolsBenchCommand(region, options).MeasureAsync);
    }

    private static void Print(string unit, string baseline, Row[] rows)
    {
        Console.WriteLine($"\n| path | {unit} | of {baseline}, round by round |\n|---|---:|---:|");
        foreach (var row in rows)
        {
            var ratios = row.Figures.Zip(rows[0].Figures, static (own, first) => own / first).ToList();
            var range = row == rows[0] || ratios.Count == 1 ? "" : $" ({ratios.Min():F2} to {ratios.Max():F2})";
            Console.WriteLine($"| {row} | {Median.Of(row.Figures):N0} | {Median.Of(ratios):F2}{range} |");
        }
    }

    private async Task<int> MeasureAsync()
    {
        await Console.Error.WriteLineAsync("starting a region").ConfigureAwait(false);
        await region.StartAsync("data").ConfigureAwait(false);

        var (port, barePort) = (new Uri(region.Url).Port, FreePorts.Block(1));
        using var bare = BareEndpoint.Start(barePort, AnswerBytes);
        Row[] singles =
        [
            new("bare Kestrel endpoint", topic => Task.Run(() => Singles(barePort, bare.Id, topic, null).PerSecond)),
            new("HTTP, one record in each request", topic => Task.Run(() => Singles(port, region.Pid, topic, null).PerSecond)),
        ];
        await InTurnAsync(singles, "single records").ConfigureAwait(false);
        var half = new OpenLoopSchedule(Median.Of(singles[1].Figures) / 2);
        Row[] latencies =
        [
            new(singles[0].Name, topic => Task.Run(() => Singles(barePort, bare.Id, topic, half).Latency.Millis(99))),
            new(singles[1].Name, topic => Task.Run(() => Singles(port, region.Pid, topic, half).Latency.Millis(99))),
        ];
        await InTurnAsync(latencies, "half load").ConfigureAwait(false);
        bare.StandardInput.Close();

        // These come last, because the kernel writes their gigabytes to the disk for some time.
        var loads = new BatchLoads(region, options);
        Row[] batches =
        [
            new("Kafka protocol", loads.KafkaAsync), new("gRPC, `Produce`", loads.GrpcAsync), new("gRPC, `ProduceStream`", loads.GrpcStreamAsync),
            new("HTTP, REST Proxy v2 `binary`", loads.HttpAsync),
        ];
        await InTurnAsync(batches, "batches").ConfigureAwait(false);

        Console.WriteLine($"{options.ValueBytes} B values, {BatchLoads.Partitions} partitions, flush {options.Flush}; {Environment.ProcessorCount} processors shared by servers and clients");
        Console.WriteLine($"\nBatches of {BatchLoads.Records} records, {BatchLoads.InFlight} at a time:");
        Print("records/s", "the Kafka protocol", batches);
        Console.WriteLine($"\nSingle records, {SingleConnections} connections:");
        Print("requests/s", "the bare endpoint", singles);
        Console.WriteLine($"\np99 at {half.RatePerSecond:N0} requests/s, which is half load for HTTP:");
        Array.ForEach(latencies, static row => Console.WriteLine($"- {row}: {Median.Of(row.Figures):F1} ms ({row.Figures.Min():F1} to {row.Figures.Max():F1})"));
        return 0;
    }

    /// <summary>Each measurement has a topic of its own. Otherwise the records of all rounds would fill the page cache.</summary>
    private Task InTurnAsync(Row[] rows, string what) => InTurn.RunAsync(options.Rounds, rows, what, options.WarmUp + options.Measured, async row =>
    {
        var (listener, topic) = (new Listener(region.Open), $"protocols-{_topics++}");
        await BenchTopics.CreateAsync(listener, topic, BatchLoads.Partitions).ConfigureAwait(false);
        row.Figures.Add(await row.Measure(topic).ConfigureAwait(false));
        await BenchTopics.DeleteAsync(listener, topic).ConfigureAwait(false);
    });

    private ClosedLoopResult Singles(int port, int pid, string topic, OpenLoopSchedule? schedule)
    {
        var request = HttpConnection.Post($"/kafka/topics/{topic}/records", "application/octet-stream", ClientSettings.Incompressible(options.ValueBytes));
        var result = ClosedLoop.Run(port, pid, SingleConnections, options.WarmUp, options.Measured, (_, _) => request, schedule: schedule);
        return result.Unexpected == 0 ? result : throw new LoadException($"{result.Unexpected} of {result.Answers} single records were not stored");
    }

    /// <param name="Measure">Loads the topic with this name, and returns a figure.</param>
    private sealed record Row(string Name, Func<string, Task<double>> Measure)
    {
        public List<double> Figures { get; } = [];

        public override string ToString() => Name;
    }
}
