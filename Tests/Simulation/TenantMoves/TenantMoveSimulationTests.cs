using Federation.Core.TenantMoves;

namespace Tests.Simulation.TenantMoves;

/// <summary>SEEDS sets the number of runs (default 100), FROM_SEED the first seed (default 1). SEED runs one seed alone.</summary>
public sealed class TenantMoveSimulationTests(ITestOutputHelper output)
{
    public static TheoryData<string> Bugs => [.. Enum.GetNames<MoveBug>().Skip(1)];

    [Fact]
    public void A_tenant_keeps_all_it_has_wherever_its_moves_are_interrupted()
    {
        var (from, count) = SeedRuns.Wanted(100);
        var sums = new int[3];
        var result = SeedRuns.FindFailure(from, count, seed =>
        {
            var run = new MoveSimulation(seed);
            var failure = FailureOf(run);
            foreach (var (i, counted) in new[] { run.Checks.Records, run.Checks.Switches, run.Cancellations }.Index())
            {
                Interlocked.Add(ref sums[i], counted);
            }

            return failure is null ? null : $"{failure}\nSEED={seed} dotnet test --project Tests/Simulation -c Release -- --filter-method \"*.A_tenant_keeps_all*\"\n\n{run.Describe()}";
        });
        output.WriteLine($"{result}: {sums[0]} records, {sums[1]} switches, {sums[2]} cancellations");
        Assert.True(result.Failure is null, result.Failure);
        Assert.True(count < 100 || sums.Min() > 0, "tenants moved, and moves were cancelled");
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bugs_are_found(string bug)
    {
        var result = SeedRuns.FindFailure(1, 3_000, seed => FailureOf(new(seed, Enum.Parse<MoveBug>(bug))) is { } found && FailureOf(new(seed)) is null ? found : null);
        output.WriteLine($"{bug}: seed {result.Seed}, {result.Failure}");
        Assert.NotNull(result.Failure);
    }

    private static string? FailureOf(MoveSimulation simulation) => Record.Exception(simulation.Run) is { } e ? e is InvariantViolatedException ? e.Message : $"{e}" : null;
}
