using System.Net;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using SchemaRegistry.Service.Tenants;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Quotas;

public sealed class HttpPartTests : IDisposable
{
    private static readonly RegionId Eu = new("eu");
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-quotas-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Requests_to_the_schema_registry_are_limited_also_if_the_gateways_run_in_other_processes()
    {
        using var ledger = ControlStore.Open(_folder, Clock.System);
        ledger.Execute(new FederationCommand.SetQuotas("demo", "", "", [new("requests", 1)]));
        await using var registry = await FakeService.StartAsync("registry");
        var context = new RegionContext(
            new RegionOptions { Region = Eu, Cluster = [], Registry = new RegistryRole(ListenerOptions.Loopback("registry", registry.Port), _folder) },
            0,
            QuotaPartTests.FederationOf(ledger, Clock.System, NullLoggerFactory.Instance) with
            {
                Directory = new FakeRegions(new([new RegionEntry(Eu, registry.Url, registry.Url)], Eu)),
                Tenants = new OpenDirectory("demo"),
            });
        await using var quotas = new QuotaPart(context, new QuotaRole(ListenerOptions.Loopback("quotas", Ports.Free())));
        var role = new HttpRole(ListenerOptions.Loopback("http", Ports.Free()));
        await using var http = await HttpPart.StartAsync(context, role, gateway: null, quotas, static () => null, static _ => { }, CancellationToken.None);
        using var client = new HttpClient { BaseAddress = role.Listener.Url };
        using var late = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        HttpStatusCode status;
        do
        {
            using var answer = await client.GetAsync("/registry/subjects", late.Token);
            status = answer.StatusCode;
        }
        while (status != HttpStatusCode.TooManyRequests);
    }
}
