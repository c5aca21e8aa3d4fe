namespace Tests.Simulation.Federated;

/// <summary>SEEDS sets the number of runs, FROM_SEED the first seed, and SEED runs one alone. VERBOSE=1 prints all logs.</summary>
public sealed class FederationSimulationTests(SimulatorProcess simulator, ITestOutputHelper output) : IClassFixture<SimulatorProcess>
{
    [Fact]
    public async Task A_federation_keeps_its_promises_where_features_meet()
    {
        var (counts, failures) = (new PairCounts(), new List<string>());
        foreach (var seed in SeedRuns.Seeds(1))
        {
            var run = await simulator.RunAsync(new(seed));
            counts.Add(run);
            if (run.Failure is not null)
            {
                failures.Add($"SEED={seed}: {run.Failure}");
                output.WriteLine($"{failures[^1]}\n{run.Story}");
            }
        }

        output.WriteLine($"{counts}");
        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }
}
