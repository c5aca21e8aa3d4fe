using System.Diagnostics;

namespace Tests.Harness;

/// <summary>Starts Apache Kafka with the script of the shared folder, also on a machine that is too busy for its time limits.</summary>
internal static class KafkaScript
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Creates a cluster, and returns when all its brokers serve.</summary>
    public static Task UpAsync(string folder, int port, int brokers, IEnumerable<string> options)
    {
        // The script starts one broker after another. By default, the first one ends if it has no quorum after a minute.
        string[] patience = brokers == 1 ? [] : ["--set", $"initial.broker.registration.timeout.ms={(int)Limit.TotalMilliseconds}"];
        return RunAsync("up", folder, ["--port", $"{port}", "--brokers", $"{brokers}", .. patience, .. options], 1, brokers);
    }

    /// <summary>Starts a broker again, and returns when it serves.</summary>
    public static Task StartAsync(string folder, int broker) => RunAsync("start", folder, [$"{broker}"], broker, broker);

    /// <summary>The options that give the brokers these settings.</summary>
    public static IEnumerable<string> Set(params IEnumerable<string> settings) => settings.SelectMany(static one => new[] { "--set", one });

    private static async Task RunAsync(string command, string folder, string[] options, int firstBroker, int lastBroker)
    {
        var start = new ProcessStartInfo(RealParts.SharedFile("peers/kafka/bin/cluster"), [command, folder, .. options])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["KAFKA_HEAP_OPTS"] = "-Xmx512m -Xms128m";
        start.Environment.TryAdd("KAFKA_OPTS", "-XX:TieredStopAtLevel=1 -XX:-UseG1GC -XX:+UseSerialGC");
        using var limit = new CancellationTokenSource(Limit);
        using var script = Process.Start(start)!;
        try
        {
            var errors = await script.StandardError.ReadToEndAsync(limit.Token);
            await script.WaitForExitAsync(limit.Token);

            // The script itself waits only a minute.
            if (script.ExitCode != 0 && !errors.Contains("does not serve after", StringComparison.Ordinal))
            {
                Xunit.Assert.Fail($"Apache Kafka does not start: {ProblemsIn(folder)}\n{errors}");
            }

            for (var broker = firstBroker; broker <= lastBroker; broker++)
            {
                var log = Path.Combine(folder, $"{broker}.log");
                while (!(await File.ReadAllTextAsync(log, limit.Token)).Contains("Kafka Server started", StringComparison.Ordinal))
                {
                    await Task.Delay(PollInterval, limit.Token);
                }
            }
        }
        catch (OperationCanceledException)
        {
            script.Kill(entireProcessTree: true);
            Xunit.Assert.Fail($"Apache Kafka does not serve after {Limit}: {ProblemsIn(folder)}");
        }
    }

    /// <summary>The script prints only the end of a log, which is about the shutdown.</summary>
    private static string ProblemsIn(string folder) => string.Join('\n', Directory.GetFiles(folder, "*.log")
        .SelectMany(static log => File.ReadLines(log).Where(static line => line.Contains("] ERROR ", StringComparison.Ordinal)).Take(3)));
}
