using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Wire.Records;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Real clients with the consumer protocol (KIP-848) and in share groups, through two gateways with three brokers, and with Apache Kafka as the cluster.</summary>
[Collection(nameof(TenantRegions))]
public sealed class ConsumerClientsTests(TenantRegions regions)
{
    private const int Records = 300;

    private static readonly string[] Special = ["rejected", "released", "renewed"];

    private TestTenant Tenant => regions.Tenant;

    [Fact]
    public async Task Clients_read_each_record_once_and_a_share_group_parks_records_and_follows_to_the_mirror()
    {
        const string Name = "java";
        await Tenant.FedAsync("eu", "topic", "create", Name, "--partitions", "3", "--home", "eu", "--mirror", "us");
        await ParkInAsync(Name, $"{Name}-queue");
        await ReadAsync(Tenant, Name);

        var letters = Read($"dlq.{Name}", 2).OrderBy(static letter => letter.Value, StringComparer.Ordinal);
        Assert.Equal(["rejected java 0 0 java-queue 1", "released java 1 0 java-queue 5"], letters.Select(Describe));
        await UntilOffsetsAsync(Tenant, $"{Name}-queue", static offsets => offsets["eu"].Concat(offsets["us"]).Count(static offset => offset == "100") == 6);
    }

    [Fact(Explicit = true)]
    public async Task Clients_read_each_record_once_in_a_region_with_Apache_Kafka_and_start_offsets_follow_to_ours()
    {
        const string Name = "kafka";
        await using var federation = new TestFederation(RegionPlan.On("eu", RealParts.KafkaCluster()), RegionPlan.Single("us"));
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync("eu");
        await tenant.FedAsync("eu", "topic", "create", Name, "--partitions", "3", "--home", "eu", "--mirror", "us");
        await ReadAsync(tenant, Name);

        // Apache Kafka stores a start offset only with the next acknowledgement, so these need not be the ends.
        await UntilOffsetsAsync(tenant, $"{Name}-queue", static offsets => offsets["eu"].Count() == 3 && offsets["us"].SequenceEqual(offsets["eu"]));
    }

