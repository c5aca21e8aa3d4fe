using System.Diagnostics;
using System.Text.Json;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated;

/// <summary>The real process in which runs take place, one after the other. It starts with the first run.</summary>
public sealed class SimulatorProcess : IDisposable
{
    /// <summary>Killed virtual processes leave some memory behind.</summary>
    private const long MaxMemoryBytes = 2L << 30;

    /// <summary>A thread that blocks in a call without a hook stops the scheduler.</summary>
    private static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(10);

    private Process? _process;
    private bool _plantsBugs;

    public void Dispose()
    {
        _process?.Kill();
        _process?.Dispose();
        _process = null;
    }

    internal async Task<RunResult> RunAsync(RunOrder order)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the hooks are written for the runtime on Linux");
        Assert.True(order.Bug is null || BugHooks.Names.Contains(order.Bug), $"the bugs are {string.Join(", ", BugHooks.Names)}");
        Assert.True(new Focus(order.Focus).IsValid, $"the names for a focus are {string.Join(", ", Focus.KnownNames)}");
        _process?.Refresh();
        if (_process is null || _process.HasExited || _process.WorkingSet64 > MaxMemoryBytes || (order.Bug is not null && !_plantsBugs))
        {
            Dispose();
            _plantsBugs |= order.Bug is not null;
            var start = PrivateRuntime.StartInfo(_plantsBugs);
            (start.RedirectStandardInput, start.RedirectStandardOutput) = (true, true);
            _process = Process.Start(start)!;
        }

        await _process.StandardInput.WriteLineAsync(JsonSerializer.Serialize(order));
        try
        {
            var line = await _process.StandardOutput.ReadLineAsync().WaitAsync(RunTimeout);
            return line is null ? new("the simulator has crashed", "", 0, []) : JsonSerializer.Deserialize<RunResult>(line)!;
        }
        catch (TimeoutException)
        {
            Dispose();
            return new("the simulator hangs", "", 0, []);
        }
    }
}
