using System.Buffers.Binary;
using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A bundle's home is lost while its mirror has more of one topic than of another.</summary>
public sealed class BundleCutTests
{
    private const string Orders = "orders";
    private const string Debits = "bank-debits";
    private const string Credits = "bank-credits";
    private const string Group = "bank-app";

    [Fact]
    public async Task The_new_home_has_whole_transactions_with_their_offsets_and_the_old_producer_stays_fenced()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu", "ap");
        await regions.StartAsync();
        await regions.UntilAllVoteAsync();
        foreach (var topic in new[] { Orders, Debits, Credits })
        {
            await regions.FedAsync("us", "topic", "create", topic, "--partitions", "1", "--home", "eu", "--mirror", "us,ap");
        }

        await regions.FedAsync("us", "bundle", "create", "bank", "--prefix", "bank-", "--topic", Orders, "--home", "eu", "--mirror", "us,ap");
        await Wait.UntilAsync(() => Task.FromResult(BatchEnds(SegmentOf(regions, "__bundle_commits.bank-")).Count > 0), () => regions.Output);

        // While one mirror is down, the home keeps the commit log. So the other one can be set back below, as if its link had been slow.
        await regions["ap"].KillAsync();
        using (var orders = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = regions.Gateway("eu") }).Build())
        {
            await Task.WhenAll(Enumerable.Range(1, 6).Select(order => orders.ProduceAsync(Orders, new() { Value = $"{order}" }, TestContext.Current.CancellationToken)));
        }

        using var old = Transfer(regions.Gateway("eu"), "bank-old", 1, 2, 3, 4, 5);
        using (var plain = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = regions.Gateway("eu") }).Build())
        {
            await plain.ProduceAsync(Debits, new() { Value = "plain" }, TestContext.Current.CancellationToken);
        }

        await Wait.UntilAsync(
            () => Task.FromResult(BatchEnds(SegmentOf(regions, Debits)).Count >= 11 && BatchEnds(SegmentOf(regions, Credits)).Count >= 10),
            () => regions.Output);
        await Replicas.FollowAsync(regions.Gateway("eu"), regions.Gateway("us"), Orders, partitions: 1, () => regions.Output);
        await regions["eu"].KillAsync();
        await regions["us"].KillAsync();

        // The third credit has no marker, and the later ones are missing.
        var segment = SegmentOf(regions, Credits)!;
        var length = BatchEnds(segment)[4];
        using (var file = File.OpenWrite(segment))
        {
            file.SetLength(length);
        }

        // The broker would restore them from its journal. After a kill, the other segments are complete without it.
        Array.ForEach(Directory.GetFiles(regions["us"][1].DataFolder, "*.journal", SearchOption.AllDirectories), File.Delete);
        await Task.WhenAll(regions["us"].StartAsync(), regions["ap"].StartAsync());
        await regions.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--to", "us", "--accept-loss");
        Assert.Equal(3, CommittedOffset(regions.Gateway("us")));
        using var moved = Transfer(regions.Gateway("us"), "bank-new", 4);
        Assert.Equal(["1 in bank-old", "2 in bank-old", "3 in bank-old", "4 in bank-new"], Read(regions.Gateway("us"), Debits, 4));
        Assert.Equal(["1 in bank-old", "2 in bank-old", "3 in bank-old", "4 in bank-new"], Read(regions.Gateway("us"), Credits, 4));

        // The record behind the incomplete transactions comes back without the old home, and without them.
        using var moves = JsonDocument.Parse(await regions.FedAsync("us", "moves", "-o", "json"));
        var fork = Assert.Single(moves.RootElement.GetProperty("forks").EnumerateArray()).GetProperty("fork").GetString()!;
        Assert.Equal(["5 in bank-old", "plain"], Read(regions.Gateway("us"), fork, 2));
        await regions.FedAsync("us", "moves", "reconcile", fork);

        // The old home has the offset 5, and still knows the old producer.
        await regions["eu"].StartAsync();
        await Wait.UntilAsync(
            async () => (await Run.AsyncToEnd("dotnet", [Run.Fed, "bundle", "move", "bank", "--to", "eu", "--url", regions.Url("us")], Run.Limit)).ExitCode == 0, () => regions.Output);
        Assert.Equal(4, CommittedOffset(regions.Gateway("eu")));
        Assert.True(Assert.ThrowsAny<KafkaException>(() => Commit(old, regions.Gateway("eu"), 6, "bank-old")).Error.IsFatal);
        using var back = Transfer(regions.Gateway("eu"), "bank-new", 5);
        string[] debits = ["1 in bank-old", "2 in bank-old", "3 in bank-old", "4 in bank-new", "plain", "5 in bank-new"];
        Assert.Equal(debits, Read(regions.Gateway("eu"), Debits, debits.Length));
        Assert.Contains($"{fork[..^"us".Length]}eu", await regions.FedAsync("us", "moves", "-o", "json"), StringComparison.Ordinal);

        // A planned move keeps an offset that the group has changed outside a transaction.
        using (var consumer = Consumer(regions.Gateway("eu")))
        {
            consumer.Commit([new TopicPartitionOffset(Orders, 0, 1)]);
        }

        await regions.FedAsync("us", "bundle", "move", "bank", "--to", "us");
        Assert.Equal(1, CommittedOffset(regions.Gateway("us")));

        // Only the commit log has this offset for eu, until the bundle is deleted.
        using var last = Transfer(regions.Gateway("us"), "bank-new", 6);
        await regions.FedAsync("us", "bundle", "delete", "bank", "--yes");
        await Wait.UntilClientSeesAsync(() => CommittedOffset(regions.Gateway("eu")) == 6, () => regions.Output);
    }

    /// <summary>The first segment of a topic in us; null if it has none yet.</summary>
    private static string? SegmentOf(TestFederation regions, string topic) =>
        Directory.GetDirectories(regions["us"][1].DataFolder, $"demo.{topic}-0", SearchOption.AllDirectories).SelectMany(static folder => Directory.GetFiles(folder, "*.log")).Min();

    /// <summary>The position after each batch of a segment.</summary>
    private static List<int> BatchEnds(string? segment)
    {
        const int LengthAt = sizeof(long);
        var (bytes, ends) = (segment is null ? [] : File.ReadAllBytes(segment), new List<int>());
        for (var at = 0; at + LengthAt + sizeof(int) <= bytes.Length && BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(at + LengthAt)) is > 0 and var length;)
        {
            ends.Add(at += LengthAt + sizeof(int) + length);
        }

        return ends;
    }

    private static IProducer<Null, string> Transfer(string gateway, string id, params int[] orders)
    {
        var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = gateway, TransactionalId = id }).SetLogHandler(static (_, _) => { }).Build();
        producer.InitTransactions(Wait.Limit);
        Array.ForEach(orders, order => Commit(producer, gateway, order, id));
        return producer;
    }

    private static void Commit(IProducer<Null, string> producer, string gateway, int order, string id)
    {
        using var consumer = Consumer(gateway);
        producer.BeginTransaction();
        producer.SendOffsetsToTransaction([new(Orders, 0, order)], consumer.ConsumerGroupMetadata, Wait.Limit);
        producer.Produce(Debits, new() { Value = $"{order} in {id}" });
        producer.Produce(Credits, new() { Value = $"{order} in {id}" });
        producer.CommitTransaction(Wait.Limit);
    }

    private static long CommittedOffset(string gateway)
    {
        using var consumer = Consumer(gateway);
        return consumer.Committed([new(Orders, 0)], Wait.Limit)[0].Offset;
    }

    private static List<string?> Read(string gateway, string topic, int count)
    {
        using var consumer = Consumer(gateway);
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        return [.. Enumerable.Range(0, count).Select(_ => consumer.Consume(Wait.Limit)?.Message.Value)];
    }

    private static IConsumer<Null, string> Consumer(string gateway) => new ConsumerBuilder<Null, string>(new ConsumerConfig
    {
        BootstrapServers = gateway, GroupId = Group, EnableAutoCommit = false, IsolationLevel = IsolationLevel.ReadCommitted,
    }).SetLogHandler(static (_, _) => { }).Build();
}
