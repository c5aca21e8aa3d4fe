using System.Net;
using Federation.Control;
using Federation.Control.Audit;
using Federation.Control.Http;
using Federation.Control.Onboarding;
using Federation.Control.Quotas;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Control;

namespace Tests.Unit.Cli;

/// <summary>The control API of eu in a federation of eu and us, for tests that follow a command from its words to the ledger.</summary>
internal sealed class ControlApi : IAsyncDisposable
{
    private RegionHttp _http = null!;
    private TenantOnboarder _onboarder = null!;

    private ControlApi(FederationImage image) => Ledger = new(Clock.System, image);

    public MemoryLedger Ledger { get; }

    /// <summary>The regions by name. A test may replace them.</summary>
    public Dictionary<string, IRegionPeer> Regions { get; } = new() { ["eu"] = new FakeRegion("eu"), ["us"] = new FakeRegion("us") };

    public Uri Url => _http.Url;

    /// <param name="image">What the ledger has before the regions join; null for nothing.</param>
    /// <param name="operators">Null if requests need no token.</param>
    /// <param name="audit">Null for no audit log.</param>
    public static async Task<ControlApi> StartAsync(FederationImage? image = null, Operators? operators = null, AuditLog? audit = null)
    {
        var api = new ControlApi(image ?? FederationImage.Empty);
        RegionAddresses[] regions = [.. api.Regions.Keys.Select(static name => new RegionAddresses(new(name)) { SignIn = new($"{name}:9093", "SASL_PLAINTEXT") })];
        Array.ForEach(regions, region => api.Ledger.Execute(new FederationCommand.JoinRegion(region.Region)));
        api.Ledger.Execute(new FederationCommand.CreateTenant("acme", [], null));

        // As the homes do when they have created a topic.
        api.Ledger.Changed += () =>
        {
            if (api.Ledger.Image.Topics.Values.FirstOrDefault(static topic => topic.HomeId is null) is { } created)
            {
                api.Ledger.Execute(new FederationCommand.NoteHome(created.Tenant.Name, created.Name, Guid.NewGuid()));
            }
        };
        var options = new ControlOptions { Regions = () => regions, PeerOf = region => api.Regions.GetValueOrDefault(region.Name), Clock = Clock.System };
        var control = new ControlNode(options, api.Ledger);
        api._onboarder = new(new OnboardingOptions
        {
            Region = new RegionId("eu"), Ledger = api.Ledger, Control = control, Regions = () => regions, Bus = static handle => new BackgroundSteps(handle, Clock.System, atOnce: 1), Clock = Clock.System,
            Logger = NullLogger.Instance,
        });
        api._http = await RegionHttp.StartAsync(new RegionHttpOptions
        {
            Region = new RegionId("eu"),
            Bind = new IPEndPoint(IPAddress.Loopback, 0),
            Control = control,
            Onboarder = api._onboarder,
            Operators = operators,
            Audit = audit,
            IsTenant = name => api.Ledger.Image.Tenants.Find(name) is not null,
            WriteMetrics = static _ => { },
            IsReady = static () => true,
            Quotas = new QuotaControl(api.Ledger, new RegionId("eu"), static () => null),
            Loggers = NullLoggerFactory.Instance,
        });
        return api;
    }

    /// <summary>Runs a command line, whose words have no spaces.</summary>
    public Task<FedRun> FedAsync(string line) => Fed.RunAsync([.. line.Split(' '), "--url", $"{Url}"]);

    public async ValueTask DisposeAsync()
    {
        await _http.DisposeAsync();
        await _onboarder.DisposeAsync();
    }
}
