using Loadtests.Costs;

namespace Loadtests.Production;

/// <summary>A line of the table.</summary>
/// <param name="Key">The name of the figure in the output of `kload`.</param>
/// <param name="IsCompared">Whether the aim is for the ratio. Otherwise it is for the figure itself.</param>
/// <param name="Factor">Turns the figure of `kload` into the unit.</param>
internal sealed record ProductionRow(string Name, string Key, string Unit, Aim? Aim, bool IsCompared = true, double Factor = 1);

/// <summary>A run of `kload`, and the lines of the table that come from it. Pure.</summary>
internal sealed record ProductionLoad(string Name, string Command, string Options, params ProductionRow[] Rows)
{
    private const string Create = "--create --rf 3";
    private const string Short = "--topic-config retention.bytes=30000000,segment.bytes=30000000";
    private const string CpuPercent = "subject_cpu_percent";
    private const string CpuPerGb = "subject_cpu_s_per_gb";

    public static readonly ProductionLoad Latency = new(
        "latency", "latency", $"--topic small {Create} --partitions 6 --rate 2000 --tick 4ms",
        new("2,000 records/s: p50 of the acknowledgement", "ack_p50_ms", " ms", Aim.AtMost(0.5)),
        new("2,000 records/s: p99 of the acknowledgement", "ack_p99_ms", " ms", Aim.AtMost(0.4)),
        new("2,000 records/s: p99 until a consumer has the record", "e2e_p99_ms", " ms", Aim: null),
        new("2,000 records/s: CPU", CpuPercent, " %", Aim.AtMost(0.3)));

    public static readonly ProductionLoad Produce = new(
        "produce", "produce", $"--topic large {Create} --partitions 12 --connections 6 --idempotent {Short}",
        new("produce: rate", "mb_per_s", " MB/s", Aim.AtLeast(3)),
        new("produce: CPU for each GB", CpuPerGb, " s", Aim.AtMost(0.3)));

    public static readonly ProductionLoad Fetch = new(
        "fetch", "fetch", "--topic large --connections 6 --repeat",
        new("fetch: rate", "mb_per_s", " MB/s", Aim.AtLeast(2.5)),
        new("fetch: CPU for each GB", CpuPerGb, " s", Aim: null),
        new("memory of the three processes", "subject_rss_mb", " MB", Aim: null));

    public static readonly ProductionLoad Request = new(
        "request", "produce", $"--topic one {Create} --in-flight 1 --record-size 256 --batch-bytes 256",
        new ProductionRow("CPU for a request with one record", CpuPerGb, " µs", Aim.AtMost(400), IsCompared: false, Factor: 256e-3));

    public static readonly ProductionLoad Wide = new(
        "wide", "latency", $"--topic wide --partitions 900 {Create} --rate 500 --tick 2ms",
        new("500 records/s over 900 partitions: p99", "ack_p99_ms", " ms", Aim.AtMost(8), IsCompared: false),
        new("500 records/s over 900 partitions: CPU", CpuPercent, " %", Aim: null, IsCompared: false));

    /// <summary>In the order in which they run.</summary>
    public static readonly ProductionLoad[] All = [Latency, Produce, Fetch, Request, Wide];

    /// <summary>The figure that falls while the servers' code is being optimized.</summary>
    public string CostKey => Command == "latency" ? CpuPercent : CpuPerGb;

    /// <summary>The highest possible value of that figure.</summary>
    public double CostCeiling(int processors) => CostKey == CpuPercent ? 100.0 * processors : double.PositiveInfinity;

    /// <summary>The lines of the table, from the figures of each round.</summary>
    /// <param name="others">The rounds of what it is compared with; null if that was not measured.</param>
    public IEnumerable<Figure> FiguresOf(List<Func<string, double>> rounds, string other, List<Func<string, double>>? others)
    {
        foreach (var row in Rows)
        {
            var figure = new Figure(row.Name, row.Unit, rounds.ConvertAll(round => row.Factor * round(row.Key)), row.Aim);
            yield return row.IsCompared ? figure with { Other = other, OtherRounds = others?.ConvertAll(round => round(row.Key)) } : figure;
        }
    }
}
