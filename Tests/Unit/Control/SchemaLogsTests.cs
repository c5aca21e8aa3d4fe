using System.Globalization;
using Federation.Control;
using Federation.Control.Regions;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Federation.Standalone.Parts;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;

namespace Tests.Unit.Control;

/// <summary>When a tenant's schema registry gets the topic for its schemas.</summary>
public sealed class SchemaLogsTests
{
    [Fact]
    public async Task A_tenant_gets_a_log_with_its_first_schema_in_all_regions_that_it_may_use()
    {
        var store = new MemoryLedger(Clock.System);
        RegionId[] regions = [new("eu"), new("us"), new("ap")];
        foreach (var region in regions)
        {
            store.Execute(new FederationCommand.JoinRegion(region));
        }

        store.Execute(new FederationCommand.CreateTenant("acme", ["us", "ap"], Plan: null));
        var registry = RegistryIn(new("ap"), store, [.. regions.Select(static region => new RegionAddresses(region) { Registry = new Uri("http://localhost/") })]);
        await using (registry)
        {
            await registry.CaughtUp;
            Assert.Empty(registry.Image.Subjects);
            Assert.Empty(store.Image.Topics);

            var written = await registry.ExecuteAsync(
                new RegisterSchema("s", new SchemaRequest { Text = "\"string\"" }, Normalize: false, Force: false), CancellationToken.None);
            Assert.IsType<RegistryReply.Registered>(written.Reply);
            var log = store.Image.Topics["acme._schemas"];
            Assert.Equal((new RegionId("ap"), new RegionId("us")), (log.Home, Assert.Single(log.Mirrors)));
        }
    }

    [Fact]
    public async Task Regions_on_Apache_Kafka_get_no_mirror_of_the_log_and_do_not_prevent_it()
    {
        var store = new MemoryLedger(Clock.System);
        RegionId[] regions = [new("eu"), new("kafka"), new("us")];
        foreach (var region in regions)
        {
            store.Execute(new FederationCommand.JoinRegion(region));
        }

        store.Execute(new FederationCommand.CreateTenant("acme", ["eu", "kafka", "us"], Plan: null));
        var addresses = regions.Select(static region => new RegionAddresses(region) { Registry = new Uri("http://localhost/") }).ToArray();
        FakeRegion PeerOf(RegionId region) => new(region.Name)
        {
            NoMirrors = region.Name == "kafka" ? "Apache Kafka cannot have mirrors" : null,
            OnTry = _ => store.Changed += () => Note(store),
        };
        var node = new ControlNode(new ControlOptions { Regions = () => addresses, PeerOf = PeerOf, Patience = TimeSpan.FromMinutes(1), Clock = Clock.System }, store);
        SchemaLogs LogsIn(string region) =>
            new(new(region), node, store, () => addresses, PeerOf, KafkaSchemaLogOptions.TopicSettings, TimeSpan.FromMinutes(1), NullLogger.Instance);

        Assert.True(await LogsIn("eu").EnsureAsync("acme", isFirstUse: false, CancellationToken.None));
        Assert.False(await LogsIn("kafka").EnsureAsync("acme", isFirstUse: false, CancellationToken.None));
        var log = store.Image.Topics["acme._schemas"];
        Assert.Equal((new RegionId("eu"), new RegionId("us")), (log.Home, Assert.Single(log.Mirrors)));
    }

