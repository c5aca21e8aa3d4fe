using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;
using Confluent.Kafka;
using Loadtests.Bench;
using Loadtests.Scenarios;

namespace Loadtests.Costs;

/// <summary>
/// `costs`: what gateway, brokers, mirror and registry cost, beside Apache Kafka and with the aims. Prints one Markdown table; progress goes to standard error. A row
/// that fails does not stop the others, but the exit code is then 1. A missed aim is no failure.
/// </summary>
internal static class CostsCommand
{
    private static readonly long Since = Stopwatch.GetTimestamp();

    public static Task<int> RunAsync(CostsOptions options)
    {
        // New connections are those of clients that connect for the first time, so they resume no TLS session. The switch has no effect after the first connection.
        AppContext.SetSwitch("System.Net.Security.DisableTlsResume", true);
        var started = new Started();
        return UntilInterrupted.RunAsync(started, () => MeasureAsync(options, started));
    }

    public static void Progress(string text) => Console.Error.WriteLine($"{Stopwatch.GetElapsedTime(Since):m\\:ss} {text}");

    private static async Task<int> MeasureAsync(CostsOptions options, Started started)
    {
        var (gateway, cluster, table) = (new GatewayRows(options, started), new ClusterRows(options, started), new CostTable());

        // The rows of a group share their servers.
        (string Name, Func<Task<Figure[]>> Measure)[][] groups =
        [
            [("produce", gateway.ProduceAsync), ("fetch", gateway.FetchAsync), ("tls", gateway.TlsAsync), ("connections", gateway.ConnectionsAsync)],
            [("brokers", cluster.BrokersAsync), ("partitions", cluster.PartitionsAsync)],
            [("up", () => UpRow.MeasureAsync(options, started))],
            [("registry", () => RegistryRow.MeasureAsync(options, started))],
        ];
        foreach (var group in groups)
        {
            foreach (var (name, measure) in group.Where(row => options.Rows.Contains(row.Name)))
            {
                Progress($"row {name}");
                try
                {
                    // Some clients continue on an event loop, where nothing may block.
                    Array.ForEach(await Task.Run(measure).ConfigureAwait(ConfigureAwaitOptions.ForceYielding), table.Add);
                }
                catch (Exception e) when (e is LoadException or KafkaException or IOException or SocketException or HttpRequestException or JsonException or OperationCanceledException)
                {
                    Progress($"row {name} has failed: {e.Message}");
                    table.AddGap(name, e.Message);
                }
            }

            await started.EndAllAsync().ConfigureAwait(false);
        }

        Progress("done");
        Console.WriteLine($"{Environment.ProcessorCount} processors shared by servers and clients; {options.Rounds} rounds of {options.Seconds} s, warm-up {options.WarmUpSeconds} s");
        Console.WriteLine();
        Console.WriteLine(table);
        return table.HasGap ? 1 : 0;
    }
}
