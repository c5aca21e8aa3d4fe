using Federation.Core.ApacheKafka;

namespace Tests.Simulation.Kafka;

/// <summary>SEEDS sets the number of runs (default 60), FROM_SEED the first seed (default 1). SEED runs one seed alone.</summary>
public sealed class KafkaSimulationTests(ITestOutputHelper output)
{
    private const int MaxSeedsPerBug = 3_000;

    private static readonly Dictionary<KafkaBug, ulong> FirstSeeds = new()
    {
        [KafkaBug.MarkersRepeatable] = 5,
        [KafkaBug.BatchesRepeatable] = 1,
        [KafkaBug.OffsetNotChecked] = 15,
        [KafkaBug.GatewaysNotAwaited] = 68,
        [KafkaBug.TransactionsNotEnded] = 9,
        [KafkaBug.DrainNotCompared] = 160,
        [KafkaBug.ForkDeleted] = 32,
        [KafkaBug.TimestampsReplaced] = 1,
    };

    public static TheoryData<string> Bugs => [.. BugNames];

    internal static IEnumerable<string> BugNames => Enum.GetNames<KafkaBug>().Where(static name => name != nameof(KafkaBug.None));

    /// <summary>Mirrors have the home's offsets, a planned move loses no acknowledged record, and the loss report covers what a failover loses.</summary>
    [Fact]
    public void A_topic_on_Apache_Kafka_keeps_its_promises()
    {
        var (from, count) = SeedRuns.Wanted(60);
        var (written, moves, failovers, saved) = (0, 0, 0, 0);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var run = new KafkaSimulation(seed);
            if (Try(run) is { } failure)
            {
                return $"{failure}\nSEED={seed} dotnet test --project Tests/Simulation -c Release -- --filter-method \"*{nameof(A_topic_on_Apache_Kafka_keeps_its_promises)}\"\n\n{run.Describe()}";
            }

            Interlocked.Add(ref written, run.Checks.Count);
            Interlocked.Add(ref moves, run.Checks.Moves);
            Interlocked.Add(ref failovers, run.Checks.Failovers);
            Interlocked.Add(ref saved, run.Checks.Saved);
            return null;
        });
        output.WriteLine($"{result}: {written} records acknowledged, {saved} records saved from forks; {moves} planned moves, {failovers} failovers");
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(count < 60 || (moves > 0 && failovers > 0 && saved > 0), "homes moved, and forks were discarded");
    }

    /// <summary>The search begins at a seed that is known to find the bug. After a change of the simulation it takes longer, until the seed is updated.</summary>
    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bugs_are_found(string bug)
    {
        var result = FindBug(bug, FirstSeeds.GetValueOrDefault(Enum.Parse<KafkaBug>(bug), 1UL));
        Assert.True(result.Failure is not null, $"{bug} was not found in {result.Runs} runs");
        output.WriteLine($"{bug}: seed {result.Seed}, {result.Failure}");
    }

    [Fact]
    public void The_same_seed_runs_the_same_way()
    {
        var (one, other) = (new KafkaSimulation(7), new KafkaSimulation(7));
        one.Run();
        other.Run();
        Assert.Equal(one.Describe(), other.Describe());
    }

    /// <summary>Runs seeds until the bug breaks a rule that holds without it.</summary>
    internal static SeedRuns.Result FindBug(string name, ulong firstSeed) =>
        SeedRuns.FindFailure(firstSeed, MaxSeedsPerBug, seed => Try(new(seed, Enum.Parse<KafkaBug>(name))) is { } found && Try(new(seed)) is null ? found : null);

    private static string? Try(KafkaSimulation simulation)
    {
        try
        {
            simulation.Run();
            return null;
        }
        catch (Exception e)
        {
            return e is InvariantViolatedException ? e.Message : $"{e}";
        }
    }
}
