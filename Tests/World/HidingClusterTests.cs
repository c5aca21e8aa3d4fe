using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Apache Kafka with allow.everyone.if.no.acl.found, whose ACLs hide topics, groups and __consumer_offsets.</summary>
public sealed class HidingClusterTests : IAsyncDisposable
{
    // One record in the format of Kafka 0.10.
    private const string OldSegment = "000000000000000000000017aa0fbf70010000000145f680b000ffffffff0000000178";
    private static readonly TopicPartition Orders = new("orders", 0);

    private readonly string _script = RealParts.SharedFile("peers/kafka/bin/cluster");
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-hiding-").FullName;
    private readonly int _port = Ports.Block(2);
    private readonly TestFederation _federation = TestFederation.OfSingleMachines("eu", "us");

    private ClientConfig Direct => new() { BootstrapServers = $"127.0.0.1:{_port}" };

    [Fact(Explicit = true)]
    public async Task What_it_hides_is_copied_or_refused_and_its_settings_survive_a_move()
    {
        await Task.WhenAll(StartKafkaAsync(), _federation.StartAsync());
        using var admin = Admin(Direct);
        await WriteAsync(Direct, "orders", "orders", "orders", "secret-1", "tiered");
        Array.ForEach(["billing", "audit", "tools"], group => Commit(Direct, group, 1));
        await admin.CreateAclsAsync(
        [
            OfOthers(ResourceType.Topic, "secret"), OfOthers(ResourceType.Topic, "__consumer_offsets"),
            OfOthers(ResourceType.Group, "audit"), OfOthers((ResourceType)5, "pay"),
        ]);
        await _federation.AddClusterAsync("eu", "old", Direct.BootstrapServers);
        var import = $"tenant import legacy --cluster old --allow-everyone-if-no-acl-found --credentials {_folder}";
        await ExpectAsync($"{import} --dry-run", 5, "on topic secret-1", "on group audit", "on transactional id pay*", "Kafka 0.11");
        await ExpectAsync(import, 5, "data would be left out");
        await ExpectAsync($"{import} --exclude secret*,canary --exclude group:audit,group:tools", 0, "Read on topic __consumer_offsets");
        await ExpectAsync("topic create ancient --tenant legacy --adopt --home eu --mirror us", 5, "Kafka 0.11");
        await ExpectAsync("topic create orders --tenant legacy --adopt --home eu --mirror us", 0);
        await FollowOffsetsAsync();
        await ListDirectClientsAsync();

        const string Away = "tenant move legacy --to-cluster eu --watch 0s --max-pause 60s";
        var late = OfOthers(ResourceType.Group, "billing");
        await admin.CreateAclsAsync([late]);
        await Wait.UntilAsync(
            async () => $"{await FedAsync("status")}".Contains("billing are not copied", StringComparison.Ordinal),
            () => "the missing right is not reported");
        await ExpectAsync(Away, 5, "on group billing");
        await admin.DeleteAclsAsync([late.ToFilter()]);
        await ExpectAsync(Away, 5, "Kafka 0.11 cannot be copied: ancient");
        await admin.DeleteTopicsAsync(["ancient"]);
        await ExpectAsync(Away, 0, "auto.create.topics.enable=false and num.partitions=3");
        using (var moved = Admin(Through("eu")))
        {
            await moved.CreateTopicsAsync([new() { Name = "later" }]);
        }

        await AwaitOffsetAsync(Through("eu"), 2);
        Commit(Through("eu"), "billing", 3);
        await ExpectAsync("tenant clean-up legacy --cluster old", 0);
        await ExpectAsync("tenant move legacy --to-cluster old --watch 0s --max-pause 60s", 0);
        await AwaitOffsetAsync(Direct, 3);
        var settings = await admin.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = "tiered" }]);
        Assert.Equal("true", settings[0].Entries["remote.storage.enable"].Value);
        Assert.Equal(
            ["__remote_log_metadata 1", "canary 1", "later 3", "orders 1", "tiered 1"],
            admin.GetMetadata(Wait.Limit).Topics.Where(static one => one.Topic != "__federation_stamps")
                .Select(static one => $"{one.Topic} {one.Partitions.Count}").Order(StringComparer.Ordinal));
        Assert.DoesNotContain("InvalidRequest", await File.ReadAllTextAsync(Path.Combine(_folder, "1.log")), StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await _federation.DisposeAsync();
        await Run.AsyncOk(_script, ["down", _folder]);
        Directory.Delete(_folder, recursive: true);
    }

    private static AclBinding OfOthers(ResourceType type, string prefix) => new()
    {
        Pattern = new() { Type = type, Name = prefix, ResourcePatternType = ResourcePatternType.Prefixed },
        Entry = new() { Principal = "User:other", Host = "*", Operation = AclOperation.All, PermissionType = AclPermissionType.Allow },
    };

    private static IAdminClient Admin(ClientConfig client) => new AdminClientBuilder(client).SetLogHandler(static (_, _) => { }).Build();

    private static IConsumer<Null, string> Consumer(ClientConfig client, string group) =>
        new ConsumerBuilder<Null, string>(new ConsumerConfig(client) { GroupId = group, EnableAutoCommit = false }).Build();

    private static void Commit(ClientConfig client, string group, long offset)
    {
        using var consumer = Consumer(client, group);
        consumer.Committed([Orders], Wait.Limit);
        consumer.Commit([new TopicPartitionOffset(Orders, offset)]);
    }

    private static async Task AwaitOffsetAsync(ClientConfig client, long offset)
    {
        using var consumer = Consumer(client, "billing");
        await Wait.UntilAsync(
            () => Task.Run(() => consumer.Committed([Orders], Wait.Limit)[0].Offset.Value == offset), () => "the offset is not copied");
    }

    private static async Task WriteAsync(ClientConfig client, params string[] topics)
    {
        using var producer = new ProducerBuilder<Null, string>(client).Build();
        await Task.WhenAll(topics.Select(topic => producer.ProduceAsync(topic, new() { Value = "x" })));
    }

    private async Task FollowOffsetsAsync()
    {
        await AwaitOffsetAsync(Through("us"), 1);
        Commit(Through("us"), "billing", 3);
        await AwaitOffsetAsync(Direct, 3);
        Commit(Direct, "billing", 2);
        await AwaitOffsetAsync(Through("us"), 2);
    }

    private async Task ListDirectClientsAsync()
    {
        using var direct = Consumer(Direct, "direct");
        using var through = Consumer(Through("eu"), "through");
        direct.Subscribe("orders");
        through.Subscribe("orders");
        await Task.WhenAll(WriteAsync(Direct, "tiered"), WriteAsync(Through("us"), "orders"));
        await Wait.UntilAsync(
            () => Task.Run(() => Array.TrueForAll([direct, through], static one => one.Consume(10) is null && one.Assignment.Count > 0)),
            () => "the members do not join");
        var shown = "";
        await Wait.UntilAsync(
            async () => (shown = await _federation.FedAsync("us", "tenant", "show", "legacy")).Split("bypasses gateways").Length == 3,
            () => shown);
        Assert.Matches("group direct: client rdkafka at 127.0.0.1\n.*topic tiered: new records", shown);
        direct.Close();
        through.Close();
    }

    private ClientConfig Through(string region)
    {
        var saved = File.ReadAllText(Path.Combine(_folder, "legacy.other.json"));
        return new TestTenant(_federation, JsonSerializer.Deserialize(saved, TenantJson.Default.IssuedCredential)!).Client(region);
    }

    private Task<Run.Ended> FedAsync(string line) =>
        Run.AsyncToEnd("dotnet", [Run.Fed, .. line.Split(' '), "--url", _federation.Url("us")], Wait.Limit, null, null);

    private async Task ExpectAsync(string line, int code, params string[] texts)
    {
        var ended = await FedAsync(line);
        TestContext.Current.TestOutputHelper?.WriteLine($"fed {line}: {ended}");
        Assert.Equal(code, ended.ExitCode);
        Assert.All(texts, text => Assert.Contains(text, ended.Errors, StringComparison.Ordinal));
    }

    private async Task StartKafkaAsync()
    {
        var plugin = Directory.CreateDirectory(Path.Combine(_folder, "plugin")).FullName;
        await JavaProgram.CompileAsync(RealParts.SharedFile("peers/kafka/FolderStorage.java"), plugin, "kafka-*.jar");
        string[] settings =
        [
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
            "auto.create.topics.enable=false", "num.partitions=3", "log.retention.ms=-1", "remote.log.storage.system.enable=true",
            "remote.log.storage.manager.class.name=FolderStorage", $"remote.log.storage.manager.class.path={plugin}",
            $"rsm.config.dir={_folder}/store", "remote.log.metadata.manager.listener.name=PLAINTEXT", "broker.session.timeout.ms=4000",
            "rlmm.config.remote.log.metadata.topic.replication.factor=1", "rlmm.config.remote.log.metadata.topic.num.partitions=1",
        ];
        await KafkaScript.UpAsync(_folder, _port, 1, KafkaScript.Set(settings));
        using var admin = Admin(Direct);
        await admin.CreateTopicsAsync(((string[])["orders", "secret-1", "canary", "ancient", "tiered"]).Select(static name =>
            new TopicSpecification
            {
                Name = name, NumPartitions = 1, Configs = name == "tiered" ? new() { ["remote.storage.enable"] = "true" } : [],
            }));
        await WriteAsync(Direct, "ancient");
        await Run.AsyncOk(_script, ["kill", _folder, "1"]);
        await File.WriteAllBytesAsync(Path.Combine(_folder, "1", "ancient-0", $"{0:D20}.log"), Convert.FromHexString(OldSegment));
        await KafkaScript.StartAsync(_folder, 1);
    }
}
