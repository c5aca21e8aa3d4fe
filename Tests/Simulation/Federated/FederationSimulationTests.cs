using System.Diagnostics;

namespace Tests.Simulation.Federated;

/// <summary>
/// SEEDS sets the number of runs, FROM_SEED the first seed, and SEED runs one alone. After MINUTES, no further run begins. VERBOSE=1
/// prints all logs, BUG plants one of <see cref="BugHooks.Names"/>, and FOCUS is a <see cref="Focus"/>.
/// </summary>
public sealed class FederationSimulationTests(SimulatorProcess simulator, ITestOutputHelper output) : IClassFixture<SimulatorProcess>
{
    private const int RunsForAllPairs = 1_000;
    private const int MaxSeedsPerBug = 100;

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
                var variables = $"SEED={seed}{(bug is null ? "" : $" BUG={bug}")}{(focus is null ? "" : $" FOCUS=\"{focus}\"")}";
                failures.Add($"{run.Failure}\n{variables} dotnet test --project Tests/Simulation -c Release -- --filter-method \"*_meet\"");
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
    [InlineData("DefaultsStayBehind", 1, "OtherDefaults MoveTopic")]
    [InlineData("LastCopyDeleted", 11, "Transactions SecondCluster MoveTenant LoseCluster")]
    [InlineData("CutKeepsNoFork", 1, "Bundle SlowLinks EmptyDisks Failover")]
    [InlineData("FollowerKeepsNothing", 5, "Transactions ThreeBrokers TwoReplicas OldDiskOfOne SlowLinks")]
    [InlineData("CommitIgnoresFailover", 67, "Transactions LongTransactions KillRegion Failover MoveTopic")]
    [InlineData("MoveAbortsTransactions", 1, "Transactions MoveTopic")]
    [InlineData("FormerMembersKeepOffsets", 2, "Groups MoveTopic")]
    [InlineData("OffsetsOvertakeTransactions", 1, "Bundle SlowLinks AlterBundle KillRegion Failover")]
    [InlineData("MoveDropsDeadLetterTopic", 2, "ShareGroups SecondCluster MoveTenant")]
    [InlineData("GroupSettingsStayBehind", 1, "Groups MoveTopic")]
    [InlineData("LibrdkafkaKeepsOldId", 2, "Transactions SecondCluster MoveTenant")]
    [InlineData("TruncationIgnoresBucket", 1, "Tiering Transactions KillRegion Failover SlowLinks")]
    [InlineData("FailoverToEmptyMirror", 24, "AutoFailover RemoveMirror EmptyDisks KillRegion SlowLinks")]
    [InlineData("PlantedBug.OldHomeNotFenced", 2, "MoveTopic")]
    [InlineData("PlantedBug.OldHomeTrusted", 1, "OldDisks")]
    [InlineData("PlantedBug.OldLedgerTrusted", 2, "OldLedger MoveTopic")]
    public async Task The_federation_shows_a_planted_bug(string bug, ulong firstSeed, string focus)
    {
        for (var seed = firstSeed; seed < firstSeed + MaxSeedsPerBug; seed++)
        {
            if (await simulator.RunAsync(new(seed, bug, focus)) is { Failure: { } found }
                && await simulator.RunAsync(new(seed, Bug: null, focus)) is { Failure: null })
            {
                output.WriteLine($"{bug}: seed {seed}, {found}");
                return;
            }
        }

        Assert.Fail($"{bug} was not found in {MaxSeedsPerBug} runs");
    }
}
