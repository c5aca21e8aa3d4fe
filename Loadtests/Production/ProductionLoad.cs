using Loadtests.Costs;

namespace Loadtests.Production;

/// <summary>A line of the table.</summary>
/// <param name="Key">The name of the figure in the output of `kload`.</param>
/// <param name="IsCompared">Whether the aim is for the ratio. Otherwise it is for the figure itself.</param>
internal sealed record ProductionRow(string Name, string Key, string Unit, Aim? Aim, bool IsCompared = true);

/// <summary>A run of `kload`, and the lines of the table that come from it. Pure.</summary>
/// <param name="WarmUpFactor">A load with few requests in a second needs longer until its code is optimized.</param>
internal sealed record ProductionLoad(string Name, string Command, string Options, int WarmUpFactor, params ProductionRow[] Rows)
{
    private const string Create = "--create --rf 3";
    private const string Short = "--topic-config retention.bytes=30000000,segment.bytes=30000000";
    private const string Sparse = $"{Create} --rate 500 --tick 2ms";

    public static readonly ProductionLoad Latency = new(
        "latency", "latency", $"--topic small {Create} --partitions 6 --rate 2000 --tick 4ms", WarmUpFactor: 2,
        new("2,000 records/s: p50 of the acknowledgement", "ack_p50_ms", " ms", Aim: null),
        new("2,000 records/s: p99 of the acknowledgement", "ack_p99_ms", " ms", Aim.AtMost(0.3)),
        new("2,000 records/s: p99 until a consumer has the record", "e2e_p99_ms", " ms", Aim: null),
        new("2,000 records/s: CPU", "subject_cpu_percent", " %", Aim.AtMost(0.35)));

    public static readonly ProductionLoad Produce = new(
        "produce", "produce", $"--topic large {Create} --partitions 12 --connections 6 --idempotent {Short}", WarmUpFactor: 1,
        new("produce: rate", "mb_per_s", " MB/s", Aim.AtLeast(3)),
        new("produce: CPU for each GB", "subject_cpu_s_per_gb", " s", Aim.AtMost(0.3)));

    public static readonly ProductionLoad Fetch = new(
        "fetch", "fetch", "--topic large --connections 6 --repeat", WarmUpFactor: 1,
        new("fetch: rate", "mb_per_s", " MB/s", Aim.AtLeast(2)),
        new("fetch: CPU for each GB", "subject_cpu_s_per_gb", " s", Aim.AtMost(0.5)),
        new("memory of the three processes", "subject_rss_mb", " MB", Aim.AtMost(0.2)));

    public static readonly ProductionLoad Narrow = new(
        "6 partitions", "latency", $"--topic narrow --partitions 6 {Sparse}", WarmUpFactor: 2,
        new ProductionRow("500 records/s over 6 partitions, default flush: p99", "ack_p99_ms", " ms", Aim.AtMost(10), IsCompared: false));

    public static readonly ProductionLoad Wide = new(
        "wide", "latency", $"--topic wide --partitions 900 {Sparse}", WarmUpFactor: 1,
        new("500 records/s over 900 partitions, default flush: p99", "ack_p99_ms", " ms", Aim.AtMost(10), IsCompared: false),
        new("500 records/s over 900 partitions, default flush: CPU", "subject_cpu_percent", " %", Aim.AtMost(1)));

    /// <summary>The lines of the table, from the figures of each round.</summary>
    /// <param name="others">The rounds of what it is compared with; null if that was not measured.</param>
    public IEnumerable<Figure> FiguresOf(List<Func<string, double>> rounds, string other, List<Func<string, double>>? others)
    {
        foreach (var row in Rows)
        {
            var figure = new Figure(row.Name, row.Unit, rounds.ConvertAll(round => round(row.Key)), row.Aim);
            yield return row.IsCompared ? figure with { Other = other, OtherRounds = others?.ConvertAll(round => round(row.Key)) } : figure;
        }
    }
}
