using System.Globalization;
using System.Net.Http.Json;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Causes failures in real processes, and finds the metrics that their alerts need. Prometheus' own tool then evaluates the rules on what was scraped.</summary>
public sealed class AlertMetricsTests : IDisposable
{
    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_leader_crashes_its_isrs_shrink_and_the_controller_quorum_is_lost()
    {
        await using var brokers = new BrokerTrio();
        await brokers.StartAsync();
        await brokers.CreateAsync("t", partitions: 3, minInSync: 2);
        await brokers.UntilInSyncAsync("t", 3);
        var leader = brokers.Partitions("t")[0].Leader;
        int[] others = [.. Enumerable.Range(1, 3).Where(id => id != leader)];
        async Task<string[]> ScrapeAsync() => await Task.WhenAll(others.Select(id => brokers[id].MetricsAsync()));

        await brokers[leader].KillAsync();
        var scraped = await UntilAsync(
            ScrapeAsync, static all => Sum(all, "broker_election_seconds_count") > 0 && Sum(all, "broker_isr_shrinks_total") >= 3 && Sum(all, "broker_under_replicated_partitions") == 3);
        Assert.True(Sum(scraped, "broker_election_seconds_sum") > 0);
        Assert.Contains("broker_election_seconds_bucket{le=\"5\"}", scraped[0], StringComparison.Ordinal);
        await FiresAsync(scraped, "FederationPartitionsUnderReplicated");

        await brokers[others[1]].KillAsync();
        others = others[..1];
        await FiresAsync(await UntilAsync(ScrapeAsync, static all => Sum(all, "broker_has_controller") == 0), "FederationControllerQuorumLost", "FederationBrokerWithoutController");
    }

    [Fact(Explicit = true)]
    public async Task Records_are_timed_a_group_falls_behind_and_the_control_quorum_is_lost()
    {
        await using var regions = TestFederation.OfSingleMachines("eu", "us", "ap");
        await regions.StartAsync();
        await regions.UntilAllVoteAsync();
        var url = regions.Url("eu");
        async Task<string[]> ScrapeAsync() => [await _http.GetStringAsync($"{url}/metrics")];
        await PostAsync($"{url}/v1/topics", new { name = "orders", mirrors = (string[])["us"] });

        // A reader waits at the end of the topic, while records are written.
        using (var stream = new HttpRequestMessage(HttpMethod.Get, $"{url}/kafka/topics/orders/records") { Headers = { { "Accept", "text/event-stream" } } })
        using (await _http.SendAsync(stream, HttpCompletionOption.ResponseHeadersRead))
        {
            string[] times = ["federation_gateway_produce_seconds_count", "broker_delivery_seconds_count", "federation_link_lag_seconds_count"];
            await UntilAsync(
                async () =>
                {
                    await PostAsync($"{url}/kafka/topics/orders/records", "an order");
                    return await ScrapeAsync();
                },
                all => times.All(metric => Sum(all, metric) >= 2));
        }

        await PostAsync($"{url}/v1/groups/billing/reset", new { to = "earliest", create = true, topics = new[] { new { name = "orders" } } });
        await PostAsync($"{url}/v1/groups/billing/limits", new { records = 1 });
        await FiresAsync(await UntilAsync(ScrapeAsync, static all => Sum(all, "federation_group_lag_records") >= 2), "FederationGroupLagRecords");

        await Task.WhenAll(regions.Machines.Where(static machine => machine.Region != "eu").Select(static machine => machine.KillAsync()));
        await FiresAsync(await UntilAsync(ScrapeAsync, static all => Sum(all, "federation_control_available") == 0), "FederationControlQuorumLost", "FederationControlUnavailable");
    }

    [Fact]
    public async Task A_disk_becomes_full()
    {
        await using var volume = await LoopVolume.CreateAsync(megabytes: 512);
        await using var regions = TestFederation.OfSingleMachines("eu");
        regions.Machines.Single().Variables["FED_DATA"] = Path.Combine(volume.MountPoint, "data");
        await regions.StartAsync();
        async Task<string[]> ScrapeAsync() => [await _http.GetStringAsync($"{regions.Url("eu")}/metrics")];
        static double Free(string[] all) => Sum(all, "federation_disk_free_bytes") / Sum(all, "federation_disk_total_bytes");
        await UntilAsync(ScrapeAsync, static all => Free(all) > 0.1);

        volume.Fill();
        await FiresAsync(await UntilAsync(ScrapeAsync, static all => Free(all) < 0.1), "FederationDiskNearlyFull");
    }

    private static IEnumerable<(string Name, string Labels, string Value)> Samples(string scraped) => scraped.Split('\n').Where(static line => line is [not '#', ..]).Select(static line =>
    {
        var (name, value) = (line.IndexOfAny(['{', ' ']), line.LastIndexOf(' '));
        return (line[..name], line[name..value].Trim('{', '}'), line[(value + 1)..]);
    });

    /// <summary>The sum of a metric's samples; NaN if it has none.</summary>
    private static double Sum(string[] scraped, string metric) =>
        scraped.SelectMany(Samples).Where(sample => sample.Name == metric).Select(static sample => double.Parse(sample.Value, CultureInfo.InvariantCulture)).DefaultIfEmpty(double.NaN).Sum();

    private static async Task<string[]> UntilAsync(Func<Task<string[]>> scrape, Func<string[], bool> holds)
    {
        string[] last = [];
        await Wait.UntilAsync(async () => holds(last = await scrape()), () => $"the metrics do not show it:\n{string.Join('\n', last)}");
        return last;
    }

    /// <summary>Checks that alerts fire if the processes go on answering as they have.</summary>
    private static async Task FiresAsync(string[] scraped, params string[] alerts)
    {
        var series = scraped.SelectMany(static (text, process) => Samples(text).Select(sample =>
            new { series = $"{sample.Name}{{instance=\"{process}\",{sample.Labels}}}", values = $"{sample.Value}x15" }));
        var checks = alerts.Select(static alert => new
        {
            expr = $"group(ALERTS{{alertname=\"{alert}\",alertstate=\"firing\"}})", eval_time = "15m", exp_samples = new[] { new { labels = "{}", value = 1 } },
        });
        var file = Path.GetTempFileName();
        try
        {
            // JSON is YAML too.
            string[] rules = [Path.Combine(SourceTree.Root, "deploy", "observe", "alerts.yaml")];
            var test = new { interval = "1m", input_series = series, promql_expr_test = checks };
            File.WriteAllText(file, System.Text.Json.JsonSerializer.Serialize(new { rule_files = rules, tests = new[] { test } }));
            await Run.AsyncOk(RealParts.Program("promtool"), ["test", "rules", file]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private async Task PostAsync(string url, object body)
    {
        using var answer = await _http.PostAsJsonAsync(url, body);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }
}
