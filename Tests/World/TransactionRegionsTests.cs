using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A topic outside bundles gets another home while transactions are open in it.</summary>
public sealed class TransactionRegionsTests
{
    private const string Topic = "orders";

    [Fact]
    public async Task A_move_and_a_failover_keep_what_was_committed_and_abort_what_is_open()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        await regions.StartAsync();
        await regions.FedAsync("us", "topic", "create", Topic, "--partitions", "1", "--home", "us", "--mirror", "eu", "--config", "rpo.max=0");

        using var first = Begin(regions.Gateway("us"), "first", "committed in us");
        first.CommitTransaction(Wait.Limit);
        using var aborted = Begin(regions.Gateway("us"), "aborted", "aborted in us");
        aborted.AbortTransaction(Wait.Limit);
        using var open = Begin(regions.Gateway("us"), "open", "open at the move");
        var moved = await MoveAsync(regions, "topic", "move", Topic, "--to", "eu", "--abort-transactions");
        Assert.Equal("none", moved.GetProperty("loss").GetString());
        Assert.Equal("aborted the open transactions of open", moved.GetProperty("reason").GetString());
        Assert.ThrowsAny<KafkaException>(() => open.CommitTransaction(Wait.Limit));

        using var second = Begin(regions.Gateway("eu"), "second", "committed in eu");
        second.CommitTransaction(Wait.Limit);
        using var lost = Begin(regions.Gateway("eu"), "lost", "open at the failover");
        await regions["eu"].KillAsync();
        await MoveAsync(regions, "failover", "--no-clients", "--region", "eu", "--accept-loss");
        JsonElement report = default;
        await Wait.UntilAsync(
            async () => (report = await MoveAsync(regions, "moves")).ToString().Contains("has aborted 1, with records from offset 8 on", StringComparison.Ordinal),
            Wait.Limit,
            () => $"{report}\n{regions.Output}");

        // With rpo.max=0, the next transaction needs the returned region.
        await regions["eu"].StartAsync();
        Assert.ThrowsAny<KafkaException>(() => lost.CommitTransaction(Wait.Limit));
        using var third = Begin(regions.Gateway("us"), "third", "committed in us again");
        third.CommitTransaction(Wait.Limit);
        string[] expected = ["committed in us", "committed in eu", "committed in us again"];
        Assert.Equal(expected, Read(regions.Gateway("us"), expected.Length));
        Assert.Equal(expected, Read(regions.Gateway("eu"), expected.Length));
    }

    /// <summary>A producer with one acknowledged record in an open transaction.</summary>
    private static IProducer<Null, string> Begin(string gateway, string id, string value)
    {
        var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = gateway, TransactionalId = id, TransactionTimeoutMs = 600_000 })
            .SetLogHandler(static (_, _) => { }).Build();
        producer.InitTransactions(Wait.Limit);
        producer.BeginTransaction();
        producer.Produce(Topic, new() { Value = value });
        Assert.Equal(0, producer.Flush(Wait.Limit));
        return producer;
    }

    private static List<string?> Read(string gateway, int count)
    {
        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig
        {
            BootstrapServers = gateway, GroupId = "unused", EnableAutoCommit = false, IsolationLevel = IsolationLevel.ReadCommitted,
        }).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, Offset.Beginning));
        return [.. Enumerable.Range(0, count).Select(_ => consumer.Consume(Wait.Limit)?.Message.Value)];
    }

    private static async Task<JsonElement> MoveAsync(TestFederation regions, params string[] command)
    {
        using var answer = JsonDocument.Parse(await regions.FedAsync("us", [.. command, "-o", "json"]));
        return answer.RootElement.GetProperty("moves")[0].Clone();
    }
}
