using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Apache Kafka's own command-line tools against a cluster of three brokers. Each call starts a JVM, so the test makes few.</summary>
public sealed class KafkaToolsTests : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly Dictionary<string, string> Environment = new() { ["KAFKA_HEAP_OPTS"] = "-Xmx128m -XX:TieredStopAtLevel=1" };
    private readonly BrokerTrio _trio = new();

    [Fact(Explicit = true)]
    public async Task Kafkas_tools_manage_a_cluster_of_three()
    {
        RealParts.Program("java");
        await _trio.StartAsync();
        await AskAsync("topics", "--create", "--topic", "t", "--partitions", "3", "--replication-factor", "3");
        await ProduceAndCommitAsync();
        Assert.Equal(["t:0:10", "t:1:10", "t:2:10"], (await AskAsync("get-offsets", "--topic", "t")).Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(3, Rows(await AskAsync("consumer-groups", "--describe", "--all-groups")).Count(row => row is ["readers", "t", _, "4", "10", "6", ..]));
        var reset = await AskAsync("consumer-groups", "--group", "readers", "--topic", "t", "--reset-offsets", "--to-earliest", "--execute");
        Assert.Equal(3, Rows(reset).Count(row => row is ["readers", "t", _, "0", ..]));

        // The brokers may elect another controller between the two questions.
        var status = "";
        await Wait.UntilAsync(
            async () => (status = await AskAsync("metadata-quorum", "describe", "--status")).Contains($"LeaderId:               {await _trio.ControllerAsync()}", StringComparison.Ordinal),
            Limit,
            () => $"this is not the leader of the quorum:\n{status}");
        var replicas = await AskAsync("metadata-quorum", "describe", "--replication");
        Assert.Equal((1, 2), (Count(replicas, "Leader "), Count(replicas, "Follower")));
        await ChangeFeaturesAsync();
        await UntilToolSaysAsync(versions => Count(versions, "AlterPartitionReassignments(45): 0 to 1 [usable: 1]") == 3, "broker-api-versions");

        await DumpAsync();
        await ReassignAsync();
    }

    public ValueTask DisposeAsync() => _trio.DisposeAsync();

    /// <summary>kafka-features shows the features. The level of eligible leader replicas can be confirmed, but not lowered. That of transactions can change.</summary>
    private async Task ChangeFeaturesAsync()
    {
        const string feature = "eligible.leader.replicas.version";
        Assert.Contains(feature, await AskAsync("features", "describe"), StringComparison.Ordinal);
        Assert.Contains($"{feature} can be upgraded to 1.", await AskAsync("features", "upgrade", "--feature", $"{feature}=1", "--dry-run"), StringComparison.Ordinal);
        var refused = await Run.AsyncToEnd(PathOf("features"), ["--bootstrap-server", _trio.Bootstrap, "disable", "--feature", feature], Limit, null, Environment);
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("the brokers always keep eligible leader replicas", refused.Output, StringComparison.Ordinal);
        Assert.Contains("downgraded to 1", await AskAsync("features", "downgrade", "--feature", "transaction.version=1"), StringComparison.Ordinal);
        Assert.Contains("upgraded to 2", await AskAsync("features", "upgrade", "--feature", "transaction.version=2"), StringComparison.Ordinal);
    }

    /// <summary>kafka-dump-log reads a closed segment, its indexes and the producer snapshot at its end.</summary>
    private async Task DumpAsync()
    {
        await AskAsync("topics", "--create", "--topic", "big", "--replica-assignment", "1:2", "--config", "segment.bytes=1048576");
        await AskAsync("configs", "--alter", "--entity-type", "topics", "--entity-name", "big", "--add-config", "retention.ms=86400000");
        using var producer = new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = _trio.Bootstrap, EnableIdempotence = true }).Build();
        for (var i = 0; i < 9; i++)
        {
            // Three of them fit into a segment.
            await producer.ProduceAsync("big", new() { Value = new byte[300_000] });
        }

        var log = Path.Combine(_trio.FolderOf(1), "logs", "big-0");
        string[] files = [.. new[] { $"{0:D20}.log", $"{0:D20}.index", $"{0:D20}.timeindex", $"{3:D20}.snapshot" }.Select(name => Path.Combine(log, name))];
        await Wait.UntilAsync(() => Task.FromResult(files.All(File.Exists)), Limit, () => $"not all of {string.Join(", ", files)} exist");
        var dump = await Run.AsyncToEnd(PathOf("dump-log"), ["--files", string.Join(',', files)], Limit, null, Environment);
        Assert.DoesNotMatch("Mismatches|Found |not found|Non-consecutive|Exception", dump.Errors);
        Assert.All(["isvalid: true", "offset: 1 position: ", "timestamp: ", "currentTxnFirstOffset: "], part => Assert.Contains(part, dump.Output, StringComparison.Ordinal));
        Assert.DoesNotContain("isvalid: false", dump.Output, StringComparison.Ordinal);
    }

    /// <summary>Moves the topic's replica from broker 2 to broker 3, and back. The first attempt is throttled, so that it can be cancelled.</summary>
    private async Task ReassignAsync()
    {
        var plan = Path.Combine(_trio.Folder, "plan.json");
        Task<string> MoveAsync(params string[] arguments) => AskAsync("reassign-partitions", ["--reassignment-json-file", plan, .. arguments]);
        Task UntilOnAsync(params int[] brokers) => _trio.UntilAsync("big", 3, partition => partition.ReplicaNodes.SequenceEqual(brokers) && partition.IsrNodes.Count == brokers.Length);

        await File.WriteAllTextAsync(plan, """{"version":1,"topics":[{"topic":"big"}]}""");
        var proposal = await AskAsync("reassign-partitions", "--topics-to-move-json-file", plan, "--broker-list", "1,2,3", "--generate");
        Assert.Contains("Proposed partition reassignment configuration", proposal, StringComparison.Ordinal);

        await File.WriteAllTextAsync(plan, """{"version":1,"partitions":[{"topic":"big","partition":0,"replicas":[3,1]}]}""");
        await MoveAsync("--execute", "--throttle", "1");
        await UntilToolSaysAsync(configs => configs.Contains("leader.replication.throttled.rate=1 ", StringComparison.Ordinal), "configs", "--describe", "--entity-type", "brokers");
        Assert.Contains("Successfully cancelled partition reassignment for: big-0", await MoveAsync("--cancel"), StringComparison.Ordinal);
        await UntilOnAsync(1, 2);

        var undo = (await MoveAsync("--execute")).Split('\n').First(line => line.StartsWith('{'));
        await UntilOnAsync(3, 1);
        Assert.Contains("Reassignment of partition big-0 is completed.", await MoveAsync("--verify"), StringComparison.Ordinal);
        await AskAsync("leader-election", "--election-type", "PREFERRED", "--topic", "big", "--partition", "0");
        await UntilToolSaysAsync(topic => topic.Contains("Leader: 3\tReplicas: 3,1", StringComparison.Ordinal), "topics", "--describe", "--topic", "big");

        // The tool's plan for the way back names log directories.
        await File.WriteAllTextAsync(plan, undo);
        await MoveAsync("--execute");
        await UntilOnAsync(1, 2);
    }

    private async Task ProduceAndCommitAsync()
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = _trio.Bootstrap, EnableIdempotence = true }).Build();
        for (var i = 0; i < 30; i++)
        {
            await producer.ProduceAsync(new TopicPartition("t", i % 3), new() { Value = $"{i}" });
        }

        using var consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig { BootstrapServers = _trio.Bootstrap, GroupId = "readers" }).Build();
        await Wait.UntilClientSeesAsync(
            () =>
            {
                consumer.Commit(Enumerable.Range(0, 3).Select(p => new TopicPartitionOffset("t", p, 4)));
                return true;
            },
            Limit,
            () => $"the group has no coordinator:\n{_trio.Output}");
    }

    /// <summary>Waits until a tool prints the expected text. Brokers learn of changes at different times, and a tool may ask any of them.</summary>
    private async Task UntilToolSaysAsync(Func<string, bool> isExpected, string tool, params string[] arguments)
    {
        var printed = "";
        await Wait.UntilAsync(async () => isExpected(printed = await AskAsync(tool, arguments)), Limit, () => $"{tool} prints\n{printed}");
    }

    private Task<string> AskAsync(string tool, params string[] arguments) =>
        Run.AsyncOk(PathOf(tool), ["--bootstrap-server", _trio.Bootstrap, .. arguments], null, Environment);

    private static string PathOf(string tool) => Path.Combine(RealParts.SharedFile("peers/kafka/bin"), $"kafka-{tool}.sh");

    private static IEnumerable<string[]> Rows(string table) => table.Split('\n').Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    private static int Count(string text, string word) => text.Split(word).Length - 1;
}
