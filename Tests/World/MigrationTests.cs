using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A cluster of Apache Kafka is imported, mirrored to another region, moved to Federation's brokers and moved back, while applications in Java and with librdkafka run.</summary>
public sealed class MigrationTests : IAsyncDisposable
{
    private static readonly string[] Topics = ["plain", "transactional", "compacted"];
    private static readonly string[] Groups = ["java-classic", "java-consumer", "rd-Classic", "rd-Consumer"];
    private readonly KafkaBroker _kafka = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-migration-").FullName;

    // What the applications have seen, in the lines of Load.java.
    private readonly ConcurrentQueue<string> _lines = new();
    private volatile bool _isWriting = true;
    private volatile bool _isReading = true;

    private ClientConfig Direct => new() { BootstrapServers = _kafka.Bootstrap };

    private List<string[]> Lines => [.. _lines.Concat(File.Exists(PathOf("java")) ? File.ReadAllText(PathOf("java")).Split('\n').SkipLast(1) : []).Select(static line => line.Split(' '))];

    [Fact]
    public async Task Offsets_stay_the_same_no_record_is_lost_and_no_group_reads_one_again()
    {
        await using var federation = TestFederation.OfSingleMachines("eu", "us");
        var compiling = JavaProgram.CompileAsync(Path.Combine(ScriptClient.Folder, "migration", "Load.java"), _folder);
        await Task.WhenAll(_kafka.StartAsync(), federation.StartAsync(), compiling);
        await FillAsync();

        // This group runs on the cluster itself during the import, and then changes to the gateway.
        var direct = Start(() => Consume(Direct, GroupProtocol.Classic));
        await UntilAsync("the group reads on the cluster", () => Missing(Groups[2]).Count == 0);
        await federation.AddClusterAsync("eu", "old", Direct.BootstrapServers);
        await federation.FedAsync("eu", "tenant", "import", "legacy", "--region", "eu", "--cluster", "old", "--credentials", PathOf("credentials"));
        await federation.FedAsync("eu", "topic", "create", "*", "--tenant", "legacy", "--adopt", "--mirror", "us");
        _isReading = false;
        await direct;
        _isReading = true;

        var tenant = new TestTenant(federation, JsonSerializer.Deserialize(await File.ReadAllTextAsync(PathOf("credentials/legacy.admin.json")), TenantJson.Default.IssuedCredential)!);
        await File.WriteAllLinesAsync(PathOf("client.properties"),
        [
            $"bootstrap.servers={tenant.Client("eu").BootstrapServers}", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
            $"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{tenant.Credential.Username}\" password=\"{tenant.Credential.Password}\";",
        ]);
        await using var java = new ServerProcess([.. await compiling, PathOf("client.properties"), _folder]);
        Task[] writers = [.. Topics.Select(topic => Start(() => Produce(tenant.Client("eu"), topic, "rd", () => _isWriting)))];
        Task[] readers = [Start(() => Consume(tenant.Client("eu"), GroupProtocol.Classic)), Start(() => Consume(tenant.Client("eu"), GroupProtocol.Consumer))];
        await AllContinueAsync();
        foreach (var move in (string[][])[["eu"], ["old"]])
        {
            var before = Written().Select(Key).ToHashSet();
            await MoveAsync(federation, move);
            await AllContinueAsync();
            var waits = Written().Where(line => !before.Contains(Key(line))).GroupBy(static line => $"{line[4].Split('-')[0]} {line[1]}", static line => long.Parse(line[5], CultureInfo.InvariantCulture));
            Say($"longest waits in the move to {move[0]}: {string.Join(", ", waits.Select(static producer => $"{producer.Key} {producer.Max()} ms"))}");
        }

        _isWriting = false;
        await File.WriteAllTextAsync(PathOf("stop-writing"), "");
        await Task.WhenAll(writers);
        await UntilAsync("all groups read all records", () => Groups.All(group => Missing(group).Count == 0));
        _isReading = false;
        await File.WriteAllTextAsync(PathOf("stop"), "");
        await Task.WhenAll(readers);
        await UntilAsync("the Java program ends", () => java.HasExited);
        Say($"{Written().Count} records, {Lines.Count(static line => line[0] == "aborted")} transactions had to be aborted");
        Assert.Empty(Lines.Where(static line => line[0] == "read").GroupBy(static line => $"{line[1]} {line[2]} {line[5]}").Where(static same => same.Count() > 1).Select(static same => same.Key));

        // The cluster itself and the mirror have each record at the offset at which it was acknowledged, and no others. Of a compacted topic, the last one of each key stays.
        var written = Written().Select(Key).ToHashSet();
        var kept = Written().GroupBy(static line => line[1] == "compacted" ? $"{int.Parse(line[4].Split('-')[1], CultureInfo.InvariantCulture) % 10}" : Key(line))
            .Select(static same => Key(same.MaxBy(static line => long.Parse(line[3], CultureInfo.InvariantCulture))!)).ToHashSet();
        foreach (var client in (ClientConfig[])[Direct, tenant.Client("us")])
        {
            Assert.Subset(written, await Task.Run(() => ReadAll(client, kept)));
        }

        using (var stray = new ProducerBuilder<Null, string>(Direct).Build())
        {
            await federation.FedAsync("eu", "tenant", "move", "legacy", "--to-cluster", "eu", "--watch", "0s");
            await stray.ProduceAsync("plain", new() { Value = "after the switch" });
        }

        var refused = await Run.AsyncToEnd("dotnet", [Run.Fed, "tenant", "clean-up", "legacy", "--cluster", "old", "--url", federation.Url("eu")], Wait.Limit, null, null);
        Assert.Contains("a client has written 1 record(s) to plain on old", refused.Errors, StringComparison.Ordinal);
        await federation.FedAsync("eu", "tenant", "clean-up", "legacy", "--cluster", "old", "--accept-loss");
    }

