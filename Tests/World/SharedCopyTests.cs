using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A tenant reads a shared topic on other clusters than its owner's. The control ledger is in us.</summary>
public sealed class SharedCopyTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private TestFederation _federation = null!;
    private TestTenant _owner = null!;
    private TestTenant _reader = null!;

    [Fact]
    public async Task A_reader_skips_no_record_through_a_move_of_the_home_a_failover_and_its_own_move()
    {
        await using var federation = Describe(RegionPlan.Single("eu").WithCluster("second"));
        await federation.StartAsync();
        await ShareAsync();
        await FailOverAsync(losesDisk: false);
        Assert.Empty(ForksOfCopies());
        await MoveAsync(_reader, "eu");
    }

    [Fact(Explicit = true)]
    public async Task Records_that_only_the_copy_has_are_kept_and_a_copy_with_an_empty_disk_is_filled_again()
    {
        await using var federation = Describe(RegionPlan.Single("eu").WithCluster("second"));
        await federation.StartAsync();
        await ShareAsync();
        await FailOverAsync(losesDisk: true);
        await ReadForkAsync();

        var second = federation["eu"].Of("second")[0];
        await second.KillAsync();
        var written = await WriteAsync("later");
        await UntilFindingAsync("shared-copy-paused");
        second.Wipe();
        await second.StartAsync();
        using var consumer = Consumer(_reader, "eu", "new");
        consumer.Assign(new TopicPartitionOffset("input", 0, Offset.Beginning));
        Assert.Equal(written, Take(consumer, 25).TakeLast(5));
    }

    [Fact(Explicit = true)]
    public async Task The_owner_compacts_only_what_the_copy_has()
    {
        await using var federation = _federation = new(RegionPlan.Single("us").WithCluster("second")) { HasTls = false };
        federation["us"][1].Settings["broker.properties.log.cleaner.backoff.ms"] = 200;
        await federation.StartAsync();
        (_owner, _reader) = (await federation.NewTenantAsync("us"), await federation.NewTenantAsync("second"));
        string[] topics = ["orders", "private"];
        await Task.WhenAll(topics.Select(topic => FedAsync($"topic create {topic} --tenant {_owner.Name} --home us --partitions 1 "
            + "--config cleanup.policy=compact --config segment.ms=100 --config min.cleanable.dirty.ratio=0.01")));
        await FedAsync($"topic grant orders --tenant {_owner.Name} --to {_reader.Name}");
        await FedAsync($"topic attach {_owner.Name}/orders --tenant {_reader.Name} --as input");
        using var producer = new ProducerBuilder<string, string>(_owner.Client("us")).Build();
        using var consumer = new ConsumerBuilder<string, string>(new ConsumerConfig(_owner.Client("us")) { GroupId = "g" }).Build();
        async Task<long> FirstOffsetAsync(string topic)
        {
            await Task.WhenAll(topics.Select(each => producer.ProduceAsync(each, new() { Key = "key", Value = "value" })));
            consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
            return consumer.Consume(Limit).Offset;
        }

        var second = federation["us"].Of("second")[0];
        await second.KillAsync();
        await Wait.UntilAsync(async () => await FirstOffsetAsync("private") > 5, Limit, () => federation.Output);
        Assert.Equal(0, await FirstOffsetAsync("orders"));
        await second.StartAsync();
        await Wait.UntilAsync(async () => await FirstOffsetAsync("orders") > 5, Limit, () => federation.Output);
    }

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Either_cluster_may_be_Apache_Kafka(bool losesDisk)
    {
        await using var kafka = new KafkaBroker();
        await using var federation = Describe(RegionPlan.Single("eu"));
        await Task.WhenAll(kafka.StartAsync(), federation.StartAsync());
        await federation.AddClusterAsync("eu", "second", kafka.Bootstrap);
        await ShareAsync();
        if (!losesDisk)
        {
            await MoveAsync(_owner, "second");
            await MoveAsync(_reader, "eu");
            await MoveAsync(_reader, "second");
            await MoveAsync(_owner, "eu");
        }

        await FailOverAsync(losesDisk);
        await (losesDisk ? ReadForkAsync() : MoveAsync(_reader, "eu"));
    }

    private static string[] Values(string label, int count = 5) => [.. Enumerable.Range(0, count).Select(i => $"{label} {i}")];

    private static IConsumer<Null, string> Consumer(TestTenant tenant, string region, string group) =>
        new ConsumerBuilder<Null, string>(new ConsumerConfig(tenant.Client(region))
        {
            GroupId = group, EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest, HeartbeatIntervalMs = 200,
        }).SetLogHandler(static (_, _) => { }).Build();

    private TestFederation Describe(RegionPlan eu)
    {
        _federation = new(RegionPlan.Single("us").WithCluster("third"), eu) { HasTls = false };
        _federation["eu"][1].Network = new LinkNetwork();
        _federation.Machines.ToList().ForEach(static one => one.Settings["broker.properties.group.initial.rebalance.delay.ms"] = 0);
        return _federation;
    }

    /// <summary>Afterwards, the home is eu, and the group `staying` has read all records there.</summary>
    private async Task ShareAsync()
    {
        (_owner, _reader) = (await _federation.NewTenantAsync("eu", "us"), await _federation.NewTenantAsync("second", "third"));
        await FedAsync($"topic create orders --tenant {_owner.Name} --home us --mirror eu --partitions 1");
        var first = await WriteAsync("first");
        await FedAsync($"topic grant orders --tenant {_owner.Name} --to {_reader.Name}");
        await FedAsync($"topic attach {_owner.Name}/orders --tenant {_reader.Name} --as input");
        Read("eu", "staying", first);
        await FedAsync($"topic move orders --tenant {_owner.Name} --to eu");
        Read("eu", "staying", await WriteAsync("moved", "eu", isTransaction: true));
    }

    /// <summary>
    /// Two groups read records in eu that us never gets. One continues in us, and the other one when eu is back. So does a consumer that
    /// keeps running with its own position.
    /// </summary>
    private async Task FailOverAsync(bool losesDisk)
    {
        var eu = _federation["eu"][1];
        TopicPartitionOffset committed;
        using (IConsumer<Null, string> here = Consumer(_reader, "eu", "leaving"), there = Consumer(_reader, "us", "leaving"))
        {
            using var staying = Consumer(_reader, "eu", "staying");
            committed = staying.Committed([new("input", 0)], Limit)[0];
            here.Commit([committed]);
            await Wait.UntilClientSeesAsync(
                () => there.Committed([new("input", 0)], Limit)[0].Offset == committed.Offset, Limit, () => _federation.Output);
        }

        eu.Network!.Cut();
        var lost = await WriteAsync("lost", "eu");
        using var running = Consumer(_reader, "eu", "running");
        running.Assign(new TopicPartitionOffset("input", 0, committed.Offset));
        Assert.Equal(lost, Take(running, lost.Length));
        Read("eu", "staying", lost);
        Read("eu", "leaving", lost);
        await eu.KillAsync();
        eu.Network.Reset();
        eu.Network.Join();
        await FedAsync("failover --no-clients --region eu --accept-loss --accept-duplicates");
        var written = await WriteAsync("failed over", count: 10);
        Read("us", "leaving", written);
        if (losesDisk)
        {
            eu.Wipe();
        }

        await eu.StartAsync();
        Read("eu", "staying", written);
        Assert.Equal(written, Take(running, written.Length));
    }

    /// <summary>The reader's consumer stays connected.</summary>
    private async Task MoveAsync(TestTenant tenant, string cluster)
    {
        using var consumer = Consumer(_reader, "eu", "staying");
        consumer.Subscribe("input");
        Assert.Equal(await WriteAsync($"before {cluster}"), Take(consumer, 5));
        consumer.Commit();
        var reading = Task.Run(() => Take(consumer, 5));
        await FedAsync($"tenant move {tenant.Name} --to-cluster {cluster} --watch 0s --max-pause 60s --commit-wait 60s");
        Assert.Equal(await WriteAsync($"on {cluster}"), await reading);
        consumer.Commit();
        consumer.Close();
    }

    private async Task ReadForkAsync()
    {
        using var consumer = Consumer(_owner, "eu", "rescue");
        consumer.Assign(new TopicPartitionOffset(Assert.Single(ForksOfCopies()), 0, Offset.Beginning));
        Assert.Equal(Values("lost"), Take(consumer, 5));
        await UntilFindingAsync("fork-forgotten");
    }

    private List<string> ForksOfCopies()
    {
        using var admin = new AdminClientBuilder(_owner.Client("eu")).Build();
        var names = admin.GetMetadata(Limit).Topics.ConvertAll(static topic => topic.Topic);
        return names.FindAll(static name => name.EndsWith(".of-copy", StringComparison.Ordinal));
    }

    private async Task UntilFindingAsync(string code)
    {
        using var http = new HttpClient();
        await Wait.UntilAsync(
            async () => (await http.GetStringAsync($"{_federation.Url("us")}/v1/status")).Contains(code, StringComparison.Ordinal),
            Limit,
            () => $"there is no finding {code}\n{_federation.Output}");
    }

    private void Read(string region, string group, string[] expected)
    {
        using var consumer = Consumer(_reader, region, group);
        consumer.Assign(new TopicPartition("input", 0));
        Assert.Equal(expected, Take(consumer, expected.Length));
        consumer.Commit();
    }

    private string[] Take(IConsumer<Null, string> consumer, int count) =>
    [
        .. Enumerable.Range(0, count)
            .Select(i => consumer.Consume(Limit)?.Message.Value ?? throw new TimeoutException($"no record {i}\n{_federation.Output}")),
    ];

    /// <param name="isTransaction">An aborted transaction comes first then.</param>
    private async Task<string[]> WriteAsync(string label, string region = "us", int count = 5, bool isTransaction = false)
    {
        var config = new ProducerConfig(_owner.Client(region)) { EnableIdempotence = true, TransactionalId = isTransaction ? "t" : null };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();
        if (isTransaction)
        {
            producer.InitTransactions(Limit);
            producer.BeginTransaction();
            await producer.ProduceAsync("orders", new() { Value = "aborted" });
            producer.AbortTransaction(Limit);
            producer.BeginTransaction();
        }

        await Task.WhenAll(Values(label, count).Select(value => producer.ProduceAsync("orders", new() { Value = value })));
        if (isTransaction)
        {
            producer.CommitTransaction(Limit);
        }

        return Values(label, count);
    }

    private Task<string> FedAsync(string line) => _federation.FedAsync("us", line.Split(' '));
}
