using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Moves, removals and elections leave the last copy of records alone, and applications continue after them.</summary>
public sealed class LastCopyTests
{
    private const string Retention = "retention.ms";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    /// <summary>The steps share one federation, in which the default cluster of eu keeps records for ever.</summary>
    [Fact(Explicit = true)]
    public async Task Records_survive_other_defaults_and_the_loss_of_either_cluster_of_a_move()
    {
        await using var federation = new TestFederation(RegionPlan.Single("eu").WithCluster("second"), RegionPlan.Single("us"))
        {
            HasTls = false,
        };
        federation["eu"][1].Settings["broker.properties.log.retention.ms"] = -1;
        federation["us"][1].Settings["broker.properties.log.retention.check.interval.ms"] = 200;
        await federation.StartAsync();
        await DrainWithHistoryAsync(federation, await federation.NewTenantAsync("eu"));

        var (moved, moving) = (await federation.NewTenantAsync("eu"), await federation.NewTenantAsync("second"));
        string[] topics = ["local", "home", "mirrored"];
        foreach (var tenant in new[] { moved, moving })
        {
            await FedAsync(federation, $"topic create home --tenant {tenant.Name} --home eu --partitions 1");
            await FedAsync(federation, $"topic create mirrored --tenant {tenant.Name} --home eu --mirror us --partitions 1");
            await Task.WhenAll(topics.Select(topic => WriteAsync(tenant.Client("eu"), topic, 100)));
        }

        await Task.Run(() => MoveWithTransactionsAsync(federation, moved)).WaitAsync(Wait.Limit);
        await WriteAsync(moved.Client("eu"), "mirrored", 5);
        await UntilEndAsync(federation["us"].Brokers, $"{moved.Name}.mirrored", 105);

        // This move copies everything, and then watches the old cluster instead of switching.
        await FedAsync(federation, $"tenant move {moving.Name} --to-cluster eu --no-wait --watch 120s");
        await Task.WhenAll(topics.Select(topic => UntilEndAsync(federation["eu"].Brokers, $"{moving.Name}.{topic}", 100)));
        await federation["eu"].Of("second")[0].KillAsync();
        await FedAsync(federation, "cluster remove second --accept-loss");
        Assert.NotEqual(0, (await TryAsync(federation, $"tenant clean-up {moved.Name} --cluster eu --accept-loss")).Code);
        foreach (var (tenant, topic) in new[] { moved, moving }.SelectMany(tenant => topics.Select(topic => (tenant, topic))))
        {
            await WriteAsync(tenant.Client("eu"), topic, 1);
            Assert.Equal(tenant == moved && topic == "mirrored" ? 106 : 101, Count(tenant.Client("eu"), topic));
        }
    }

    /// <summary>The disk also has a copy of the ledger. Only one of the topics has later records than the disk.</summary>
    [Fact(Explicit = true)]
    public async Task An_old_disk_brings_no_old_retention_back()
    {
        await using var federation = new TestFederation(RegionPlan.Single("eu"), RegionPlan.Single("us")) { HasTls = false };
        var home = federation["us"][1];
        home.Settings["broker.properties.log.retention.check.interval.ms"] = 200;
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync();
        string[] topics = ["idle", "busy"];
        Task EachAsync(Func<string, string> line) => Task.WhenAll(topics.Select(topic => FedAsync(federation, line(topic))));

        await EachAsync(topic => $"topic create {topic} --tenant {tenant.Name} --home us --mirror eu -p 1 --config {Retention}=60d");
        await WriteAsync(tenant.Client("us"), "idle", 20, ageDays: 30);
        await home.StopAsync();
        var disk = home.SaveDisk();
        await home.StartAsync();
        await EachAsync(topic => $"topic alter {topic} --tenant {tenant.Name} --config {Retention}=-1");
        await WriteAsync(tenant.Client("us"), "busy", 20, ageDays: 90);
        await UntilEndAsync(federation["eu"].Brokers, $"{tenant.Name}.busy", 20);
        await home.KillAsync();
        home.RestoreDisk(disk);
        await home.StartAsync();

        // Writes wait for the restore.
        await Task.WhenAll(topics.Select(topic => WriteAsync(tenant.Client("us"), topic, 1)));
        using var admin = Admin(federation["us"].Brokers);
        foreach (var topic in topics)
        {
            ConfigResource resource = new() { Type = ResourceType.Topic, Name = $"{tenant.Name}.{topic}" };
            Assert.Equal("-1", (await admin.DescribeConfigsAsync([resource]))[0].Entries[Retention].Value);
            Assert.Equal(21, Count(tenant.Client("us"), topic));
        }
    }

