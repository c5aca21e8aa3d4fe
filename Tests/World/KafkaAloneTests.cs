using Confluent.Kafka;
using Federation.Clusters.Tokens;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>From `fed init` to two regions with only Apache Kafka, at which they sign in with tokens, and back to the clusters.</summary>
public sealed class KafkaAloneTests : IAsyncDisposable
{
    private const int MetricsPort = 9464;
    private static readonly TopicPartition Orders = new("orders", 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("kafka-alone-").FullName;
    private readonly List<ServerProcess> _servers = [];
    private readonly int _openPort = Ports.Block(1);
    private readonly TokenIssuer _issuer = new();
    private readonly KafkaBroker _eu = new() { TakesTokens = true };
    private readonly KafkaBroker _us = new() { TakesTokens = true };

    [Fact]
    public async Task A_region_without_brokers_serves_its_imported_cluster_to_no_other_tenant()
    {
        await Task.WhenAll(_issuer.StartAsync(), _eu.StartAsync());
        await StartRegionsAsync(["eu"], "");
        Task<MetadataResponse?> AskAsDemoAsync() => Ask.OnceAsync<MetadataRequest, MetadataResponse>("127.0.0.1", _openPort, new(), 12);
        await ShellAsync("again fed tenant import legacy --cluster eu");
        await WriteAsync(await ClientAsync("eu"), "orders");
        Assert.Null(await AskAsDemoAsync());

        await ShellAsync("fed tenant delete legacy --yes");
        await Wait.UntilAsync(async () => await AskAsDemoAsync() is not null, () => $"{_servers[0]}");
        Assert.Equal(1, EndOf(new() { BootstrapServers = _eu.Bootstrap }, "orders"));
    }

    [Fact(Explicit = true)]
    public async Task The_only_cluster_is_imported_mirrored_under_plain_names_and_released()
    {
        await Task.WhenAll(_issuer.StartAsync(), _eu.StartAsync(), _us.StartAsync());
        var access = new BrokerAccess { User = "fed", Password = "secret" }.With(new() { Endpoint = _issuer.Url, Scope = "kafka" });
        await using var lasting = await FrameClient.ConnectAsync(
            "127.0.0.1", _eu.TokenPort, new FrameClientOptions { ClientId = "tests", Access = access });
        var (eu, us) = (new ClientConfig { BootstrapServers = _eu.Bootstrap }, new ClientConfig { BootstrapServers = _us.Bootstrap });
        await Task.WhenAll(WriteAsync(eu, "orders", "audit", "legacy.notes"), WriteAsync(us, "audit", "audit", "private"));
        await CommitAsync(us, "others", new("private", 0, 1));
        await StartRegionsAsync(
            ["eu", "us", "witness"],
            $"--region us=127.0.0.2 --witness 127.0.0.3 --kafka us=127.0.0.1:{_us.TokenPort} --command-config us=client");
        await CheckRefusedTokensAsync();

        var plan = await ShellAsync("fed tenant import legacy --cluster eu --mirror-cluster us 2>&1");
        Assert.Contains("has these names already", plan, StringComparison.Ordinal);
        await AdoptAsync("legacy", "*");
        var client = await ClientAsync("us");
        Assert.Equal(["audit", "legacy.notes", "orders"], TopicsOf(client));
        await WriteAsync(client, "orders");
        await UntilAsync(() => EndOf(us, "orders") == 2 && EndOf(us, "legacy.audit") == 1);
        await CommitAsync(eu, "billing", new(Orders, 1));
        await UntilAsync(() => Committed(us, "billing") == 1);

        await ShellAsync("again fed topic move orders --tenant legacy --to us");
        await WriteAsync(await ClientAsync("eu"), "orders");
        await CommitAsync(us, "others", new(Orders, 2));
        await CommitAsync(client, "billing", new(Orders, 3));
        await UntilAsync(() => Committed(eu, "billing") == 3);
        Assert.Equal(Offset.Unset, Committed(eu, "others"));
        await ShellAsync("again fed topic move orders --tenant legacy --to eu");
        await ShellAsync("again fed topic move _schemas --tenant demo --to us; again fed topic move _schemas --tenant demo --to eu");

        string[][] before = [TopicsOf(eu), TopicsOf(us)];
        await ShellAsync("fed tenant delete legacy --yes; ! fed tenant create acme");
        var refusal = await ShellAsync("! fed tenant import legacy --cluster eu --mirror-cluster us 2>&1");
        Assert.Contains("must have none that begins with legacy.", refusal, StringComparison.Ordinal);
        await ShellAsync("fed tenant import again --cluster eu --mirror-cluster us");
        await AdoptAsync("again", "orders");
        await UntilAsync(() => EndOf(us, "again.orders") == 3);
        Assert.Equal(before[0], TopicsOf(eu));
        Assert.Equal(before[1].Prepend("again.orders"), TopicsOf(us));
        Assert.Equal((3L, 2L, 3L), (EndOf(eu, "orders"), EndOf(us, "audit"), Committed(eu, "billing").Value));

        // This connection has outlived several tokens. Kafka would close it at a request after the end of its session.
        using var answer = await lasting.CallAsync<MetadataRequest, MetadataResponse>(new() { Topics = [] }, 12);
        Assert.Single(answer.Message.Brokers);
    }

    public async ValueTask DisposeAsync()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', _servers));
        IAsyncDisposable[] running = [.. _servers, _eu, _us, _issuer];
        await Task.WhenAll(running.Select(static one => one.DisposeAsync().AsTask()));
        Directory.Delete(_folder, recursive: true);
    }

