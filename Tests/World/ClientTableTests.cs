using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Real clients sign in at a gateway in each way that it offers, then write and read a record. CLIENT_TABLE=1 writes the results to
/// docs/reference/clients.md.
/// </summary>
public sealed class ClientTableTests(ClientTable table) : IClassFixture<ClientTable>
{
    private const string Token = "OAUTHBEARER";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly Way[] Ways =
    [
        new("without sign-in", "PLAINTEXT", null), new("PLAIN", "SASL_SSL", "PLAIN"), new("SCRAM-SHA-256", "SASL_SSL", "SCRAM-SHA-256"),
        new("SCRAM-SHA-512", "SASL_SSL", "SCRAM-SHA-512"), new(Token, "SASL_SSL", Token), new("client certificate", "SSL", null),
    ];

    [Fact]
    public Task Confluent_dotnet() =>
        TestAsync($"Confluent.Kafka {typeof(Library).Assembly.GetName().Version?.ToString(3)} (.NET)", async (gateway, way, topic) =>
        {
            var config = Librdkafka(gateway, way);
            void SetToken(IClient client) => client.OAuthBearerSetToken(gateway.Token, DateTimeOffset.UtcNow.AddMinutes(10).ToUnixTimeMilliseconds(), "app");
            using var producer = new ProducerBuilder<Null, string>(config).SetOAuthBearerTokenRefreshHandler((client, _) => SetToken(client)).Build();
            await producer.ProduceAsync(topic, new() { Value = "x" }).WaitAsync(Limit);
            using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(config) { GroupId = topic, AutoOffsetReset = AutoOffsetReset.Earliest })
                .SetOAuthBearerTokenRefreshHandler((client, _) => SetToken(client)).Build();
            consumer.Subscribe(topic);
            Assert.Equal("x", consumer.Consume(Limit)?.Message.Value);
            consumer.Close();
        });

    [Fact]
    public async Task Confluent_python()
    {
        var python = RealParts.PythonWith("confluent_kafka");
        var version = await Run.AsyncOk(python, ["-c", "import confluent_kafka; print(confluent_kafka.__version__)"]);
        await TestAsync($"confluent-kafka {version.Trim()} (Python)", (gateway, way, topic) => ScriptAsync(python, "sign_in_confluent.py", gateway, way, topic, Librdkafka(gateway, way)));
    }

    [Fact]
    public async Task Kafka_python()
    {
        var python = RealParts.PythonWith("kafka");
        var version = await Run.AsyncOk(python, ["-c", "import kafka; print(kafka.__version__)"]);
        await TestAsync($"kafka-python {version.Trim()}", (gateway, way, topic) => ScriptAsync(python, "sign_in_kafka.py", gateway, way, topic, new Dictionary<string, string?>
        {
            ["bootstrap_servers"] = way.Server(gateway),
            ["security_protocol"] = way.Protocol,
            ["ssl_cafile"] = gateway.AuthorityFile,
            ["ssl_certfile"] = gateway.ClientCertificateFile,
            ["ssl_keyfile"] = gateway.ClientKeyFile,
            ["sasl_mechanism"] = way.Mechanism,
            ["sasl_plain_username"] = TenantGateway.User,
            ["sasl_plain_password"] = TenantGateway.Password,
        }));
    }

    [Fact]
    public async Task Kafkajs()
    {
        var node = KafkaClients.NodeWithKafkajs();
        using var description = JsonDocument.Parse(await File.ReadAllTextAsync(Path.Combine(ScriptClient.Folder, "node_modules", "kafkajs", "package.json")));
        var version = description.RootElement.GetProperty("version").GetString();
        await TestAsync($"kafkajs {version}", async (gateway, way, topic) =>
        {
            var config = new Dictionary<string, object> { ["brokers"] = new[] { way.Server(gateway) } };
            if (way.Protocol != "PLAINTEXT")
            {
                config["ssl"] = new
                {
                    ca = await File.ReadAllTextAsync(gateway.AuthorityFile),
                    cert = await File.ReadAllTextAsync(gateway.ClientCertificateFile),
                    key = await File.ReadAllTextAsync(gateway.ClientKeyFile),
                };
            }

            if (way.Mechanism is { } mechanism)
            {
                config["sasl"] = new { mechanism, username = TenantGateway.User, password = TenantGateway.Password };
            }

            await ScriptAsync(node, "sign_in_kafkajs.mjs", gateway, way, topic, config);
        });
    }

    [Fact]
    public async Task Java()
    {
        Assert.SkipUnless(ClientTable.IsWritten, "Java's programs take minutes; run this test with CLIENT_TABLE=1");
        RealParts.Program("java");
        var tools = RealParts.SharedFile("peers/kafka/bin");
        var version = await Run.AsyncOk(Path.Combine(tools, "kafka-topics.sh"), ["--version"]);
        await TestAsync($"Apache Kafka {version.Trim().Split(' ')[0]} (Java)", async (gateway, way, topic) =>
        {
            var config = Path.Combine(gateway.Folder, $"{topic}.properties");
            await File.WriteAllTextAsync(config, await JavaAsync(gateway, way));
            var token = TokenFile(gateway);
            var allowed = new Dictionary<string, string>
            {
                ["KAFKA_OPTS"] = $"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://{token} -Dorg.apache.kafka.sasl.oauthbearer.allowed.files={token}",
            };
            Task<string> UseAsync(string tool, string? input, params string[] more) =>
                Run.AsyncOk(Path.Combine(tools, tool), ["--bootstrap-server", way.Server(gateway), "--command-config", config, "--topic", topic, .. more], input, allowed);

            await UseAsync("kafka-configs.sh", null, "--alter", "--add-config", "retention.ms=3600000");
            Assert.Contains("retention.ms=3600000", await UseAsync("kafka-topics.sh", null, "--describe"), StringComparison.Ordinal);

            // By default, this program waits only 1.5 seconds for an acknowledgement, and ends with 0 although the record is lost.
            await UseAsync("kafka-console-producer.sh", "x\n", "--request-timeout-ms", "60000", "--message-send-max-retries", "1000");
            Assert.Contains("x", await UseAsync("kafka-console-consumer.sh", null, "--from-beginning", "--max-messages", "1", "--timeout-ms", "300000"), StringComparison.Ordinal);
        });
    }

    /// <summary>The client signs in at each gateway in each way, then writes a record to a new topic and reads it. The results are added to the table.</summary>
    private async Task TestAsync(string client, Func<TenantGateway, Way, string, Task> use)
    {
        table.Need();
        var works = new List<bool>();
        var errors = new List<string>();
        foreach (var way in Ways)
        {
            var before = errors.Count;
            foreach (var gateway in table.Gateways)
            {
                var topic = $"t{Guid.NewGuid():N}";
                using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = gateway.Open }).Build();
                await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = 1 }]);
                if (await Record.ExceptionAsync(() => use(gateway, way, topic)) is { } error)
                {
                    errors.Add($"{way.Name}, gateway {gateway.Open}: {error}");
                }
            }

            works.Add(errors.Count == before);
        }

        await table.AddAsync(client, Ways.Select(way => way.Name), works);
        Assert.True(errors.Count == 0, string.Join("\n\n", errors));
    }

    private static Task ScriptAsync<T>(string program, string script, TenantGateway gateway, Way way, string topic, Dictionary<string, T> config)
    {
        var all = config.ToDictionary(setting => setting.Key, setting => (object?)setting.Value);
        if (way.Mechanism == Token)
        {
            all["token"] = gateway.Token;
        }

        return Run.AsyncOk(program, [Path.Combine(ScriptClient.Folder, script), JsonSerializer.Serialize(all), topic]);
    }

    /// <summary>The configuration of a client that uses librdkafka.</summary>
    private static Dictionary<string, string> Librdkafka(TenantGateway gateway, Way way)
    {
        var config = new Dictionary<string, string>
        {
            ["bootstrap.servers"] = way.Server(gateway),
            ["security.protocol"] = way.Protocol,
            ["ssl.ca.location"] = gateway.AuthorityFile,
            ["ssl.certificate.location"] = gateway.ClientCertificateFile,
            ["ssl.key.location"] = gateway.ClientKeyFile,
        };
        if (way.Mechanism is { } mechanism)
        {
            config["sasl.mechanisms"] = mechanism;
        }

        if (way.Mechanism is not (null or Token))
        {
            config["sasl.username"] = TenantGateway.User;
            config["sasl.password"] = TenantGateway.Password;
        }

        return config;
    }

    /// <summary>The configuration of a Java client. Writes the files that it names.</summary>
    private static async Task<string> JavaAsync(TenantGateway gateway, Way way)
    {
        var identity = Path.Combine(gateway.Folder, "identity.pem");
        await File.WriteAllLinesAsync(identity, [await File.ReadAllTextAsync(gateway.ClientKeyFile), await File.ReadAllTextAsync(gateway.ClientCertificateFile)]);
        await File.WriteAllTextAsync(TokenFile(gateway), gateway.Token);
        const string security = "org.apache.kafka.common.security";
        var login = way.Mechanism switch
        {
            null => "",
            Token => $"""
                sasl.jaas.config={security}.oauthbearer.OAuthBearerLoginModule required;
                sasl.login.callback.handler.class={security}.oauthbearer.OAuthBearerLoginCallbackHandler
                sasl.oauthbearer.token.endpoint.url=file://{TokenFile(gateway)}
                """,
            _ => $"""
                sasl.jaas.config={security}.{(way.Mechanism == "PLAIN" ? "plain.Plain" : "scram.Scram")}LoginModule required username="{TenantGateway.User}" password="{TenantGateway.Password}";
                """,
        };
        return $"""
            security.protocol={way.Protocol}
            ssl.truststore.type=PEM
            ssl.truststore.location={gateway.AuthorityFile}
            ssl.keystore.type=PEM
            ssl.keystore.location={identity}
            sasl.mechanism={way.Mechanism ?? "PLAIN"}
            {login}
            """;
    }

    private static string TokenFile(TenantGateway gateway) => Path.Combine(gateway.Folder, "token");

    /// <summary>A way to sign in.</summary>
    /// <param name="Name">The head of its column in the table.</param>
    /// <param name="Protocol">Its security protocol, as Kafka names it.</param>
    /// <param name="Mechanism">Its SASL mechanism, if it has one.</param>
    private sealed record Way(string Name, string Protocol, string? Mechanism)
    {
        /// <summary>The address for clients that sign in this way.</summary>
        public string Server(TenantGateway gateway) => Protocol switch { "PLAINTEXT" => gateway.Open, "SSL" => gateway.Mutual, _ => gateway.Sasl };
    }
}