    [Theory]
    [InlineData(16 << 20, "16777216")]
    [InlineData(8 << 20, "8388608")]
    [InlineData(1 << 20, null)]
    public async Task A_log_gets_the_largest_batches_that_its_cluster_allows(int limit, string? expected)
    {
        var store = new MemoryLedger(Clock.System);
        RegionAddresses[] regions = [new(new("eu")) { Registry = new Uri("http://localhost/") }];
        store.Execute(new FederationCommand.JoinRegion(regions[0].Region));
        store.Execute(new FederationCommand.CreateTenant("acme", [], Plan: null));
        var home = new FakeRegion("eu")
        {
            Refuses = topic => topic.Configs.TryGetValue("max.message.bytes", out var bytes) && int.Parse(bytes, CultureInfo.InvariantCulture) > limit,
            OnTry = _ => store.Changed += () => Note(store),
        };
        var node = new ControlNode(new ControlOptions { Regions = () => regions, PeerOf = _ => home, Clock = Clock.System }, store);
        var logs = new SchemaLogs(home.Region, node, store, () => regions, _ => home, KafkaSchemaLogOptions.TopicSettings, TimeSpan.FromMinutes(1), NullLogger.Instance)
        {
            FallbackSettings = KafkaSchemaLogOptions.FallbackSettings,
        };

        Assert.True(await logs.EnsureAsync("acme", isFirstUse: true, CancellationToken.None));
        var configs = store.Image.Topics["acme._schemas"].Configs;
        Assert.Equal((expected, "compact"), (configs.GetValueOrDefault("max.message.bytes"), configs["cleanup.policy"]));

        // Apache Kafka would replace a schema with a record that registries ignore.
        var lag = TimeSpan.FromMilliseconds(long.Parse(configs["min.compaction.lag.ms"], CultureInfo.InvariantCulture));
        Assert.True(lag > TimeSpan.FromDays(50 * 365));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_mirror_is_not_read_before_it_has_the_schemas(bool isAddedByOther)
    {
        var (store, us, logs) = WithLogInEu(isAddedByOther ? ["us"] : []);
        var status = new PartitionMirrorStatus("acme._schemas", 0, "eu", "us", MirrorState.CatchingUp, SourceLogEnd: 2, CopyLogEnd: 0, 0, null);
        us.Mirrors = [status];
        await using var log = new FirstUseLog(new MemorySchemaLog(new()), logs, "acme");
        var opening = log.OpenAsync(CancellationToken.None);
        Assert.False(opening.IsCompleted);
        us.Mirrors = [status with { CopyLogEnd = 2 }];
        await opening;
        Assert.True(store.Image.Topics["acme._schemas"].IsIn(us.Region));
    }

    [Fact]
    public async Task A_registry_does_not_undo_the_removal_of_its_region()
    {
        var (store, us, logs) = WithLogInEu(["us"]);
        store.Execute(new FederationCommand.RemoveRegion("us", [], AcceptsLoss: false));
        var topic = store.Image.Topics["acme._schemas"];
        store.Execute(topic.FormerMirrorIn(us.Region)!.Report(topic, FormerMirrorState.Deleted));
        Assert.False(await logs.EnsureAsync("acme", isFirstUse: true, CancellationToken.None));
        Assert.Empty(store.Image.Topics["acme._schemas"].Mirrors);
    }

    [Fact]
    public async Task A_region_that_cannot_get_the_log_does_not_say_that_there_are_no_schemas()
    {
        var (store, us) = (new MemoryLedger(Clock.System, Tenancy.Accounts.Ledger().Image), new FakeRegion("us") { NoMirrors = "it refuses gaps" });
        store.Execute(new FederationCommand.CreateTenant("acme", [], Plan: null));
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = _ => us, Clock = Clock.System }, store);
        var logs = new SchemaLogs(us.Region, node, store, () => [], _ => us, KafkaSchemaLogOptions.TopicSettings, TimeSpan.FromMinutes(1), NullLogger.Instance);
        await using var registry = RegistryOf(logs);
        await registry.CaughtUp;

        store.Execute(new FederationCommand.CreateTopic("acme", FederatedTopic.SchemaLogName, 1, "eu", [], new Dictionary<string, string>()));
        Note(store);
        await Wait.UntilAsync(() => registry.Trouble is not null);
        Assert.False(registry.CaughtUp.IsCompleted);
    }

    private static (MemoryLedger Store, FakeRegion Us, SchemaLogs InUs) WithLogInEu(string[] mirrors)
    {
        var (store, us) = (new MemoryLedger(Clock.System), new FakeRegion("us"));
        store.Execute(new FederationCommand.JoinRegion(new("eu")));
        store.Execute(new FederationCommand.JoinRegion(us.Region));
        store.Execute(new FederationCommand.CreateTenant("acme", [], Plan: null));
        store.Execute(new FederationCommand.CreateTopic("acme", FederatedTopic.SchemaLogName, 1, "eu", mirrors, new Dictionary<string, string>()));
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = _ => us, Clock = Clock.System }, store);
        return (store, us, new(us.Region, node, store, () => [], _ => us, KafkaSchemaLogOptions.TopicSettings, TimeSpan.FromMinutes(1), NullLogger.Instance));
    }

    private static TenantRegistry RegistryIn(RegionId here, MemoryLedger store, RegionAddresses[] regions)
    {
        // The home's reconciler writes the topic's id into the ledger after it has created the topic.
        var home = new FakeRegion(here.Name) { OnTry = _ => store.Changed += () => Note(store) };

        // The mirrors in other regions never open. The first schema must not wait for them.
        IRegionPeer? PeerOf(RegionId region) => region == here ? home : new FakeRegion(region.Name) { IsSlow = true };
        var node = new ControlNode(new ControlOptions { Regions = () => regions, PeerOf = PeerOf, Patience = Timeout.InfiniteTimeSpan, Clock = Clock.System }, store);
        var logs = new SchemaLogs(here, node, store, () => regions, PeerOf, KafkaSchemaLogOptions.TopicSettings, TimeSpan.FromMinutes(1), NullLogger.Instance);
        return RegistryOf(logs);
    }

    private static TenantRegistry RegistryOf(SchemaLogs logs) =>
        new("acme", new FirstUseLog(new MemorySchemaLog(new()), logs, "acme"), new TenantRegistryOptions
        {
            Languages = SchemaLanguages.Of,
            Settings = new RegistrySettings(),
            Clock = Clock.System,
            Logger = NullLogger.Instance,
            WriteTimeout = TimeSpan.FromMinutes(1),
        });

    private static void Note(MemoryLedger store)
    {
        if (store.Image.Topics.GetValueOrDefault("acme._schemas") is { HomeId: null })
        {
            store.Execute(new FederationCommand.NoteHome("acme", FederatedTopic.SchemaLogName, Guid.AllBitsSet));
        }
    }
}
