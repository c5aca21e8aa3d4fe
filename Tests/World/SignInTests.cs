using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Transport;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Tenants sign in with real clients. Each tenant sees a cluster of its own, and uses one credential in all regions.</summary>
[Collection(nameof(TwoRegions))]
public sealed class SignInTests(TwoRegions world, ITestOutputHelper output)
{
    private readonly FederationProcess _federation = world.Federation;

    [Fact]
    public async Task Tenants_with_equal_names_see_nothing_of_each_other()
    {
        var acme = await NewTenantAsync("equal-a");
        var globex = await NewTenantAsync("equal-b");
        foreach (var (tenant, count) in new[] { (acme, 3), (globex, 5) })
        {
            using var admin = new AdminClientBuilder(tenant.Client("eu")).Build();
            await admin.CreateTopicsAsync([new TopicSpecification { Name = "orders", NumPartitions = 1 }, new TopicSpecification { Name = $"only-{tenant.Name}" }]);
            using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(tenant.Client("eu")) { EnableIdempotence = true }).Build();
            for (var i = 0; i < count; i++)
            {
                await producer.ProduceAsync("orders", new() { Value = $"{tenant.Name}-{i}" });
            }

            Assert.Equal(Enumerable.Range(0, count).Select(i => $"{tenant.Name}-{i}"), Read(tenant, count));
        }

        var seen = new List<(string ClusterId, string TopicId)>();
        foreach (var (tenant, other, count) in new[] { (acme, globex, 3), (globex, acme, 5) })
        {
            using var admin = new AdminClientBuilder(tenant.Client("eu")).Build();
            var topics = admin.GetMetadata(Wait.Limit).Topics.Select(t => t.Topic).Order();
            Assert.Equal([$"only-{tenant.Name}", "orders"], topics);
            Assert.Equal(["app"], (await admin.ListConsumerGroupsAsync()).Valid.Select(g => g.GroupId));
            var offsets = await admin.ListConsumerGroupOffsetsAsync([new ConsumerGroupTopicPartitions("app", [new("orders", 0)])]);
            Assert.Equal(count, offsets[0].Partitions[0].Offset.Value);
            var cluster = await admin.DescribeClusterAsync();
            var described = await admin.DescribeTopicsAsync(TopicCollection.OfTopicNames(["orders"]));
            seen.Add((cluster.ClusterId, $"{described.TopicDescriptions[0].TopicId}"));

            // For another tenant's topic, the error is the same as for a topic that does not exist.
            Assert.Equal(await WhyNotDeletedAsync(admin, $"only-{other.Name}"), (await WhyNotDeletedAsync(admin, "never")).Replace("never", $"only-{other.Name}", StringComparison.Ordinal));
        }

