using System.Diagnostics;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Searching;

/// <summary>
/// Runs the scenarios of seeds, and shrinks each failure to a file. All bugs that it has yet to find are planted at once, so they share
/// the runs that pass. Several simulators can work on it at the same time.
/// </summary>
/// <param name="bugs">If there are any, it ends when it has found all.</param>
internal sealed class Search(IEnumerable<ulong> seeds, Aim? focus, IReadOnlyList<string> bugs, ITestOutputHelper output)
{
    /// <summary>Failures are replayed too, when they have shrunk.</summary>
    private const int RunsPerReplay = 25;

    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "TestResults", "scenarios");

    private readonly Lock _gate = new();
    private readonly Queue<ulong> _seeds = new(seeds);
    private readonly Stopwatch _watch = Stopwatch.StartNew();

    /// <summary>After this time, no further seed begins.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.MaxValue;

    public Coverage Coverage { get; } = new();

    public List<string> MissingBugs { get; } = [.. bugs];

    /// <summary>The failures that no planted bug explains.</summary>
    public List<string> Violations { get; } = [];

    private bool HasFoundAll => bugs.Count > 0 && MissingBugs.Count == 0;

    public async Task WorkAsync(SimulatorProcess simulator)
    {
        while (Next() is { } scenario)
        {
            // One bug can hide another one, so the scenario runs again without it.
            while (WithMissingBugs(scenario) is { } planted && await FindsBugAsync(simulator, planted))
            {
            }
        }
    }

    private static string Store(Scenario scenario, string name)
    {
        var path = Path.Combine(Directory.CreateDirectory(Folder).FullName, $"{name}.json");
        File.WriteAllText(path, $"{scenario}\n");
        return path;
    }

    private Scenario? Next()
    {
        lock (_gate)
        {
            var isOver = _watch.Elapsed > Duration || HasFoundAll;
            return !isOver && _seeds.TryDequeue(out var seed) ? ScenarioDraw.Of(seed, focus, Coverage.CountOf) : null;
        }
    }

    private Scenario? WithMissingBugs(Scenario scenario)
    {
        lock (_gate)
        {
            return HasFoundAll ? null : scenario with { Bugs = [.. MissingBugs] };
        }
    }

    private async Task<bool> FindsBugAsync(SimulatorProcess simulator, Scenario scenario)
    {
        var run = await simulator.RunAsync(scenario);
        lock (_gate)
        {
            Coverage.Add(run);
            output.WriteLine($"Run {Coverage.Runs}, seed {scenario.Seed}, after {Coverage.ProcessorTime.TotalSeconds:0} s of a processor: "
                + $"{run.Failure?.Rule ?? "all rules hold"} after {run.Fingerprints.Count} simulated seconds");
        }

        if (run.Failure is null)
        {
            await (scenario.Seed % RunsPerReplay == 0 ? ReplaysAsync(simulator, scenario, run) : Task.CompletedTask);
            return false;
        }

        return await ExamineAsync(simulator, scenario, run);
    }

    private async Task<bool> ReplaysAsync(SimulatorProcess simulator, Scenario scenario, RunResult run)
    {
        var difference = run.DifferenceFrom(await simulator.RunAsync(scenario));
        if (difference is not null)
        {
            Report(scenario, run, $"its replay differs: {difference}. {run.Failure?.Message}");
        }

        return difference is null;
    }

    /// <summary>Returns whether planted bugs explain the failure.</summary>
    private async Task<bool> ExamineAsync(SimulatorProcess simulator, Scenario scenario, RunResult run)
    {
        // The simulator has crashed or hung.
        if (run.Fingerprints.Count == 0)
        {
            Report(scenario, run, $"it has not ended. {run.Failure!.Message}");
            return false;
        }

        var searched = Coverage.ProcessorTime;
        var runs = new ShrinkingRuns(simulator, scenario, run);
        var small = await runs.ShrinkAsync();
        var smallRun = await runs.ResultOfAsync(small);
        output.WriteLine($"Shrunk from {scenario.Size} to {small.Size} faults and commands by {runs}.");
        if (!await ReplaysAsync(simulator, small, smallRun))
        {
            return false;
        }

        if (small.Bugs.Count == 0)
        {
            Report(small, smallRun, smallRun.Failure!.Message);
            return false;
        }

        // Without its bugs, it could still break another rule.
        var unplanted = small with { Bugs = [] };
        if (await runs.ResultOfAsync(unplanted) is { Failure: not null } other)
        {
            return await ExamineAsync(simulator, unplanted, other);
        }

        var name = string.Join('+', small.Bugs);
        output.WriteLine($"Found {name} after {searched.TotalSeconds:0} s of a processor: {smallRun.Failure!.Message}");
        output.WriteLine(Store(small, name));
        lock (_gate)
        {
            MissingBugs.RemoveAll(small.Bugs.Contains);
        }

        return true;
    }

    private void Report(Scenario scenario, RunResult run, string what)
    {
        var text = $"Seed {scenario.Seed}: {what}\nSCENARIO={Store(scenario, $"seed-{scenario.Seed}")} "
            + "dotnet test --project Tests/Simulation -c Release -- --filter-method \"*A_stored_scenario*\"";
        output.WriteLine($"{scenario}\n{run.Story}{text}");
        lock (_gate)
        {
            Violations.Add(text);
        }
    }
}
