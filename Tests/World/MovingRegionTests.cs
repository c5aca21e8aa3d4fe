using Confluent.Kafka;
using Xunit;

namespace Tests.World;

/// <summary>Two regions as processes of their own, which learn each other's addresses from the control ledger alone.</summary>
public sealed class MovingRegionTests
{
    [Fact]
    public async Task Writes_and_replicas_follow_a_home_to_its_new_addresses()
    {
        await using var regions = TestFederation.OfSingleMachines("eu", "us");
        await regions.StartAsync();
        await regions.FedAsync("us", "topic", "create", "orders", "--home", "eu", "--mirror", "us");
        using var producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = regions.Gateway("us"), EnableIdempotence = true, MessageTimeoutMs = 600_000 }).Build();
        await producer.ProduceAsync("orders", new() { Value = "before" });
        var home = regions["eu"][1];
        await home.StopAsync();
        var during = producer.ProduceAsync("orders", new Message<Null, string> { Value = "during" });
        home.ChangePorts();
        await home.StartAsync();
        await during;
        await producer.ProduceAsync("orders", new() { Value = "after" });
        Assert.All(regions.Regions, static region => Assert.Equal(["before", "during", "after"], Read(region.Bootstrap)));
    }

    private static List<string> Read(string bootstrap)
    {
        using var consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig { BootstrapServers = bootstrap, GroupId = "none", EnableAutoCommit = false }).Build();
        consumer.Assign(new TopicPartitionOffset("orders", 0, Offset.Beginning));
        return [.. Enumerable.Range(0, 3).Select(i => consumer.Consume(Wait.Limit)?.Message.Value ?? $"nothing at {i}")];
    }
}
