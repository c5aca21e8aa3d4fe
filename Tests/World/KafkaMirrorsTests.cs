using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The regions eu and us each have a cluster of Apache Kafka, and ap has Federation's broker. The steps share them, because Kafka takes long to start. STEP_SECONDS limits each
/// step (default 600). Moves under load, other writers and the manual failover need ALL_STEPS=1. STEP=NAME runs only one.
/// </summary>
public sealed class KafkaMirrorsTests : IAsyncDisposable
{
    private const int Partitions = 2;
    private static readonly TimeSpan StepLimit = TimeSpan.FromSeconds(TestSettings.Number("STEP_SECONDS", 600));
    private static readonly string[] Existing = ["plain", "compacted", "ledger"];
    private readonly KafkaBroker _eu = new() { Restarts = true };
    private readonly KafkaBroker _us = new();
    private readonly TestFederation _regions;
    private WriterProcess? _javaWriter;
    private JavaReader? _javaReader;
    private volatile string _lastCommand = "";

    public KafkaMirrorsTests() => _regions = new(
        RegionPlan.Single("ap"), new("eu", $"gateway {RegionPlan.Services}") { Cluster = _eu.Bootstrap }, new("us", $"gateway {RegionPlan.Services}") { Cluster = _us.Bootstrap })
    {
        HasTls = false,
    };

    [Fact]
    public async Task Mirrors_have_the_same_records_at_the_same_offsets()
    {
        await Task.WhenAll(_eu.StartAsync(), _us.StartAsync());
        await _regions.StartAsync();
        Func<Task>[] steps =
        [
            MirrorExistingTopicsAsync, FollowOffsetsAndSettingsAsync, MoveBundleAsync, ManageTopicsOfClientsAsync, DiscardForkAsync,
            MoveQueueToKafkaAsync, MoveUnderLoadAsync, NoticeOtherWritersAsync, FailOverAsync,
        ];
        var failures = new List<string>();
        steps = [.. TestSettings.Number("ALL_STEPS", 0) == 1 ? steps : steps[..6], LoseNoAcknowledgedRecordAsync];
        foreach (var step in steps.Where(static one => one.Method.Name == (Environment.GetEnvironmentVariable("STEP") ?? one.Method.Name)))
        {
            var (began, running) = (Stopwatch.GetTimestamp(), Task.Run(step));
            await Task.WhenAny(running, Task.Delay(StepLimit, TestContext.Current.CancellationToken));
            failures.AddRange(running.IsCompletedSuccessfully ? [] : [$"{step.Method.Name}: {running.Exception?.InnerException?.ToString() ?? $"it does not end, after `fed {_lastCommand}`"}"]);
            TestContext.Current.TestOutputHelper?.WriteLine($"{step.Method.Name} took {Stopwatch.GetElapsedTime(began).TotalSeconds:0} s");
        }

        Assert.True(failures.Count == 0, $"{string.Join('\n', failures)}\n{_regions.Output}");
    }

    public async ValueTask DisposeAsync()
    {
        _javaReader?.Dispose();
        await (_javaWriter?.DisposeAsync() ?? default);
        await _regions.DisposeAsync();
        await _us.DisposeAsync();
        await _eu.DisposeAsync();
    }

    private static IProducer<string, string> Producer(string bootstrap, string? transactionalId = null, CompressionType compression = CompressionType.None) =>
        new ProducerBuilder<string, string>(new ProducerConfig(CheckedLoad.Client(bootstrap))
        {
            EnableIdempotence = true,
            TransactionalId = transactionalId,
            CompressionType = compression,

            // A transaction stays open while mirrors are filled. After the default of a minute, Kafka would abort it.
            TransactionTimeoutMs = (int)StepLimit.TotalMilliseconds,
        }).SetLogHandler(static (_, _) => { }).Build();

