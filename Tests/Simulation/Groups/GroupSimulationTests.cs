using Xunit;

namespace Tests.Simulation.Groups;

/// <summary>SEEDS says how many seeds are run (default 20), SEED runs that one alone.</summary>
public class GroupSimulationTests
{
    private const int Steps = 1200;

    [Fact]
    public void Groups_keep_their_promises_whatever_happens()
    {
        var syncs = 0L;
        foreach (var seed in SeedRuns.Seeds(20))
        {
            try
            {
                var simulation = new GroupSimulation(seed);
                simulation.Run(Steps);
                syncs += simulation.Syncs;
            }
            catch (Exception e)
            {
                throw new Xunit.Sdk.XunitException($"SEED={seed}: {e.Message}", e);
            }
        }

        Assert.True(syncs > 0, "somebody synced");
    }
}
