using Federation.Core.TenantMoves;
using Kernel.Machines;

namespace Tests.Unit.TenantMoves;

/// <summary>A move that would copy for ever says why.</summary>
public sealed class CatchUpWatchTests
{
    [Theory]
    [InlineData(false, 900, 800, 700, 600)]
    [InlineData(false, 900, 950)]
    [InlineData(true, 900, 900, 900)]
    [InlineData(true, 900, 990, 950, 960)]
    [InlineData(false, 900, 950, 990, 980)]
    [InlineData(false, 900, 950, 990, 0)]
    [InlineData(false, 0, 0, 0, 900, 950)]
    public void A_partition_is_named_while_the_target_gets_no_closer(bool isNamed, params int[] missing)
    {
        var watch = new CatchUpWatch("old", isKafka: true);
        foreach (var (i, left) in missing.Index())
        {
            watch.Observe([("orders-0", 0), ("orders-1", left)], new Instant(0) + (i * CatchUpWatch.Patience / 2));
        }

        Assert.Equal(isNamed ? true : null, watch.Problem?.Contains("records of orders-1", StringComparison.Ordinal));
    }
}
