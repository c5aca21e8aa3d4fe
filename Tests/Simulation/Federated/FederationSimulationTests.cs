using System.Diagnostics;

namespace Tests.Simulation.Federated;

/// <summary>
/// SEEDS sets the number of runs, FROM_SEED the first seed, and SEED runs one alone. After MINUTES, no further run begins. VERBOSE=1
/// prints all logs, BUG plants one of <see cref="BugHooks.Names"/>, and FOCUS is a <see cref="Focus"/>.
/// </summary>
public sealed class FederationSimulationTests(SimulatorProcess simulator, ITestOutputHelper output) : IClassFixture<SimulatorProcess>
{
    private const int RunsForAllPairs = 1_000;
    private const int MaxSeedsPerBug = 300;

    [Fact]
    public async Task A_federation_keeps_its_promises_where_features_meet()
    {
        var (counts, failures, watch) = (new PairCounts(), new List<string>(), Stopwatch.StartNew());
        var minutes = int.TryParse(Environment.GetEnvironmentVariable("MINUTES"), out var limit) ? limit : int.MaxValue;
        var (bug, focus) = (Environment.GetEnvironmentVariable("BUG"), Environment.GetEnvironmentVariable("FOCUS"));
        foreach (var seed in SeedRuns.Seeds(1).TakeWhile(_ => watch.Elapsed.TotalMinutes < minutes))
        {
            var run = await simulator.RunAsync(new(seed, bug, focus));
            counts.Add(run);
            if (run.Failure is not null)
            {
                failures.Add($"{run.Failure}\nSEED={seed} dotnet test --project Tests/Simulation -c Release -- --filter-method \"*_meet\"");
                output.WriteLine($"{run.Story}{failures[^1]}");
            }
        }

        output.WriteLine($"{counts.Runs} runs in {watch.Elapsed.TotalSeconds:0} s. Rounds with a fault:\n{counts}");
        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.Empty(counts.Runs < RunsForAllPairs ? [] : counts.Missing);
    }

    /// <summary>Neither the real process nor its earlier runs have an effect.</summary>
    [Fact(Explicit = true)]
    public async Task The_same_seed_gives_the_same_run()
    {
        foreach (var seed in SeedRuns.Seeds(3))
        {
            using var fresh = new SimulatorProcess();
            var (first, second) = (await fresh.RunAsync(new(seed)), await simulator.RunAsync(new(seed)));
            Assert.NotEqual(0, first.Fingerprint);
            Assert.Equal(first.Fingerprint, second.Fingerprint);
        }
    }

    /// <summary>The search begins at a seed that has found the bug. After a change of the product, it can take longer.</summary>
    [Theory(Explicit = true)]
    [InlineData("DefaultsStayBehind", 20)]
    [InlineData("MoveAbortsTransactions", 43)]
    [InlineData("FormerMembersKeepOffsets", 67)]
    [InlineData("GroupSettingsStayBehind", 14)]
    [InlineData("TruncationIgnoresBucket", 46)]
    [InlineData("PlantedBug.OldHomeNotFenced", 31)]
    [InlineData("PlantedBug.OldHomeTrusted", 5)]
    [InlineData("PlantedBug.OldLedgerTrusted", 10)]
    public async Task The_federation_shows_a_planted_bug(string bug, ulong firstSeed)
    {
        for (var seed = firstSeed; seed < firstSeed + MaxSeedsPerBug; seed++)
        {
            if (await simulator.RunAsync(new(seed, bug)) is { Failure: { } found } && (await simulator.RunAsync(new(seed))).Failure is null)
            {
                output.WriteLine($"{bug}: seed {seed}, {found}");
                return;
            }
        }

        Assert.Fail($"{bug} was not found in {MaxSeedsPerBug} runs");
    }
}
