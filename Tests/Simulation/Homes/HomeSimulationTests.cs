using System.Globalization;
using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>Each run has about a simulated minute. SEEDS sets the number of runs (default 100), FROM_SEED the first seed (default 1). SEED runs one seed alone.</summary>
public sealed class HomeSimulationTests(ITestOutputHelper output)
{
    private const int MaxSeedsPerBug = 600;

    /// <summary>
    /// The loss report covers every lost record, a partition has one home at a time, and every acknowledged record is in the log or in a fork.
    /// </summary>
    [Fact]
    public void A_topic_keeps_its_promises_wherever_its_home_moves() => RunAll(hasIncidents: false, nameof(A_topic_keeps_its_promises_wherever_its_home_moves));

    /// <summary>No record is lost without a report, whichever disks come back empty or old, and every replica follows its home again.</summary>
    [Fact]
    public void A_topic_keeps_its_promises_in_any_combination_of_four_incidents() =>
        RunAll(hasIncidents: true, nameof(A_topic_keeps_its_promises_in_any_combination_of_four_incidents));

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
        Assert.Equal(Tell(false), Tell(false));
        Assert.Equal(Tell(true), Tell(true));

        static string Tell(bool hasIncidents)
        {
            var simulation = new HomeSimulation(7, hasIncidents);
            simulation.Run();
            return simulation.Describe();
        }
    }

    /// <summary>Runs seeds until the bug breaks a rule.</summary>
    internal static SeedRuns.Result FindBug(PlantedBug bug) => SeedRuns.FindFailure(1, MaxSeedsPerBug, seed =>
    {
        try
        {
            new HomeSimulation(seed, hasIncidents: bug >= PlantedBug.ForkNotCopied, bug).Run();
            return null;
        }
        catch (Exception found) when (found is InvariantViolatedException or Kernel.InvariantBrokenException)
        {
            return found.Message;
        }
    });

    private void RunAll(bool hasIncidents, string test)
    {
        var (from, count) = SeedRuns.Wanted(100);
        var gate = new Lock();
        var (written, moves, failovers, automatic, forked, producers) = (0L, 0, 0, 0, 0, 0);
        var events = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var run = new HomeSimulation(seed, hasIncidents);
            try
            {
                run.Run();
            }
            catch (Exception e)
            {
                return $"{e.Message}\n{Replay(seed, test)}\n\n{run.Describe()}\n{e}";
            }

            lock (gate)
            {
                (written, moves, forked) = (written + run.Checks.Written, moves + run.Checks.Moves, forked + run.Checks.Forked);
                (failovers, automatic) = (failovers + run.Checks.Failovers, automatic + run.Checks.AutomaticFailovers);
                producers += run.ProducerFailures;
                foreach (var name in run.Events)
                {
                    events[name] = events.GetValueOrDefault(name) + 1;
                }
            }

            return null;
        });
        var homes = $"{moves} planned moves, {failovers} failovers by operators, {automatic} automatic ones";
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{result}: {written:N0} batches acknowledged, {forked:N0} of them only in forks; {homes}; {producers} producers failed"));
        output.WriteLine($"number of runs with: {string.Join(", ", events.Select(static happened => $"{happened.Key} {happened.Value}"))}");
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(written > 0, "producers got answers");
    }

    private static string Replay(ulong seed, string test) =>
        $"SEED={seed} dotnet test --project Tests/Simulation -c Release -- --filter-method \"*{test}\"";
}
