using Loadtests.Bench;
using Loadtests.Load;
using Loadtests.Measure;

namespace Loadtests.Costs;

/// <summary>The rows about three brokers. Each is a `fed run`, and the first one also has all other roles of the region.</summary>
internal sealed class ClusterRows(CostsOptions options, Started started)
{
    private const int Brokers = 3;
    private const int IdleTopics = 50;
    private const int IdlePartitionsOfTopic = 100;

    /// <summary>This load has few requests in a second, and three processes compile at the same time. So they need a longer warm-up.</summary>
    private const int WarmUpFactor = 4;

    private readonly Kload _kload = new(options.Peers, started);
    private Task<BenchRegion>? _region;

    private Task<BenchRegion> RegionAsync => _region ??= StartAsync();

    /// <summary>The clusters run one after the other: three idle brokers of Apache Kafka take a large part of a small machine.</summary>
    public async Task<Figure[]> BrokersAsync()
    {
        List<double>? theirs = null;
        if (options.HasKafka)
        {
            var kafka = started.Add(() => new ApacheKafka(options.Peers, Brokers));
            try
            {
                await kafka.StartAsync(certificates: null).ConfigureAwait(false);
                theirs = await LoadAsync(kafka.Open, kafka.Pids).ConfigureAwait(false);
            }
            finally
            {
                await started.EndAllAsync().ConfigureAwait(false);
            }
        }

        var region = await RegionAsync.ConfigureAwait(false);
        var ours = await LoadAsync(new("three brokers", new(region.Broker)), region.Pids).ConfigureAwait(false);
        return [new("CPU of three brokers at 5,000 records/s", " %", ours, Aim.AtMost(0.25), ApacheKafka.Name, theirs)];
    }

    public async Task<Figure[]> PartitionsAsync()
    {
        var region = await RegionAsync.ConfigureAwait(false);
        Place gateway = new("gateway", new(region.Open)), direct = new("direct", new(region.Broker));
        await _kload.RunAsync("many", gateway, 0, 0, $"--topic idle --topics {IdleTopics} --partitions {IdlePartitionsOfTopic} --rf {Brokers} --write=false --limit 30s").ConfigureAwait(false);
        var through = await IdleAsync(region, gateway, "idle").ConfigureAwait(false);
        var without = await IdleAsync(region, direct, "demo.idle").ConfigureAwait(false);
        return
        [
            new("CPU of the region with a consumer of 5,000 idle partitions at its gateway", " %", through.Cpu, Aim.AtMost(1.1), "direct", without.Cpu),
            new("partitions in each of its fetch requests", "", [through.Named], Aim.AtMost(without.Named)),
        ];
    }

    private async Task<BenchRegion> StartAsync()
    {
        var region = started.Add(static () => new BenchRegion("os", Brokers));
        await region.StartAsync("data").ConfigureAwait(false);
        return region;
    }

    private async Task<List<double>> LoadAsync(Place place, IEnumerable<int> pids)
    {
        var rounds = new List<double>();
        for (var round = 1; round <= options.Rounds; round++)
        {
            var warmUp = round == 1 ? WarmUpFactor * options.WarmUpOf(place.IsKafka) : 0.5;
            var figures = await _kload.RunAsync(
                "latency", place, warmUp, 2 * options.Seconds, $"--topic steady --create --partitions 3 --rf {Brokers} --rate 5000 --pid {string.Join(',', pids)}").ConfigureAwait(false);
            rounds.Add(figures("subject_cpu_percent"));
            CostsCommand.Progress($"{place}: round {round}: {rounds[^1]:F0} %, end to end p99 {figures("e2e_p99_ms"):F1} ms");
        }

        return rounds;
    }

    private async Task<(List<double> Cpu, double Named)> IdleAsync(BenchRegion region, Place place, string prefix)
    {
        await using var consumer = await IdleConsumer.ConnectAsync(place.Listener, prefix, IdleTopics * IdlePartitionsOfTopic).ConfigureAwait(false);
        await consumer.PollAsync(TimeSpan.FromSeconds(options.WarmUpOf(isKafka: false))).ConfigureAwait(false);
        var (cpu, named) = (new List<double>(), 0.0);
        for (var round = 1; round <= options.Rounds; round++)
        {
            cpu.Add(await ProcessCost.PercentAsync(
                region.Pids, async () => named = await consumer.PollAsync(TimeSpan.FromSeconds(2 * options.Seconds)).ConfigureAwait(false)).ConfigureAwait(false));
            CostsCommand.Progress($"{place}: idle partitions: round {round}: {cpu[^1]:F1} %, {named:F0} partitions in a request");
        }

        return (cpu, named);
    }
}