    /// <summary>The old disk has a retention that deletes all records as soon as Kafka starts.</summary>
    [Fact(Explicit = true)]
    public async Task An_old_retention_of_Apache_Kafka_deletes_nothing_in_other_regions()
    {
        await using var kafka = new KafkaBroker
        {
            Restarts = true, MoreSettings = ["log.initial.task.delay.ms=0", "log.retention.check.interval.ms=200"],
        };
        await kafka.StartAsync();
        var us = new RegionPlan("us", $"gateway {RegionPlan.Services}") { Cluster = kafka.Bootstrap };
        await using var federation = new TestFederation(RegionPlan.Single("eu"), us) { HasTls = false };
        federation["eu"][1].Settings["broker.properties.log.retention.check.interval.ms"] = 200;
        await federation.StartAsync();
        ClientConfig inEu = new() { BootstrapServers = federation.Gateway("eu") }, inUs = new() { BootstrapServers = kafka.Bootstrap };
        await FedAsync(federation, $"topic create history --home us --mirror eu -p 1 --config {Retention}=1h");
        await WriteAsync(inUs, "demo.local", 1);

        // The records are an hour old between the snapshot and the rollback.
        var expiry = DateTime.UtcNow.AddSeconds(20);
        using (var producer = Producer(inUs))
        {
            await producer.ProduceAsync("demo.history", new() { Value = "record", Timestamp = new(expiry.AddHours(-1)) });
        }

        await UntilEndAsync(federation["eu"].Brokers, "demo.history", 1);
        await kafka.SaveDiskAsync();
        await FedAsync(federation, $"topic alter history --config {Retention}=-1");
        var stamps = Count(inUs, "__federation_stamps");
        await Wait.UntilAsync(async () =>
        {
            await WriteAsync(inUs, "demo.history", 1, ageDays: 1);
            return Count(inUs, "__federation_stamps") > stamps + 1 && DateTime.UtcNow > expiry;
        }, () => federation.Output);
        var written = Count(inUs, "demo.history");
        await UntilEndAsync(federation["eu"].Brokers, "demo.history", written);
        await kafka.KillAsync();
        await kafka.RestoreDiskAsync();
        await kafka.StartAsync();

        var status = "";
        await Wait.UntilAsync(
            async () => (status = (await TryAsync(federation, "status")).Text).Contains("demo.local may lack", StringComparison.Ordinal),
            () => $"{status}\n{federation.Output}");
        Assert.Matches("demo.history may lack records .* its disks are from .* until at least", status);
        await FedAsync(federation, "moves close local --region us");
        await WriteAsync(inEu, "history", 1);

        // The restore has written a marker too.
        await UntilEndAsync(federation["eu"].Brokers, "demo.history", written + 2);
        using var consumer = Consumer(inUs);
        Assert.NotEqual(0, consumer.QueryWatermarkOffsets(new("demo.history", 0), Limit).Low.Value);
        Assert.Equal(written + 1, Count(inEu, "history"));
    }

