using System.Diagnostics;
using System.Text.Json;
using Tests.Simulation.Federated.Runtime;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated;

/// <summary>The real process in which runs take place, one after the other. It starts with the first run.</summary>
public sealed class SimulatorProcess : IDisposable
{
    /// <summary>Killed virtual processes leave some memory behind.</summary>
    private const long MaxMemoryBytes = 2L << 30;

    /// <summary>A thread that blocks in a call without a hook stops the scheduler.</summary>
    private static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(10);

    private Process? _process;

    public void Dispose()
    {
        _process?.Kill();
        _process?.Dispose();
        _process = null;
    }

    internal async Task<RunResult> RunAsync(Scenario scenario)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the hooks are written for the runtime on Linux");
        Assert.True(scenario.WhyInvalid() is null, scenario.WhyInvalid());
        _process?.Refresh();
        if (_process is null || _process.HasExited || _process.WorkingSet64 > MaxMemoryBytes)
        {
            Dispose();
            var start = PrivateRuntime.StartInfo();
            (start.RedirectStandardInput, start.RedirectStandardOutput) = (true, true);
            _process = Process.Start(start)!;
        }

        await _process.StandardInput.WriteLineAsync(JsonSerializer.Serialize(scenario));
        try
        {
            var line = await _process.StandardOutput.ReadLineAsync().WaitAsync(RunTimeout);
            return line is null ? Unfinished("the simulator has crashed") : JsonSerializer.Deserialize<RunResult>(line)!;
        }
        catch (TimeoutException)
        {
            Dispose();
            return Unfinished("the simulator hangs");
        }
    }

    private static RunResult Unfinished(string why) => new(new(why, why), "", [], []);
}
