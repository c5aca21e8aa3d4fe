using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;

namespace Tests.World.Harness;

/// <summary>How long records took until they were acknowledged, in milliseconds.</summary>
internal sealed record RecordTimes(int Count, double P50, double P99, double Longest)
{
    public override string ToString() => $"p50 {P50:F1}, p99 {P99:F1}, longest {Longest:F1} ({Count} records)";
}

/// <summary>
/// A client that writes 100 records per second until it is disposed, and measures how long each one takes. It is a process of its own: in the test's process, it would
/// also measure how long it waits for the test's threads and garbage collections.
/// </summary>
internal sealed class LatencyClient : IAsyncDisposable
{
    private readonly Process _process;
    private readonly Task<string> _errors;

    /// <summary>Starts the client. Skips or fails the test if this machine does not have it.</summary>
    public LatencyClient(ClientConfig config, string topic)
    {
        var python = RealParts.PythonWith("confluent_kafka");
        string[] arguments = [Path.Combine(ScriptClient.Folder, "confluent_latency.py"), JsonSerializer.Serialize(config.ToDictionary()), topic];
        _process = Process.Start(new ProcessStartInfo(python, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true })!;
        _errors = _process.StandardError.ReadToEndAsync();
    }

    /// <summary>Waits for a task, and then for the acknowledgements. Returns the times of all records since the previous call. Throws if a record has failed.</summary>
    public async Task<RecordTimes> MeasureAsync(Task until)
    {
        await until;
        try
        {
            await _process.StandardInput.WriteLineAsync();
        }
        catch (IOException)
        {
            // The client has ended. Its error output says why.
        }

        var line = await _process.StandardOutput.ReadLineAsync().WaitAsync(Run.Limit);
        return line is null
            ? throw new InvalidOperationException($"the client that measures has ended:\n{await _errors}")
            : JsonSerializer.Deserialize<RecordTimes>(line, JsonSerializerOptions.Web)!;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
        }

        await _process.WaitForExitAsync();
        _process.Dispose();
    }
}
