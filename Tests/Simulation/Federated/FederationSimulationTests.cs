using System.Diagnostics;
using Tests.Simulation.Federated.Scenarios;
using Tests.Simulation.Federated.Searching;

namespace Tests.Simulation.Federated;

/// <summary>docs/internals/simulator.md describes the variables of these tests.</summary>
public sealed class FederationSimulationTests(SimulatorProcess simulator, ITestOutputHelper output) : IClassFixture<SimulatorProcess>
{
    private const int RunsForAllRules = 500;
    private const int RunsForAllPairs = 5_000;

    /// <summary>A change of the product shifts its messages, so a stored scenario may need other delays to meet its bug again.</summary>
    private const int MaxTimings = 20;

    private static readonly string Regressions = Path.Combine(AppContext.BaseDirectory, "Federated", "Regressions");

    /// <summary>The stored scenarios, or the file or the folder that SCENARIO names.</summary>
    public static TheoryData<string> Files => Variable("SCENARIO") switch
    {
        null => [.. Directory.GetFiles(Regressions).Select(static path => Path.GetFileName(path))],
        var folder when Directory.Exists(folder) => [.. Directory.GetFiles(Path.GetFullPath(folder))],
        var file => [Path.GetFullPath(file)],
    };

    private static string[]? Bugs => Variable("BUGS")?.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static TimeSpan Duration => Variable("MINUTES") is { } minutes ? TimeSpan.FromMinutes(int.Parse(minutes)) : TimeSpan.MaxValue;

    [Fact]
    public async Task A_federation_keeps_its_promises_where_features_meet()
    {
        var coverage = await SearchAsync(SeedRuns.Seeds(1), bugs: []);
        Assert.Empty(coverage.Runs < RunsForAllRules || Variable("FOCUS") is not null ? [] : coverage.UncheckedRules);
        Assert.Empty(coverage.Runs < RunsForAllPairs || Variable("FOCUS") is not null ? [] : coverage.MissingPairs);
    }

    /// <summary>With planted bugs, it breaks the rule that it names. Without any, it passes.</summary>
    [Theory]
    [MemberData(nameof(Files))]
    public async Task A_stored_scenario_has_its_result(string file)
    {
        var scenario = Read(file);
        if (scenario.Bugs.Count == 0)
        {
            await RequirePassAsync(scenario);
            return;
        }

        Assert.NotNull(scenario.Breaks);
        output.WriteLine($"With {string.Join(" and ", scenario.Bugs)} planted, the run has to break {scenario.Breaks}.");
        foreach (var timing in Enumerable.Range(scenario.Timing, MaxTimings))
        {
            var run = await simulator.RunAsync(scenario with { Timing = timing });
            output.WriteLine($"Timing {timing}, {run.ProcessorTime.TotalSeconds:0.0} s: {run.Failure?.Message ?? "all rules hold"}");
            if (run.Failure?.Rule == scenario.Breaks)
            {
                return;
            }
        }

        Assert.Fail($"It no longer breaks {scenario.Breaks}. Search for another scenario with BUGS=\"{string.Join(' ', scenario.Bugs)}\"");
    }

    [Theory]
    [MemberData(nameof(Files))]
    public Task Without_its_bugs_a_stored_scenario_passes(string file) => RequirePassAsync(Read(file) with { Bugs = [] });

    /// <summary>Neither the real process nor its earlier runs have an effect.</summary>
    [Fact(Explicit = true)]
    public async Task The_same_seed_gives_the_same_run()
    {
        foreach (var scenario in SeedRuns.Seeds(3).Select(static seed => ScenarioDraw.Of(seed, focus: null, static _ => 0)))
        {
            using var fresh = new SimulatorProcess();
            var first = await fresh.RunAsync(scenario);
            Assert.NotEmpty(first.Fingerprints);
            Assert.Null(first.DifferenceFrom(await simulator.RunAsync(scenario)));
        }
    }

    /// <summary>Searches for those in BUGS; by default, for the first 17 bugs that the product has had.</summary>
    [Fact(Explicit = true)]
    public Task A_search_finds_planted_bugs() => SearchAsync(SeedRuns.Seeds(1_000), Bugs ?? PlantedBugs.First);

    /// <summary>For the bugs that have no stored scenario yet.</summary>
    [Theory(Explicit = true)]
    [MemberData(nameof(PlantedBugs.Focuses), MemberType = typeof(PlantedBugs))]
    public async Task A_focus_finds_a_planted_bug(string bug, string focus)
    {
        Assert.SkipUnless(Bugs?.Contains(bug) ?? true, "BUGS names others");
        var search = new Search(SeedRuns.Seeds(300), Aim.Focus(focus), [bug], output) { Duration = Duration };
        await search.WorkAsync(simulator);
        Assert.Empty(search.Violations);
        Assert.Empty(search.MissingBugs);
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is [_, ..] value ? value : null;

    private static Scenario Read(string file) => Scenario.Parse(File.ReadAllText(Path.Combine(Regressions, file)));

    private async Task RequirePassAsync(Scenario scenario)
    {
        var run = await simulator.RunAsync(scenario);
        output.WriteLine($"{run.ProcessorTime.TotalSeconds:0.0} s: {run.Failure?.Message ?? "all rules hold"}");
        Assert.True(run.Failure is null, $"{run.Story}{run.Failure?.Message}");
    }

    private async Task<Coverage> SearchAsync(IEnumerable<ulong> seeds, string[] bugs)
    {
        var watch = Stopwatch.StartNew();
        var search = new Search(seeds, Variable("FOCUS") is { } names ? Aim.Focus(names) : null, bugs, output) { Duration = Duration };
        var further = Enumerable.Range(1, int.Parse(Variable("PROCESSES") ?? "1") - 1).Select(async _ =>
        {
            using var own = new SimulatorProcess();
            await search.WorkAsync(own);
        });
        await Task.WhenAll([search.WorkAsync(simulator), .. further]);
        output.WriteLine($"{search.Coverage.Runs} runs in {watch.Elapsed.TotalSeconds:0} s. Rounds with a fault:\n{search.Coverage}");
        Assert.True(search.Violations.Count == 0, string.Join('\n', search.Violations));
        Assert.True(search.MissingBugs.Count == 0, $"Not found: {string.Join(' ', search.MissingBugs)}");
        return search.Coverage;
    }
}
