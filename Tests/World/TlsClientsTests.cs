using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Real clients over TLS, with the configurations that `fed client-config` prints: SASL_SSL at a gateway in front of a region's broker.</summary>
[Collection(nameof(TwoRegions))]
public sealed class TlsClientsTests(TwoRegions world) : IAsyncLifetime
{
    private TenantGateway _gateway = null!;

    public async ValueTask InitializeAsync() =>
        _gateway = await TenantGateway.StartAsync([new DnsEndPoint("127.0.0.1", int.Parse(world.Federation.Broker("eu").Split(':')[1]))]);

    public ValueTask DisposeAsync() => _gateway.DisposeAsync();

    [Fact]
    public async Task Confluent_dotnet_moves_large_records_over_TLS()
    {
        var config = Client();
        await MakeTopicAsync("dotnet");
        var value = RandomNumberGenerator.GetBytes(900_000);
        using var producer = new ProducerBuilder<Null, byte[]>(new ProducerConfig(config) { EnableIdempotence = true }).Build();
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => producer.ProduceAsync("dotnet", new() { Value = value })));
        using var consumer = new ConsumerBuilder<Null, byte[]>(new ConsumerConfig(config) { GroupId = "g", AutoOffsetReset = AutoOffsetReset.Earliest }).Build();
        consumer.Subscribe("dotnet");
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(value, (consumer.Consume(Wait.Limit) ?? throw new TimeoutException($"only {i} records came")).Message.Value);
        }

        consumer.Close();
    }

    [Fact]
    public Task Python() => PastedConfig.WriteWithPythonAsync("python", () => ConfigAsync("python"));

    [Fact]
    public Task Kafkajs() => PastedConfig.WriteWithKafkajsAsync("kafkajs", () => ConfigAsync("kafkajs"));

    [Fact]
    public async Task Java_console_tools()
    {
        RealParts.Program("java");
        var tools = RealParts.SharedFile("peers/kafka/bin");
        var file = Path.Combine(_gateway.Folder, "client.properties");
        await File.WriteAllTextAsync(file, await ConfigAsync("java"));
        var server = _gateway.Sasl;
        await Run.AsyncOk(Path.Combine(tools, "kafka-console-producer.sh"), ["--bootstrap-server", server, "--command-config", file, "--topic", "java", .. JavaConsoleClient.Patient], input: "one\n", environment: null);
        var read = await Run.AsyncOk(
            Path.Combine(tools, "kafka-console-consumer.sh"),
            ["--bootstrap-server", server, "--command-config", file, "--topic", "java", "--from-beginning", "--max-messages", "1", "--timeout-ms", "300000"]);
        Assert.Contains("one", read, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Kcat()
    {
        var kcat = RealParts.Program("kcat");
        var file = Path.Combine(_gateway.Folder, "kcat.conf");
        await File.WriteAllTextAsync(file, await ConfigAsync("librdkafka"));
        await Run.AsyncOk(kcat, ["-F", file, "-P", "-t", "librdkafka"], input: "x", environment: null);
    }

    private ClientConfig Client() => new()
    {
        BootstrapServers = _gateway.Sasl,
        SecurityProtocol = SecurityProtocol.SaslSsl,
        SaslMechanism = SaslMechanism.ScramSha256,
        SaslUsername = TenantGateway.User,
        SaslPassword = TenantGateway.Password,
        SslCaPem = File.ReadAllText(_gateway.AuthorityFile),
    };

    private async Task MakeTopicAsync(string name)
    {
        using var admin = new AdminClientBuilder(Client()).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = name, NumPartitions = 1 }]);
    }

    private async Task<string> ConfigAsync(string kind)
    {
        await MakeTopicAsync(kind);
        var file = Path.Combine(_gateway.Folder, $"{kind}.json");
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(new
        {
            tenant = "acme",
            name = "app",
            principal = "app",
            bootstrap = new { eu = _gateway.Sasl },
            securityProtocol = "SASL_SSL",
            mechanism = "SCRAM-SHA-512",
            username = TenantGateway.User,
            password = TenantGateway.Password,
            ca = await File.ReadAllTextAsync(_gateway.AuthorityFile),
        }));
        return await world.Federation.FedAsync("client-config", "--for", kind, "--ca-file", Path.Combine(_gateway.Folder, "ca.pem"), file);
    }
}
