using Federation.Control;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;
using SchemaRegistry.Service.Tenants;
using Tests.Unit.Control;
using Tests.Unit.Quotas;

namespace Tests.Unit.Tenancy;

public sealed class RegistryPartTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("registry-part-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_schemas_of_a_tenant_that_was_deleted_while_the_process_did_not_run_are_removed()
    {
        using var ledger = ControlStore.Open(Path.Combine(_folder, "control"), Clock.System);
        ledger.Execute(new FederationCommand.CreateTenant("acme", [], Plan: null));
        ledger.Execute(new FederationCommand.DeleteTenant("acme"));
        var schemas = Path.Combine(_folder, "acme.schemas");
        await File.WriteAllTextAsync(schemas, "schemas");
        using var peers = new RegionPeers(static () => [], Clock.System);
        await using var part = await StartAsync(ledger, peers);
        Assert.False(File.Exists(schemas));
    }

    [Fact]
    public async Task A_tenant_that_may_no_longer_use_the_home_of_its_schemas_is_told_which_region_that_is()
    {
        using var ledger = ControlStore.Open(Path.Combine(_folder, "control"), Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        ledger.Execute(new FederationCommand.CreateTenant("acme", [], Plan: null));
        ledger.Execute(new FederationCommand.CreateTopic("acme", "_schemas", 1, "us", ["eu"], new Dictionary<string, string>()));
        using var peers = new RegionPeers(static () => [], Clock.System);
        await using var part = await StartAsync(ledger, peers);
        Assert.Null(part.HomeOf("acme").WhyRefused);
        ledger.Execute(new FederationCommand.ChangeTenant("acme", ["eu"], Plan: null));
        Assert.StartsWith("tenant acme may not use region us, only eu. But us is the home of its schemas", part.HomeOf("acme").WhyRefused, StringComparison.Ordinal);
    }

    /// <summary>The lost home may have given the next ids to schemas that this region lacks.</summary>
    [Fact]
    public async Task After_a_failover_of_its_log_a_registry_leaves_out_ids()
    {
        using var ledger = ControlStore.Open(Path.Combine(_folder, "control"), Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        ledger.Execute(new FederationCommand.CreateTenant("acme", [], Plan: null));
        ledger.Execute(new FederationCommand.CreateTopic("acme", "_schemas", 1, "us", ["eu"], new Dictionary<string, string>()));
        ledger.Execute(new FederationCommand.NoteHome("acme", "_schemas", Guid.NewGuid()));
        ledger.Execute(new FederationCommand.FailOverTopic("acme", "_schemas", "us", "eu", new([], SilentMs: 70)));
        ledger.Execute(new FederationCommand.NoteFenced("acme", "_schemas", 2, [0]));
        ledger.Execute(new FederationCommand.NotePromoted("acme", "_schemas", new RegionId("eu"), 2, [0]));
        using var peers = new RegionPeers(static () => [], Clock.System);
        await using var part = await StartAsync(ledger, peers);
        await using var registry = new TenantRegistry("acme", new MemorySchemaLog(new()), new TenantRegistryOptions
        {
            Languages = SchemaLanguages.Of, Settings = new(), Clock = Clock.System, Logger = NullLogger.Instance,
            WriteTimeout = TimeSpan.FromMinutes(1), Home = () => part.HomeOf("acme"),
        });

        var register = new RegisterSchema("s", new() { Text = "\"int\"" }, Normalize: false, Force: false);
        var written = await registry.ExecuteAsync(register, CancellationToken.None);
        Assert.InRange(Assert.IsType<RegistryReply.Registered>(written.Reply).Schema.Id, 100_000, int.MaxValue);
    }

    [Fact]
    public async Task A_schema_log_that_cannot_be_read_does_not_keep_the_region_from_starting()
    {
        using var ledger = ControlStore.Open(Path.Combine(_folder, "control"), Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        ledger.Execute(new FederationCommand.CreateTopic("acme", "_schemas", 1, "eu", [], new Dictionary<string, string>()));
        using var peers = new RegionPeers(static () => [], Clock.System);
        var time = new FakeTimeProvider();
        var starting = StartAsync(ledger, peers, """{ "tenants": [{ "name": "acme" }] }""", new Clock(time));
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return starting.IsCompleted;
        });
        await using var part = await starting;
    }

    /// <summary>Otherwise, a new region would start slowly while the home of the schemas is down: its mirror of each tenant's log would have 20 s to open, in turn.</summary>
    [Fact]
    public async Task A_new_region_mirrors_the_schema_logs_of_all_tenants_at_the_same_time()
    {
        using var ledger = ControlStore.Open(Path.Combine(_folder, "control"), Clock.System);
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        ledger.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        string[] tenants = ["a", "b", "c", "d", "e"];
        foreach (var tenant in tenants)
        {
            ledger.Execute(new FederationCommand.CreateTopic(tenant, "_schemas", 1, "us", [], new Dictionary<string, string>()));
        }

        using var peers = new RegionPeers(static () => [], Clock.System);
        peers.Add(new FakeRegion("eu") { IsSlow = true });
        using var stop = new CancellationTokenSource();
        var listed = string.Join(", ", tenants.Select(static tenant => $$"""{ "name": "{{tenant}}" }"""));
        var starting = StartAsync(ledger, peers, $$"""{ "tenants": [{{listed}}] }""", cancel: stop.Token);
        await Wait.UntilAsync(() => ledger.Image.Topics.Values.Count(static topic => topic.Mirrors.Contains(new RegionId("eu"))) == tenants.Length);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
    }

    /// <summary>The registry of region eu, by default without tenants of its own. Its cluster has no brokers.</summary>
    private Task<RegistryPart> StartAsync(
        ControlStore ledger, RegionPeers peers, string tenants = """{ "tenants": [] }""", Clock? clock = null, CancellationToken cancel = default)
    {
        var federation = QuotaPartTests.FederationOf(ledger, clock ?? Clock.System, NullLoggerFactory.Instance);
        var context = new RegionContext(new RegionOptions { Region = new RegionId("eu"), Cluster = [] }, 0, federation with
        {
            Regions = static () => [new RegionAddresses(new RegionId("us")) { Http = new("http://us.example:8080") }],
            Peers = peers,
            Control = new ControlNode(new ControlOptions { Regions = static () => [], PeerOf = peers.Find, Clock = Clock.System }, ledger),
            Tenants = FileTenantDirectory.Parse(System.Text.Encoding.UTF8.GetBytes(tenants)),
        });
        return RegistryPart.StartAsync(context, new RegistryRole(ListenerOptions.Loopback("registry", Ports.Free()), _folder), cancel);
    }
}
