using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Federation.Gateway;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Our gateway in front of Apache Kafka, while brokers hang, throttle or die, and while leaders move.</summary>
[Collection(nameof(ApacheKafka))]
public sealed class ApacheKafkaTests(ApacheKafka kafka)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    [Fact(Explicit = true)]
    public async Task A_hung_broker_costs_its_own_partitions_alone()
    {
        kafka.Need();
        await using var gateway = await kafka.GatewayAsync();
        var (topic, leaders) = await CreateSpreadAsync(gateway, "hung", partitions: 3);
        var hung = leaders[0];
        kafka.Freeze(hung);
        try
        {
            // Test a gateway that already knows the cluster, and a new one whose first bootstrap server hangs.
            await using var late = await kafka.GatewayAsync(first: hung);
            foreach (var node in (GatewayNode[])[gateway, late])
            {
                using var producer = Producer(node);
                foreach (var partition in (int[])[1, 2])
                {
                    await producer.ProduceAsync(new TopicPartition(topic, partition), new Message<Null, string> { Value = "v" }).WaitAsync(Limit);
                }

                Assert.Equal(["v"], Read(node, topic, partition: 1, count: 1));
            }
        }
        finally
        {
            kafka.Thaw(hung);
        }

        using var again = Producer(gateway);
        await again.ProduceAsync(new TopicPartition(topic, 0), new Message<Null, string> { Value = "back" }).WaitAsync(Limit);
        Assert.Equal(["back"], Read(gateway, topic, partition: 0, count: 1));
    }

    /// <summary>Apache Kafka answers a throttled fetch without partitions. Java clients discard the whole fetch response if one partition is missing.</summary>
    [Fact(Explicit = true)]
    public async Task A_throttled_broker_does_not_cost_the_records_of_others()
    {
        kafka.Need();
        const int large = 80;
        const int small = 51;
        await using var gateway = await kafka.GatewayAsync();
        var (topic, _) = await CreateSpreadAsync(gateway, "throttled", partitions: 2);
        using (var producer = Producer(gateway))
        {
            var text = new string('x', 50_000);
            await Task.WhenAll(
            [
                .. Enumerable.Range(0, large).Select(_ => producer.ProduceAsync(new TopicPartition(topic, 0), new Message<Null, string> { Value = text })),
                .. Enumerable.Range(0, small).Select(i => producer.ProduceAsync(new TopicPartition(topic, 1), new Message<Null, string> { Value = $"{i}" })),
            ]).WaitAsync(Limit);
        }

        await ApacheKafka.ToolAsync(
            "kafka-configs.sh", "--bootstrap-server", kafka.Bootstrap, "--alter", "--entity-type", "clients", "--entity-name", "slow", "--add-config", "consumer_byte_rate=200000");
        await using (var client = await FrameClient.ConnectAsync("127.0.0.1", gateway.EndPoint.Port, "slow"))
        {
            using var metadata = await client.CallAsync<MetadataRequest, MetadataResponse>(new() { Topics = [new() { Name = topic }] }, 12, CancellationToken.None);
            using var late = new CancellationTokenSource(Limit);
            for (var isThrottled = false; !isThrottled;)
            {
                // Fetch the same records until their broker throttles the client.
                using var reply = await client.CallAsync<FetchRequest, FetchResponse>(
                    new()
                    {
                        MaxWaitMs = 500, MinBytes = 1, MaxBytes = 10_000_000, SessionEpoch = -1,
                        Topics = [new() { Topic = topic, Partitions = [new() { Partition = 0, PartitionMaxBytes = 2_000_000 }, new() { Partition = 1, PartitionMaxBytes = 2_000_000 }] }],
                    },
                    12, late.Token);
                Assert.Equal(0, reply.Message.ErrorCode);
                Assert.Equal([0, 1], reply.Message.Responses.SelectMany(t => t.Partitions).Select(p => p.PartitionIndex).Order());
                isThrottled = reply.Message.ThrottleTimeMs > 0;
            }
        }

        // A Java consumer gets everything, under the same quota.
        var read = await ApacheKafka.ToolAsync(
            "kafka-console-consumer.sh", "--bootstrap-server", $"127.0.0.1:{gateway.EndPoint.Port}", "--topic", topic, "--from-beginning", "--max-messages", $"{large + small}",
            "--timeout-ms", "300000", "--command-property", "client.id=slow");
        Assert.Equal(large + small, read.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
    }

    [Fact]
    public async Task Producers_go_on_when_leaders_move_and_brokers_come_back()
    {
        kafka.Need();
        await using var gateway = await kafka.GatewayAsync();
        var killed = (await CreateAsync(gateway, "moved", partitions: 1, replicas: 3))[0];
        var other = (killed % 3) + 1;
        using var producer = Producer(gateway);
        for (var i = 0; i < 300; i++)
        {
            if (i == 100)
            {
                // Only replicas in the ISR can become the leader.
                await InSyncAsync("demo.moved");
                await kafka.KillAsync(killed);
            }

            if (i == 200)
            {
                await LeaderAsync("demo.moved", other, leader => leader != killed);
                await kafka.StartAsync(killed);
                await InSyncAsync("demo.moved");
                await ApacheKafka.ToolAsync(
                    "kafka-leader-election.sh", "--bootstrap-server", kafka.Bootstrap, "--election-type", "preferred", "--topic", "demo.moved", "--partition", "0");
                await LeaderAsync("demo.moved", other, leader => leader == killed);
            }

            await producer.ProduceAsync("moved", new Message<Null, string> { Value = $"{i}" }).WaitAsync(Limit);
        }

        Assert.Equal(Enumerable.Range(0, 300).Select(i => $"{i}"), Read(gateway, "moved", partition: 0, count: 300));
    }

    /// <summary>Kafka's tools for topics, and two of the APIs that AKHQ, kafkajs and librdkafka call.</summary>
    [Fact(Explicit = true)]
    public async Task Administration_tools_see_the_tenants_topics_and_change_their_settings()
    {
        kafka.Need();
        await using var gateway = await kafka.GatewayAsync();
        var bootstrap = $"127.0.0.1:{gateway.EndPoint.Port}";
        await CreateAsync(gateway, "tools", partitions: 2, replicas: 3);
        await ApacheKafka.ToolAsync("kafka-topics.sh", "--bootstrap-server", kafka.Bootstrap, "--create", "--topic", "others.secret", "--partitions", "1");
        using (var producer = Producer(gateway))
        {
            await producer.ProduceAsync("tools", new Message<Null, string> { Value = new string('x', 1000) }).WaitAsync(Limit);
        }

        using (var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap }).Build())
        {
            var topic = new ConfigResource { Type = ResourceType.Topic, Name = "tools" };
            await admin.AlterConfigsAsync(new() { [topic] = [new ConfigEntry { Name = "retention.ms", Value = "123456" }] });

            // The controller answers before the other brokers know the new value.
            await Wait.UntilAsync(
                async () => (await admin.DescribeConfigsAsync([topic]))[0].Entries["retention.ms"].Value == "123456", Limit, () => "the topic's setting does not change");
        }

        // The Java client sends DescribeTopicPartitions.
        var described = await ApacheKafka.ToolAsync("kafka-topics.sh", "--bootstrap-server", bootstrap, "--describe");
        Assert.Contains("Topic: tools\t", described, StringComparison.Ordinal);
        Assert.Contains("PartitionCount: 2", described, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", described, StringComparison.Ordinal);

        var sizes = await ApacheKafka.ToolAsync("kafka-log-dirs.sh", "--bootstrap-server", bootstrap, "--describe");
        var directory = JsonNode.Parse(sizes.Split('\n').Single(line => line.StartsWith('{')))!["brokers"]!.AsArray()[0]!["logDirs"]!.AsArray().Single()!;
        Assert.Equal("/", (string)directory["logDir"]!);
        var partitions = directory["partitions"]!.AsArray();
        Assert.DoesNotContain(partitions, p => ((string)p!["partition"]!).Contains("secret", StringComparison.Ordinal));
        Assert.InRange(partitions.Where(p => ((string)p!["partition"]!).StartsWith("tools-", StringComparison.Ordinal)).Sum(p => (long)p!["size"]!), 1000, 10_000);

        await using var client = await FrameClient.ConnectAsync("127.0.0.1", gateway.EndPoint.Port, "test");
        using var resources = await client.CallAsync<ListConfigResourcesRequest, ListConfigResourcesResponse>(new(), 1, CancellationToken.None);
        var names = resources.Message.ConfigResources.ConvertAll(r => r.ResourceName);
        Assert.Contains("tools", names);
        Assert.DoesNotContain(names, name => name.Contains("secret", StringComparison.Ordinal));

        // What RealClusterTests expects of our brokers: each one lists all brokers, and refuses the empty group even if it is not its coordinator.
        foreach (var broker in kafka.EndPoints)
        {
            await using var direct = await FrameClient.ConnectAsync(broker.Host, broker.Port, "test");
            using var brokers = await direct.CallAsync<ListConfigResourcesRequest, ListConfigResourcesResponse>(new() { ResourceTypes = [4] }, 1, CancellationToken.None);
            Assert.Equal(kafka.EndPoints.Count, brokers.Message.ConfigResources.Count);
            using var heartbeat = await direct.CallAsync<HeartbeatRequest, HeartbeatResponse>(new(), 4, CancellationToken.None);
            Assert.Equal((short)Protocol.Wire.ErrorCode.InvalidGroupId, heartbeat.Message.ErrorCode);
        }
    }

    /// <summary>Operators decide on a failover by the mirror's status. So the status must tell a source that does not respond from one that has no new records.</summary>
    [Fact(Explicit = true)]
    public async Task A_mirror_says_within_seconds_that_its_source_is_silent()
    {
        kafka.Need();
        await using var regions = new TestFederation(RegionPlan.On("eu", kafka.Bootstrap), RegionPlan.Single("us")) { HasTls = false };
        await regions.StartAsync();
        await regions.FedAsync("eu", "topic", "create", "watched", "--partitions", "1", "--home", "eu", "--mirror", "us");
        using var http = new HttpClient { Timeout = Limit };

        async Task<string> StateAsync()
        {
            var status = JsonNode.Parse(await http.GetStringAsync($"{regions.Url("us")}/v1/mirrors"))!["mirrors"]!.AsArray();
            return status.Count == 0 ? "" : (string)status[0]!["state"]!;
        }

        await Wait.UntilAsync(async () => await StateAsync() == "following", Limit, () => $"the mirror does not follow:\n{regions.Output}");
        var leader = await LeaderAsync("demo.watched", ask: 1, static _ => true);
        kafka.Freeze(leader);
        try
        {
            await Wait.UntilAsync(async () => await StateAsync() != "following", TimeSpan.FromMinutes(1), () => "the mirror still reports 'following' without its source");
        }
        finally
        {
            kafka.Thaw(leader);
        }

        await Wait.UntilAsync(async () => await StateAsync() == "following", Limit, () => $"the mirror does not follow again:\n{regions.Output}");
    }

    /// <summary>Creates a topic. Returns the leaders of its partitions when all brokers know them: the controller answers earlier.</summary>
    private async Task<int[]> CreateAsync(GatewayNode gateway, string topic, int partitions, short replicas)
    {
        using (var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = $"127.0.0.1:{gateway.EndPoint.Port}" }).Build())
        {
            await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = partitions, ReplicationFactor = replicas }]);
        }

        int[][] reports = [];
        await Wait.UntilAsync(
            async () =>
            {
                reports = await Task.WhenAll(Enumerable.Range(1, kafka.EndPoints.Count).Select(broker => kafka.LeadersAsync($"demo.{topic}", broker)));
                return reports[0].Count(static leader => leader > 0) == partitions && reports.All(report => report.SequenceEqual(reports[0]));
            },
            Limit,
            () => $"the brokers do not agree on the leaders of {topic}: {string.Join("; ", reports.Select(static report => string.Join(',', report)))}");
        return reports[0];
    }

    /// <summary>
    /// Creates a topic with one replica of each partition, each on another broker. Apache Kafka leaves out a broker that was silent for a few seconds. Then this creates one
    /// more topic.
    /// </summary>
    private async Task<(string Topic, int[] Leaders)> CreateSpreadAsync(GatewayNode gateway, string name, int partitions)
    {
        var (topic, leaders, count) = ("", Array.Empty<int>(), 0);
        await Wait.UntilAsync(
            async () =>
            {
                topic = $"{name}-{++count}";
                leaders = await CreateAsync(gateway, topic, partitions, replicas: 1);
                return leaders.Distinct().Count() == partitions;
            },
            Limit,
            () => $"{topic} has the leaders {string.Join(',', leaders)}");
        return (topic, leaders);
    }

    /// <summary>Waits until a broker reports the expected leader of a topic with one partition, and returns it. Brokers learn of a new leader at different times.</summary>
    private async Task<int> LeaderAsync(string topic, int ask, Func<int, bool> isExpected)
    {
        int[] leaders = [];
        await Wait.UntilAsync(
            async () => (leaders = await kafka.LeadersAsync(topic, ask)) is [> 0 and var leader] && isExpected(leader),
            Limit,
            () => $"broker {ask} reports the leader {string.Join(',', leaders)} of {topic}");
        return leaders[0];
    }

    /// <summary>Waits until all three replicas of a topic with one partition are in the ISR.</summary>
    private async Task InSyncAsync(string topic)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = kafka.Bootstrap }).Build();
        await Wait.UntilClientSeesAsync(
            () => admin.GetMetadata(topic, TimeSpan.FromSeconds(10)).Topics[0].Partitions is [{ InSyncReplicas.Length: 3 }], Limit, () => $"the replicas of {topic} do not catch up");
    }

    private static IProducer<Null, string> Producer(GatewayNode gateway) =>
        new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = $"127.0.0.1:{gateway.EndPoint.Port}", EnableIdempotence = true }).Build();

    private static List<string> Read(GatewayNode gateway, string topic, int partition, int count)
    {
        using var consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig { BootstrapServers = $"127.0.0.1:{gateway.EndPoint.Port}", GroupId = "unused" }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, partition, Offset.Beginning));
        return [.. Enumerable.Range(0, count).Select(_ => consumer.Consume(Limit)?.Message.Value ?? throw new InvalidOperationException($"{topic}-{partition} gives no record"))];
    }
}
