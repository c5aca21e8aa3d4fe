using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.World.Harness;

/// <summary>The applications of the imported tenant legacy, in Java and with librdkafka, and the checks of what they see.</summary>
internal sealed class MigrationLoad : IAsyncDisposable
{
    public static readonly string[] Topics = ["plain", "transactional", "compacted"];
    public static readonly string[] Groups = ["java-classic", "java-consumer", "rd-Classic", "rd-Consumer"];

    private readonly string _folder = Directory.CreateTempSubdirectory("federation-migration-").FullName;

    // What the applications have seen, in the lines of Load.java.
    private readonly ConcurrentQueue<string> _lines = new();
    private volatile bool _isWriting = true;
    private volatile bool _isReading = true;
    private string[] _command = [];
    private ServerProcess? _java;
    private Task[] _writers = [];
    private Task[] _readers = [];

    /// <summary>The folder for `fed tenant import --credentials`.</summary>
    public string Credentials => PathOf("credentials");

    private List<string[]> Lines =>
    [
        .. _lines.Concat(File.Exists(PathOf("java")) ? File.ReadAllText(PathOf("java")).Split('\n').SkipLast(1) : [])
            .Select(static line => line.Split(' ')),
    ];

    public TestTenant TenantOf(TestFederation federation, string user) => new(federation, JsonSerializer.Deserialize(
        File.ReadAllText(Path.Combine(Credentials, $"legacy.{user}.json")), TenantJson.Default.IssuedCredential)!);

    public async Task CompileAsync() =>
        _command = await JavaProgram.CompileAsync(Path.Combine(ScriptClient.Folder, "migration", "Load.java"), _folder);

    /// <summary>Gives the topics gaps from compaction, markers and an aborted transaction.</summary>
    public async Task FillAsync(ClientConfig direct)
    {
        using var admin = new AdminClientBuilder(direct).Build();
        Dictionary<string, string> compacted =
            new() { ["cleanup.policy"] = "compact", ["segment.ms"] = "1000", ["min.cleanable.dirty.ratio"] = "0.01" };
        await admin.CreateTopicsAsync(Topics.Select(name =>
            new TopicSpecification { Name = name, NumPartitions = 2, Configs = name == "compacted" ? compacted : [] }));
        await Task.WhenAll(Topics.Select(topic =>
            Start(() => Produce(direct, topic, "old", () => Written().Count(line => line[1] == topic) < 60))));
    }

    /// <summary>One group runs on the cluster itself during some steps. It later continues at the gateway.</summary>
    public async Task ReadDuringAsync(ClientConfig direct, Func<Task> steps)
    {
        var reader = Start(() => Consume(direct, GroupProtocol.Classic));
        await UntilAsync("the group reads on the cluster", () => Missing(Groups[2]).Count == 0);
        await steps();
        _isReading = false;
        await reader;
        _isReading = true;
    }

    /// <summary>Starts all applications at the gateway of eu.</summary>
    public async Task StartAsync(TestTenant tenant)
    {
        await File.WriteAllLinesAsync(PathOf("client.properties"),
        [
            $"bootstrap.servers={tenant.Client("eu").BootstrapServers}", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
                + $"username=\"{tenant.Credential.Username}\" password=\"{tenant.Credential.Password}\";",
        ]);
        _java = new([.. _command, PathOf("client.properties"), _folder]);
        _writers = [.. Topics.Select(topic => Start(() => Produce(tenant.Client("eu"), topic, "rd", () => _isWriting)))];
        _readers = [.. Enum.GetValues<GroupProtocol>().Select(protocol => Start(() => Consume(tenant.Client("eu"), protocol)))];
        await AllContinueAsync();
    }

    /// <summary>If the command says that the target does not catch up, the producers follow its advice until it ends.</summary>
    public async Task MoveAsync(TestFederation federation, params string[] target)
    {
        var before = Written().Select(Key).ToHashSet();

        // Clients commit every 5 s. The default wait of 6 s is too short for that on a busy machine.
        string[] options = ["--commit-wait", "20s", "--url", federation.Url("us"), "--to-cluster", .. target];
        await using var fed = new ServerProcess(["dotnet", Run.Fed, "tenant", "move", "legacy", .. options]);
        string Seen() => $"{fed}\n{federation.Output}";

        await Wait.UntilAsync(() => Task.FromResult(fed.HasExited || $"{fed}".Contains("not catch up", StringComparison.Ordinal)), Seen);
        await File.WriteAllTextAsync(PathOf("slow"), "");
        await Wait.UntilAsync(() => Task.FromResult(fed.HasExited), Seen);
        File.Delete(PathOf("slow"));
        Say($"{fed}");
        Assert.True(fed.ExitCode == 0, Seen());
        await AllContinueAsync();
        var waits = Written().Where(line => !before.Contains(Key(line)))
            .GroupBy(static line => $"{line[4].Split('-')[0]} {line[1]}", static line => Number(line[5]));
        Say($"longest waits in the move to {target[0]}: {string.Join(", ", waits.Select(static one => $"{one.Key} {one.Max()} ms"))}");
    }

