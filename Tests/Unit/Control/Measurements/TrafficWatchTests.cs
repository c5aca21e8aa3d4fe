using Federation.Control.Measurements;
using Federation.Core.Connections;
using Federation.Core.Health;
using Federation.Core.Measurements;
using Federation.Core.Mirroring;
using Hosting;
using Kernel;
using Kernel.Ids;
using static Tests.Unit.Measurements.Sampled;

namespace Tests.Unit.Measurements;

/// <summary>What a region makes of the reports of its gateways, and of the samples of its disks and links.</summary>
public sealed class TrafficWatchTests
{
    private const long StartMs = 1_800_000_000_000;
    private static readonly RequestedTopic Orders = new("acme", "acme.orders", default);
    private readonly Federation.Core.Homes.FederationImage _image = Ledger().Image;
    private readonly TrafficWatch _watch = new(StartMs);

    [Fact]
    public void Steady_traffic_has_the_same_rate_in_every_step_of_the_last_hour_whenever_the_reports_arrive()
    {
        var (random, nowMs) = (new Random(RandomSeed.Choose()), StartMs);
        _watch.Observe(ClusterAt(0, Topic("acme.orders", 2)), _image, StartMs);
        while (nowMs < StartMs + 5_000_000)
        {
            var durationMs = random.Next(1, 6000);
            _watch.Add(new([new(Orders, 1, new(100L * durationMs, durationMs, 0))], []) { DurationMs = durationMs }, nowMs += durationMs);
        }

        var (tenant, topic) = (_watch.SamplesOf(["acme", "globex"], nowMs), _watch.Topics["acme.orders"]);
        var hour = topic.SamplesAt(_watch.SinceMs, nowMs);
        Assert.Equal((360, 0, 120, 0), (tenant.Steps.Length, tenant.StartMs % 10_000, hour.Steps.Length, hour.StartMs % 30_000));
        Assert.All([.. tenant.Steps, .. hour.Steps, topic.RatesOf(1, nowMs), _watch.RatesOf("acme", nowMs)], static rates => Assert.Equal(1000, rates.RecordsIn, 0.01));
        Assert.Equal((default, nowMs - StartMs), (topic.RatesOf(0, nowMs), topic.Total.RecordsIn));

        // Without reports, old steps must not come round again.
        Assert.Equal(default, topic.RatesAt(nowMs + 60_000));
        _watch.Add(new([new(Orders, 1, new(0, 0, 1))], []) { DurationMs = 5000 }, nowMs += 4_000_000);
        Assert.All(_watch.SamplesOf(["acme"], nowMs).Steps, static rates => Assert.Equal(0, rates.RecordsIn));
    }

    [Fact]
    public void Traffic_of_a_new_topic_waits_for_its_name_and_ends_with_the_topic()
    {
        var id = Guid.NewGuid();
        _watch.Add(new([new(new("acme", "", id), 0, new(70, 1, 0)), new(Orders, 0, new(0, 0, 30))], []) { DurationMs = 5000 }, StartMs + 5000);
        _watch.Observe(ClusterAt(5), _image, beganMs: StartMs + 4999);
        Assert.Empty(_watch.Topics);
        _watch.Observe(ClusterAt(10, Topic("acme.orders", id: id)), _image, StartMs + 10_000);
        Assert.Equal(new(70, 1, 30), _watch.Topics["acme.orders"].Total);
        _watch.Observe(ClusterAt(15, Topic("acme.orders", id: Guid.NewGuid())), _image, StartMs + 15_000);
        Assert.Empty(_watch.Topics);
    }

    [Fact]
    public void The_samples_begin_again_when_the_clock_is_set_back()
    {
        _watch.Add(new([new(Orders, 0, new(1, 1, 0))], []) { DurationMs = 5000 }, StartMs + 86_400_000);
        _watch.Add(new([new(Orders, 0, new(300, 30, 0))], []) { DurationMs = 5000 }, StartMs + 5000);
        Assert.Equal(new(10, 1, 0), _watch.RatesOf("acme", StartMs + 20_000));
    }

