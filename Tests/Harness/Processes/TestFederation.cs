using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Protocol.Contracts.Control;

namespace Tests.Harness;

/// <summary>
/// A federation of real processes on loopback, as on several machines. A test describes it, starts it, and lets its parts fail:
/// <code>
/// await using var federation = new TestFederation("eu", "us");     // three brokers and two gateways in each region, with TLS
/// await federation.StartAsync();
/// var tenant = await federation.NewTenantAsync();
/// await federation["eu"][2].KillAsync();
/// </code>
/// Tests that share a federation use a tenant each. Dispose ends all processes and removes their data.
/// </summary>
internal sealed class TestFederation : IAsyncDisposable
{
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60) };
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-regions-").FullName;
    private readonly HashSet<string> _added = [];
    private int _tenants;

    /// <summary>Regions as in production: see <see cref="RegionPlan.Of"/>.</summary>
    public TestFederation(params string[] regions)
        : this([.. regions.Select(static name => RegionPlan.Of(name))])
    {
    }

    /// <param name="regions">Two regions have one control ledger, in the first of them. Three have a quorum.</param>
    public TestFederation(params RegionPlan[] regions) => Regions = [.. regions.Select(plan => new TestRegion(this, _folder, plan))];

    public IReadOnlyList<TestRegion> Regions { get; }

    public IEnumerable<Machine> Machines => Regions.SelectMany(static region => region.Machines);

    /// <summary>Whether tenants' clients, links and control nodes use TLS.</summary>
    public bool HasTls { get; init; } = true;

    /// <summary>The folder with certificate.pem, key.pem and authority.pem of all machines. Null without TLS.</summary>
    public string? Certificates => HasTls ? Path.Combine(_folder, "certs", "127.0.0.1") : null;

    /// <summary>With two regions: the one that is named first in `control-nodes`; null for the first region. Machines use a change when they start again.</summary>
    public string? Ledger { get; set; }

    /// <summary>Everything that the machines have printed, also before they were killed.</summary>
    public string Output => string.Join('\n', Machines.Select(static machine => machine.Output));

    public TestRegion this[string region] => Regions.Single(each => each.Name == region);

    /// <summary>Regions of one machine each, without TLS, for tests in which whole regions fail.</summary>
    public static TestFederation OfSingleMachines(params string[] regions) => new([.. regions.Select(RegionPlan.Single)]) { HasTls = false };

    /// <summary>`bootstrap.servers` of the tenant demo in a region.</summary>
    public string Gateway(string region) => this[region].Bootstrap;

    /// <summary>A region's HTTP address.</summary>
    public string Url(string region) => this[region].Url;

    /// <summary>Starts all machines that do not run. Returns when they are ready.</summary>
    public async Task StartAsync()
    {
        if (Certificates is { } folder && !Directory.Exists(folder))
        {
            await Run.AsyncOk("dotnet", [Run.Fed, "cert", "--out", Path.GetDirectoryName(folder)!, "127.0.0.1"]);
        }

        // The control nodes need each other, so the regions start at the same time.
        await Task.WhenAll(Regions.Select(static region => region.StartAsync()));
        foreach (var machine in Machines.Where(machine => machine.Cluster is not null && _added.Add(machine.Cluster)))
        {
            await AddClusterAsync(machine.Region, machine.Cluster!, string.Join(',', this[machine.Region].Of(machine.Cluster!).Select(static broker => broker.Address(ListenerKind.Broker))));
        }
    }

    /// <summary>Adds a cluster to a region, for example one of Apache Kafka that the test runs itself.</summary>
    /// <param name="options">Further options of `fed cluster add`.</param>
    public Task<string> AddClusterAsync(string region, string name, string bootstrap, params string[] options) =>
        FedAsync(region, ["cluster", "add", name, "--region", region, "--bootstrap", bootstrap, .. options]);

    /// <summary>Runs the command line tool against a region; returns its output, fails on a non-zero exit.</summary>
    public Task<string> FedAsync(string region, params string[] arguments) => Run.FedAsync(Url(region), arguments);

    /// <summary>Creates a tenant with a new name. Returns its credential when it works in all regions.</summary>
    /// <param name="clusters">The clusters on which it lives; in the other regions, it gets the least loaded one.</param>
    public async Task<TestTenant> NewTenantAsync(params string[] clusters)
    {
        var name = $"tenant{Interlocked.Increment(ref _tenants)}";
        await FedAsync(Regions[0].Name, ["tenant", "create", name, .. clusters.SelectMany(static cluster => (string[])["--cluster", cluster])]);
        var credential = await FedAsync(Regions[0].Name, "credential", "create", "app", "--tenant", name, "-o", "json");
        return new(this, JsonSerializer.Deserialize<IssuedCredential>(credential, JsonSerializerOptions.Web)!);
    }

    /// <summary>Waits until all regions vote in the control quorum. Before that, no topic can have automatic failover.</summary>
    public Task UntilAllVoteAsync() => Wait.UntilAsync(
        async () =>
        {
            using var answer = await Http.GetAsync($"{Regions[0].Url}/v1/control");
            return answer.IsSuccessStatusCode
                && (await answer.Content.ReadFromJsonAsync(QuorumJson.Default.QuorumResource))!.Nodes.Count(static node => node.Role != "observer") == Regions.Count;
        },
        () => $"not all regions vote:\n{Output}");

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in Machines)
        {
            await machine.KillAsync();
            if (machine.Network is { } network)
            {
                await network.DisposeAsync();
            }
        }

        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>The setting `control-nodes`.</summary>
    internal JsonObject ControlNodes() => new(
        Regions.OrderBy(region => region.Name != Ledger).Select(static region => KeyValuePair.Create(region.Name, (JsonNode?)region.With("control")[0].Address(ListenerKind.Peers))));
}