    public async ValueTask DisposeAsync()
    {
        (_isWriting, _isReading) = (false, false);
        await _kafka.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private static void Say(string text) => TestContext.Current.TestOutputHelper?.WriteLine(text);

    private static string Key(string[] written) => string.Join(' ', written[1..5]);

    private static string Key(ConsumeResult<string, string> record) => $"{record.Topic} {record.Partition.Value} {record.Offset.Value} {record.Message.Value}";

    private static IConsumer<string, string> Consumer(ClientConfig client, string group, GroupProtocol protocol) => new ConsumerBuilder<string, string>(
        new ConsumerConfig(client) { GroupId = group, GroupProtocol = protocol, AutoOffsetReset = AutoOffsetReset.Earliest }).SetLogHandler(static (_, _) => { }).Build();

    /// <summary>Reads all topics until it has some records.</summary>
    private static HashSet<string> ReadAll(ClientConfig client, HashSet<string> wanted)
    {
        using var consumer = Consumer(client, "check", GroupProtocol.Classic);
        consumer.Assign(Topics.SelectMany(static topic => new TopicPartitionOffset[] { new(topic, 0, Offset.Beginning), new(topic, 1, Offset.Beginning) }));
        var read = new HashSet<string>();
        while (!wanted.IsSubsetOf(read))
        {
            read.Add(Key(consumer.Consume(Wait.Limit) ?? throw new TimeoutException($"{client.BootstrapServers} lacks {wanted.Except(read).First()}")));
        }

        return read;
    }

    private string PathOf(string name) => Path.Combine(_folder, name);

    private List<string[]> Written() => Lines.FindAll(static line => line[0] == "wrote");

    private List<string> Missing(string group) =>
        [.. Written().Where(static line => line[1] != "compacted").Select(Key).Except(Lines.Where(line => line[0] == "read" && line[1] == group).Select(static line => string.Join(' ', line[2..])))];

    private Task Start(Action application) => Task.Factory.StartNew(application, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ContinueWith(
        ended => _lines.Enqueue(ended.Exception is { } e ? $"failed {e.InnerException}" : "ended"), TaskScheduler.Default);

    private Task UntilAsync(string what, Func<bool> holds) => Wait.UntilAsync(
        () => Lines.Find(static line => line[0] == "failed") is { } failure ? throw new InvalidOperationException(string.Join(' ', failure)) : Task.FromResult(holds()), () => $"not so: {what}");

    /// <summary>If the command says that the target does not catch up, the producers follow its advice until it ends.</summary>
    private async Task MoveAsync(TestFederation federation, string[] target)
    {
        await using var fed = new ServerProcess(
            ["dotnet", Run.Fed, "tenant", "move", "legacy", "--url", federation.Url("us"), "--to-cluster", .. target]);
        string Seen() => $"{fed}\n{federation.Output}";

        await Wait.UntilAsync(() => Task.FromResult(fed.HasExited || $"{fed}".Contains("not catch up", StringComparison.Ordinal)), Seen);
        await File.WriteAllTextAsync(PathOf("slow"), "");
        await Wait.UntilAsync(() => Task.FromResult(fed.HasExited), Seen);
        File.Delete(PathOf("slow"));
        Say($"{fed}");
        Assert.True(fed.ExitCode == 0, Seen());
    }

    /// <summary>Each group reads a further record of each producer.</summary>
    private Task AllContinueAsync()
    {
        var before = Written().Select(Key).ToHashSet();
        return UntilAsync("all applications continue", () => Lines.Where(line => line[0] == "read" && !before.Contains(string.Join(' ', line[2..])))
            .CountBy(static line => (line[1], line[2], line[5].Split('-')[0])).Count(static pair => pair.Value >= 10) == Groups.Length * 4);
    }

    /// <summary>Gives the topics gaps from compaction, markers and an aborted transaction.</summary>
    private async Task FillAsync()
    {
        using var admin = new AdminClientBuilder(Direct).Build();
        Dictionary<string, string> compacted = new() { ["cleanup.policy"] = "compact", ["segment.ms"] = "1000", ["min.cleanable.dirty.ratio"] = "0.01" };
        await admin.CreateTopicsAsync(Topics.Select(name => new TopicSpecification { Name = name, NumPartitions = 2, Configs = name == "compacted" ? compacted : [] }));
        await Task.WhenAll(Topics.Select(topic => Start(() => Produce(Direct, topic, "old", () => Written().Count(line => line[1] == topic) < 60))));
    }

    private void Produce(ClientConfig client, string topic, string name, Func<bool> goesOn)
    {
        var isTransactional = topic == "transactional";
        using var producer = new ProducerBuilder<string, string>(new ProducerConfig(client) { EnableIdempotence = true, TransactionalId = isTransactional ? "rd" : null })
            .SetLogHandler(static (_, _) => { }).Build();
        if (isTransactional)
        {
            producer.InitTransactions(Wait.Limit);
        }

        // The wait in a transaction that is aborted counts for the next record.
        for (var (i, began) = (0, Stopwatch.GetTimestamp()); goesOn(); i++)
        {
            var (commits, offset) = (!isTransactional || i % 7 != 3, -1L);
            void Write() => producer.Produce(new TopicPartition(topic, i % 2), new() { Key = $"key{i % 10}", Value = $"{name}-{i}" }, report => offset = report.Offset.Value);
            if (isTransactional)
            {
                Transact(producer, Write, commits);
            }
            else
            {
                Write();
            }

            producer.Flush(Wait.Limit);
            _lines.Enqueue(commits ? $"wrote {topic} {i % 2} {offset} {name}-{i} {(long)Stopwatch.GetElapsedTime(began).TotalMilliseconds}" : "left");

            // Load.java has the same rates. Poll would not keep them, because it returns at once after a delivery report.
            TestContext.Current.CancellationToken.WaitHandle.WaitOne(File.Exists(PathOf("slow")) ? 2_000 : isTransactional ? 100 : 20);
            began = commits ? Stopwatch.GetTimestamp() : began;
        }
    }

    private void Transact(IProducer<string, string> producer, Action write, bool commits)
    {
        try
        {
            producer.BeginTransaction();
            write();
            producer.Flush(Wait.Limit);
            (commits ? producer.CommitTransaction : (Action<TimeSpan>)producer.AbortTransaction)(Wait.Limit);
        }
        catch (KafkaTxnRequiresAbortException)
        {
            _lines.Enqueue("aborted");
            producer.AbortTransaction(Wait.Limit);
            Transact(producer, write, commits);
        }
    }

    private void Consume(ClientConfig client, GroupProtocol protocol)
    {
        using var consumer = Consumer(client, $"rd-{protocol}", protocol);
        consumer.Subscribe(Topics[..2]);
        while (_isReading)
        {
            if (consumer.Consume(TimeSpan.FromMilliseconds(100)) is { } record)
            {
                _lines.Enqueue($"read rd-{protocol} {Key(record)}");
            }
        }

        consumer.Close();
    }
}
