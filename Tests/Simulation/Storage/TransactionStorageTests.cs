namespace Tests.Simulation.Storage;

/// <summary>
/// The last stable offset and the aborted transactions of a log, after truncations and power cuts. STATES sets how many states of the disk
/// are tried (default 3,000). SEED runs one trace alone.
/// </summary>
public class TransactionStorageTests(ITestOutputHelper output)
{
    [Fact]
    public void Consumers_read_exactly_the_committed_records_in_every_crash_state()
    {
        if (ulong.TryParse(Environment.GetEnvironmentVariable("SEED"), out var seed))
        {
            new TransactionTrace(seed, TransactionStorageBug.None).Run();
            return;
        }

        var wanted = long.TryParse(Environment.GetEnvironmentVariable("STATES"), out var many) ? many : 3_000;
        var (failure, states) = FindFailure(wanted, TransactionStorageBug.None);
        output.WriteLine($"{states} crash states");
        Assert.True(failure is null, failure);
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(string bug)
    {
        var (failure, states) = FindFailure(100_000, Enum.Parse<TransactionStorageBug>(bug));
        Assert.True(failure is not null, $"{bug} was not found in {states} crash states");
        output.WriteLine(failure);
    }

    public static TheoryData<string> Bugs => [.. Enum.GetNames<TransactionStorageBug>().Where(name => name != nameof(TransactionStorageBug.None))];

    private static (string? Failure, long States) FindFailure(long states, TransactionStorageBug bug)
    {
        var tried = 0L;
        var first = bug == TransactionStorageBug.None ? SeedRuns.Wanted(1).From : 1;
        var result = SeedRuns.FindFailure(first, int.MaxValue, Run, () => Interlocked.Read(ref tried) >= states);
        return (result.Failure, tried);

        string? Run(ulong seed)
        {
            var trace = new TransactionTrace(seed, bug);
            try
            {
                trace.Run();
                return null;
            }
            catch (InvariantViolatedException violated)
            {
                return $"{violated.Message}\nreplay: SEED={seed} dotnet test --project Tests/Simulation -- --filter-method \"*Consumers_read_exactly_the_committed*\"";
            }
            finally
            {
                Interlocked.Add(ref tried, trace.States);
            }
        }
    }
}
