using Loadtests.Costs;
using Loadtests.Production;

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
    public void A_figure_with_an_aim_of_its_own_is_converted_and_not_compared()
    {
        var table = new CostTable();
        ProductionLoad.Request.FiguresOf([static _ => 4000], "Apache Kafka", [static _ => 4]).ToList().ForEach(table.Add);
        Assert.Contains("record | 1,024 µs |  |  | ≤ 400 µs | **no** |", table.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 100.0, 100.0)]
    [InlineData(false, 100.0, 101.0, 90.0)]
    [InlineData(false, 100.0, 90.0, 91.0)]
    [InlineData(false, 191.0, 190.0, 190.0)]
    [InlineData(true, 100.0, 90.0, 99.0, 87.0)]
    public void The_warm_up_lasts_until_two_steps_gain_nothing(bool isOver, params double[] costs) =>
        Assert.Equal(isOver, WarmUp.IsOver(costs, ceiling: 200));

    [Theory]
    [InlineData("--loads", "wider")]
    [InlineData("--program", "no-such-fed")]
    public void An_unknown_load_or_program_is_refused(string option, string value) => Assert.Contains(
        value, Assert.Throws<ArgumentException>(() => ProductionOptions.Parse([option, value])).Message, StringComparison.Ordinal);

    [Fact]
    public void An_unknown_row_is_refused()
    {
        Assert.Equal(["up", "tls"], CostsOptions.Parse(["--rows", "up,tls"]).Rows);
        Assert.Contains("'upp'", Assert.Throws<ArgumentException>(static () => CostsOptions.Parse(["--rows", "tls,upp"])).Message, StringComparison.Ordinal);
    }
}
