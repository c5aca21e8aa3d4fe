using System.Globalization;
using Consensus;
using Kernel;

namespace Tests.Simulation.Consensus;

/// <summary>
/// The production machine of the quorum under faults. RAFT_RUNS sets the number of seeds (default 400). RAFT_SEED runs one seed alone, and
/// prints the end of its story if it fails.
/// </summary>
public class QuorumSimulationTests
{
    [Fact]
    public void The_quorum_keeps_its_promises_whatever_happens()
    {
        if (Environment.GetEnvironmentVariable("RAFT_SEED") is { Length: > 0 } one)
        {
            var failure = QuorumRuns.Replay(ulong.Parse(one, CultureInfo.InvariantCulture), QuorumRuns.PlantedByEnvironment);
            Assert.True(failure is null, failure);
            return;
        }

        var runs = Environment.GetEnvironmentVariable("RAFT_RUNS") is { Length: > 0 } many
            ? int.Parse(many, CultureInfo.InvariantCulture) : 400;
        var from = Environment.GetEnvironmentVariable("RAFT_FROM") is { Length: > 0 } first ? ulong.Parse(first, CultureInfo.InvariantCulture) : 1;
        var result = QuorumRuns.FindFailure(from, runs, QuorumRuns.PlantedByEnvironment);
        TestContext.Current.TestOutputHelper?.WriteLine(result.ToString());
        Assert.True(result.Failure is null, result.Failure);
    }

    [Fact]
    public void The_same_seed_gives_the_same_history()
    {
        for (var seed = 1UL; seed <= 5; seed++)
        {
            Assert.Equal(Tell(seed), Tell(seed));
        }

        static string Tell(ulong seed)
        {
            QuorumSimulation simulation = null!;
            var story = new Story(() => simulation.Ticks);
            simulation = new QuorumSimulation(seed, story: story);
            simulation.Run();
            return story.ToString();
        }
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(string name)
    {
        var result = QuorumRuns.FindFailure(1, 100_000, Enum.Parse<PlantedBug>(name));
        Assert.True(result.Failure is not null, $"{name} was not found in {result.Runs} runs");
    }

    // VoterChangeTests covers ChangesVotersBeforeItsEpochIsCommitted: random runs hardly ever find it.
    public static IEnumerable<object[]> Bugs() =>
        Enum.GetNames<PlantedBug>().Except([nameof(PlantedBug.None), nameof(PlantedBug.ChangesVotersBeforeItsEpochIsCommitted)]).Select(b => new object[] { b });
}

/// <summary>Runs seeds on all processors.</summary>
internal static class QuorumRuns
{
    private const string Replayed = "dotnet test --project Tests/Simulation -- --filter-method \"*The_quorum_keeps_its_promises*\"";

    public static PlantedBug PlantedByEnvironment =>
        Enum.TryParse<PlantedBug>(Environment.GetEnvironmentVariable("RAFT_BUG"), out var bug) ? bug : PlantedBug.None;

    internal sealed record Result(int Runs, long Events, TimeSpan Time, string? Failure)
    {
        /// <summary>The first seed that failed.</summary>
        public ulong Seed { get; init; }

        public override string ToString() => string.Create(
            CultureInfo.InvariantCulture,
            $"{Runs} runs, {Events:N0} events in {Time.TotalSeconds:0.0} s ({Runs / Time.TotalHours:N0} runs per hour){(Failure is null ? "" : $": {Failure}")}");
    }

    /// <summary>Runs seeds until RAFT_FAILURES different failures are found (default 1).</summary>
    public static Result FindFailure(ulong from, int runs, PlantedBug planted)
    {
        var wanted = int.TryParse(Environment.GetEnvironmentVariable("RAFT_FAILURES"), out var chosen) ? chosen : 1;
        var (events, done) = (0L, 0);
        var failures = new SortedDictionary<ulong, string>();
        var watch = System.Diagnostics.Stopwatch.StartNew();

        // Without a limit, the pool adds threads for as long as the runs last.
        Parallel.For(0, runs, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, (i, state) =>
        {
            var seed = from + (ulong)i;
            var simulation = new QuorumSimulation(seed, planted);
            var found = Try(simulation);
            lock (failures)
            {
                (events, done) = (events + simulation.Events, done + 1);
                if (found is not null && !failures.Values.Any(f => f[..12] == found[..12]))
                {
                    failures[seed] = found;
                }

                if (failures.Count >= wanted)
                {
                    state.Break();
                }
            }
        });
        return new Result(done, events, watch.Elapsed, failures.Count == 0 ? null : string.Join('\n', failures.Select(f => Describe(f.Key, f.Value, planted))))
        {
            Seed = failures.Keys.FirstOrDefault(),
        };
    }

    private static string Describe(ulong seed, string failure, PlantedBug planted)
    {
        var bug = planted == PlantedBug.None ? "" : $"RAFT_BUG={planted} ";
        failure = Environment.GetEnvironmentVariable("RAFT_LINES") is null ? failure : Replay(seed, planted)!;
        return $"seed {seed}: {failure}\nreplay: {bug}RAFT_SEED={seed} {Replayed}";
    }

    /// <summary>Runs one seed again. If it fails, returns the last RAFT_LINES lines of its story (default 100) and the failure.</summary>
    public static string? Replay(ulong seed, PlantedBug planted)
    {
        QuorumSimulation simulation = null!;
        var story = new Story(() => simulation.Ticks);
        simulation = new QuorumSimulation(seed, planted, story: story);
        var failure = Try(simulation);
        var lines = int.TryParse(Environment.GetEnvironmentVariable("RAFT_LINES"), out var chosen) ? chosen : 100;
        return failure is null ? null : string.Join('\n', story.Lines.TakeLast(lines).Append(failure));
    }

    private static string? Try(QuorumSimulation simulation)
    {
        try
        {
            simulation.Run();
            return null;
        }
        catch (BrokenPromiseException broken)
        {
            return broken.Message;
        }
        catch (Exception broken) when (broken is InvariantBrokenException or LeaderLacksEntriesException)
        {
            return $"assertion in the product: {broken}";
        }
    }
}
