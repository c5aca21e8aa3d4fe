using Broker.Core.Replication;

namespace Tests.Simulation.Replication;

/// <summary>SEEDS sets the number of seeds (default 30), FROM_SEED the first one (default 1). SEED runs one seed alone.</summary>
public class ReplicationSimulationTests(ITestOutputHelper output)
{
    private const int FaultsForMs = 10_000;
    private const int MaxSeedsPerBug = 1_000;

    [Fact]
    public void Replicas_keep_what_was_acknowledged_whatever_happens()
    {
        var acknowledged = 0L;
        var (from, count) = SeedRuns.Wanted(30);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var simulation = new ReplicationSimulation(seed);
            try
            {
                simulation.Run(FaultsForMs);
                Interlocked.Add(ref acknowledged, simulation.Checks.Acknowledged);
                return null;
            }
            catch (Exception e)
            {
                return $"{e.Message}\n{Replay(seed)}\n{simulation.Describe()}\n{e.StackTrace}";
            }
        });
        output.WriteLine($"{result}, {acknowledged} batches acknowledged");
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(acknowledged > 0, "producers got something acknowledged");
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bugs_are_found(string bug)
    {
        var result = FindBug(Enum.Parse<PlantedBug>(bug));
        Assert.True(result.Failure is not null, $"{bug} was not found in {result.Runs} runs");
        output.WriteLine($"{bug}: seed {result.Seed}, {result.Failure}");
    }

    public static TheoryData<string> Bugs => [.. Enum.GetNames<PlantedBug>().Where(name => name != nameof(PlantedBug.None))];

    [Fact]
    public void The_same_seed_runs_the_same_way()
    {
        Assert.Equal(Fingerprint(7), Fingerprint(7));

        static string Fingerprint(ulong seed)
        {
            var simulation = new ReplicationSimulation(seed);
            simulation.Run(FaultsForMs);
            return string.Join(' ', simulation.Nodes[0].Log.Batches);
        }
    }

    /// <summary>Runs seeds until the bug breaks a rule.</summary>
    internal static SeedRuns.Result FindBug(PlantedBug bug) => SeedRuns.FindFailure(1, MaxSeedsPerBug, seed =>
    {
        try
        {
            new ReplicationSimulation(seed, bug).Run(FaultsForMs);
            return null;
        }
        catch (Exception found) when (found is InvariantViolatedException or Kernel.InvariantBrokenException)
        {
            return found.Message;
        }
    });

    private static string Replay(ulong seed) =>
        $"SEED={seed} dotnet test --project Tests/Simulation -- --filter-class \"*{nameof(ReplicationSimulationTests)}\"";
}
