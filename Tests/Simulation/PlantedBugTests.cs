using System.Diagnostics;
using System.Globalization;
using Broker.Core.Cleaning;
using Tests.Simulation.Consensus;
using Tests.Simulation.Consumers;
using Tests.Simulation.Replication;
using Tests.Simulation.Routing;
using Tests.Simulation.Storage;
using Tests.Simulation.Tiering;
using QuorumBug = Consensus.PlantedBug;
using ReplicationBug = Broker.Core.Replication.PlantedBug;
using RoutingBug = Federation.Core.Routing.PlantedBug;

namespace Tests.Simulation;

/// <summary>
/// Measures how long the simulations need to find each planted bug. It writes a table to the standard error stream:
/// dotnet run --project Tests/Simulation -c Release -- --explicit only --filter-class "*PlantedBugTests"
/// </summary>
public class PlantedBugTests
{
    private const int MaxQuorumRuns = 100_000;
    private const int MaxCrashStates = 1_000_000;

    [Fact(Explicit = true)]
    public void Every_planted_bug_is_found()
    {
        var missed = new List<string>();
        Console.Error.WriteLine("| planted bug | seed | runs | time until it is found |");
        Console.Error.WriteLine("|---|---:|---:|---:|");
        foreach (var (name, find) in Bugs())
        {
            var result = find();
            Console.Error.WriteLine(result.Failure is not null
                ? string.Create(CultureInfo.InvariantCulture, $"| {name} | {result.Seed} | {result.Runs:N0} | {result.Time.TotalSeconds:0.00} s |")
                : string.Create(CultureInfo.InvariantCulture, $"| {name} | – | {result.Runs:N0} | not found in {result.Time.TotalSeconds:0} s |"));
            if (result.Failure is null)
            {
                missed.Add(name);
            }
        }

        Assert.Empty(missed);
    }

    private static IEnumerable<(string Name, Func<SeedRuns.Result> Find)> Bugs()
    {
        foreach (var bug in Enum.GetValues<QuorumBug>().Where(bug => bug != QuorumBug.None))
        {
            yield return ($"quorum: {bug}", () => bug == QuorumBug.ChangesVotersBeforeItsEpochIsCommitted ? FindInStory(VoterChangeTests.Run) : FindInQuorum(bug));
        }

        yield return ($"quorum: {nameof(Swarm.SkipsPreVotes)}", () => FindInStory(ReturningNodeTests.Run));

        foreach (var bug in Enum.GetValues<ReplicationBug>().Where(bug => bug != ReplicationBug.None))
        {
            yield return ($"replication: {bug}", () => ReplicationSimulationTests.FindBug(bug));
        }

        foreach (var bug in ConsumerSimulationTests.BugNames)
        {
            yield return ($"consumers: {bug}", () => ConsumerSimulationTests.FindBug(bug));
        }

        foreach (var bug in Enum.GetValues<RoutingBug>().Where(bug => bug != RoutingBug.None))
        {
            yield return ($"routing: {bug}", () => RoutingSimulationTests.FindBug(bug));
        }

        foreach (var bug in Enum.GetValues<CleaningBug>().Where(bug => bug != CleaningBug.None))
        {
            yield return ($"cleaner: {bug}", () => CleaningSimulationTests.FindBug(bug, firstSeed: 1));
        }

        foreach (var bug in TieringSimulationTests.BugNames)
        {
            yield return ($"tiered storage: {bug}", () => TieringSimulationTests.FindBug(bug, firstSeed: 1));
        }

        foreach (var bug in Enum.GetValues<StorageBug>().Where(bug => bug != StorageBug.None))
        {
            yield return ($"storage: {bug}", () => StorageRuns.FindFailure(MaxCrashStates, bug).Result);
        }
    }

    private static SeedRuns.Result FindInQuorum(QuorumBug bug)
    {
        var result = QuorumRuns.FindFailure(1, MaxQuorumRuns, bug);
        return new(result.Runs, result.Time, result.Seed, result.Failure);
    }

    /// <summary>For a bug that has a test with the steps that lead to it.</summary>
    /// <param name="run">Runs these steps with the bug, or without it.</param>
    private static SeedRuns.Result FindInStory(Func<bool, Exception?> run)
    {
        var watch = Stopwatch.StartNew();
        var broken = run(true);
        return new(Runs: 1, watch.Elapsed, Seed: 1, broken?.Message);
    }
}
