using System.Collections.Concurrent;
using Federation.Core.Cuts;

namespace Tests.Simulation.Bundles;

/// <summary>Runs the <see cref="BundleSimulation"/>. SEED, FROM_SEED and SEEDS choose the runs.</summary>
public class BundleSimulationTests
{
    private const int MaxRunsForBug = 20_000;

    /// <summary>The names of all planted bugs.</summary>
    internal static IEnumerable<string> BugNames => Enum.GetNames<CutBug>().Concat(Enum.GetNames<BundleHostBug>()).Where(static name => name != nameof(CutBug.None));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Each_new_home_of_a_bundle_has_a_consistent_cut(bool hasIncidents)
    {
        var (from, count) = SeedRuns.Wanted(hasIncidents ? 60 : 100);
        var seen = new ConcurrentDictionary<string, int>();
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var simulation = new BundleSimulation(seed) { HasIncidents = hasIncidents, History = count == 1 ? [] : null };
            var failure = Run(simulation) is { } violation ? $"{violation}\n{(count == 1 ? simulation.Describe() : "")}" : null;
            simulation.Counts.ToList().ForEach(counted => seen.AddOrUpdate(counted.Key, counted.Value, (_, before) => before + counted.Value));
            return failure;
        });
        Assert.True(result.Failure is null, $"{result.Failure}\nTo repeat it: SEED={result.Seed} dotnet test --project Tests/Simulation -- --filter-class \"*{nameof(BundleSimulationTests)}\"");
        Console.Error.WriteLine($"bundles: {result}; {string.Join(", ", seen.OrderBy(static counted => counted.Key).Select(static counted => $"{counted.Value} {counted.Key}"))}");
        Assert.True(count < 100 || new[] { "moves", "failovers", "crashes", "truncations", "trims", "abandoned commits" }.All(seen.ContainsKey));
    }

    [Theory]
    [InlineData(nameof(CutBug.InputIgnored))]
    [InlineData(nameof(CutBug.MarkersKept))]
    [InlineData(nameof(CutBug.OpenNotCommitted))]
    public void A_planted_bug_is_found(string bug) => Assert.NotNull(FindBug(bug).Failure);

    internal static SeedRuns.Result FindBug(string name) => SeedRuns.FindFailure(1, MaxRunsForBug, seed => Run(new(seed)
    {
        HasIncidents = name == nameof(CutBug.EpochsIgnored),
        CutBug = Enum.TryParse<CutBug>(name, out var cutBug) ? cutBug : CutBug.None,
        HostBug = Enum.TryParse<BundleHostBug>(name, out var hostBug) ? hostBug : BundleHostBug.None,
    }));

    private static string? Run(BundleSimulation simulation)
    {
        try
        {
            simulation.Run();
            return null;
        }
        catch (InvariantViolatedException violation)
        {
            return $"{violation.Message} (at {simulation.NowMs} ms)";
        }
    }
}
