using Broker.Core.Tiering;

namespace Tests.Simulation.Tiering;

/// <summary>SEEDS sets the number of seeds (default 100), FROM_SEED the first one (default 1). SEED runs one seed alone, and prints its steps.</summary>
public class TieringSimulationTests(ITestOutputHelper output)
{
    private const int MaxSeedsPerBug = 5_000;

    /// <summary>Where to begin the search for bugs that few runs show.</summary>
    private static readonly Dictionary<string, ulong> FirstSeeds = [];

    public static IEnumerable<string> BugNames => Enum.GetNames<TierBug>().Where(static name => name != nameof(TierBug.None));

    public static TheoryData<string> Bugs => [.. BugNames];

    [Fact]
    public void No_record_within_retention_is_lost_and_no_object_is_left_over()
    {
        var (from, count) = SeedRuns.Wanted(100);
        var counts = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var simulation = new TieringSimulation(seed) { Trace = count == 1 ? output.WriteLine : null };
            try
            {
                simulation.Run();
            }
            catch (Exception e)
            {
                return $"{e}\nreplay: SEED={seed} dotnet test --project Tests/Simulation -- --filter-method \"*No_record_within_retention*\"";
            }

            lock (counts)
            {
                foreach (var (what, times) in simulation.Counts)
                {
                    counts[what] = counts.GetValueOrDefault(what) + times;
                }
            }

            return null;
        });
        output.WriteLine($"{result}: {string.Join(", ", counts.Select(static pair => $"{pair.Value} {pair.Key}"))}");
        Assert.True(result.Failure is null, result.Failure);
        if (count >= 100)
        {
            Assert.Empty(((string[])["Upload", "Keep", "Delete", "Repair", "Prepare", "Adopt", "cut into the history", "empty disk", "old disk"]).Except(counts.Keys));
            Assert.Empty(((string[])["CheckPages", "deleted page", "damaged page", "manifest put back"]).Except(counts.Keys));
        }
    }

    /// <summary>The manifest is damaged twice while a leader is cut off. Replicas must not write their own copies of it.</summary>
    [Fact]
    public void A_damaged_manifest_costs_no_object() => new TieringSimulation(801).Run();

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bugs_are_found(string bug)
    {
        var result = FindBug(bug, FirstSeeds.GetValueOrDefault(bug, 1ul));
        Assert.True(result.Failure is not null, $"{bug} was not found in {result.Runs} runs");
        output.WriteLine($"{bug}: seed {result.Seed}, {result.Failure}");
    }

    internal static SeedRuns.Result FindBug(string name, ulong firstSeed) => SeedRuns.FindFailure(firstSeed, MaxSeedsPerBug, seed =>
    {
        try
        {
            new TieringSimulation(seed, Enum.GetValues<TierBug>().First(bug => $"{bug}" == name)).Run();
            return null;
        }
        catch (InvariantViolatedException found)
        {
            return found.Message;
        }
    });
}
