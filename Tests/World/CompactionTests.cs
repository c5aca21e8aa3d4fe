using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A compacted topic with a mirror, written and read through the gateways.</summary>
public sealed class CompactionTests
{
    [Fact]
    public async Task Each_region_compacts_its_replica_and_the_mirror_stays_equal()
    {
        await using var federation = new FederationProcess(["eu", "us"], "--set", "log.cleaner.backoff.ms=100");
        await federation.StartAsync();
        await federation.FedAsync(
            "topic", "create", "table", "--partitions", "1", "--home", "eu", "--mirror", "us",
            "--config", "cleanup.policy=compact", "--config", "max.compaction.lag.ms=100", "--config", "delete.retention.ms=0");
        var config = new ProducerConfig { BootstrapServers = federation.Gateway("eu"), EnableIdempotence = true, CompressionType = CompressionType.Zstd };
        using var producer = new ProducerBuilder<string, string?>(config).Build();
        foreach (var (key, value, latest) in ((string, string?, string?)[])[("a", "1", null), ("b", "1", null), ("a", "2", null), ("b", null, "a=2"), ("c", "1", "a=2 c=1")])
        {
            await producer.ProduceAsync("table", new() { Key = key, Value = value }, TestContext.Current.CancellationToken);
            foreach (var region in latest is null ? [] : federation.Regions)
            {
                var found = "";
                await Wait.UntilAsync(() => Task.FromResult((found = Read(federation.Gateway(region))) == latest), () => $"{region} has {found}\n{federation.Output}");
            }
        }

        Assert.Contains("equal", await federation.FedAsync("mirror", "verify", "table"), StringComparison.Ordinal);
    }

    private static string Read(string gateway)
    {
        var config = new ConsumerConfig { BootstrapServers = gateway, GroupId = "reader", EnableAutoCommit = false, EnablePartitionEof = true, FetchWaitMaxMs = 10 };
        using var consumer = new ConsumerBuilder<string, string?>(config).Build();
        consumer.Assign(new TopicPartitionOffset("table", 0, Offset.Beginning));
        var records = new List<string>();
        while (consumer.Consume(TimeSpan.FromSeconds(10)) is { IsPartitionEOF: false, Message: var record })
        {
            records.Add($"{record.Key}={record.Value}");
        }

        return string.Join(' ', records);
    }
}
