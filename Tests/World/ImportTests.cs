using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using Xunit;

namespace Tests.World;

/// <summary>A broker of Apache Kafka with SASL, an authorizer, ACLs, quotas and a running group becomes a tenant, and is released again.</summary>
public sealed partial class ImportTests : IAsyncDisposable
{
    private static readonly TopicPartition Orders = new("orders", 0);
    private static readonly string[] Topics = ["orders", "payments", "_schemas", "legacy.notes"];
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-import-").FullName;
    private readonly int _port = Ports.Block(2);
    private string? _script;

    [Fact]
    public async Task Clients_keep_their_rights_and_offsets_and_the_cluster_keeps_everything()
    {
        await using var federation = new TestFederation(RegionPlan.Of("eu", brokers: 1), RegionPlan.Single("us")) { HasTls = false };
        await AddListenersAsync(federation);
        await Task.WhenAll(StartKafkaAsync(), federation.StartAsync());
        using var admin = new AdminClientBuilder(Direct("admin")).Build();
        await using var kafka = new ClusterClient(
            new([new("127.0.0.1", _port)]) { Access = new() { User = "admin", Password = "admin-secret", Mechanism = BrokerAccess.Plain } }, "tests");
        await FillAsync(admin, kafka);
        var properties = Path.Combine(_folder, "federation.properties");
        await File.WriteAllTextAsync(properties, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=federation\nsasl.password=federation-secret\n");
        await federation.AddClusterAsync("eu", "old", $"127.0.0.1:{_port}", "--command-config", properties);

        // The region us has to ask eu, which alone reaches the cluster.
        var credentials = Path.Combine(_folder, "credentials");
        Task<Run.Ended> ImportAsync(params string[] options) => Run.AsyncToEnd(
            "dotnet", [Run.Fed, "tenant", "import", "legacy", "--region", "eu", "--cluster", "old", "--credentials", credentials, "--url", federation.Url("us"), .. options], Wait.Limit, null, null);
        var denial = Binding("federation", ResourceType.Broker, "kafka-cluster", AclOperation.DescribeConfigs, AclPermissionType.Deny);
        await admin.CreateAclsAsync([denial]);
        await Wait.UntilAsync(async () => (await ImportAsync("--dry-run")).Errors.Contains("it needs DescribeConfigs on the cluster", StringComparison.Ordinal), () => "no missing right is reported");
        await admin.DeleteAclsAsync([denial.ToFilter()]);
        await Wait.UntilAsync(async () => (await ImportAsync("--dry-run")).Errors.Contains("The brokers set super.users", StringComparison.Ordinal), () => "the dry run does not work");

        denial = Binding("federation", ResourceType.Topic, "payments", AclOperation.All, AclPermissionType.Deny);
        await admin.CreateAclsAsync([denial]);
        await Wait.UntilAsync(
            async () => (await ImportAsync("--dry-run")).Errors.Contains("on topic payments]", StringComparison.Ordinal),
            () => "the missing right is not reported");
        Assert.Equal(0, (await ImportAsync("--dry-run", "--exclude", "pay*")).ExitCode);
        await admin.DeleteAclsAsync([denial.ToFilter()]);

        using var running = Consumer(Direct("billing"));
        running.Commit(await ReadAsync(running, 0));

        // So the group's offset reaches the mirror by OffsetFetch.
        await admin.CreateAclsAsync(
            [Binding("federation", ResourceType.Topic, "__consumer_offsets", AclOperation.Read, AclPermissionType.Deny)]);
        await Wait.UntilAsync(
            async () => (await ImportAsync("--dry-run")).Errors.Contains("__consumer_offsets", StringComparison.Ordinal),
            () => "the missing right is not reported");

        var (member, before) = (running.MemberId, await DescribeAsync(admin, kafka));
        var imported = await ImportAsync("--super-user", "User:admin");
        TestContext.Current.TestOutputHelper?.WriteLine($"{imported}");
        Assert.Equal(0, imported.ExitCode);
        Assert.All(
            (string[])["topic _schemas", "ACL Allow Group:sales Read Topic orders", "quota request_percentage=50 of user billing", "Passwords"],
            text => Assert.Contains(text, imported.Errors, StringComparison.Ordinal));
        Assert.DoesNotContain("allow.everyone", imported.Errors, StringComparison.Ordinal);
        Assert.Equal(["admin", "billing", "federation", "reports", "shop"], Directory.GetFiles(credentials).Select(static file => Path.GetFileName(file).Split('.')[1]).Order());
        Assert.Contains("1MiB/s", await federation.FedAsync("eu", "export", "--tenant", "legacy"), StringComparison.Ordinal);
        Assert.Equal(before, await DescribeAsync(admin, kafka));
        await Wait.UntilAsync(
            async () => (await Run.AsyncToEnd("dotnet", [Run.Fed, "topic", "create", "*", "--tenant", "legacy", "--adopt", "--mirror", "us", "--url", federation.Url("us")], Wait.Limit, null, null))
                .ExitCode == 0,
            () => federation.Output);
        Assert.Equal(before, await WithoutLinkAsync());
        Assert.Equal(member, Assert.Single((await admin.DescribeConsumerGroupsAsync(["billing"])).ConsumerGroupDescriptions[0].Members).ConsumerId);
        Assert.Contains("group billing: client ", await federation.FedAsync("us", "tenant", "show", "legacy"), StringComparison.Ordinal);
        running.Close();

        ClientConfig Through(string region, string name) =>
            new TestTenant(federation, JsonSerializer.Deserialize(File.ReadAllText(Path.Combine(credentials, $"legacy.{name}.json")), TenantJson.Default.IssuedCredential)!).Client(region);
        Assert.Equal(2, await WriteAsync(Through("us", "shop"), "orders"));
        Assert.Equal(0, await WriteAsync(Through("eu", "admin"), "legacy.notes"));
        foreach (var (name, topic) in ((string, string)[])[("billing", "orders"), ("shop", "payments"), ("reports", "orders")])
        {
            var refused = await Assert.ThrowsAsync<ProduceException<Null, string>>(() => WriteAsync(Through("eu", name), topic));
            Assert.Equal(ErrorCode.TopicAuthorizationFailed, refused.Error.Code);
        }

        foreach (var region in (string[])["eu", "us"])
        {
            using var consumer = Consumer(Through(region, "billing"));
            await Wait.UntilAsync(
                () => Task.Run(() => consumer.Committed([Orders], Wait.Limit)[0].Offset.Value == 1), () => "the offset is not copied");
            await ReadAsync(consumer, 1);
            await ReadAsync(consumer, 2);
            consumer.Close();
        }

        await ChangeOnlyTheAddressAsync(federation);
        await FollowTheOldRegistryAsync(federation, Through("eu", "admin"));
        before = await WithoutLinkAsync();
        await federation.FedAsync("us", "tenant", "delete", "legacy", "--yes");
        await federation.FedAsync("us", "cluster", "remove", "old");
        Assert.Equal(before, await WithoutLinkAsync());
        Assert.DoesNotContain("InvalidRequest", await File.ReadAllTextAsync(Path.Combine(_folder, "1.log")), StringComparison.Ordinal);

        // With mirrors, the link stores its progress in a group of its own.
        async Task<string[]> WithoutLinkAsync() => Array.FindAll(await DescribeAsync(admin, kafka), static line => line != Protocol.Wire.InternalGroups.FollowerOf("us"));
    }

    public async ValueTask DisposeAsync()
    {
        if (_script is not null)
        {
            await Run.AsyncOk(_script, ["down", _folder]);
        }

        _company.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static AclBinding Binding(string user, ResourceType type, string name, AclOperation operation, AclPermissionType permission = AclPermissionType.Allow) => new()
    {
        Pattern = new() { Type = type, Name = name, ResourcePatternType = ResourcePatternType.Literal },
        Entry = new() { Principal = user.Contains(':', StringComparison.Ordinal) ? user : $"User:{user}", Host = "*", Operation = operation, PermissionType = permission },
    };

    private static IConsumer<Null, string> Consumer(ClientConfig client)
    {
        var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(client) { GroupId = "billing", EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest }).Build();
        consumer.Subscribe(Orders.Topic);
        return consumer;
    }

    private static async Task<ConsumeResult<Null, string>> ReadAsync(IConsumer<Null, string> consumer, long offset)
    {
        var record = await Task.Run(() => consumer.Consume(Wait.Limit));
        Assert.Equal(offset, record.Offset.Value);
        return record;
    }

    private static async Task<long> WriteAsync(ClientConfig client, string topic)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(client)).SetLogHandler(static (_, _) => { }).Build();
        return (await producer.ProduceAsync(new TopicPartition(topic, 0), new() { Value = "x" })).Offset.Value;
    }

    /// <summary>The cluster's topics with their ids, settings and offsets, its groups with their offsets, and its ACLs, quotas and users.</summary>
    private static async Task<string[]> DescribeAsync(IAdminClient admin, ClusterClient kafka)
    {
        var topics = (await kafka.MetadataAsync(null, default)).Topics
            .FindAll(static topic => !topic.IsInternal && topic.Name != "__federation_stamps");
        var settings = await admin.DescribeConfigsAsync(topics.Select(static topic => new ConfigResource { Type = ResourceType.Topic, Name = topic.Name }));
        var offsets = await Task.WhenAll(((OffsetSpec[])[OffsetSpec.Earliest(), OffsetSpec.Latest()]).Select(
            spec => admin.ListOffsetsAsync(topics.Select(topic => new TopicPartitionOffsetSpec { TopicPartition = new(topic.Name, 0), OffsetSpec = spec }))));
        var acls = await kafka.AskAsync<DescribeAclsRequest, DescribeAclsResponse>(
            new() { ResourceTypeFilter = 1, ResourceNameFilter = null, PatternTypeFilter = 1, PrincipalFilter = null, HostFilter = null, Operation = 1, PermissionType = 1 }, 3, default);
        var quotas = await kafka.AskAsync<DescribeClientQuotasRequest, DescribeClientQuotasResponse>(new(), 1, default);
        string[] lines =
        [
            .. topics.Select(static topic => $"{topic.Name} {topic.TopicId} {topic.Partitions.Count}"),
            .. settings.SelectMany(static topic => topic.Entries.Values.Select(entry => $"{topic.ConfigResource.Name} {entry.Name}={entry.Value} {entry.Source}")),
            .. offsets.SelectMany(static (some, end) => some.ResultInfos.Select(info => $"{end} {info.TopicPartitionOffsetError}")),
            .. (await admin.ListConsumerGroupsAsync()).Valid.Select(static group => group.GroupId),
            .. (await admin.ListConsumerGroupOffsetsAsync([new("billing", [Orders])]))[0].Partitions.Select(static offset => $"committed {offset}"),
            .. acls.Resources.SelectMany(static resource => resource.Acls.Select(acl => $"{resource.ResourceType} {resource.ResourceName} {acl.Principal} {acl.Operation} {acl.PermissionType}")),
            .. quotas.Entries!.SelectMany(static entry => entry.Values.Select(value => $"{entry.Entity[0].EntityName} {value.Key}={value.Value}")),
            .. (await admin.DescribeUserScramCredentialsAsync([])).UserScramCredentialsDescriptions.Select(static user => $"user {user.User}"),
        ];
        return [.. lines.Order(StringComparer.Ordinal)];
    }

    private ClientConfig Direct(string user) => new()
    {
        BootstrapServers = $"127.0.0.1:{_port}", SecurityProtocol = SecurityProtocol.SaslPlaintext, SaslMechanism = SaslMechanism.Plain, SaslUsername = user, SaslPassword = $"{user}-secret",
    };

    private async Task StartKafkaAsync()
    {
        RealParts.Program("java");
        _script = RealParts.SharedFile(Path.Combine("peers", "kafka", "bin", "cluster"));
        var users = string.Concat(((string[])["admin", "federation", "billing", "shop"]).Select(static user => $" user_{user}=\"{user}-secret\""));
        string[] settings =
        [
            $"listeners=SASL_PLAINTEXT://127.0.0.1:{_port},CONTROLLER://127.0.0.1:{_port + 1}", $"advertised.listeners=SASL_PLAINTEXT://127.0.0.1:{_port}",
            "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
            "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
            "sasl.mechanism.inter.broker.protocol=PLAIN", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
            $"listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"admin\" password=\"admin-secret\"{users};",
        ];
        await Run.AsyncOk(_script, ["up", _folder, "--port", $"{_port}", .. settings.SelectMany(static setting => (string[])["--set", setting])]);
    }

    private async Task FillAsync(IAdminClient admin, ClusterClient kafka)
    {
        const ResourceType TransactionalId = (ResourceType)5;
        await admin.CreateTopicsAsync(Topics.Select(static name => new TopicSpecification { Name = name, NumPartitions = 1, Configs = new() { ["retention.ms"] = "123456789" } }));
        await admin.CreateAclsAsync(
        [
            .. ((ResourceType[])[ResourceType.Topic, ResourceType.Group, TransactionalId]).Select(static type => Binding("federation", type, "*", AclOperation.All)),
            Binding("federation", ResourceType.Broker, "kafka-cluster", AclOperation.All), Binding("billing", ResourceType.Topic, "orders", AclOperation.Read),
            Binding("billing", ResourceType.Group, "billing", AclOperation.Read), Binding("shop", ResourceType.Topic, "*", AclOperation.Write),
            Binding("shop", ResourceType.Topic, "payments", AclOperation.Write, AclPermissionType.Deny), Binding("Group:sales", ResourceType.Topic, "orders", AclOperation.Read),
        ]);
        await admin.AlterUserScramCredentialsAsync(
            [new UserScramCredentialUpsertion { User = "reports", Password = "reports-secret"u8.ToArray(), ScramCredentialInfo = new() { Mechanism = ScramMechanism.ScramSha512, Iterations = 4096 } }]);
        var quotas = new AlterClientQuotasRequest.EntryData
        {
            Entity = [new() { EntityType = "user", EntityName = "billing" }], Ops = [new() { Key = "consumer_byte_rate", Value = 1 << 20 }, new() { Key = "request_percentage", Value = 50 }],
        };
        Assert.Equal(0, (await kafka.AskAsync<AlterClientQuotasRequest, AlterClientQuotasResponse>(new() { Entries = [quotas] }, 1, default)).Entries[0].ErrorCode);
        await WriteAsync(Direct("admin"), "orders");
        await WriteAsync(Direct("admin"), "orders");
    }
}
