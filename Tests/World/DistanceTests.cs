using System.Net.Http.Json;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Regions of `fed up --distance`.</summary>
public sealed class DistanceTests
{
    private const int Records = 3_000;
    private const int RoundTripMs = 200;

    [Fact]
    public async Task Records_cross_compressed_in_both_directions_and_count_for_their_tenant()
    {
        await using var federation = new FederationProcess(["eu", "us"], "--distance", $"{RoundTripMs}ms");
        await federation.StartAsync();
        await federation.FedAsync("topic", "create", "orders", "--home", "eu", "--mirror", "us", "--config", "rpo.max=0");
        var values = Enumerable.Range(0, Records).Select(static n => $"{n}{new string('x', 1_000)}").ToList();
        var config = new ProducerConfig { BootstrapServers = federation.Gateway("us"), EnableIdempotence = true };
        using (var producer = new ProducerBuilder<Null, string>(config).Build())
        {
            await Task.WhenAll(values.Select(value => producer.ProduceAsync("orders", new Message<Null, string> { Value = value })));
        }

        Assert.Equal(values, Replicas.ReadAll(federation.Gateway("us"), "orders", partitions: 1).Select(static record => record.Value));

        // us has forwarded the records, and eu has mirrored them back.
        using var http = new HttpClient { BaseAddress = new($"{federation.Url("eu")}") };
        UsageRow[] usage = [];
        async Task<bool> IsCountedAsync()
        {
            usage = (await http.GetFromJsonAsync("/v1/usage?total=true&regions=true&tenant=demo", TrafficJson.Default.UsageReport))!.Rows;
            return usage.Sum(static row => row.RecordsIn) == Records && usage.Count(static row => row.LinkBytes > 0) == 2;
        }

        await Wait.UntilAsync(IsCountedAsync, () => string.Join<UsageRow>('\n', usage));
        Assert.All(usage, static row => Assert.InRange(row.LinkBytes, 1, Records * 100));
        Assert.Matches(@"link_bytes\s+\S+,[1-9]\d*\s*$", await federation.FedAsync("usage", "--total", "--csv", "--link-bytes"));

        var links = (await http.GetFromJsonAsync("/v1/traffic", TrafficJson.Default.TrafficOverview))!.Links;
        var link = Assert.Single(links, static link => link.Source == "eu");
        Assert.True(link is { RoundTripMs: >= RoundTripMs, Saving: > 0.9 }, $"{link}");
        Assert.Matches(@"eu\s+us\s+\S+\s+[\d.]+ms\s+\S+\s+\d+%", await federation.FedAsync("usage", "--links"));
    }
}
