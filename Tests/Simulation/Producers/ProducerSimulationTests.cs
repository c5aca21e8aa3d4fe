namespace Tests.Simulation.Producers;

/// <summary>
/// Idempotent producers continue after a failover that has lost some of their records: without a fatal error, and without storing a record twice or in another
/// order. SEED repeats one run, SEEDS sets the number of runs (default 150).
/// </summary>
public sealed class ProducerSimulationTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_producer_continues_in_its_order_without_the_lost_records(bool isCutOff)
    {
        var lost = 0;
        foreach (var seed in SeedRuns.Seeds(150))
        {
            var run = new ProducerSimulation(seed, isCutOff: isCutOff);
            var wrong = run.Run();
            Assert.True(wrong is null, $"{wrong}\nSEED={seed} dotnet test --project Tests/Simulation -- --filter-class \"*{nameof(ProducerSimulationTests)}\"");
            lost += run.Lost;
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{lost} records lost");
    }

    [Fact]
    public void A_planted_bug_is_found() =>
        Assert.Contains(Enumerable.Range(1, 300), static seed => new ProducerSimulation((ulong)seed, isHasty: true).Run() is not null);
}
