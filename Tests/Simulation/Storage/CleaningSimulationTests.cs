using Broker.Core.Cleaning;
using Broker.Node.Storage;

namespace Tests.Simulation.Storage;

/// <summary>The production code of the log cleaner in random histories. SEEDS sets their number, and SEED runs one alone.</summary>
public class CleaningSimulationTests(ITestOutputHelper output)
{
    private const int MaxSeedsPerBug = 3000;

    // Runs of a whole cluster are slow, so this search begins at a seed that is known to find the bug.
    private const ulong SeedOfMissedTombstone = 25;

    public static TheoryData<CleaningBug> Bugs => [.. Enum.GetValues<CleaningBug>().Where(static bug => bug != CleaningBug.None)];

    [Theory]
    [InlineData(false, 50)]
    [InlineData(true, 5)]
    public void The_latest_value_of_each_key_survives(bool cutsPower, int seeds)
    {
        var (states, removed) = (0L, 0L);
        var (from, count) = SeedRuns.Wanted(seeds);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var trace = new CleaningTrace(seed);
            var failure = Run(trace, seed, cutsPower);
            Interlocked.Add(ref states, trace.States);
            Interlocked.Add(ref removed, trace.RemovedRecords);
            return failure;
        });
        output.WriteLine($"{states} states and {removed} removed records in {result}");
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(count == 1 || removed > count, "the cleaner has removed too little for a test");
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(CleaningBug bug) => AssertFound(FindBug(bug, bug == CleaningBug.TombstonesExpireOutsideIsr ? SeedOfMissedTombstone : 1));

    [Fact]
    public void A_new_segment_that_is_not_synced_is_found() =>
        AssertFound(SeedRuns.FindFailure(1, MaxSeedsPerBug, static seed => Run(new(seed, unsyncedSuffix: LogNames.LogSuffix + LogNames.CleanedSuffix), seed, cutsPower: true)));

    internal static SeedRuns.Result FindBug(CleaningBug bug, ulong firstSeed) => bug >= CleaningBug.UncommittedRecordsReplace ? Cluster.ClusterSimulationTests.FindBug(bug, firstSeed)
        : SeedRuns.FindFailure(firstSeed, MaxSeedsPerBug, seed => Run(new(seed, bug), seed, cutsPower: bug == CleaningBug.LastBatchOfSegmentRemoved));

    private static string? Run(CleaningTrace trace, ulong seed, bool cutsPower)
    {
        try
        {
            trace.Run(cutsPower);
            return null;
        }
        catch (Exception e)
        {
            return $"{(e is InvariantViolatedException ? e.Message : e.ToString())}\nreplay: SEED={seed} "
                + "dotnet test --project Tests/Simulation -- --filter-method \"*The_latest_value_of_each_key_survives\"";
        }
    }

    private void AssertFound(SeedRuns.Result result)
    {
        Assert.NotNull(result.Failure);
        output.WriteLine($"{result}: {result.Failure}");
    }
}