    [Fact(Explicit = true)]
    public async Task A_mirror_on_Apache_Kafka_keeps_the_history_and_one_that_has_lost_it_does_not_become_the_home()
    {
        await using var kafka = new KafkaBroker();
        await kafka.StartAsync();
        var us = new RegionPlan("us", $"gateway {RegionPlan.Services}") { Cluster = kafka.Bootstrap };
        await using var federation = new TestFederation(RegionPlan.Single("eu"), us) { HasTls = false };
        federation["eu"][1].Settings["broker.properties.log.retention.ms"] = -1;
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync();
        await DrainWithHistoryAsync(federation, tenant);

        var topic = $"history --tenant {tenant.Name}";
        await FedAsync(federation, $"topic move {topic} --to eu");
        await FedAsync(federation, $"topic alter {topic} --delete-config {Retention}");
        using var admin = Admin(kafka.Bootstrap);
        await admin.DeleteRecordsAsync([new($"{tenant.Name}.history", 0, 50)]);
        Assert.Contains("before offset 50", (await TryAsync(federation, $"topic move {topic} --to us")).Text, StringComparison.Ordinal);
        var verified = await TryAsync(federation, $"mirror verify --tenant {tenant.Name}");
        Assert.Contains("eu has records at offset 0 that us lacks", verified.Text, StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task A_broker_with_an_old_disk_does_not_lead_before_the_intact_one_returns()
    {
        await using var federation = new TestFederation(RegionPlan.Of("eu", gateways: 1)) { HasTls = false };
        var (old, intact) = (federation["eu"][2], federation["eu"][3]);
        federation.Machines.ToList().ForEach(static machine => machine.Settings["broker.properties.broker.session.timeout.ms"] = 4_000);
        await federation.StartAsync();
        var first = federation["eu"][1].Address(ListenerKind.Broker);
        using var admin = Admin(first);
        Task UntilAsync(Func<PartitionMetadata, bool> holds) => Wait.UntilClientSeesAsync(
            () => admin.GetMetadata("demo.t", TimeSpan.FromSeconds(5)).Topics[0].Partitions.Any(holds), () => federation.Output);

        var topic = new TopicSpecification
        {
            Name = "demo.t", NumPartitions = 1, ReplicasAssignments = new() { [0] = [2, 3] },
            Configs = new() { ["min.insync.replicas"] = "2" },
        };
        await admin.CreateTopicsAsync([topic]);
        await WriteAsync(new() { BootstrapServers = first }, "demo.t", 5);
        await old.StopAsync();
        var disk = old.SaveDisk();
        await old.StartAsync();
        await UntilAsync(static partition => partition.InSyncReplicas.Length == 2);
        await WriteAsync(new() { BootstrapServers = first }, "demo.t", 10);
        await Task.WhenAll(old.KillAsync(), intact.KillAsync());

        // Whether the high watermark was stored before the kill is a matter of time.
        Array.ForEach(Directory.GetFiles(intact.DataFolder, "replication-offset-checkpoint", SearchOption.AllDirectories), File.Delete);
        old.RestoreDisk(disk);
        await old.StartAsync();
        await UntilAsync(static partition => partition.Leader == -1);
        await intact.StartAsync();
        await UntilAsync(static partition => partition.InSyncReplicas.Length == 2);
        var end = await admin.ListOffsetsAsync([new() { TopicPartition = new("demo.t", 0), OffsetSpec = OffsetSpec.Latest() }]);
        Assert.Equal(15, end.ResultInfos[0].TopicPartitionOffsetError.Offset.Value);
        Assert.Empty(Directory.GetDirectories(intact.DataFolder, "*-kept", SearchOption.AllDirectories));
    }

    private static async Task DrainWithHistoryAsync(TestFederation federation, TestTenant tenant)
    {
        using var admin = Admin(federation["us"].Brokers);
        ConfigResource topic = new() { Type = ResourceType.Topic, Name = $"{tenant.Name}.history" };
        await FedAsync(federation, $"topic create history --tenant {tenant.Name} --home eu --mirror us --partitions 1");
        await WriteAsync(tenant.Client("eu"), "history", 100, ageDays: 30);
        Assert.Equal("-1", (await admin.DescribeConfigsAsync([topic]))[0].Entries[Retention].Value);

        await FedAsync(federation, "region drain --no-clients eu");
        var settings = (await admin.DescribeConfigsAsync([topic]))[0].Entries.Values;
        var own = Assert.Single(settings, static setting => setting.Source == ConfigSource.DynamicTopicConfig);
        Assert.Equal((Retention, "-1"), (own.Name, own.Value));
        Assert.Equal((100, 100), (Count(tenant.Client("eu"), "history"), Count(tenant.Client("us"), "history")));
    }

    /// <summary>Each application aborts one transaction after the move: one that sends only offsets, and one that also writes.</summary>
    private static async Task MoveWithTransactionsAsync(TestFederation federation, TestTenant tenant)
    {
        using var consumer = Consumer(tenant.Client("eu"));
        using var filter = Producer(tenant.Client("eu"), "filter");
        using var writer = Producer(tenant.Client("eu"), "writer");
        void Commit(IProducer<Null, string> producer, int offset)
        {
            producer.BeginTransaction();
            if (producer == writer)
            {
                producer.Produce(new TopicPartition("output", 0), new() { Value = "record" });
            }

            producer.SendOffsetsToTransaction([new("local", 0, offset)], consumer.ConsumerGroupMetadata, Limit);
            producer.CommitTransaction(Limit);
        }

        List<IProducer<Null, string>> producers = [filter, writer];
        producers.ForEach(static producer => producer.InitTransactions(Limit));
        producers.ForEach(producer => Commit(producer, 1));
        await FedAsync(federation, $"tenant move {tenant.Name} --to-cluster second --keep-old --max-pause 60s");
        foreach (var (i, producer) in producers.Index())
        {
            Assert.Throws<KafkaTxnRequiresAbortException>(() => Commit(producer, 2 + i));
            producer.AbortTransaction(Limit);
            Commit(producer, 2 + i);
            Assert.Equal(2 + i, consumer.Committed([new("local", 0)], Limit)[0].Offset.Value);
        }
    }

    private static Task<string> FedAsync(TestFederation federation, string line) => federation.FedAsync("eu", line.Split(' '));

    private static async Task<(int Code, string Text)> TryAsync(TestFederation federation, string line)
    {
        var ended = await Run.AsyncToEnd("dotnet", [Run.Fed, .. line.Split(' '), "--url", federation.Url("eu")], Run.Limit);
        return (ended.ExitCode, ended.Output + ended.Errors);
    }

    private static IAdminClient Admin(string brokers) =>
        new AdminClientBuilder(new ClientConfig { BootstrapServers = brokers }).SetLogHandler(static (_, _) => { }).Build();

    private static IProducer<Null, string> Producer(ClientConfig config, string? id = null) => new ProducerBuilder<Null, string>(
        new ProducerConfig(config) { EnableIdempotence = true, TransactionalId = id }).SetLogHandler(static (_, _) => { }).Build();

    private static IConsumer<Null, string> Consumer(ClientConfig config) => new ConsumerBuilder<Null, string>(
        new ConsumerConfig(config) { GroupId = "billing", EnableAutoCommit = false, EnablePartitionEof = true })
        .SetLogHandler(static (_, _) => { }).Build();

    private static async Task WriteAsync(ClientConfig config, string topic, int count, int ageDays = 0)
    {
        using var producer = Producer(config);
        var message = new Message<Null, string> { Value = "record", Timestamp = new(DateTime.UtcNow.AddDays(-ageDays)) };
        await Task.WhenAll(Enumerable.Range(0, count).Select(_ => producer.ProduceAsync(new TopicPartition(topic, 0), message)));
    }

    private static int Count(ClientConfig config, string topic)
    {
        using var consumer = Consumer(config);
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        return Enumerable.Range(0, int.MaxValue).TakeWhile(_ => consumer.Consume(Limit) is { IsPartitionEOF: false }).Count();
    }

    private static async Task UntilEndAsync(string brokers, string topic, long end)
    {
        using var consumer = Consumer(new() { BootstrapServers = brokers });
        await Wait.UntilClientSeesAsync(
            () => consumer.QueryWatermarkOffsets(new(topic, 0), TimeSpan.FromSeconds(2)).High == end, () => $"{topic} is not copied");
    }
}
