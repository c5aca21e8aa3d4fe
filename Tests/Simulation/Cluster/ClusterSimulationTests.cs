using System.Globalization;
using Broker.Core.Cleaning;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Cluster;

/// <summary>
/// Each run has 60 simulated seconds. SEEDS sets the number of runs (default 4), FROM_SEED the first seed (default 1). SEED runs one seed
/// alone. The output has the coverage table: what the brokers did under which fault.
/// </summary>
public class ClusterSimulationTests(ITestOutputHelper output)
{
    private const int FaultsForMs = 40_000;

    [Fact]
    public void A_cluster_keeps_its_promises_whatever_happens()
    {
        var (from, count) = SeedRuns.Wanted(4);
        var coverage = new Coverage();
        var (acknowledged, consumed) = (0L, 0L);
        var result = SeedRuns.FindFailure(from, count, seed => Try(seed, StorageBug.None, run =>
        {
            coverage.Add(run.Coverage);
            Interlocked.Add(ref acknowledged, run.Checks.Acknowledged);
            Interlocked.Add(ref consumed, run.Checks.Consumed);
        }));
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{result}, {acknowledged:N0} batches acknowledged, {consumed:N0} consumed\n\n{coverage}"));
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(acknowledged > 0 && consumed > 0, "clients got answers");
    }

    /// <summary>The records and the groups' offsets are compacted, by each replica on its own.</summary>
    [Fact]
    public void The_latest_value_of_each_key_survives_in_every_replica()
    {
        var (from, count) = SeedRuns.Wanted(3);
        var (coverage, removed) = (new Coverage(), 0L);
        var result = SeedRuns.FindFailure(from, count, seed => TryCompacted(seed, CleaningBug.None, run =>
        {
            coverage.Add(run.Coverage);
            Interlocked.Add(ref removed, run.Compaction!.RemovedRecords);
        }));
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{result}, {removed:N0} records removed\n\n{coverage}"));
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(removed > 0, "the cleaners removed records");
    }

    /// <summary>The three brokers are also the controllers. SEEDS and the other variables have the same meaning. The output has the times that producers waited.</summary>
    [Fact]
    public void Producers_soon_continue_after_the_controller_was_killed()
    {
        var (from, count) = SeedRuns.Wanted(4);
        var waits = new List<long>();
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var simulation = new ClusterSimulation(seed, losesControllers: true);
            try
            {
                var found = simulation.RunWithKilledControllers(kills: 6);
                lock (waits)
                {
                    waits.AddRange(found);
                }

                return null;
            }
            catch (Exception e)
            {
                return Describe(e, simulation, seed, nameof(Producers_soon_continue_after_the_controller_was_killed));
            }
        });
        Assert.True(result.Failure is null, result.Failure);
        waits.Sort();
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{result}, {waits.Count:N0} kills, producers waited {waits[waits.Count / 2]:N0} ms (median), at most {waits[^1]:N0} ms"));
    }

    /// <summary>StorageSimulationTests finds this bug in one log. Here, all brokers lose power at once, and with it records that they have acknowledged.</summary>
    [Fact]
    public void A_missing_sync_is_found()
    {
        var result = SeedRuns.FindFailure(1, 200, static seed => Try(seed, StorageBug.LogNotSynced, static _ => { }));
        Assert.True(result.Failure is not null, $"not found in {result.Runs} runs");
        output.WriteLine($"{result}: {result.Failure}");
    }

    [Fact]
    public void The_election_of_a_broker_with_an_old_disk_is_found()
    {
        var result = SeedRuns.FindFailure(1, 200, static seed => Try(seed, StorageBug.None, static _ => { }, checksStamps: false));
        Assert.True(result.Failure is not null, $"not found in {result.Runs} runs");
        Assert.Contains($"{nameof(InvariantViolatedException)}: P", result.Failure, StringComparison.Ordinal);
        output.WriteLine($"{result}: {result.Failure}");
    }

    [Fact]
    public void The_same_seed_runs_the_same_way()
    {
        Assert.Equal(Tell(), Tell());

        static string Tell()
        {
            var simulation = new ClusterSimulation(7);
            simulation.Run(5_000);
            return $"{simulation.Coverage}{simulation.Describe()}";
        }
    }

    internal static SeedRuns.Result FindBug(CleaningBug bug, ulong firstSeed) => SeedRuns.FindFailure(firstSeed, 200, seed => TryCompacted(seed, bug, static _ => { }));

    private static string? Try(ulong seed, StorageBug bug, Action<ClusterSimulation> succeeded, bool checksStamps = true) =>
        Try(new(seed, bug) { ChecksStamps = checksStamps }, seed, nameof(A_cluster_keeps_its_promises_whatever_happens), succeeded);

    private static string? TryCompacted(ulong seed, CleaningBug bug, Action<ClusterSimulation> succeeded) =>
        Try(new(seed, compacts: true) { CleaningBug = bug }, seed, nameof(The_latest_value_of_each_key_survives_in_every_replica), succeeded);

    private static string? Try(ClusterSimulation simulation, ulong seed, string test, Action<ClusterSimulation> succeeded)
    {
        try
        {
            simulation.Run(FaultsForMs);
            succeeded(simulation);
            return null;
        }
        catch (Exception e)
        {
            return Describe(e, simulation, seed, test);
        }
    }

    private static string Describe(Exception failure, ClusterSimulation simulation, ulong seed, string test) =>
        $"{failure}\nreplay: SEED={seed} dotnet test --project Tests/Simulation -- --filter-method \"*{test}\"\n{simulation.Describe()}";
}
