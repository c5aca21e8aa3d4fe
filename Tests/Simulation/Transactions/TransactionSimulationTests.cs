using Broker.Core.Transactions;

namespace Tests.Simulation.Transactions;

/// <summary>SEEDS sets the number of seeds (default 80), FROM_SEED the first one (default 1). SEED runs one seed alone.</summary>
public class TransactionSimulationTests(ITestOutputHelper output)
{
    private const int MaxSeedsPerBug = 2_000;

    public static TheoryData<string> Bugs => [.. Enum.GetNames<TransactionBug>().Where(name => name != nameof(TransactionBug.None))];

    [Fact]
    public void Each_input_is_processed_exactly_once_whatever_happens()
    {
        var (committed, others) = (0L, 0L);
        var (from, count) = SeedRuns.Wanted(80);
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var simulation = new TransactionSimulation(seed);
            try
            {
                simulation.Run();
                Interlocked.Add(ref committed, simulation.Transfers.Count(transfer => transfer.IsCommitted));
                Interlocked.Add(ref others, simulation.Transfers.Count(transfer => !transfer.IsCommitted));
                return null;
            }
            catch (Exception e)
            {
                return $"{e.Message} at {simulation.NowMs} ms\n"
                    + $"SEED={seed} dotnet test --project Tests/Simulation -- --filter-class \"*{nameof(TransactionSimulationTests)}\"\n{e.StackTrace}";
            }
        });
        output.WriteLine($"{result}, {committed} transactions committed, {others} not");
        Assert.True(result.Failure is null, result.Failure);
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bugs_of_the_coordinator_are_found(string bug) => AssertFound(bug, seed => new(seed, Enum.Parse<TransactionBug>(bug)));

    [Fact]
    public void A_leader_that_does_not_ask_the_coordinator_is_found_among_producers_of_version_1()
        => AssertFound("NoVerification", seed => new(seed, verifies: false));

    [Fact]
    public void The_same_seed_runs_the_same_way()
    {
        Assert.Equal(Fingerprint(), Fingerprint());

        static string Fingerprint()
        {
            var simulation = new TransactionSimulation(7);
            simulation.Run();
            return string.Join(' ', simulation.Transfers.Select(transfer => (transfer.Amount, transfer.IsCommitted)));
        }
    }

    private void AssertFound(string bug, Func<ulong, TransactionSimulation> create)
    {
        var result = SeedRuns.FindFailure(1, MaxSeedsPerBug, seed =>
        {
            try
            {
                create(seed).Run();
                return null;
            }
            catch (InvariantViolatedException found)
            {
                return found.Message;
            }
        });
        Assert.True(result.Failure is not null, $"{bug} was not found in {result.Runs} runs");
        output.WriteLine($"{bug}: seed {result.Seed}, {result.Failure}");
    }
}
