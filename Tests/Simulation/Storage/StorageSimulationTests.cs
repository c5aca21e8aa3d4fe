using System.Globalization;

namespace Tests.Simulation.Storage;

/// <summary>
/// The production code of a log after power cuts, in every state that its disk may be in. STATES sets how many states are tried (default
/// 5,000). SEED runs one trace alone, and STATE one state of it.
/// </summary>
public class StorageSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void A_log_keeps_what_was_acknowledged_in_every_crash_state()
    {
        var bug = Enum.TryParse<StorageBug>(Environment.GetEnvironmentVariable("BUG"), out var planted) ? planted : StorageBug.None;
        if (ulong.TryParse(Environment.GetEnvironmentVariable("SEED"), out var seed))
        {
            new StorageTrace(seed, bug).Run(int.TryParse(Environment.GetEnvironmentVariable("STATE"), out var state) ? state : null);
            return;
        }

        var wanted = long.TryParse(Environment.GetEnvironmentVariable("STATES"), out var many) ? many : 5_000;
        var (result, states) = StorageRuns.FindFailure(wanted, bug);
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{states:N0} crash states ({states / result.Time.TotalHours:N0} per hour) of {result}"));
        Assert.True(result.Failure is null, result.Failure);
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(string bug)
    {
        var (result, states) = StorageRuns.FindFailure(100_000, Enum.Parse<StorageBug>(bug));
        Assert.True(result.Failure is not null, $"{bug} was not found in {states} crash states");
        output.WriteLine(result.Failure);
    }

    public static TheoryData<string> Bugs => [.. Enum.GetNames<StorageBug>().Where(name => name != nameof(StorageBug.None))];
}

internal static class StorageRuns
{
    /// <summary>Tries at least so many crash states, or fewer if one of them fails.</summary>
    public static (SeedRuns.Result Result, long States) FindFailure(long states, StorageBug bug = StorageBug.None)
    {
        var tried = 0L;
        var first = bug == StorageBug.None ? SeedRuns.Wanted(1).From : 1;
        var result = SeedRuns.FindFailure(first, int.MaxValue, Run, () => Interlocked.Read(ref tried) >= states);
        return (result, tried);

        string? Run(ulong seed)
        {
            var trace = new StorageTrace(seed, bug);
            try
            {
                trace.Run();
                return null;
            }
            catch (Exception e)
            {
                return $"{(e is InvariantViolatedException ? e.Message : e.ToString())}\nreplay: {(bug == StorageBug.None ? "" : $"BUG={bug} ")}SEED={seed} STATE={trace.States} "
                    + "dotnet test --project Tests/Simulation -- --filter-method \"*A_log_keeps_what_was_acknowledged*\"";
            }
            finally
            {
                Interlocked.Add(ref tried, trace.States);
            }
        }
    }
}
