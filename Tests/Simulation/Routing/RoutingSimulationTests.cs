using Federation.Core.Routing;

namespace Tests.Simulation.Routing;

/// <summary>
/// Whatever happens to leaders, homes and quotas behind a gateway: an idempotent producer never raises its epoch, and each of its batches is stored once and in order.
/// SEED repeats one run, SEEDS sets the number of runs (default 40).
/// </summary>
public sealed class RoutingSimulationTests
{
    private const int MaxSeedsPerBug = 2000;

    [Fact]
    public void Every_batch_is_stored_once_and_in_order()
    {
        var (batches, retries) = (0, 0);
        foreach (var seed in SeedRuns.Seeds(40))
        {
            var run = new RoutingSimulation(seed);
            var wrong = run.Run();
            Assert.True(wrong is null, $"{wrong}\nSEED={seed} dotnet test --project Tests/Simulation -- --filter-class \"*{nameof(RoutingSimulationTests)}\"");
            (batches, retries) = (batches + run.Producer.Written, retries + run.Producer.Retries);
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{batches} batches, {retries} retries");
        Assert.True(batches > 0 && retries > 0, $"{batches} batches, {retries} retries");
    }

    [Fact]
    public void Every_planted_bug_is_found() =>
        Assert.All(Enum.GetValues<PlantedBug>().Where(static bug => bug != PlantedBug.None), static bug => Assert.NotNull(FindBug(bug).Failure));

    [Fact]
    public void A_batch_that_overtakes_a_refused_one_can_lead_to_a_duplicate() =>
        Assert.NotNull(SeedRuns.FindFailure(
            1, MaxSeedsPerBug, static seed => new RoutingSimulation(seed, PlantedBug.RefusalForgotten).Run() is ['P', '8', ..] duplicate ? duplicate : null).Failure);

    /// <summary>Runs seeds until the bug breaks a rule.</summary>
    internal static SeedRuns.Result FindBug(PlantedBug bug) => SeedRuns.FindFailure(1, MaxSeedsPerBug, seed => new RoutingSimulation(seed, bug).Run());
}
