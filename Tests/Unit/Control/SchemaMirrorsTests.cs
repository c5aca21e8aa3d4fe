using Federation.Control;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Federation.Standalone.Parts;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Service.Log;

namespace Tests.Unit.Control;

/// <summary>Which regions get a tenant's schemas, and how long their home in eu waits for them.</summary>
public sealed class SchemaMirrorsTests : IDisposable
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private readonly MemoryLedger _ledger = new(Clock.System, Tenancy.Accounts.Ledger().Image);
    private readonly FakeTimeProvider _time = new();
    private readonly CancellationTokenSource _stop = new();

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    [Fact]
    public async Task A_region_mirrors_the_schemas_of_the_tenants_whose_topics_it_has_or_gets()
    {
        foreach (var tenant in new[] { "before", "later", "never" })
        {
            Create(tenant, "_schemas");
            Create(tenant, "orders", tenant == "before" ? ["us"] : []);
        }

        await using var mirrors = MirrorsIn(new("us"));
        await Wait.UntilAsync(() => IsInUs("before"));
        _ledger.Execute(new FederationCommand.AddMirror("later", "orders", "us"));
        await Wait.UntilAsync(() => IsInUs("later"));
        Assert.False(IsInUs("never"));
        Assert.Empty(mirrors.Findings);
    }

    [Fact]
    public async Task A_new_topic_comes_after_the_mirrors_of_its_schemas()
    {
        Create("acme", "_schemas");
        var options = new ControlOptions
        {
            Regions = () => [new(Eu), new(Us) { Registry = new("http://us:8081") }],
            PeerOf = static region => new FakeRegion(region.Name),
            Clock = Clock.System,
        };
        var create = new FederationCommand.CreateTopic("acme", "orders", 1, "eu", ["us"], new Dictionary<string, string>());
        _ = new ControlNode(options, _ledger).CreateTopicAsync(create, adopt: false, _stop.Token);
        await Wait.UntilAsync(() => _ledger.Image.Topics.ContainsKey("acme.orders"));
        Assert.True(IsInUs("acme"));
    }

    [Fact]
    public async Task A_region_that_cannot_have_the_schemas_of_its_records_says_so()
    {
        Create("acme", "_schemas");
        Create("acme", "orders", "us");
        await using var mirrors = MirrorsIn(new("us") { NoMirrors = "it refuses gaps" });
        await Wait.UntilAsync(() => mirrors.Findings.Any());
        Assert.Contains("it refuses gaps", Assert.Single(mirrors.Findings).Evidence, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_home_waits_once_for_a_mirror_that_lags_and_again_when_that_has_caught_up()
    {
        var us = new FakeRegion("us");
        var arrivals = ArrivalsAt(us);
        var first = arrivals.HasAsync(Us, 0, CancellationToken.None);
        Assert.False(first.IsCompleted);
        _time.Advance(SchemaArrivals.MirrorTimeout);
        Assert.False(await first);

        // The clock stands still.
        await arrivals.WaitAsync(1, CancellationToken.None);

        us.Fork = [1];
        await Wait.UntilAsync(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return arrivals.HasAsync(Us, 1, CancellationToken.None);
        });
        us.Fork = [];
        Assert.False(arrivals.WaitAsync(2, CancellationToken.None).IsCompleted);
    }

    [Fact]
    public async Task While_a_region_is_down_neither_a_schema_nor_the_refusal_of_a_key_waits_for_it_or_for_the_ledger()
    {
        var us = new FakeRegion("us") { NoFork = "no answer", SilentSinceMs = 1 };
        var arrivals = ArrivalsAt(us);
        _ledger.Fails = static _ => true;
        await arrivals.WaitAsync(0, CancellationToken.None);

        var guard = new KeyGuard("acme", Eu, _ledger, _ => us, arrivals, new(_time));
        var key = new EncryptionKey(KeyId.OfDek("k", "s", null, 2));
        var refusal = await Assert.ThrowsAsync<IOException>(() => guard.ConfirmAsync(key, 1, CancellationToken.None));
        Assert.Contains("has not arrived in us", refusal.Message, StringComparison.Ordinal);
    }

    private void Create(string tenant, string topic, params string[] mirrors) => Assert.Null(
        _ledger.Execute(new FederationCommand.CreateTopic(tenant, topic, 1, "eu", mirrors, new Dictionary<string, string>())).Message);

    private bool IsInUs(string tenant) => _ledger.Image.Topics[$"{tenant}._schemas"].IsIn(Us);

    private SchemaArrivals ArrivalsAt(FakeRegion us)
    {
        Create("acme", "_schemas", "us");
        return new(new("acme"), Eu, _ledger, _ => us, new(_time), _stop.Token);
    }

    private SchemaMirrors MirrorsIn(FakeRegion us)
    {
        var node = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = _ => us, Clock = Clock.System }, _ledger);
        var logs = new SchemaLogs(
            Us, node, _ledger, () => [], _ => us, KafkaSchemaLogOptions.TopicSettings, TimeSpan.FromMinutes(1), NullLogger.Instance);
        return new(Us, _ledger, logs, NullLogger.Instance);
    }
}
