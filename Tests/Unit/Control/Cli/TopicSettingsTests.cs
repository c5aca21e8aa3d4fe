using System.Net.Http.Json;
using System.Text.Json;
using Broker.Core.Configs;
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
        var offset = Ports.Offset([.. new[] { 9092, 9093, 19092, 8080, 8081, 8082, 8083, 8084, 18080 }.SelectMany(static port => new[] { port, port + 100 })]);
        var data = Path.Combine(_folder, "data");
        var regions = Up.UpRegions.Of(new Up.UpOptions { Regions = [new("eu"), new("us")], DataFolder = data, PortOffset = offset });
        await using var federation = await FederationHost.StartAsync(new() { DataFolder = data, Regions = regions }, NullLoggerFactory.Instance, CancellationToken.None);
        var url = $"http://127.0.0.1:{8080 + offset}";
        using var eu = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = $"127.0.0.1:{9092 + offset}" }).Build();
        using var us = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = $"127.0.0.1:{9192 + offset}" }).Build();
        var orders = new ConfigResource { Type = ResourceType.Topic, Name = "orders" };
        await eu.CreateTopicsAsync([new() { Name = "orders", NumPartitions = 1, ReplicationFactor = -1, Configs = new() { ["segment.ms"] = "5000" } }]);
        await us.CreateTopicsAsync([new() { Name = "clicks", NumPartitions = 2, ReplicationFactor = -1 }]);

        // These are refused before the adoption, or the last command would find a federated topic.
        var file = Path.Combine(_folder, "demo.yaml");
        await File.WriteAllTextAsync(file, "tenant: demo\ntopics:\n  orders:\n    configs: { retention.ms: -7 }\n");
        Assert.Contains("demo.yaml:4: eu refuses the settings", (await Fed.RunAsync("apply", "-f", file, "--url", url)).Errors, StringComparison.Ordinal);
        var tooMany = await Fed.RunAsync("topic", "create", "orders", "--adopt", "--config", "min.insync.replicas=2", "--url", url);
        Assert.Equal((2, "fed: min.insync.replicas is 2, but topic orders has only 1 replica in eu\n"), (tooMany.Code, tooMany.Errors));
        await SucceedsAsync("topic", "create", "orders", "--mirror", "us", "--adopt", "--config", "retention.bytes=1GB", "compression.type=gzip", "min.insync.replicas=1");
        Assert.Equal("compression.type=gzip min.insync.replicas=1 retention.bytes=1000000000 segment.ms=5000", await SettingsAsync(us));
        var listed = (await Fed.RunProgramAsync("NO_COLOR", "1", "topic", "list", "--url", url)).Output.ReplaceLineEndings("\n").Split('\n');
        Assert.Equal("demo\tclicks\t2\tus\t-\tlocal", Assert.Single(listed, static line => line.EndsWith("local", StringComparison.Ordinal)));
        Assert.Single(listed, static line => line.StartsWith("demo\torders\t1\teu\tus\t", StringComparison.Ordinal));

        // The ledger does not have the client's change yet when the operator's arrives.
        await eu.IncrementalAlterConfigsAsync(new() { [orders] = [new() { Name = "segment.ms", Value = "6000", IncrementalOperation = AlterConfigOpType.Set }] });
        await SucceedsAsync("topic", "alter", "orders", "--config", "retention.ms=1d", "--delete-config", "retention.bytes");
        Assert.Equal("compression.type=gzip min.insync.replicas=1 retention.ms=86400000 segment.ms=6000", await SettingsAsync(us));

        var refused = await Fed.RunAsync("topic", "alter", "orders", "--partitions", "5", "--config", "retention.sm=1", "--url", url);
        Assert.Equal((2, "fed: eu refuses the settings: Unknown config name: retention.sm\n"), (refused.Code, refused.Errors));
        await SucceedsAsync("topic", "move", "orders", "--to", "us");
        await SucceedsAsync("topic", "alter", "orders", "--delete-config", "min.insync.replicas");
        const string Topics = "tenant: demo\ntopics:\n  orders:\n    configs: { segment.ms: default, max.message.bytes: 2MB }\n  sales:\n    active-active: [eu, us]\n";
        await File.WriteAllTextAsync(file, Topics + "    configs: { retention.ms: -7 }\n");
        Assert.Contains("demo.yaml:7: eu refuses the topic", (await Fed.RunAsync("apply", "-f", file, "--url", url)).Errors, StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, Topics + "    configs: { retention.ms: 1h }\n");
        await SucceedsAsync("apply", "-f", file);
        Assert.Equal("compression.type=gzip max.message.bytes=2000000 retention.ms=86400000", await SettingsAsync(eu));
        Assert.Contains("retention.ms: \"3600000\"", await SucceedsAsync("export"), StringComparison.Ordinal);

        var described = await Fed.RunProgramAsync("NO_COLOR", "1", "topic", "describe", "orders", "--url", url);
        Assert.Contains("\torders\t1\tus\teu\t", described.Output, StringComparison.Ordinal);
        Assert.Equal("\nFailover: manual\nSettings:\n  compression.type=gzip\n  max.message.bytes=2000000\n  retention.ms=86400000\n", described.Errors.ReplaceLineEndings("\n"));

        async Task<string> SucceedsAsync(params string[] words)
        {
            var run = await Fed.RunAsync([.. words, "--url", url]);
            Assert.True(run.Code == 0, $"{string.Join(' ', words)}: {run}");
            return run.Output;
        }

        async Task<string> SettingsAsync(IAdminClient admin) => string.Join(' ', (await admin.DescribeConfigsAsync([orders]))[0].Entries.Values
            .Where(static entry => entry.Source == Confluent.Kafka.Admin.ConfigSource.DynamicTopicConfig).Select(static entry => $"{entry.Name}={entry.Value}").Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("retention.ms", true, "the mirror in us does not have the new retention.ms yet")]
    [InlineData("retention.ms", false, "us has not confirmed the settings: no answer")]
    [InlineData("min.insync.replicas", true, "the mirror in us does not have the new min.insync.replicas yet")]
    [InlineData("leader.replication.throttled.replicas", true, null)]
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
    [InlineData("t --config retention.ms=1 --delete-config retention.ms", 2, "--delete-config retention.ms: --config sets it, too")]
    [InlineData("t --config retention.ms=default", 2, "write `--delete-config retention.ms`")]
    [InlineData("t --delete-config retention.sm", 2, "topics have no setting 'retention.sm'; did you mean retention.ms?")]
    [InlineData("t --config min.insync.replicas=4", 2, "topic t has only 3 replicas in eu")]
    [InlineData("t --config rpo.regions=2 --mirror us", 2, "rpo.regions is 2, but the topic has only 1 mirror")]
    [InlineData("t --mirror eu", 2, "eu is the home: it needs no mirror")]
    [InlineData("t", 2, "nothing to alter: use --config")]
    [InlineData("sales --failover auto", 2, "topic sales is active-active")]
    [InlineData("t --delete-config retention.ms=1", 2, "write only the setting's name")]
    [InlineData("sales --config unknown=1 --partitions 3", 2, "refuses the settings: Unknown topic config name")]
    [InlineData("missing --config retention.ms=1", 3, "no topic missing")]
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

    [Theory]
    [InlineData("create new --config min.insync.replicas=4", "fed: min.insync.replicas is 4, but topic new has only 3 replicas in eu, so writes wait for no more than that\n")]
    [InlineData("create new --config rpo.regions=2", "fed: rpo.regions is 2, but the topic has no mirror\n")]
    [InlineData("alter t --mirror eu --failover manual", "fed: eu is the home: it needs no mirror\n")]
    [InlineData("alter t --delete-config preallocate", "")]
    [InlineData("alter sales --failover manual", "")]
    public async Task A_request_that_works_succeeds_with_a_warning_for_what_it_cannot_have(string words, string warning)
    {
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "eu", [], NoSettings));
        api.Ledger.Execute(new FederationCommand.JoinRegions("demo", "sales", ["eu", "us"], 1, [], NoSettings));
        var run = await api.FedAsync($"topic {words}");
        Assert.Equal((0, warning), (run.Code, run.Errors));
    }

    [Fact]
    public void Every_setting_of_the_brokers_can_be_reset() =>
        Assert.Empty(TopicConfigs.All.Concat(TopicConfigs.Own).Select(static setting => setting.Name).Except(Federation.Core.Tenancy.SettingNames.OfTopics));

    /// <summary>As after a client's change, or a failover to a mirror that lacked the last change.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Settings_are_those_of_the_home_or_else_the_last_known_ones(bool answers)
    {
        await using var api = await ControlApi.StartAsync();
        api.Regions["us"] = new FakeRegion("us") { Settings = answers ? new() { ["acme.sales.us"] = new Dictionary<string, string> { ["retention.ms"] = "1" } } : null };
        var known = new Dictionary<string, string> { ["retention.ms"] = "30" };
        api.Ledger.Execute(new FederationCommand.JoinRegions("acme", "sales", ["eu", "us"], 1, [], known));
        string[] warnings = answers ? [] : ["the settings of topics whose home is us are the last known ones: no answer"];
        using var http = new HttpClient { BaseAddress = api.Url };

        var topic = JsonSerializer.Deserialize(await http.GetStringAsync("/v1/topics/sales?tenant=acme"), ControlJson.Default.TopicResource)!;
        Assert.Equal("sales.eu", topic.Name);
        Assert.Equal([("sales.eu", "30"), ("sales.us", answers ? "1" : "30")], topic.RegionalTopics!.Select(static part => (part.Name, part.Configs["retention.ms"])));
        Assert.Equal(warnings, topic.Warnings ?? []);

        var export = JsonSerializer.Deserialize(await http.GetStringAsync("/v1/export?tenant=acme"), ApplyJson.Default.ExportResult)!;
        Assert.Equal(answers ? [] : known, export.Tenants[0].Topics![0].Configs);
        Assert.Empty(warnings.Except(export.Notes));

        var file = Path.Combine(_folder, "acme.yaml");
        await File.WriteAllTextAsync(file, "tenant: acme\ntopics:\n  sales:\n    configs: { retention.ms: 30 }\n");
        Assert.Equal(answers ? 0 : 8, (await Fed.RunAsync("apply", "-f", file, "--dry-run", "--url", $"{api.Url}")).Code);
        var body = new ApplyBody { DryRun = true, Tenants = [new() { Name = "acme", Topics = [new() { Name = "sales", Configs = known }] }] };
        using var answer = await http.PostAsJsonAsync("/v1/apply", body, ApplyJson.Default.ApplyBody);
        var plan = (await answer.Content.ReadFromJsonAsync(ApplyJson.Default.ApplyResult))!;
        Assert.Equal(answers ? ["1 30"] : [], plan.Changes.Select(static change => $"{change.Before} {change.After}"));
        Assert.Equal(warnings, plan.Pending);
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
        Assert.Equal(3, (await region.AlterSettingsAsync("demo.t", changes, validateOnly: true, CancellationToken.None)).Replicas);
        Assert.Equal("2", Assert.Single(await region.ReadSettingsAsync(["demo.t", "demo.missing"], CancellationToken.None)).Value["b"]);
        var refusal = await region.AlterSettingsAsync("demo.t", new Dictionary<string, string?> { ["unknown"] = "1" }, validateOnly: false, CancellationToken.None);
        Assert.Equal((Protocol.Wire.ErrorCode.InvalidConfig, "Unknown topic config name: unknown"), (refusal.Error, refusal.Message));
        Assert.Equal(Enumerable.Range(0, 20_000), (await region.ListTopicsAsync(CancellationToken.None)).Values.Order());
    }
}
