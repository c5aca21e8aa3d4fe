using System.Net;
using Confluent.Kafka;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Real clients take the same steps here and on Apache Kafka.</summary>
public sealed class KafkaParityTests
{
    [Fact]
    public async Task Clients_work_through_one_gateway_with_three_brokers()
    {
        await using var trio = new BrokerTrio("parity", "--set", "offsets.topic.num.partitions=1");
        await trio.StartAsync();
        await using var gateway = await TenantGateway.StartAsync([new DnsEndPoint(trio[1].Host, trio[1].Port)]);
        var java = RunJavaAsync(gateway.Open, replicas: 3);
        var slow = SlowMemberGetsPartitionsAsync(gateway.Open);
        await Task.WhenAny(Task.WhenAll(java, slow));
        Assert.True(await slow, "a member with slow heartbeats gets no partition");
        Assert.Equal("ids 1100, listed 1, replicas 3, first offset 0", await java);
    }

    [Fact(Explicit = true)]
    public async Task A_compacted_topic_shows_no_empty_batches_after_restarts()
    {
        var folder = Directory.CreateTempSubdirectory("federation-parity-").FullName;
        try
        {
            await using var broker = new BrokerProcess(folder, "--set", "log.cleaner.backoff.ms=200");
            await broker.StartAsync();
            Assert.Equal(0, await CountEmptyBatchesAsync(broker.Bootstrap, broker.KillAsync, broker.StartAsync));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Apache Kafka 4.3.1 differs in one point: its share groups skip the first records of an added partition.</summary>
    [Fact(Explicit = true)]
    public async Task Apache_Kafka_gives_the_same_results()
    {
        await using var kafka = new KafkaBroker { Restarts = true };
        await kafka.StartAsync();
        Assert.Equal(0, await CountEmptyBatchesAsync(kafka.Bootstrap, kafka.KillAsync, kafka.StartAsync));
        var java = RunJavaAsync(kafka.Bootstrap, replicas: 1);
        Assert.True(await SlowMemberGetsPartitionsAsync(kafka.Bootstrap));
        Assert.Matches("^ids 1100, listed 1, replicas 1, first offset [1-9]", await java);
    }

    private static Task<string> RunJavaAsync(string bootstrap, int replicas) => JavaProgram.RunAsync(
        [.. JavaProgram.CommandOf(Path.Combine(ScriptClient.Folder, "consumers", "Parity.java")), bootstrap, $"{replicas}"]);

    private static async Task CreateAsync(string bootstrap, string topic, int partitions, Dictionary<string, string> settings)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap }).Build();
        await admin.CreateTopicsAsync([new() { Name = topic, NumPartitions = partitions, Configs = settings }]);
    }

    /// <summary>librdkafka waits for the answer to a heartbeat only as long as the interval that the coordinator has named.</summary>
    private static async Task<bool> SlowMemberGetsPartitionsAsync(string bootstrap)
    {
        await CreateAsync(bootstrap, "slow", 2, []);

        // librdkafka looks for timeouts only once a second, so it would often miss a shorter delay.
        using var proxy = new SlowHeartbeats(bootstrap, TimeSpan.FromSeconds(2));
        var config = new ConsumerConfig { BootstrapServers = proxy.Bootstrap, GroupId = "slow", GroupProtocol = GroupProtocol.Consumer };
        using var first = new ConsumerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();
        using var second = new ConsumerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();
        return await Task.Run(() => Joins(first, partitions: 2) && Joins(second, partitions: 1)) && proxy.HasDelayed;

        bool Joins(IConsumer<Null, string> member, int partitions)
        {
            using var late = new CancellationTokenSource(TimeSpan.FromSeconds(60));
            member.Subscribe("slow");
            while (member.Assignment.Count != partitions && !late.IsCancellationRequested)
            {
                first.Consume(TimeSpan.FromMilliseconds(50));
                second.Consume(TimeSpan.FromMilliseconds(50));
            }

            return member.Assignment.Count == partitions;
        }
    }

    /// <summary>Writes a key in three leader epochs. kafka-go panics at two empty batches in a row.</summary>
    private static async Task<int> CountEmptyBatchesAsync(string bootstrap, Func<Task> stop, Func<Task> start)
    {
        await CreateAsync(
            bootstrap, "table", 1, new() { ["cleanup.policy"] = "compact", ["segment.ms"] = "100", ["min.cleanable.dirty.ratio"] = "0" });
        for (var restarts = 0; restarts < 2; restarts++)
        {
            await WriteAsync();
            await stop();
            await start();
        }

        var config = new ConsumerConfig { BootstrapServers = bootstrap, GroupId = "table", EnableAutoCommit = false };
        using var consumer = new ConsumerBuilder<string, string>(config).Build();
        await Wait.UntilAsync(
            async () =>
            {
                await WriteAsync();
                consumer.Assign(new TopicPartitionOffset("table", 0, 0));
                return consumer.Consume(Wait.Limit).Offset.Value > 2;
            },
            static () => "the topic is not compacted");

        await using var client = await FrameClient.ConnectAsync("127.0.0.1", IPEndPoint.Parse(bootstrap).Port, "kafka-go");
        var fetch = new FetchRequest { Topics = [new() { Topic = "table", Partitions = [new() { PartitionMaxBytes = 100_000 }] }] };
        using var reply = await client.CallAsync<FetchRequest, FetchResponse>(fetch, 10, CancellationToken.None);
        var counts = new List<int>();
        for (var walk = new RecordBatchReader(reply.Message.Responses[0].Partitions[0].Records.Memory.Span); walk.MoveNext();)
        {
            counts.Add(walk.Header.RecordCount);
        }

        Assert.Contains(1, counts);
        return counts.Count(static count => count == 0);

        async Task WriteAsync()
        {
            using var producer = new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = bootstrap }).Build();
            await producer.ProduceAsync("table", new() { Key = "key", Value = "value" });
        }
    }
}