    [Fact]
    public void Producers_are_limited_for_each_tenant_and_forgotten_when_they_stop()
    {
        CountedProducer Producer(RequestedTopic topic, int n) => new(topic, $"User:p{n}", ClientSoftware.Unknown, "", 1, 5);
        var cluster = ClusterAt(0, Topic("acme.orders"), Topic("globex.t"));
        _watch.Observe(cluster, _image, StartMs);
        _watch.Add(new([], [.. Enumerable.Range(0, 1000).Select(n => Producer(Orders, n)), Producer(new("globex", "globex.t", default), 0), Producer(Orders, 0)]), StartMs);
        Assert.Equal(Limits.MaxWatchedProducersPerTenant + 1, _watch.Producers(StartMs).Count);
        Assert.Equal(10, _watch.Producers(StartMs)[0].Counted.Records);
        _watch.Observe(cluster, _image, StartMs + 900_000);
        _watch.Add(new([], [Producer(Orders, 999)]), StartMs + 900_000);
        Assert.Equal("User:p999", Assert.Single(_watch.Producers(StartMs + 900_000)).Counted.Principal);
    }

    [Fact]
    public void Metrics_are_limited_and_every_tenant_has_some()
    {
        using var text = new StringWriter();
        var cluster = ClusterAt(0, Enumerable.Range(0, 10_000).Select(static n => Topic($"acme.t{n}", 3)).Append(Topic("globex.small")).Append(Topic("__consumer_offsets")));
        TrafficMetrics.Write(new MetricWriter(text), new(new("eu"), _image, cluster), _watch);
        var lines = text.ToString().Split('\n');
        Assert.All(["federation_topic_size_bytes{", "federation_partition_in_bytes_total{"], name =>
            Assert.Equal(Limits.MaxMeasuredTopicsPerTenant + 1, lines.Count(line => line.StartsWith(name, StringComparison.Ordinal))));
        Assert.Contains("federation_topic_size_bytes{tenant=\"globex\",topic=\"small\"} 100", lines);
        Assert.Contains("federation_tenant_stored_bytes{tenant=\"acme\"} 3000000", lines);
        Assert.Contains("federation_topics_omitted 9800", lines);
    }

    [Fact]
    public void A_disk_that_fills_has_a_forecast_and_one_that_retention_empties_has_none()
    {
        double? Forecast(Func<int, long> used, int seconds)
        {
            var watch = new DiskWatch();
            return Enumerable.Range(0, (seconds / 10) + 1).Select(n => watch.Observe(
                new(At(n * 10), 1, [BrokerOf(1, disk: new("/data", 10_000_000, 10_000_000 - used(n * 10), 0))], new Dictionary<string, TopicSample>()))).ToList()[^1][0].FullInSeconds;
        }

        Assert.Equal(9400, Forecast(static seconds => 1000L * seconds, 600)!.Value, 0.1);
        Assert.Null(Forecast(static seconds => 1000L * seconds, 50));
        Assert.Null(Forecast(static seconds => 1000L * Math.Min(seconds, 600), 4300));
        Assert.False(Forecast(static seconds => 1000L * (seconds % 300), 3590) < 86_400);
    }

    [Fact]
    public void A_link_has_the_worst_lag_of_its_partitions_and_a_tenant_sees_only_its_own()
    {
        var (links, us) = (new LinkWatch(), new RegionId("us"));
        PartitionMirrorStatus[] mirrors =
        [
            new("acme.t", 0, "us", "eu", MirrorState.Following, 10, 10, 0, null), new("globex.t", 0, "us", "eu", MirrorState.CatchingUp, 50, 20, 700, null),
        ];
        links.Observe(mirrors, new Dictionary<RegionId, long> { [us] = 1000 }, new(At(0), StartMs));
        links.Observe(mirrors, new Dictionary<RegionId, long> { [us] = 6000 }, new(At(10), StartMs + 10_000));
        var all = Assert.Single(TrafficResources.Links(new("eu"), mirrors, links, Audience.All, withSamples: true));
        Assert.Equal(new("us", "eu", "catching-up", 2, 500, 700, 30, all.Samples), all);
        Assert.Equal(new(StartMs + 10_000, 500, 700, 30), Assert.Single(all.Samples!));
        Assert.Equal(new("us", "eu", "following", 1, null, 0, 0, null), Assert.Single(TrafficResources.Links(new("eu"), mirrors, links, new(["acme"]), withSamples: true)));
        Assert.Null(Assert.Single(LinkState.Of([mirrors[0] with { State = MirrorState.Connecting }])).LagMs);
    }
}
