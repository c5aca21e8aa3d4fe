using System.Globalization;
using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>Each run has up to a simulated minute, and takes about 20 ms of processor time. SEEDS sets the number of runs (default 50), FROM_SEED the first seed (default 1). SEED runs one seed alone.</summary>
public sealed class HomeSimulationTests(ITestOutputHelper output)
{
    private const int MaxSeedsPerBug = 6_000;

    private static readonly Dictionary<string, ulong> FirstSeeds = new(StringComparer.Ordinal)
    {
        [nameof(PlantedBug.CommitsByName)] = 18,
        [nameof(HostBug.CompactsBeyondMirrors)] = 35,
        [nameof(HostBug.CutWithoutEpoch)] = 9,
        [nameof(PlantedBug.DivergedMirrorStays)] = 316,
        [nameof(PlantedBug.DivergedRegionPromoted)] = 28,
        [nameof(PlantedBug.DrainNotAwaited)] = 3,
        [nameof(PlantedBug.EarlierLossForgotten)] = 304,
        [nameof(PlantedBug.EmptyLogNotFollowed)] = 1664,
        [nameof(PlantedBug.ForkNotCopied)] = 7,
        [nameof(PlantedBug.ForkNotRecorded)] = 19,
        [nameof(PlantedBug.ForksShareName)] = 324,
        [nameof(PlantedBug.GuessPresentedAsFact)] = 19,
        [nameof(PlantedBug.HomeWithoutLease)] = 12,
        [nameof(PlantedBug.LeaseGivenUpTooEarly)] = 15,
        [nameof(PlantedBug.LeftoverForgotten)] = 146,
        [nameof(PlantedBug.LostForkNotNoticed)] = 7,
        [nameof(PlantedBug.MirrorsNotGathered)] = 90,
        [nameof(PlantedBug.ModeNotConfirmed)] = 31,
        [nameof(PlantedBug.NoCutAfterFailover)] = 1,
        [nameof(PlantedBug.OldDiskClosesReport)] = 39,
        [nameof(PlantedBug.OldHomeNotFenced)] = 1,
        [nameof(PlantedBug.OldHomeTrusted)] = 3,
        [nameof(PlantedBug.OldLedgerTrusted)] = 110,
        [nameof(HostBug.ProducerIdsFromZero)] = 19,
        [nameof(PlantedBug.RemovedMirrorNotCompared)] = 128,
        [nameof(PlantedBug.RenewalIgnored)] = 111,
        [nameof(PlantedBug.ReturnedMirrorIgnored)] = 781,
        [nameof(PlantedBug.RpoHomeNotCompared)] = 3370,
        [nameof(HostBug.SchemaIdsWithoutGap)] = 24,
        [nameof(PlantedBug.SilentHomeIgnored)] = 14,
        [nameof(PlantedBug.TakenNameNotReported)] = 418,
        [nameof(PlantedBug.WritesNotHeld)] = 52,
        [nameof(PlantedBug.WrittenBeforeStart)] = 16,
    };

    /// <summary>
    /// The loss report covers every lost record, a partition has one home at a time, and every acknowledged record is in the log or in a fork.
    /// </summary>
    [Fact]
    public void A_topic_keeps_its_promises_wherever_its_home_moves() => RunAll(hasIncidents: false, nameof(A_topic_keeps_its_promises_wherever_its_home_moves));

    /// <summary>No record is lost without a report, whichever disks come back empty or old, and every replica follows its home again.</summary>
    [Fact]
    public void A_topic_keeps_its_promises_in_any_combination_of_four_incidents() =>
        RunAll(hasIncidents: true, nameof(A_topic_keeps_its_promises_in_any_combination_of_four_incidents));

    /// <summary>No removal of a mirror, a region or a tenant deletes the only copy of a record, and what returns afterwards does no harm.</summary>
    [Fact]
    public void A_topic_keeps_its_promises_while_mirrors_and_regions_are_removed() =>
        RunAll(hasIncidents: true, nameof(A_topic_keeps_its_promises_while_mirrors_and_regions_are_removed), hasRemovals: true);

    /// <summary>Each member keeps the promises of a topic, and all of them accept writes in one region.</summary>
    [Fact]
    public void The_members_of_a_bundle_move_together() => RunAll(hasIncidents: false, nameof(The_members_of_a_bundle_move_together), hasBundle: true);

    [Fact]
    public void The_members_of_a_bundle_stay_together_in_incidents() => RunAll(hasIncidents: true, nameof(The_members_of_a_bundle_stay_together_in_incidents), hasBundle: true);

    /// <summary>Each region compacts its replica. The topic keeps its promises, and all regions have the latest value of each key.</summary>
    [Fact]
    public void A_compacted_topic_keeps_its_latest_values_wherever_its_home_moves() =>
        RunAll(hasIncidents: false, nameof(A_compacted_topic_keeps_its_latest_values_wherever_its_home_moves), compacts: true);