    private static Task UntilAsync(Func<bool> condition) =>
        Wait.UntilClientSeesAsync(condition, TimeSpan.FromMinutes(1), static () => "a cluster lacks records or offsets");

    private static IConsumer<Null, string> Consumer(ClientConfig client, string group) =>
        new ConsumerBuilder<Null, string>(new ConsumerConfig(client.ToDictionary()) { GroupId = group, EnableAutoCommit = false }).Build();

    private static async Task WriteAsync(ClientConfig client, params string[] topics)
    {
        using var producer = new ProducerBuilder<Null, string>(client).Build();
        await Task.WhenAll(topics.Select(topic => producer.ProduceAsync(topic, new() { Value = "x" })));
    }

    private static Task CommitAsync(ClientConfig client, string group, TopicPartitionOffset offset) => UntilAsync(() =>
    {
        using var consumer = Consumer(client, group);
        consumer.Commit([offset]);
        return true;
    });

    private static Offset Committed(ClientConfig client, string group)
    {
        using var consumer = Consumer(client, group);
        return consumer.Committed([Orders], Wait.Limit)[0].Offset;
    }

    private static long EndOf(ClientConfig client, string topic)
    {
        using var consumer = Consumer(client, "unused");
        return consumer.QueryWatermarkOffsets(new(topic, 0), Wait.Limit).High;
    }

    private static string[] TopicsOf(ClientConfig client)
    {
        using var admin = new AdminClientBuilder(client).Build();
        return [.. admin.GetMetadata(Wait.Limit).Topics.Select(static topic => topic.Topic).Where(static name => name[0] != '_').Order()];
    }

    /// <param name="options">For `fed init`: the regions besides eu. That one also gets a listener without a sign-in.</param>
    private async Task StartRegionsAsync(string[] machines, string options)
    {
        await File.WriteAllTextAsync(Path.Combine(_folder, "client"), $"""
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=OAUTHBEARER
            sasl.oauthbearer.token.endpoint.url={_issuer.Url}
            sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler
            sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
              clientId="fed" clientSecret="secret" scope="kafka" extension_logicalCluster="lkc-1";
            """);
        var offset = Ports.Offset([8080, 8081, 8082, 8083, 8084, 8443, 9093, MetricsPort, 18080, 18082]);
        await ShellAsync($$"""
            fed init --region eu=127.0.0.1 --kafka eu=127.0.0.1:{{_eu.TokenPort}} --command-config eu=client \
              --port-offset {{offset}} {{options}}
            sed -i '/^    tenants:/a\    open: { bind: "127.0.0.1:{{_openPort}}", security: open }' machines/eu/region.yaml
            """);
        _servers.AddRange(machines.Select(machine => new ServerProcess(
            "Federation.Standalone.dll", ["run"], within: ["env", "-C", Path.Combine(_folder, "machines", machine)])));
        await Task.WhenAll(_servers.Select((server, i) => server.UntilReadyAsync($"http://127.0.0.{i + 1}:{MetricsPort + offset}")));
    }

    /// <summary>With the right credential, the region reads the cluster's id, and recognizes it.</summary>
    private async Task CheckRefusedTokensAsync()
    {
        (string Edit, string Reason)[] attempts =
            [("s/\"secret\"/wrong/", "401 invalid_client"), ("s/\"kafka\"/other/", "insufficient_scope"), ("", "already a member")];
        foreach (var (edit, reason) in attempts)
        {
            var add = $"fed cluster add twin --region us --bootstrap 127.0.0.1:{_us.TokenPort} --command-config edited";
            Assert.Contains(reason, await ShellAsync($"sed '{edit}' client > edited; ! {add} 2>&1"), StringComparison.Ordinal);
        }
    }

    private Task<string> AdoptAsync(string tenant, string topics) =>
        ShellAsync($"again fed topic create '{topics}' --tenant {tenant} --adopt --mirror us");

    private async Task<ClientConfig> ClientAsync(string region) => new(
        (await ShellAsync($"fed client-config --for librdkafka --region {region} legacy-credentials/legacy.admin.json")).Split('\n')
            .Where(static line => line is [not '#', ..]).Select(static line => line.Split('=', 2))
            .ToDictionary(static pair => pair[0], static pair => pair[1]));

    /// <summary>A command that ends with 8 is still at work, and `again` repeats it.</summary>
    private async Task<string> ShellAsync(string script)
    {
        const string Start = """
            set -e; cli=$1; cd "$2"; [ ! -d machines ] || . machines/operator.env
            fed() { dotnet "$cli" "$@"; }
            again() { until "$@"; do [ $? = 8 ] || exit 1; done; }
            """;
        var output = await Run.AsyncOk("sh", ["-c", $"{Start}\n{script}", "sh", Run.Fed, _folder]);
        TestContext.Current.TestOutputHelper?.WriteLine($"{script}\n{output}");
        return output;
    }
}
