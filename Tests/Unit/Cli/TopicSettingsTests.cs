using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Federation.Control;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Federation.Standalone;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Tests.Unit.Control;
using Up = Federation.Standalone.Up;

namespace Tests.Unit.Cli;

/// <summary>Settings of topics, and topics that clients created, in `fed topic` and `fed apply`.</summary>
public sealed class TopicSettingsTests : IDisposable
{
    private static readonly Dictionary<string, string> NoSettings = [];
    private readonly string _folder = Directory.CreateTempSubdirectory("settings-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Operators_and_clients_change_settings_that_follow_the_topic_to_other_regions()
    {
        var offset = Ports.Offset([.. new[] { 9092, 9093, 19092, 8080, 8081, 8082, 8083, 18080 }.SelectMany(static port => new[] { port, port + 100 })]);
        var data = Path.Combine(_folder, "data");
        var regions = Up.UpRegions.Of(new Up.UpOptions { Regions = [new("eu"), new("us")], DataFolder = data, PortOffset = offset });
        await using var federation = await FederationHost.StartAsync(new() { DataFolder = data, Regions = regions }, NullLoggerFactory.Instance, CancellationToken.None);
        var url = $"http://127.0.0.1:{8080 + offset}";
        using var eu = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = $"127.0.0.1:{9092 + offset}" }).Build();
        using var us = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = $"127.0.0.1:{9192 + offset}" }).Build();
        var orders = new ConfigResource { Type = ResourceType.Topic, Name = "orders" };
        await eu.CreateTopicsAsync([new() { Name = "orders", NumPartitions = 1, ReplicationFactor = -1, Configs = new() { ["segment.ms"] = "5000" } }]);
        await us.CreateTopicsAsync([new() { Name = "clicks", NumPartitions = 2, ReplicationFactor = -1 }]);

        await SucceedsAsync("topic", "create", "orders", "--mirror", "us", "--adopt", "--config", "retention.bytes=1GB");
        Assert.Equal("retention.bytes=1000000000 segment.ms=5000", await SettingsAsync(us));
        var listed = (await Fed.RunProgramAsync("NO_COLOR", "1", "topic", "list", "--url", url)).Output.ReplaceLineEndings("\n").Split('\n');
        Assert.Equal("demo\tclicks\t2\tus\t-\tlocal", Assert.Single(listed, static line => line.EndsWith("local", StringComparison.Ordinal)));
        Assert.Single(listed, static line => line.StartsWith("demo\torders\t1\teu\tus\t", StringComparison.Ordinal));

        // The ledger does not have the client's change yet when the operator's arrives.
        await eu.IncrementalAlterConfigsAsync(new() { [orders] = [new() { Name = "segment.ms", Value = "6000", IncrementalOperation = AlterConfigOpType.Set }] });
        await SucceedsAsync("topic", "alter", "orders", "--config", "retention.ms=1d", "--delete-config", "retention.bytes");
        Assert.Equal("retention.ms=86400000 segment.ms=6000", await SettingsAsync(us));

        var refused = await Fed.RunAsync("topic", "alter", "orders", "--partitions", "5", "--config", "retention.sm=1", "--url", url);
        Assert.Equal((2, "fed: eu refuses the settings: Unknown config name: retention.sm\n"), (refused.Code, refused.Errors));
        await SucceedsAsync("topic", "move", "orders", "--to", "us");
        var file = Path.Combine(_folder, "demo.yaml");
        const string Topics = "tenant: demo\ntopics:\n  orders:\n    configs: { segment.ms: default, max.message.bytes: 2MB }\n  sales:\n    active-active: [eu, us]\n";
        await File.WriteAllTextAsync(file, Topics + "    configs: { retention.ms: -7 }\n");
        Assert.Contains("demo.yaml:7: eu refuses the topic", (await Fed.RunAsync("apply", "-f", file, "--url", url)).Errors, StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, Topics + "    configs: { retention.ms: 1h }\n");
        await SucceedsAsync("apply", "-f", file);
        Assert.Equal("max.message.bytes=2000000 retention.ms=86400000", await SettingsAsync(eu));
        Assert.Contains("retention.ms: \"3600000\"", await SucceedsAsync("export"), StringComparison.Ordinal);

        var described = await Fed.RunProgramAsync("NO_COLOR", "1", "topic", "describe", "orders", "--url", url);
        Assert.Contains("\torders\t1\tus\teu\t", described.Output, StringComparison.Ordinal);
        Assert.Equal("\nFailover: manual\nSettings:\n  max.message.bytes=2000000\n  retention.ms=86400000\n", described.Errors.ReplaceLineEndings("\n"));

        async Task<string> SucceedsAsync(params string[] words)
        {
            var run = await Fed.RunAsync([.. words, "--url", url]);
            Assert.True(run.Code == 0, $"{string.Join(' ', words)}: {run}");
            return run.Output;
        }

        async Task<string> SettingsAsync(IAdminClient admin) => string.Join(' ', (await admin.DescribeConfigsAsync([orders]))[0].Entries.Values
            .Where(static entry => entry.Source == ConfigSource.DynamicTopicConfig).Select(static entry => $"{entry.Name}={entry.Value}").Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("retention.ms", true, "the mirror in us does not have the new retention.ms yet")]
    [InlineData("retention.ms", false, "us has not confirmed the settings: no answer")]
    [InlineData("min.insync.replicas", true, null)]
    public async Task A_change_is_incomplete_while_a_mirror_lacks_it(string setting, bool answers, string? reason)
    {
        await using var api = await ControlApi.StartAsync();
        api.Regions["us"] = new FakeRegion("us") { Settings = answers ? [] : null, Mirrors = [new("acme.t", 0, "eu", "us", Federation.Core.Mirroring.MirrorState.Following, 0, 0, 0, null)] };
        api.Ledger.Execute(new FederationCommand.CreateTopic("acme", "t", 1, "eu", ["us"], NoSettings));
        var control = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = region => api.Regions[region.Name], Clock = Clock.System, Patience = TimeSpan.Zero }, api.Ledger);
        var outcome = await control.Settings.AlterAsync("acme", "t", new(new Dictionary<string, string?> { [setting] = "2" }), CancellationToken.None);
        Assert.Equal((reason is null, reason), (outcome.IsComplete, outcome.Topic!.Reason));
        Assert.Equal("2", api.Ledger.Image.Topics["acme.t"].Configs[setting]);
    }

    [Theory]
    [InlineData("t --config rpo.max=5s", 2, "the topic has no mirror")]
    [InlineData("_schemas --config cleanup.policy=delete", 2, "schemas could expire")]
    [InlineData("t --config retention.ms=soon", 2, "retention.ms: ")]
    [InlineData("t --config retention.ms=1 --delete-config retention.ms", 2, "retention.ms is set twice")]
    [InlineData("t --delete-config retention.ms=1", 2, "write only the setting's name")]
    [InlineData("sales --config unknown=1 --partitions 3", 2, "refuses the settings: Unknown topic config name")]
    [InlineData("missing --config retention.ms=1", 3, "no federated topic missing")]
    [InlineData("sales --config retention.ms=1", 7, "us cannot change the settings of topic sales.us: no answer")]
    public async Task A_refused_change_leaves_everything_as_it_is(string words, int code, string says)
    {
        await using var api = await ControlApi.StartAsync();
        var eu = (FakeRegion)api.Regions["eu"];
        api.Regions["us"] = new FakeRegion("us") { Settings = code == 7 ? null : [] };
        api.Ledger.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "eu", [], NoSettings));
        api.Ledger.Execute(new FederationCommand.CreateTopic("demo", "_schemas", 1, "eu", [], NoSettings));
        api.Ledger.Execute(new FederationCommand.JoinRegions("demo", "sales", ["eu", "us"], 1, [], NoSettings));
        var before = api.Ledger.Image;
        var run = await api.FedAsync($"topic alter {words}");
        Assert.Equal(code, run.Code);
        Assert.Contains(says, run.Errors, StringComparison.Ordinal);
        Assert.Same(before, api.Ledger.Image);
        Assert.Empty(eu.Settings!);
    }

    [Fact]
    public async Task The_list_has_the_topics_of_clients_and_names_regions_that_do_not_answer()
    {
        await using var api = await ControlApi.StartAsync();
        api.Regions["eu"] = new FakeRegion("eu") { Topics = new() { ["acme.a.b"] = 2, ["acme.here"] = 1, ["acme.there"] = 3, ["demo.x"] = 1, ["other.x"] = 1, ["__consumer_offsets"] = 1 } };
        api.Regions["us"] = new FakeRegion("us") { Topics = null };
        api.Ledger.Execute(new FederationCommand.CreateTopic("acme", "here", 1, "eu", [], NoSettings));
        api.Ledger.Execute(new FederationCommand.CreateTopic("acme", "there", 1, "us", [], NoSettings));
        using var http = new HttpClient { BaseAddress = api.Url };
        var list = JsonSerializer.Deserialize(await http.GetStringAsync("/v1/topics?local=true"), ControlJson.Default.TopicList)!;
        Assert.Equal([new("acme", "a.b", 2, "eu"), new("acme", "there", 3, "eu"), new LocalTopicResource("demo", "x", 1, "eu")], list.Local!);
        var run = await api.FedAsync("topic list --tenant acme");
        Assert.Equal((0, "fed: topics that clients created in us are not listed: no answer\n"), (run.Code, run.Errors));
        Assert.Equal("", (await api.FedAsync("topic list --federated")).Errors);
    }

    [Fact]
    public async Task Settings_and_topics_pass_between_machines()
    {
        var us = new FakeRegion("us") { Topics = Enumerable.Range(0, 20_000).ToDictionary(static n => $"{n}".PadLeft(249, 't')) };
        us.Settings!["demo.t"] = new Dictionary<string, string> { ["a"] = "1", ["b"] = "2" };
        var peers = new PeerOptions { Ledger = new MemoryLedger(Clock.System), Region = () => us, Secret = new byte[32], Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new(System.Net.IPAddress.Loopback, 0), peers, secure: null, CancellationToken.None);

        // With a clock that is ahead, no deadline passes on a busy machine.
        using var region = new RemoteRegion(new("us"), new PeerChannel(server.Url), new Clock(new Microsoft.Extensions.Time.Testing.FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(1))));
        var changes = new Dictionary<string, string?> { ["a"] = null, ["c"] = "" };
        Assert.Equal(["a", "b"], (await region.AlterSettingsAsync("demo.t", changes, validateOnly: true, CancellationToken.None)).Configs.Keys.Order(StringComparer.Ordinal));
        Assert.Equal(["b", "c"], (await region.AlterSettingsAsync("demo.t", changes, validateOnly: false, CancellationToken.None)).Configs.Keys.Order(StringComparer.Ordinal));
        var refusal = await region.AlterSettingsAsync("demo.t", new Dictionary<string, string?> { ["unknown"] = "1" }, validateOnly: false, CancellationToken.None);
        Assert.Equal((Protocol.Wire.ErrorCode.InvalidConfig, "Unknown topic config name: unknown"), (refusal.Error, refusal.Message));
        Assert.Equal(Enumerable.Range(0, 20_000), (await region.ListTopicsAsync(CancellationToken.None)).Values.Order());
    }
}
