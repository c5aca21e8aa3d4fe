using Broker.Core.Groups;
using Broker.Core.Sharing;

namespace Tests.Simulation.Consumers;

/// <summary>SEEDS sets the number of seeds (default 40), FROM_SEED the first one (default 1). SEED runs one seed alone.</summary>
public class ConsumerSimulationTests(ITestOutputHelper output)
{
    private const int MaxSeedsPerBug = 5_000;

    /// <summary>Where to begin the search for bugs that few runs show.</summary>
    private static readonly Dictionary<string, ulong> FirstSeeds = new()
    {
        [nameof(GroupBug.PartitionCountIgnored)] = 100, [nameof(GroupBug.UpgradeForgetsOwned)] = 317, [nameof(ShareBug.AnyMemberAcknowledges)] = 1609,
    };

    public static IEnumerable<string> BugNames => Enum.GetNames<GroupBug>().Concat(Enum.GetNames<ShareBug>()).Where(static name => name != nameof(GroupBug.None));

    public static TheoryData<string> Bugs => [.. BugNames];

    [Fact]
    public void A_group_with_both_protocols_keeps_its_promises() => RunAll("conversions of a group in use", static seed =>
    {
        var simulation = new MixedGroupSimulation(seed);
        simulation.Run();
        return simulation.Conversions;
    });

    [Fact]
    public void Each_record_of_a_share_group_ends_accepted_or_parked() => RunAll("records parked", static seed =>
    {
        var simulation = new ShareSimulation(seed);
        simulation.Run();
        return simulation.Parked;
    });

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bugs_are_found(string bug)
    {
        var result = FindBug(bug, FirstSeeds.GetValueOrDefault(bug, 1ul));
        Assert.True(result.Failure is not null, $"{bug} was not found in {result.Runs} runs");
        output.WriteLine($"{bug}: seed {result.Seed}, {result.Failure}");
    }

    internal static SeedRuns.Result FindBug(string name, ulong firstSeed = 1) => SeedRuns.FindFailure(firstSeed, MaxSeedsPerBug, seed =>
    {
        try
        {
            var groupBug = Enum.GetValues<GroupBug>().FirstOrDefault(bug => $"{bug}" == name);
            if (groupBug is > GroupBug.None and < GroupBug.StateEpochIgnored)
            {
                new MixedGroupSimulation(seed, groupBug).Run();
            }
            else
            {
                new ShareSimulation(seed, groupBug, Enum.GetValues<ShareBug>().FirstOrDefault(bug => $"{bug}" == name)).Run();
            }

            return null;
        }
        catch (InvariantViolatedException found)
        {
            return found.Message;
        }
    });

    /// <param name="run">Returns a count that shows that the run has tested something.</param>
    private void RunAll(string counted, Func<ulong, int> run)
    {
        var total = 0L;
        var (from, count) = SeedRuns.Wanted(40);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            try
            {
                Interlocked.Add(ref total, run(seed));
                return null;
            }
            catch (Exception e)
            {
                return $"{e.Message}\nSEED={seed} dotnet test --project Tests/Simulation -- --filter-class \"*{nameof(ConsumerSimulationTests)}\"\n{e.StackTrace}";
            }
        });
        output.WriteLine($"{result}, {total} {counted}");
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(total > 0 || count == 1, $"no {counted}");
    }
}