        Assert.NotEqual(seen[0].ClusterId, seen[1].ClusterId);
        Assert.NotEqual(seen[0].TopicId, seen[1].TopicId);
    }

    [Fact]
    public async Task A_revoked_credential_stops_working_in_every_region()
    {
        var tenant = await NewTenantAsync("revoked");
        var clients = new List<IProducer<Null, string>>();
        var failures = _federation.Regions.Select(_ => new TaskCompletionSource<Error>(TaskCreationOptions.RunContinuationsAsynchronously)).ToArray();
        for (var i = 0; i < failures.Length; i++)
        {
            var failure = failures[i];
            using var admin = new AdminClientBuilder(tenant.Client(_federation.Regions[i])).Build();
            await admin.CreateTopicsAsync([new TopicSpecification { Name = "t", NumPartitions = 1 }]);
            var client = new ProducerBuilder<Null, string>(new ProducerConfig(tenant.Client(_federation.Regions[i])))
                .SetErrorHandler((_, error) =>
                {
                    if (error.Code == ErrorCode.Local_Authentication)
                    {
                        failure.TrySetResult(error);
                    }
                }).Build();
            clients.Add(client);
            await client.ProduceAsync("t", new() { Value = "x" });
        }

        var cancel = TestContext.Current.CancellationToken;
        var connections = await Task.WhenAll(_federation.Regions.Select(region => SignedInClient.ConnectAsync(tenant.Client(region), cancel)));
        var start = Stopwatch.GetTimestamp();
        var closed = Array.ConvertAll(connections, connection => ClosedAfterAsync(connection, start));
        await _federation.FedAsync("credential", "revoke", "app", "--tenant", tenant.Name);
        output.WriteLine($"`fed credential revoke` took {Stopwatch.GetElapsedTime(start).TotalMilliseconds:F0} ms");
        foreach (var (region, time) in _federation.Regions.Zip(await Task.WhenAll(closed)))
        {
            output.WriteLine($"{region}: the connection was closed {time.TotalMilliseconds:F0} ms after the start of this command");
        }

        // The Kafka clients cannot sign in again.
        foreach (var failure in failures)
        {
            Assert.Contains("invalid user name or password", (await failure.Task.WaitAsync(Wait.Limit)).Reason, StringComparison.Ordinal);
        }

        clients.ForEach(client => client.Dispose());
    }

    [Fact]
    public Task A_printed_configuration_works_when_it_is_pasted_into_python() => PastedConfig.WriteWithPythonAsync("pasted", () => ConfigAsync("python"));

    [Fact]
    public Task A_printed_configuration_works_when_it_is_pasted_into_dotnet() => PastedConfig.WriteWithDotnetAsync("pasted", () => ConfigAsync("dotnet"));

    [Fact]
    public Task A_printed_configuration_works_when_it_is_pasted_into_kafkajs() => PastedConfig.WriteWithKafkajsAsync("pasted", () => ConfigAsync("kafkajs"));

    [Theory]
    [InlineData("java")]
    [InlineData("librdkafka")]
    public async Task A_printed_configuration_works_as_a_file(string kind)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, await ConfigAsync(kind));
            if (kind == "java")
            {
                RealParts.Program("java");
                var tool = Path.Combine(RealParts.SharedFile("peers/kafka/bin"), "kafka-topics.sh");
                Assert.Contains("pasted", await Run.AsyncOk(tool, ["--bootstrap-server", await BootstrapAsync(file), "--command-config", file, "--list"]), StringComparison.Ordinal);
            }
            else
            {
                await Run.AsyncOk(RealParts.Program("kcat"), ["-F", file, "-P", "-t", "pasted"], input: "x", environment: null);
            }
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact(Explicit = true)]
    public async Task Kafkas_own_tools_manage_the_ACLs_and_users_of_a_tenant()
    {
        RealParts.Program("java");
        var tools = RealParts.SharedFile("peers/kafka/bin");
        var acme = await NewTenantAsync("tools-a");
        var other = await NewTenantAsync("tools-b");
        using var admin = new AdminClientBuilder(acme.Client("eu")).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "secret" }, new TopicSpecification { Name = "open" }]);
        using var others = new AdminClientBuilder(other.Client("eu")).Build();
        await others.CreateTopicsAsync([new TopicSpecification { Name = "secret" }]);

        // Only admin may change passwords, quotas and ACLs.
        var rotated = await _federation.FedAsync("credential", "rotate", "admin", "--tenant", acme.Name, "--overlap", "0", "-o", "json");
        var owner = acme with { Credential = JsonDocument.Parse(rotated).RootElement };

        // A second principal, whose password the tenant chose itself.
        await ToolAsync("kafka-configs.sh", "--alter", "--entity-type", "users", "--entity-name", "guest", "--add-config", "SCRAM-SHA-512=[password=guest-secret]");
        await ToolAsync("kafka-configs.sh", "--alter", "--entity-type", "users", "--entity-name", "guest", "--add-config", "producer_byte_rate=1000000");
        Assert.Contains(
            "producer_byte_rate=1000000", await ToolAsync("kafka-configs.sh", "--describe", "--entity-type", "users", "--entity-name", "guest"), StringComparison.Ordinal);
        await ToolAsync("kafka-acls.sh", "--add", "--allow-principal", "User:app", "--operation", "All", "--topic", "secret");
        await ToolAsync("kafka-acls.sh", "--add", "--allow-principal", "User:*", "--operation", "Read", "--topic", "open");
        Assert.Contains("User:app", await ToolAsync("kafka-acls.sh", "--list", "--topic", "secret"), StringComparison.Ordinal);

        var config = new ProducerConfig(acme.Client("eu")) { SaslUsername = $"{acme.Name}.guest", SaslPassword = "guest-secret" };
        using var guest = new AdminClientBuilder(config).Build();
        await UntilSeesAsync(guest, "open");
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await Assert.ThrowsAsync<ProduceException<Null, string>>(() => producer.ProduceAsync("open", new() { Value = "x" }))).Error.Code);

        // The allowed principal writes, and so does another tenant with a topic of the same name.
        foreach (var client in new[] { acme, other })
        {
            using var allowed = new ProducerBuilder<Null, string>(client.Client("eu")).Build();
            await allowed.ProduceAsync("secret", new() { Value = "x" });
        }

        await ToolAsync("kafka-acls.sh", "--remove", "--force", "--topic", "secret");
        await ToolAsync("kafka-acls.sh", "--remove", "--force", "--topic", "open");
        await UntilSeesAsync(guest);

        async Task<string> ToolAsync(string tool, params string[] arguments)
        {
            var file = Path.GetTempFileName();
            try
            {
                await File.WriteAllTextAsync(file, owner.Properties("eu"));
                return await Run.AsyncOk(Path.Combine(tools, tool), ["--bootstrap-server", acme.Client("eu").BootstrapServers, "--command-config", file, .. arguments]);
            }
            finally
            {
                File.Delete(file);
            }
        }
    }

    /// <summary>Waits until a client sees exactly these topics. Kafka does not promise that a changed ACL has an effect at once.</summary>
    private static async Task UntilSeesAsync(IAdminClient client, params string[] topics)
    {
        List<string> seen = [];
        await Wait.UntilClientSeesAsync(
            () => (seen = [.. client.GetMetadata(TimeSpan.FromSeconds(30)).Topics.Select(static t => t.Topic).Order()]).SequenceEqual(topics),
            () => $"the client sees {string.Join(", ", seen)}");
    }

    /// <summary>Waits until a gateway closes a connection. Returns the time since the start.</summary>
    private static async Task<TimeSpan> ClosedAfterAsync(FrameClient connection, long start)
    {
        await using (connection)
        {
            await connection.Ended.WaitAsync(Wait.Limit);
            return Stopwatch.GetElapsedTime(start);
        }
    }

    private static async Task<string> BootstrapAsync(string file) => (await File.ReadAllLinesAsync(file))[0].Split('=')[1];

    private static List<string> Read(Tenant tenant, int count)
    {
        var config = new ConsumerConfig(tenant.Client("eu")) { GroupId = "app", AutoOffsetReset = AutoOffsetReset.Earliest, EnableAutoCommit = false };
        using var consumer = new ConsumerBuilder<Null, string>(config).Build();
        consumer.Subscribe("orders");
        var read = new List<string>();
        while (read.Count < count)
        {
            read.Add((consumer.Consume(Wait.Limit) ?? throw new TimeoutException($"only {read.Count} of {count} records came")).Message.Value);
        }

        consumer.Commit();
        consumer.Close();
        return read;
    }

    private static async Task<string> WhyNotDeletedAsync(IAdminClient admin, string topic) =>
        (await Assert.ThrowsAsync<DeleteTopicsException>(() => admin.DeleteTopicsAsync([topic]))).Results[0].Error.ToString();

    /// <summary>A printed configuration of a new tenant that has the topic "pasted".</summary>
    private async Task<string> ConfigAsync(string kind)
    {
        var tenant = await NewTenantAsync($"pasted-{kind}");
        using var admin = new AdminClientBuilder(tenant.Client("eu")).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "pasted", NumPartitions = 1 }]);
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, tenant.Credential.GetRawText());
        var config = await _federation.FedAsync("client-config", "--for", kind, file);
        File.Delete(file);
        return config;
    }

    private async Task<Tenant> NewTenantAsync(string name)
    {
        await _federation.FedAsync("tenant", "create", name);
        return new(name, JsonDocument.Parse(await _federation.FedAsync("credential", "create", "app", "--tenant", name, "-o", "json")).RootElement);
    }

    private sealed record Tenant(string Name, JsonElement Credential)
    {
        /// <summary>The configuration of a Java client.</summary>
        public string Properties(string region) =>
            $"""
            bootstrap.servers={Client(region).BootstrapServers}
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="{Client(region).SaslUsername}" password="{Client(region).SaslPassword}";
            """;

        public ClientConfig Client(string region) => new()
        {
            BootstrapServers = Credential.GetProperty("bootstrap").GetProperty(region).GetString(),
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.ScramSha512,
            SaslUsername = Credential.GetProperty("username").GetString(),
            SaslPassword = Credential.GetProperty("password").GetString(),
        };
    }
}