    [Fact(Explicit = true)]
    public async Task Kafkas_tools_list_describe_reset_and_delete_groups()
    {
        const string Name = "tools";
        await Tenant.FedAsync("eu", "topic", "create", Name, "--partitions", "3", "--home", "eu");
        await ParkInAsync(Name, $"{Name}-queue");
        await ReadAsync(Tenant, Name);
        var config = await Tenant.JavaPropertiesAsync("eu");

        var groups = await ToolAsync("kafka-groups.sh", "--list");
        Assert.Contains(groups, static row => row is [$"{Name}-librdkafka", "Consumer", "consumer"]);
        Assert.Contains(groups, static row => row is [$"{Name}-queue", "Share", "share"]);
        foreach (var (tool, group) in new[] { ("kafka-consumer-groups.sh", $"{Name}-librdkafka"), ("kafka-share-groups.sh", $"{Name}-queue") })
        {
            Assert.Contains(await ToolAsync(tool, "--describe", "--group", group, "--state"), row => row is [var id, .., "Empty", "0"] && id == group);
            Assert.Contains(await ToolAsync(tool, "--describe", "--group", group), static row => row is [_, Name, "0", "100", ..]);
            await ToolAsync(tool, "--reset-offsets", "--group", group, "--topic", Name, "--to-earliest", "--execute");
            Assert.Contains(await ToolAsync(tool, "--describe", "--group", group), static row => row is [_, Name, "0", "0", "100", ..]);
            await ToolAsync(tool, "--delete", "--group", group);
            Assert.DoesNotContain(await ToolAsync(tool, "--list"), row => row.Contains(group));
        }

        async Task<List<string[]>> ToolAsync(string tool, params string[] arguments)
        {
            var output = await ApacheKafka.ToolAsync(tool, ["--bootstrap-server", regions.Federation["eu"].TenantBootstrap, "--command-config", config, .. arguments]);
            return [.. output.Split('\n').Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))];
        }
    }

    /// <summary>The sample is started again each time that it exits, as by Kubernetes.</summary>
    [Fact(Explicit = true)]
    public async Task A_share_group_processes_999_records_and_parks_the_one_at_which_its_consumer_exits()
    {
        const string Name = "sample-orders";
        var orders = Enumerable.Range(0, 1000).Select(static n => $"order-{n}").ToList();
        await Tenant.FedAsync("eu", "topic", "create", Name, "--partitions", "3", "--home", "eu");
        await ParkInAsync(Name, "sample-queue");
        await SetAsync(Tenant, "sample-queue", "share.auto.offset.reset", "earliest");
        await WriteAsync(Tenant, Name, orders);
        var sample = await JavaProgram.CompileAsync(Path.Combine(SourceTree.Root, "Samples", "SharePoisonPill.java"), regions.Federation.Certificates!);
        string[] command = [.. sample, await Tenant.JavaPropertiesAsync("eu")];

        var lines = new List<string>();
        while (!lines.Contains("cannot process order-617 in attempt 5"))
        {
            var ended = await Run.AsyncToEnd(command[0], command[1..], Wait.Limit);
            Assert.True(ended.ExitCode == 1 && ended.Output.Contains("cannot process", StringComparison.Ordinal), ended.Errors);
            lines.AddRange(ended.Output.Split('\n'));
        }

        await using (var last = new ServerProcess(command))
        {
            await UntilOffsetsAsync(Tenant, "sample-queue", static offsets => offsets["eu"].ToList() is ["334", "333", "333"]);
            await Wait.UntilAsync(() => Task.FromResult(Unprocessed() is ["order-617"]), () => $"not processed: {string.Join(' ', Unprocessed())}");

            List<string> Unprocessed() => [.. orders.Except(lines.Concat($"{last}".Split('\n')).Select(static line => line.Replace("processed ", "", StringComparison.Ordinal)))];
        }

        Assert.Equal([$"order-617 {Name} 2 205 sample-queue 5"], Read($"dlq.{Name}", 1).Select(Describe));
    }

    /// <summary>Writes records, and reads them with Java's consumers and with Confluent.Kafka.</summary>
    private static async Task ReadAsync(TestTenant tenant, string name)
    {
        await WriteAsync(tenant, name, [.. Special, .. Enumerable.Range(Special.Length, Records - Special.Length).Select(static n => $"{n}")]);
        await SetAsync(tenant, $"{name}-queue", "share.auto.offset.reset", "earliest");
        var java = JavaProgram.RunAsync([.. JavaProgram.CommandOf(Path.Combine(ScriptClient.Folder, "consumers", "Consumers.java")), await tenant.JavaPropertiesAsync("eu"), name, $"{Records}"]);
        Assert.Equal(Records, await Task.Run(() => ReadWithTwoMembers(tenant, name)));
        const string Expected = "group: 300 records, 300 different\n"
            + "queue: 298 accepted, 298 different, {rejected=[1], released=[1, 2, 3, 4, 5], renewed=[1, 1]}\n";

        // Assert.Equal would cut off the error that the client has printed.
        Assert.True(await java == Expected, await java);
    }

    /// <summary>A second member joins while the first one reads. Returns how many records they have read.</summary>
    private static int ReadWithTwoMembers(TestTenant tenant, string name)
    {
        var config = new ConsumerConfig(tenant.Client("eu")) { GroupId = $"{name}-librdkafka", GroupProtocol = GroupProtocol.Consumer, AutoOffsetReset = AutoOffsetReset.Earliest };
        using var first = new ConsumerBuilder<Null, string>(config).Build();
        using var second = new ConsumerBuilder<Null, string>(config).Build();
        first.Subscribe(name);
        List<string> values = [first.Consume(Wait.Limit).Message.Value];
        second.Subscribe($"^{name[..^1]}.");
        using var late = new CancellationTokenSource(Wait.Limit);
        while (values.Count < Records || second.Assignment.Count == 0 || first.Assignment.Count + second.Assignment.Count != 3)
        {
            late.Token.ThrowIfCancellationRequested();
            values.AddRange(new[] { first, second }.Select(static member => member.Consume(TimeSpan.FromMilliseconds(10))?.Message.Value).OfType<string>());
        }

        first.Close();
        second.Close();
        Assert.Distinct(values);
        return values.Count;
    }

    private static async Task WriteAsync(TestTenant tenant, string topic, List<string> values)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(tenant.Client("eu")) { EnableIdempotence = true, LingerMs = 100 }).Build();
        await Task.WhenAll(values.Select((value, n) => producer.ProduceAsync(new TopicPartition(topic, n % 3), new() { Value = value })));
    }

    private static async Task SetAsync(TestTenant tenant, string group, string setting, string value)
    {
        using var admin = new AdminClientBuilder(tenant.Client("eu")).Build();
        await admin.IncrementalAlterConfigsAsync(
            new() { [new() { Type = ResourceType.Group, Name = group }] = [new() { Name = setting, Value = value, IncrementalOperation = AlterConfigOpType.Set }] },
            new() { RequestTimeout = Wait.Limit });
    }

    /// <param name="isReached">Gets the group's offsets by region, in the order of the partitions.</param>
    private static Task UntilOffsetsAsync(TestTenant tenant, string group, Func<ILookup<string, string>, bool> isReached)
    {
        var table = "";
        return Wait.UntilAsync(
            async () =>
            {
                table = await tenant.FedAsync("eu", "group", "describe", group);
                return isReached(table.Split('\n').Select(static line => line.Split('\t')).Where(static row => row.Length > 3).ToLookup(static row => row[2], static row => row[3]));
            },
            () => table);
    }

    private static string Describe(Message<Null, string> letter) => string.Join(' ', [
        letter.Value,
        .. ((string[])["topic", "partition", "offset", "group", "delivery.count"]).Select(name => Encoding.UTF8.GetString(letter.Headers.GetLastBytes(DeadLetter.HeaderPrefix + name)))]);

    private async Task ParkInAsync(string topic, string group)
    {
        await Tenant.FedAsync("eu", "topic", "create", $"dlq.{topic}", "--partitions", "1", "--home", "eu", "--config", $"{DeadLetter.EnableSetting}=true");
        await SetAsync(Tenant, group, DeadLetter.TopicSetting, $"dlq.{topic}");
    }

    /// <summary>Reads a topic with one partition, which must have so many records.</summary>
    private List<Message<Null, string>> Read(string topic, int count)
    {
        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(Tenant.Client("eu")) { GroupId = "unused", EnableAutoCommit = false }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        List<Message<Null, string>> records = [.. Enumerable.Range(0, count).Select(n => consumer.Consume(Wait.Limit)?.Message ?? throw new TimeoutException($"{topic} has only {n} records"))];
        Assert.Equal(count, consumer.QueryWatermarkOffsets(new(topic, 0), Wait.Limit).High.Value);
        return records;
    }
}
