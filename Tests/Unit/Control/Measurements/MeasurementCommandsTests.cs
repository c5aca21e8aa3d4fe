using System.Net.Http.Json;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Measurements;

/// <summary>`fed doctor`, `fed traffic`, `fed usage` and their routes, with real clients. The regions are not shared with other classes, whose traffic would count too.</summary>
public sealed class MeasurementCommandsTests(RunningRegions regions) : IClassFixture<RunningRegions>
{
    [Fact]
    public async Task What_clients_write_and_read_is_in_traffic_usage_metrics_and_findings()
    {
        await regions.CreateAsync("safe", records: 3);
        await regions.CreateAsync("risky", records: 0);

        // The gateway of us forwards these writes to the home.
        using (var producer = new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = regions.Gateway("us"), Acks = Acks.Leader, ClientId = "clicks" }).Build())
        {
            await producer.ProduceAsync("risky", new() { Value = "v" }, TestContext.Current.CancellationToken);
        }

        using (var consumer = regions.Consumer("reader"))
        {
            consumer.Assign(new TopicPartitionOffset("safe", 0, 0));
            await RunningRegions.NextAsync(consumer);
        }

        await Wait.UntilAsync(async () => await GetAsync("/v1/usage?total=true&regions=true", TrafficJson.Default.UsageReport)
            is { Rows: [{ Region: "eu", RecordsIn: 3, BytesOut: > 0, StoredBytes: > 0 }, { Region: "us", RecordsIn: 1, BytesOut: 0, StoredBytes: > 0 }] });
        await Wait.UntilAsync(async () => (await regions.FedAsync("doctor --tenant demo")).Output
            .Contains("warning, measured [producer-weak-acks] us: User:ANONYMOUS has written 1 record to topic risky of demo with acks=1", StringComparison.Ordinal));
        await Wait.UntilAsync(async () => (await regions.Http.GetStringAsync($"{regions.Url()}/metrics"))
            .Contains("federation_partition_in_records_total{region=\"eu\",tenant=\"demo\",topic=\"safe\",partition=\"0\"} 3\n", StringComparison.Ordinal));
        await Wait.UntilAsync(async () => await GetAsync("/v1/traffic/topics/safe", TrafficJson.Default.TopicTrafficDetails)
            is { Regions: [{ Partitions: [{ EndOffset: 3, SizeBytes: > 0 }] }, { Partitions: [{ EndOffset: 3 }] }] });

        var own = await GetAsync("/kafka/doctor", TrafficJson.Default.DoctorReport);
        Assert.Contains("`Acks = Acks.All`", Assert.Single(own.Findings, static finding => finding.Subject.Kind == "topic").Remedy, StringComparison.Ordinal);
        Assert.Equal(9, (await regions.FedAsync("doctor --check")).Code);
        Assert.Equal("risky", Assert.Single((await GetAsync("/v1/traffic/topics?topic=demo/risky,demo/absent", TrafficJson.Default.TopicTrafficList)).Topics).Name);
        Assert.Contains(await regions.RowsAsync("traffic"), static row => row.StartsWith("demo safe ", StringComparison.Ordinal));
        Assert.Equal(2, (await regions.RowsAsync("traffic demo/safe")).Length);
        Assert.Equal(["eu 1 running", "us 1 running"], (await regions.RowsAsync("cluster disks")).Select(static row => row[..12]));
        Assert.Matches(@"^\d{4}-\d\d,demo,,\d+,4,\d+,\d+,0$", Assert.Single(await regions.RowsAsync("usage --total --csv")));
        var overview = await GetAsync("/v1/traffic?samples=true", TrafficJson.Default.TrafficOverview);
        Assert.Equal((2, "eu"), (overview.Regions.Length, Assert.Single(overview.Links, static link => link.Region == "us").Source));
    }

    [Theory]
    [InlineData("usage --month 2026-13", 2, "such as 2026-12")]
    [InlineData("usage --month 12", 2, "such as 2026-12")]
    [InlineData("usage --csv -o json", 2, "use one of them")]
    [InlineData("usage --tenant absent", 3, "there is no tenant absent")]
    [InlineData("doctor --tenant absent", 3, "there is no tenant absent")]
    [InlineData("doctor --credential absent.json", 2, "there is no file absent.json")]
    [InlineData("traffic demo/safe --tenant acme", 2, "different tenants")]
    [InlineData("usage --tenant Demo", 3, "there is no tenant 'Demo'")]
    [InlineData("traffic --limit 0", 2, "1 to 1000 topics")]
    public Task Invalid_input_gets_a_clear_error(string line, int code, string message) => regions.RefusesAsync(line, code, message);

    private async Task<T> GetAsync<T>(string path, System.Text.Json.Serialization.Metadata.JsonTypeInfo<T> type) =>
        (await regions.Http.GetFromJsonAsync(regions.Url() + path, type, TestContext.Current.CancellationToken))!;
}