    /// <summary>Checks that each group has read each record once.</summary>
    public async Task StopAsync()
    {
        _isWriting = false;
        await File.WriteAllTextAsync(PathOf("stop-writing"), "");
        await Task.WhenAll(_writers);
        await UntilAsync("all groups read all records", () => Groups.All(group => Missing(group).Count == 0));
        _isReading = false;
        await File.WriteAllTextAsync(PathOf("stop"), "");
        await Task.WhenAll(_readers);
        await UntilAsync("the Java program ends", () => _java!.HasExited);
        Say($"{Written().Count} records, {Lines.Count(static line => line[0] == "aborted")} transactions had to be aborted");
        Assert.DoesNotContain(
            Lines.Where(static line => line[0] == "read").CountBy(static line => $"{line[1]} {line[2]} {line[5]}"),
            static reads => reads.Value > 1);
    }

    /// <summary>Each record is at its acknowledged offset, and there are no others. Compaction keeps the last one of each key.</summary>
    public async Task AssertStoredAsync(ClientConfig client)
    {
        var kept = Written().GroupBy(static line => line[1] == "compacted" ? $"{Number(line[4].Split('-')[1]) % 10}" : Key(line))
            .Select(static same => Key(same.MaxBy(static line => Number(line[3]))!)).ToHashSet();
        Assert.Subset(Written().Select(Key).ToHashSet(), await Task.Run(() => ReadAll(client, kept)));
    }

    public async ValueTask DisposeAsync()
    {
        (_isWriting, _isReading) = (false, false);
        await (_java?.DisposeAsync() ?? default);
        Directory.Delete(_folder, recursive: true);
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static void Say(string text) => TestContext.Current.TestOutputHelper?.WriteLine(text);

    private static string Key(string[] written) => string.Join(' ', written[1..5]);

    private static string Key(ConsumeResult<string, string> record) =>
        $"{record.Topic} {record.Partition.Value} {record.Offset.Value} {record.Message.Value}";

    private static IConsumer<string, string> Consumer(ClientConfig client, string group, GroupProtocol protocol) =>
        new ConsumerBuilder<string, string>(new ConsumerConfig(client.ToDictionary())
        {
            GroupId = group, GroupProtocol = protocol, AutoOffsetReset = AutoOffsetReset.Earliest,
        }).SetLogHandler(static (_, _) => { }).Build();

    /// <summary>Reads all topics until it has some records.</summary>
    private static HashSet<string> ReadAll(ClientConfig client, HashSet<string> wanted)
    {
        using var consumer = Consumer(client, "check", GroupProtocol.Classic);
        consumer.Assign(Topics.SelectMany(static topic =>
            new TopicPartitionOffset[] { new(topic, 0, Offset.Beginning), new(topic, 1, Offset.Beginning) }));
        var read = new HashSet<string>();
        while (!wanted.IsSubsetOf(read))
        {
            read.Add(Key(consumer.Consume(Wait.Limit)
                ?? throw new TimeoutException($"{client.BootstrapServers} lacks {wanted.Except(read).First()}")));
        }

        return read;
    }

    private string PathOf(string name) => Path.Combine(_folder, name);

    private List<string[]> Written() => Lines.FindAll(static line => line[0] == "wrote");

    private List<string> Missing(string group) =>
        [.. Written().Where(static line => line[1] != "compacted").Select(Key)
            .Except(Lines.Where(line => line[0] == "read" && line[1] == group).Select(static line => string.Join(' ', line[2..])))];

    private Task Start(Action application) =>
        Task.Factory.StartNew(application, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ContinueWith(
            ended => _lines.Enqueue(ended.Exception is { } e ? $"failed {e.InnerException}" : "ended"), TaskScheduler.Default);

    private Task UntilAsync(string what, Func<bool> holds) => Wait.UntilAsync(
        () => Lines.Find(static line => line[0] == "failed") is { } failure
            ? throw new InvalidOperationException(string.Join(' ', failure)) : Task.FromResult(holds()),
        () => $"not so: {what}");

    /// <summary>Each group reads a further record of each producer.</summary>
    private Task AllContinueAsync()
    {
        var before = Written().Select(Key).ToHashSet();
        return UntilAsync("all applications continue", () => Lines
            .Where(line => line[0] == "read" && !before.Contains(string.Join(' ', line[2..])))
            .CountBy(static line => (line[1], line[2], line[5].Split('-')[0]))
            .Count(static pair => pair.Value >= 10) == Groups.Length * 4);
    }

    private void Produce(ClientConfig client, string topic, string name, Func<bool> goesOn)
    {
        var isTransactional = topic == "transactional";
        using var producer = new ProducerBuilder<string, string>(
            new ProducerConfig(client.ToDictionary()) { EnableIdempotence = true, TransactionalId = isTransactional ? "rd" : null })
            .SetLogHandler(static (_, _) => { }).Build();
        if (isTransactional)
        {
            producer.InitTransactions(Wait.Limit);
        }

        // The wait in a transaction that is aborted counts for the next record.
        for (var (i, began) = (0, Stopwatch.GetTimestamp()); goesOn(); i++)
        {
            var (commits, offset) = (!isTransactional || i % 7 != 3, -1L);
            void Write() => producer.Produce(
                new TopicPartition(topic, i % 2), new() { Key = $"key{i % 10}", Value = $"{name}-{i}" },
                report => offset = report.Offset.Value);
            if (isTransactional)
            {
                Transact(producer, Write, commits);
            }
            else
            {
                Write();
            }

            producer.Flush(Wait.Limit);
            var waitMs = (long)Stopwatch.GetElapsedTime(began).TotalMilliseconds;
            _lines.Enqueue(commits ? $"wrote {topic} {i % 2} {offset} {name}-{i} {waitMs}" : "left");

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