    [Fact]
    public void A_compacted_topic_keeps_its_latest_values_in_incidents() => RunAll(hasIncidents: true, nameof(A_compacted_topic_keeps_its_latest_values_in_incidents), compacts: true);

    [Fact]
    public void A_compacted_topic_keeps_its_latest_values_during_removals() =>
        RunAll(hasIncidents: true, nameof(A_compacted_topic_keeps_its_latest_values_during_removals), hasRemovals: true, compacts: true);

    /// <summary>The search begins at a seed that is known to find the bug. After a change of the simulation it takes longer, until the seed is updated.</summary>
    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bugs_are_found(string bug)
    {
        var result = FindBug(bug, FirstSeeds.GetValueOrDefault(bug, 1UL));
        Assert.True(result.Failure is not null, $"{bug} was not found in {result.Runs} runs");
        output.WriteLine($"{bug}: seed {result.Seed}, {result.Failure}");
    }

    public static TheoryData<string> Bugs => [.. BugNames];

    internal static IEnumerable<string> BugNames => Enum.GetNames<PlantedBug>().Concat(Enum.GetNames<HostBug>()).Where(static name => name != nameof(PlantedBug.None));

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

    /// <summary>Runs seeds until the bug breaks a rule that holds without it.</summary>
    internal static SeedRuns.Result FindBug(string name, ulong firstSeed)
    {
        var (bug, hostBug) = Enum.TryParse<PlantedBug>(name, out var planted) ? (planted, HostBug.None) : (PlantedBug.None, Enum.Parse<HostBug>(name));
        var hasIncidents = bug is PlantedBug.None or >= PlantedBug.ForkNotCopied;
        var losesFork = bug == PlantedBug.LostForkNotNoticed;
        var removes = bug >= PlantedBug.ReturnedMirrorIgnored;
        var compacts = hostBug == HostBug.CompactsBeyondMirrors;
        return SeedRuns.FindFailure(firstSeed, MaxSeedsPerBug, seed =>
            Try(new(seed, hasIncidents, bug, hostBug, compacts: compacts) { LosesFork = losesFork, HasRemovals = removes }) is { } found
                && Try(new(seed, hasIncidents, compacts: compacts) { LosesFork = losesFork, HasRemovals = removes }) is null ? found : null);

        static string? Try(HomeSimulation simulation)
        {
            try
            {
                simulation.Run();
                return null;
            }
            catch (Exception found) when (found is InvariantViolatedException or Kernel.InvariantBrokenException)
            {
                return found.Message;
            }
        }
    }

    private void RunAll(bool hasIncidents, string test, bool hasRemovals = false, bool hasBundle = false, bool compacts = false)
    {
        var (from, count) = SeedRuns.Wanted(hasBundle || compacts ? 20 : 50);
        var gate = new Lock();
        var (written, moves, failovers, automatic, forked, producers) = (0L, 0, 0, 0, 0, 0);
        var removed = 0L;
        var events = new SortedDictionary<string, List<ulong>>(StringComparer.Ordinal);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var run = new HomeSimulation(seed, hasIncidents, hasBundle: hasBundle, compacts: compacts) { HasRemovals = hasRemovals };
            try
            {
                run.Run();
            }
            catch (Exception e)
            {
                return $"{e.Message}\n{Replay(seed, test)}\n\n{run.Describe()}\n{e}";
            }

            if (count == 1)
            {
                output.WriteLine(run.Describe());
            }

            lock (gate)
            {
                foreach (var topic in run.AllTopics)
                {
                    (written, moves, forked) = (written + topic.Checks.Written, moves + topic.Checks.Moves, forked + topic.Checks.Forked);
                    (failovers, automatic) = (failovers + topic.Checks.Failovers, automatic + topic.Checks.AutomaticFailovers);
                    producers += topic.Producers.Sum(static producer => producer.Failures);
                }

                removed += run.Compaction?.RemovedRecords ?? 0;
                foreach (var name in run.Events)
                {
                    events.TryAdd(name, []);
                    events[name].Add(seed);
                }
            }

            return null;
        });
        var homes = $"{moves} planned moves, {failovers} failovers by operators, {automatic} automatic ones";
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{result}: {written:N0} batches acknowledged, {forked:N0} of them only in forks; {homes}; {producers} producers failed; {removed:N0} records compacted"));
        output.WriteLine($"number of runs with: {string.Join(", ", events.Select(static happened => $"{happened.Key} {happened.Value.Count} (seed {happened.Value.Min()})"))}");
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(written > 0, "producers got answers");
        Assert.True(!compacts || count == 1 || removed > count, "the cleaners removed records");
    }

    private static string Replay(ulong seed, string test) =>
        $"SEED={seed} dotnet test --project Tests/Simulation -c Release -- --filter-method \"*{test}\"";
}
