using Loadtests.Costs;

namespace Tests.Unit.Load;

public sealed class CostTableTests
{
    [Fact]
    public void Ratios_are_taken_round_by_round_and_compared_with_the_aim()
    {
        var table = new CostTable();
        table.Add(new("produce", " MB/s", [900, 1500, 1600], Aim.AtLeast(0.9), "direct", [1000, 3000, 2000]));
        table.Add(new("idle", " %", [0.5], Aim.AtMost(1)));
        table.Add(new("fetch", " MB/s", [20], Aim.AtLeast(1), "Apache Kafka", OtherRounds: null));
        Assert.Equal(
            ["| produce | 1,500 MB/s | direct: 2,000 MB/s | 0.80 (0.50 to 0.90) | ≥ 0.9 | **no** |", "| idle | 0.5 % |  |  | ≤ 1 % | yes |", "| fetch | 20 MB/s |  |  | ≥ 1 |  |"],
            table.ToString().Split('\n')[2..]);
        Assert.False(table.HasGap);
    }

    [Fact]
    public void A_figure_without_a_result_is_a_gap()
    {
        var table = new CostTable();
        table.Add(new("produce", " MB/s", [900], Aim.AtLeast(0.9), "direct", [0]));
        Assert.True(table.HasGap);
        Assert.Contains("| produce | **not measured**", table.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unknown_row_is_refused()
    {
        Assert.Equal(["up", "tls"], CostsOptions.Parse(["--rows", "up,tls"]).Rows);
        Assert.Contains("'upp'", Assert.Throws<ArgumentException>(static () => CostsOptions.Parse(["--rows", "tls,upp"])).Message, StringComparison.Ordinal);
    }
}