    private static IConsumer<string, string> Consumer(string bootstrap, string group = "billing") => new ConsumerBuilder<string, string>(
        new ConsumerConfig(CheckedLoad.Client(bootstrap)) { GroupId = group, EnableAutoCommit = false, EnablePartitionEof = true })
        .SetLogHandler(static (_, _) => { }).Build();

    private static IAdminClient Admin(KafkaBroker cluster) => CheckedLoad.Admin(cluster.Bootstrap);

    private static Task WriteAsync(IProducer<string, string> producer, string topic, int partition, int count, string prefix, int keys = int.MaxValue) => Task.WhenAll(
        Enumerable.Range(0, count).Select(i => producer.ProduceAsync(new TopicPartition(topic, partition), new() { Key = $"{i % keys}", Value = $"{prefix} {i}", Headers = [new Header("n", [(byte)i])] })));

    /// <summary>All that a consumer with read_committed sees of a topic.</summary>
    private static List<(int Partition, long Offset, string Key, string Value, long Time, string Headers)> Read(string bootstrap, string topic)
    {
        using var consumer = Consumer(bootstrap);
        consumer.Assign(Enumerable.Range(0, Partitions).Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning)));
        var records = new List<(int, long, string, string, long, string)>();
        for (var ended = new HashSet<int>(); ended.Count < Partitions;)
        {
            var read = consumer.Consume(TimeSpan.FromSeconds(10)) ?? throw new KafkaException(ErrorCode.Local_TimedOut);
            if (read is { IsPartitionEOF: false, Message: var record })
            {
                var headers = string.Join(',', record.Headers.Select(static header => $"{header.Key}={Convert.ToHexString(header.GetValueBytes())}"));
                records.Add((read.Partition.Value, read.Offset.Value, record.Key, record.Value, record.Timestamp.UnixTimestampMs, headers));
            }
            else
            {
                ended.Add(read.Partition.Value);
            }
        }

        return [.. records.OrderBy(static record => (record.Item1, record.Item2))];
    }

    /// <summary>Requests go to ap, so they also cross regions.</summary>
    private async Task ManageTopicsOfClientsAsync()
    {
        async Task SeeAsync(string line, string text) =>
            Assert.Contains(text, (await _regions.FedAsync("ap", line.Split(' '))).Replace('\t', ' '), StringComparison.Ordinal);
        using var admin = Admin(_eu);
        await admin.CreateTopicsAsync([new() { Name = "demo.own", NumPartitions = 1 }, new() { Name = "demo.spare", NumPartitions = 1 }]);
        using var producer = Producer(_regions.Gateway("eu"));
        await WriteAsync(producer, "own", 0, 10, "record");
        await SeeAsync("topic alter own --partitions 2", "own 2 eu - local");
        await SeeAsync("topic alter own --config retention.ms=1d -o json", "86400000");
        await SeeAsync("topic settings own", "retention.ms topic 86400000");
        await SeeAsync("topic describe own -o json", "inSync");
        await SeeAsync($"cluster settings {admin.GetMetadata(Wait.Limit).Brokers[0].BrokerId} --region eu", "process.roles file");
        await SeeAsync("topic delete spare --yes -o json", "deleted");
        await SeeAsync("topic delete-records own --before-time 1d --yes", "own 0 none 0");
        await SeeAsync("topic alter own --mirror us,ap", "own 2 eu us,ap ready");
        await SeeAsync("topic delete-records own --partition 0 --before-offset 4 --yes", "own 0 0-3 4");
        Assert.Equal((6, 6), (Read(_us.Bootstrap, "demo.own").Count, Read(_regions.Gateway("ap"), "own").Count));
        await SeeAsync("topic delete-records own --all --yes", "own 0 4-9 10");
        await SeeAsync("topic delete own --yes -o json", "deleted");
    }

    /// <summary>A paused consumer has read records that only the mirror had. The home has others at these offsets.</summary>
    private async Task DiscardForkAsync()
    {
        var partition = new TopicPartition("notes", 0);
        await _regions.FedAsync("ap", $"topic create notes --partitions {Partitions} --home ap --mirror us".Split(' '));
        using IProducer<string, string> home = Producer(_regions.Gateway("ap")), direct = Producer(_us.Bootstrap);
        await WriteAsync(home, "notes", 0, 5, "first");
        await AssertEqualAsync("notes", "ap", "us");

        // Kafka refuses the link's commits for a group with a member.
        using IConsumer<string, string> member = Consumer(_regions.Gateway("us"), "running"),
            inHome = Consumer(_regions.Gateway("ap"), "running");
        member.Subscribe("notes");
        await Wait.UntilClientSeesAsync(() => member.Consume(100) is { IsPartitionEOF: true }, () => "the member does not join");
        member.Commit([new TopicPartitionOffset(partition, 3)]);
        await Wait.UntilClientSeesAsync(() => inHome.Committed([partition], Wait.Limit)[0].Offset == 3, () => "ap lacks the commit");

        await WriteAsync(direct, "demo.notes", 0, 5, "stray");
        using var consumer = Consumer(_regions.Gateway("us"));
        consumer.Assign(new TopicPartitionOffset(partition, Offset.Beginning));
        var read = new List<ConsumeResult<string, string>>();
        Task ReadUntilAsync(string value) => Wait.UntilClientSeesAsync(
            () =>
            {
                read.AddRange(consumer.Consume(TimeSpan.FromSeconds(1)) is { IsPartitionEOF: false } record ? [record] : []);
                return read.Exists(record => record.Message.Value == value);
            },
            () => $"the consumer does not get {value}");
        await ReadUntilAsync("stray 4");
        consumer.Pause([partition]);

        await WriteAsync(home, "notes", 0, 10, "second");
        var fork = "";
        await Wait.UntilAsync(
            async () => (fork = (await FedAsync("status")).Output.Split(' ', '`').FirstOrDefault(IsFork) ?? "") != "", () => _lastCommand);
        await Wait.UntilAsync(async () => (await FedAsync("moves", "discard", fork, "--yes")).ExitCode == 0, () => _lastCommand);
        await AssertEqualAsync("notes", "ap", "us");
        Assert.Equal(3, member.Committed([partition], Wait.Limit)[0].Offset);
        consumer.Commit(read[^1]);
        Assert.Equal(5, consumer.Committed([partition], Wait.Limit)[0].Offset);

        consumer.Resume([partition]);
        await ReadUntilAsync("second 9");
        Assert.Equal(Enumerable.Range(0, 10).Select(static i => $"second {i}"), read.Skip(10).Select(static one => one.Message.Value));
        await _regions.FedAsync("ap", "topic", "delete", "notes", "--yes");

        static bool IsFork(string word) => word.StartsWith("notes.fork-", StringComparison.Ordinal);
    }

    /// <summary>A job stays at the gateway of ap, while its bundle moves from Kafka to Kafka, to our broker, and back.</summary>
    private async Task MoveBundleAsync()
    {
        var (gateway, partition) = (_regions.Gateway("ap"), new TopicPartition("billing-steps", 0));
        await _regions.FedAsync("ap", "topic create billing-steps --partitions 2 --home eu --mirror us,ap".Split(' '));
        var created = await _regions.FedAsync("ap", "bundle create app --prefix billing- --home eu --mirror us,ap -o json".Split(' '));
        Assert.Contains("failover is not atomic", created, StringComparison.Ordinal);
        var group = new ConsumerConfig(CheckedLoad.Client(gateway)) { GroupId = "billing-group" };
        using var consumer = new ConsumerBuilder<string, string>(group).SetLogHandler(static (_, _) => { }).Build();
        string[] homes = ["us", "ap", "eu"];
        foreach (var next in homes)
        {
            using var job = Producer(gateway, "billing-job");
            job.InitTransactions(StepLimit);
            job.BeginTransaction();
            var offset = (await job.ProduceAsync(partition, new() { Key = "step", Value = next })).Offset + 1;
            job.SendOffsetsToTransaction([new(partition, offset)], consumer.ConsumerGroupMetadata, StepLimit);
            job.CommitTransaction(StepLimit);
            await _regions.FedAsync("ap", "bundle", "move", "app", "--to", next);
            Assert.Equal(offset, consumer.Committed([partition], StepLimit)[0].Offset);
        }

        Assert.Equal(homes, Read(_regions.Gateway("eu"), partition.Topic).Select(static record => record.Value));
        await _regions.FedAsync("ap", "bundle", "delete", "app", "--yes");
        await _regions.FedAsync("ap", "topic", "delete", partition.Topic, "--yes");
    }

    /// <summary>Topics with deleted records, a large batch, the broker's timestamps, compaction, and aborted and open transactions.</summary>
    private async Task MirrorExistingTopicsAsync()
    {
        using var admin = Admin(_eu);
        Dictionary<string, string>[] settings =
        [
            new() { ["message.timestamp.type"] = "LogAppendTime" }, new() { ["cleanup.policy"] = "compact", ["segment.ms"] = "100", ["min.cleanable.dirty.ratio"] = "0" }, [],
        ];
        await admin.CreateTopicsAsync(Existing.Select((topic, i) => new TopicSpecification { Name = $"demo.{topic}", NumPartitions = Partitions, Configs = settings[i] }));
        using var producer = Producer(_eu.Bootstrap, compression: CompressionType.Zstd);
        await WriteAsync(producer, "demo.plain", 0, 3_000, "old");
        await WriteAsync(producer, "demo.plain", 1, 20, "old");
        await WriteAsync(producer, "demo.plain", 1, 1, Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(700_000)));
        await admin.DeleteRecordsAsync([new("demo.plain", 0, 2_900), new("demo.plain", 1, 7)]);
        await WriteAsync(producer, "demo.compacted", 0, 30, "kept");
        await WriteAsync(producer, "demo.compacted", 0, 1_000, "replaced", keys: 7);
        await Wait.UntilAsync(
            async () =>
            {
                // The cleaner takes a segment when a later record has begun the next one.
                await WriteAsync(producer, "demo.compacted", 0, 1, "last");
                return Read(_eu.Bootstrap, "demo.compacted").Count < 100;
            },
            () => "Apache Kafka does not compact the topic");

        // The log now stays as it is. With segments of 100 ms, a slow disk would give each marker in the mirror's gap a segment of its own.
        static ConfigEntry OneDay(string name) => new() { Name = name, Value = "86400000", IncrementalOperation = AlterConfigOpType.Set };
        await admin.IncrementalAlterConfigsAsync(new()
        {
            [new() { Type = ResourceType.Topic, Name = "demo.compacted" }] = [OneDay("min.compaction.lag.ms"), OneDay("segment.ms")],
        });

        using var transactions = Producer(_regions.Gateway("eu"), "teller", CompressionType.Lz4);
        transactions.InitTransactions(Wait.Limit);
        for (var i = 0; i < 5; i++)
        {
            transactions.BeginTransaction();
            await WriteAsync(transactions, "ledger", i / 3, 10, i == 4 ? "open" : i % 2 == 0 ? "committed" : "aborted");
            (i == 4 ? static _ => { } : i % 2 == 0 ? transactions.CommitTransaction : (Action<TimeSpan>)transactions.AbortTransaction)(Wait.Limit);
        }

        var adopted = await FedAsync("topic", "create", "plain,compacted", "--adopt", "--home", "eu", "--mirror", "us,ap");
        Assert.Contains("fed: us: Apache Kafka gets the same committed records at the same offsets", adopted.Errors, StringComparison.Ordinal);
        Assert.True(adopted.Errors.Contains("2 adopted", StringComparison.Ordinal), $"{adopted}");
        var adopting = FedAsync("topic", "create", "ledger", "--adopt", "--home", "eu", "--mirror", "us,ap");
        await Wait.UntilClientSeesAsync(() => Read(_us.Bootstrap, "demo.ledger").Count == 20, () => "the committed records do not arrive");
        transactions.CommitTransaction(Wait.Limit);
        await adopting;
        await WriteAsync(producer, "demo.plain", 0, 100, "new");
        foreach (var topic in Existing)
        {
            await AssertEqualAsync(topic, "eu", "us", "ap");
        }

        Assert.Equal((214, 30), (Read(_us.Bootstrap, "demo.plain").Count, Read(_us.Bootstrap, "demo.ledger").Count));
        await _regions.FedAsync("ap", "mirror", "verify", "plain");
        await _regions.FedAsync("ap", "mirror", "verify", "compacted");
        await _regions.FedAsync("ap", "mirror", "verify", "ledger");
    }

    private async Task FollowOffsetsAndSettingsAsync()
    {
        // A commit goes from Kafka to Kafka, and a later one with a lower offset goes back.
        foreach (var (from, offset) in new[] { ("eu", 2_990), ("us", 2_950), ("ap", 2_960) })
        {
            using var committing = Consumer(_regions.Gateway(from));
            await Wait.UntilClientSeesAsync(
                () =>
                {
                    committing.Commit([new TopicPartitionOffset("plain", 0, offset)]);
                    return true;
                },
                () => $"{from} accepts no commit");
            foreach (var region in _regions.Regions)
            {
                using var reading = Consumer(region.Bootstrap);
                await Wait.UntilClientSeesAsync(() => reading.Committed([new("plain", 0)], Wait.Limit)[0].Offset == offset, () => $"{region.Name} lacks the commit of {from}");
            }
        }

        await _regions.FedAsync("ap", "topic", "alter", "ledger", "--partitions", "3");
        using var admin = Admin(_us);
        Assert.Equal(3, admin.GetMetadata("demo.ledger", Wait.Limit).Topics[0].Partitions.Count);

        await _regions.FedAsync("ap", "topic", "create", "clicks", "--partitions", $"{Partitions}", "--active-active", "eu,us");
        using var producer = Producer(_regions.Gateway("us"));
        await WriteAsync(producer, "clicks", 1, 5, "click");
        await AssertEqualAsync("clicks.us", "us", "eu");

        using RegistryCalls first = Registry("eu"), second = Registry("us");
        var (id, _) = await first.RegisterAsync("orders-value", new { schema = "\"string\"" });
        await Wait.UntilAsync(async () => (await second.GetAsync($"/schemas/ids/{id}")).StartsWith("200", StringComparison.Ordinal), () => "us lacks the schema");

        RegistryCalls Registry(string region) => new(new($"http://{_regions[region][1].Address(ListenerKind.Registry)}"));
    }

    /// <summary>A share group has 20 records waiting, and their producer has not got the acknowledgement.</summary>
    private async Task MoveQueueToKafkaAsync()
    {
        await _regions.FedAsync("ap", "topic", "create", "jobs", "--partitions", $"{Partitions}", "--home", "ap", "--mirror", "us");
        QueueClient before = new(_regions.Gateway("ap"), "jobs"), after = new(_regions.Gateway("us"), "jobs");
        var producer = await before.InitProducerAsync();
        await before.WriteAsync(producer, sequence: 0, records: 5);
        await before.WriteAsync(producer, sequence: 5, records: 20);
        foreach (var offset in (long[])[25, 5])
        {
            await before.SetStartOffsetAsync(offset);
            await Wait.UntilAsync(async () => await after.ReadStartOffsetAsync() == offset, () => $"Kafka lacks the start offset {offset}");
        }

        await _regions.FedAsync("ap", "topic", "move", "jobs", "--to", "us");
        await before.WriteAsync(producer, sequence: 5, records: 20);
        await after.WriteAsync(producer, sequence: 5, records: 20);
        Assert.Equal(25, await after.WriteAsync(producer, sequence: 25, records: 1));
        Assert.Equal(5, await after.FirstDeliveredAsync());
    }

    /// <summary>From Kafka to Kafka, to Federation's broker, and back to Kafka. The applications see no error, and no record is lost or stored twice.</summary>
    private async Task MoveUnderLoadAsync()
    {
        await _regions.FedAsync("ap", "topic", "create", "orders", "--partitions", $"{Partitions}", "--home", "eu", "--mirror", "us,ap");
        var java = _javaWriter = WriterProcess.Java(_regions.Gateway("us"), "orders", Partitions, id: 1);
        await using var inEurope = new DotNetWriter("librdkafka in eu", _regions.Gateway("eu"), "orders", Partitions, id: 2);
        await using var inAsia = new DotNetWriter("librdkafka in ap", _regions.Gateway("ap"), "orders", Partitions, id: 3);
        await using TopicReader onKafka = new(_regions.Gateway("eu"), ["orders"], Partitions, isDisturbed: false), onOwn = new(_regions.Gateway("ap"), ["orders"], Partitions, isDisturbed: false);
        var javaReader = _javaReader = new JavaReader(_regions.Gateway("ap"), "orders");
        SteadyWriter[] writers = [java, inEurope, inAsia];
        foreach (var to in (string?[])["us", "ap", "eu", null])
        {
            await Task.WhenAll(writers.Select(writer => writer.LongestWaitAsync(Stopwatch.GetTimestamp(), static () => "after a move")));
            var read = javaReader.Values.Count;
            await Wait.UntilAsync(() => Task.FromResult(javaReader.Values.Count > read), () => "Java's consumer does not continue");
            if (to is not null)
            {
                var move = await MoveAsync("topic", "move", "orders", "--to", to, "--accept-wait");
                Assert.Equal("done", move.GetProperty("state").GetString());
                TestContext.Current.TestOutputHelper?.WriteLine($"the move to {to} took {move.GetProperty("tookMs")} ms");
            }
        }

        await Task.WhenAll(writers.Select(static writer => writer.StopAsync()));
        var written = writers.Sum(static writer => writer.Written.Count);
        var records = Replicas.ReadAll(_regions.Gateway("eu"), "orders", Partitions, written);
        SteadyWriter.Check(writers, records);
        await onKafka.ReachesAsync("orders", written, static () => "");
        await onOwn.ReachesAsync("orders", written, static () => "");
        await Wait.UntilAsync(() => Task.FromResult(javaReader.Values.Count >= written), () => "Java's consumer lacks records");
        Assert.Equal(records.Select(static record => record.Value).Order(), javaReader.Values.Order());
        await AssertEqualAsync("orders", "eu", "us", "ap");
        await _regions.FedAsync("ap", "mirror", "verify", "orders");
    }

    private async Task NoticeOtherWritersAsync()
    {
        using var producer = Producer(_us.Bootstrap);
        await WriteAsync(producer, "demo.ledger", 0, 1, "stray");
        await Wait.UntilAsync(async () => (await FedAsync("status")).Output.Contains("demo.ledger", StringComparison.Ordinal), () => "no finding names the topic");
        Assert.Contains(Read(_us.Bootstrap, "demo.ledger"), static record => record.Value == "stray 0");

        await _regions.FedAsync("ap", "mirror", "remove", "compacted", "--region", "us", "--yes");
        using var admin = Admin(_us);
        await Wait.UntilClientSeesAsync(() => !admin.GetMetadata(Wait.Limit).Topics.Exists(static topic => topic.Topic == "demo.compacted"), () => "the removed mirror stays");
    }

    private async Task FailOverAsync()
    {
        // These records simulate those that the region has acknowledged, and has not sent to the others.
        var end = Read(_eu.Bootstrap, "demo.orders").Count(static record => record.Partition == 0);
        await _regions["eu"].KillAsync();
        using (var late = Producer(_eu.Bootstrap))
        {
            await WriteAsync(late, "demo.orders", 0, 5, "late");
        }

        await _eu.KillAsync();
        var failover = "failover --no-clients --region eu --to us --accept-loss --accept-duplicates".Split(' ');
        await Wait.UntilAsync(
            async () => (await FedAsync(failover)).Output.Contains("orders", StringComparison.Ordinal), () => "no failover");
        JsonElement report = default;
        await Wait.UntilAsync(async () => (report = await MoveAsync("moves")).GetProperty("state").GetString() == "done", () => $"{report}");
        Assert.Equal("possible", report.GetProperty("loss").GetString());
        Assert.Equal(end, report.GetProperty("atRisk")[0].GetProperty("from").GetInt64());
        using var producer = Producer(_regions.Gateway("ap"));
        await WriteAsync(producer, "orders", 0, 10, "after");
        await AssertEqualAsync("orders", "us", "ap");

        // The old home keeps its records until an operator has decided.
        await _eu.StartAsync();
        await _regions["eu"].StartAsync();
        await Wait.UntilAsync(async () => (report = await MoveAsync("moves")).GetProperty("loss").GetString() == "kept", () => $"{report}");
        Assert.Equal((end, end + 5), (report.GetProperty("atRisk")[0].GetProperty("from").GetInt32(), report.GetProperty("atRisk")[0].GetProperty("to").GetInt32()));
        var fork = report.GetProperty("fork").GetString()!;
        await FedAsync("moves", "reconcile", fork);
        await Wait.UntilClientSeesAsync(() => Read(_us.Bootstrap, "demo.orders").Count(static record => record.Value.StartsWith("late", StringComparison.Ordinal)) == 5, () => "not reconciled");
        await Wait.UntilAsync(async () => (await FedAsync("moves", "discard", fork, "--yes")).ExitCode == 0, () => "not discarded");
        await AssertEqualAsync("orders", "us", "eu", "ap");

        // Without records of its own, it follows at once.
        await WriteAsync(producer, "plain", 1, 10, "after");
        await AssertEqualAsync("plain", "us", "eu", "ap");
    }

    /// <summary>The topic is only on Apache Kafka, with rpo.max=0 and automatic failover. ap is just the third control node.</summary>
    private async Task LoseNoAcknowledgedRecordAsync()
    {
        const string Topic = "payments";
        await _regions.UntilAllVoteAsync();
        await _regions.FedAsync(
            "ap",
            $"topic create {Topic} -p {Partitions} --home eu --mirror us --failover auto --accept-duplicates -c rpo.max=1h".Split(' '));
        await _regions.FedAsync("ap", "topic", "alter", Topic, "--config", "rpo.max=0");
        using var local = Producer(_regions.Gateway("eu"));
        await WriteAsync(local, Topic, 1, 10, "acknowledged");
        await using var forwarded = new DotNetWriter("in us", _regions.Gateway("us"), Topic, Partitions, id: 2, isDisturbed: true);
        await forwarded.ContinuesAsync(100, static () => "at first");

        // An open transaction keeps the later records of its partition from the mirror, so they must not be acknowledged.
        using var teller = Producer(_regions.Gateway("eu"), "cashier");
        teller.InitTransactions(Wait.Limit);
        teller.BeginTransaction();
        await WriteAsync(teller, Topic, 0, 10, "acknowledged");
        teller.CommitTransaction(Wait.Limit);
        teller.BeginTransaction();
        await WriteAsync(teller, Topic, 1, 1, "open");
        var behind = WriteAsync(local, Topic, 1, 1, "behind");
        await Wait.UntilAsync(
            async () => (await FedAsync("status")).Output.Contains("rpo.max is 0 s", StringComparison.Ordinal), () => _lastCommand);
        await Task.WhenAll(_regions["eu"].KillAsync(), _eu.KillAsync());
        Assert.False(behind.IsCompleted);

        // The new home has the setting too, and no mirror. Only a home accepts the change.
        using var admin = CheckedLoad.Admin(_regions.Gateway("us"));
        var resource = new ConfigResource { Type = ResourceType.Topic, Name = Topic };
        await Wait.UntilAsync(
            async () => (await FedAsync("moves")).Output.Contains($"{Topic}\teu\tus\tdone", StringComparison.Ordinal), () => _lastCommand);
        Assert.Equal("0", (await admin.DescribeConfigsAsync([resource]))[0].Entries["rpo.max"].Value);
        var delete = new ConfigEntry { Name = "rpo.max", IncrementalOperation = AlterConfigOpType.Delete };
        await admin.IncrementalAlterConfigsAsync(new() { [resource] = [delete] });
        await forwarded.ContinuesAsync(100, static () => "after the failover");
        await forwarded.StopAsync();

        var values = Read(_us.Bootstrap, $"demo.{Topic}").ConvertAll(static record => record.Value);
        Assert.Empty(forwarded.Written.Select(static record => record.Value).Except(values));
        Assert.Equal(20, values.Count(static value => value.StartsWith("acknowledged", StringComparison.Ordinal)));
        Assert.DoesNotContain("open 0", values);
    }

    private async Task<Run.Ended> FedAsync(params string[] arguments)
    {
        var ended = await Run.AsyncToEnd("dotnet", [Run.Fed, .. arguments, "--url", _regions.Url("ap")], Wait.Limit);
        _lastCommand = $"{string.Join(' ', arguments)}: {ended}";
        return ended;
    }

    /// <summary>What a command says about the topic orders.</summary>
    private async Task<JsonElement> MoveAsync(params string[] command)
    {
        var answer = await _regions.FedAsync("ap", [.. command, "-o", "json"]);
        _lastCommand = $"{string.Join(' ', command)}: {answer}";
        return JsonSerializer.Deserialize<JsonElement>(answer).GetProperty("moves").EnumerateArray().First(static move => move.GetProperty("topic").GetString() == "orders");
    }

    /// <summary>Waits until consumers see the same in all regions.</summary>
    private async Task AssertEqualAsync(string topic, string home, params string[] mirrors)
    {
        var records = Read(_regions.Gateway(home), topic);
        Assert.NotEmpty(records);
        foreach (var mirror in mirrors)
        {
            int? seen = null;
            await Wait.UntilClientSeesAsync(
                () => (seen = Read(_regions.Gateway(mirror), topic).Count) >= records.Count,
                () => seen is null ? $"{mirror} does not serve {topic}" : $"{mirror} has {seen} of the {records.Count} records of {topic}");
            Assert.Equal(records, Read(_regions.Gateway(mirror), topic));
        }
    }

    /// <summary>Java's console consumer, which checks leader epochs.</summary>
    private sealed class JavaReader : IDisposable
    {
        private readonly Process _process;

        public JavaReader(string bootstrap, string topic)
        {
            _process = Process.Start(new ProcessStartInfo(RealParts.SharedFile("peers/kafka/bin/kafka-console-consumer.sh"), ["--bootstrap-server", bootstrap, "--topic", topic, "--from-beginning"])
            {
                RedirectStandardOutput = true,
            })!;
            _process.OutputDataReceived += (_, line) =>
            {
                if (line.Data is [>= '0' and <= '9', '.', ..] value)
                {
                    Values.Enqueue(value);
                }
            };
            _process.BeginOutputReadLine();
        }

        public ConcurrentQueue<string> Values { get; } = [];

        public void Dispose()
        {
            _process.Kill();
            _process.Dispose();
        }
    }
}
