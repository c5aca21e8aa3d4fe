using Loadtests.Gateway;
using Loadtests.Load;
using Loadtests.Measure;
using Loadtests.Quotas;
using Loadtests.Tenants;

namespace Tests.Unit.Load;

public sealed class BenchTablesTests
{
    [Fact]
    public void The_gateways_table_has_medians_and_compares_places_round_by_round()
    {
        PlaceFigures direct = new("direct", new Listener("127.0.0.1:1")), gateway = new("gateway", new Listener("127.0.0.1:2"));
        foreach (var (one, other) in new[] { (1000, 900), (3000, 1500), (2000, 1600) })
        {
            direct.Produced.Add(Produced(one));
            gateway.Produced.Add(Produced(other));
            direct.HalfLoad.Add(HalfLoad(TimeSpan.FromMilliseconds(1)));
            gateway.HalfLoad.Add(HalfLoad(TimeSpan.FromMilliseconds(1.5)));
        }

        gateway.Connected.Add(4321);
        var lines = GatewayBenchTable.Text([direct, gateway], rate: 750).Split('\n');
        Assert.Equal("| direct | 2,000 MB/s | 1.00 | – | – | 1.00 ms | 1.00 ms | – | – | – |", lines[2]);
        Assert.Equal("| gateway | 1,500 MB/s | 0.80 | – | – | 1.50 ms | 1.50 ms | 4,321/s | – | – |", lines[3]);
        Assert.Equal("- gateway adds to ack p99, round by round: +0.50, +0.50, +0.50 ms; median +0.50 ms", lines[^1]);
    }

    [Fact]
    public void The_gateways_table_names_places_that_lost_records()
    {
        var direct = new PlaceFigures("direct", new Listener("127.0.0.1:1"));
        direct.HalfLoad.Add(HalfLoad(TimeSpan.FromMilliseconds(1)) with { Read = 9 });
        Assert.EndsWith("- direct: records could not be written, or were lost", GatewayBenchTable.Text([direct], rate: 1), StringComparison.Ordinal);
    }

    [Fact]
    public void The_tenants_table_has_a_column_for_each_side()
    {
        var sets = new[] { "many", "one" }.Select(name => new TenantSet(name, name, [new Listener("127.0.0.1:1")], topicsOfTenant: 10)).ToList();
        foreach (var set in sets)
        {
            set.Started.AddRange([3, 1, 2]);
            set.Memory.Add(100);
            set.MemoryInUse.Add(1234);
            set.OwnMetadata.Add(Latency(TimeSpan.FromMilliseconds(1)));
            set.AllMetadata.Add(Latency(TimeSpan.FromMilliseconds(2)));
        }

        var lines = TenantsBenchTable.Text(sets, topicsOfClient: 10).Split('\n');
        Assert.Equal("| figure | many | one |", lines[0]);
        Assert.Equal("|---|---:|---:|", lines[1]);
        Assert.Equal("| start until ready | 2.00 s | 2.00 s |", lines[2]);
        Assert.Equal("| memory with 1 clients | 1,234 MB | 1,234 MB |", lines[4]);
        Assert.Equal("| Metadata for all topics of a tenant, p50 / p99 | 2.00 / 2.00 ms | 2.00 / 2.00 ms |", lines[6]);
    }

    [Fact]
    public void The_quotas_table_compares_writes_round_by_round_and_has_the_fairness()
    {
        var neighbour = new Comparison("a neighbour");
        foreach (var (alone, beside) in new[] { (1.0, 1.2), (2.0, 2.0), (1.5, 1.8) })
        {
            neighbour.Without.Add(HalfLoad(TimeSpan.FromMilliseconds(alone)));
            neighbour.With.Add(HalfLoad(TimeSpan.FromMilliseconds(beside)));
        }

        var lines = QuotasBenchTable.Text([neighbour], quotas: [2, 4], rates: [1, 1]).Split('\n');
        Assert.Equal("| a neighbour | 1.50 ms | 1.80 ms | 1.200 |", lines[2]);
        Assert.EndsWith("with a capacity of 3 MB/s. They get 1.00, 1.00 MB/s: Jain's fairness index is 0.9000", lines[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--rounds", "--rounds needs a value")]
    [InlineData("--rounds x", "--rounds: 'x' is not a number of 0 or above")]
    [InlineData("--flush disk", "--flush is batch or os")]
    [InlineData("--speed 1", "--speed is not an option of gateway")]
    public void A_wrong_option_is_explained(string arguments, string message) =>
        Assert.Equal(message, Assert.Throws<ArgumentException>(() => GatewayBenchOptions.Parse(arguments.Split(' '))).Message);

    private static FlatOutResult Produced(double megabytesPerSecond) => new(1, 1, megabytesPerSecond, new LatencyRecorder(), Failed: 0);

    private static OpenLoopResult HalfLoad(TimeSpan ack) => new(Latency(ack), new LatencyRecorder(), new LatencyRecorder(), Sent: 10, Acknowledged: 10, Read: 10, Failed: 0);

    private static LatencyRecorder Latency(TimeSpan latency)
    {
        var recorder = new LatencyRecorder();
        recorder.Record(latency);
        return recorder;
    }
}
