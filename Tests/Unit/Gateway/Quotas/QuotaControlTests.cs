using Federation.Control.Ledger;
using Federation.Control.Quotas;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Quotas;
using Tests.Unit.Control;

namespace Tests.Unit.Quotas;

public sealed class QuotaControlTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("quota-control-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_usage_in_all_regions_of_a_tenant_names_those_that_do_not_answer()
    {
        using var ledger = ControlStore.Open(_folder, Clock.System);
        RegionId[] regions = [new("ap"), new("eu"), new("us")];
        foreach (var region in regions)
        {
            ledger.Execute(new FederationCommand.JoinRegion(region));
        }

        ledger.Execute(new FederationCommand.CreateTenant("acme", ["eu", "us"], Plan: null));
        ledger.Execute(new FederationCommand.SetQuotas("acme", "", "", [new("produce", 100)]));
        var eu = new FakeRegion("eu") { Usage = [new BucketUsage { Entity = new Entity { Tenant = "acme" }, Rate = 100, Used = 60 }] };
        var quotas = new QuotaControl(ledger, eu.Region, static () => null)
        {
            Regions = () => [.. regions.Select(static region => new RegionAddresses(region))],
            PeerOf = region => region == eu.Region ? eu : new FakeRegion(region.Name),
        };
        var usage = await quotas.UsageInRegionsAsync("acme", CancellationToken.None);
        Assert.Equal(("eu", 60L), (Assert.Single(usage.Usage).Region, usage.Usage[0].Used));
        Assert.Equal("the usage in us is unknown: no quota service", Assert.Single(usage.Troubles!));
    }

    [Theory]
    [InlineData("requests", "5MB", false)]
    [InlineData("requests", "5 KiB / s", false)]
    [InlineData("connections", "100B", false)]
    [InlineData("requests", "5k/s", true)]
    [InlineData("produce", "5MB", true)]
    public void Only_limits_for_bytes_take_sizes(string dimension, string text, bool isValid) =>
        Assert.Equal(isValid, QuotaControl.Read(new Dictionary<string, string> { [dimension] = text }).Changes is not null);

    [Fact]
    public async Task A_region_without_a_quota_service_refuses_to_set_quotas()
    {
        var ledger = new MemoryLedger(Clock.System);
        var quotas = new QuotaControl(ledger, new("eu"), static () => throw new IOException("no process of eu has the role quota"));
        var reply = await quotas.SetAsync(new("acme"), new Dictionary<string, string> { ["produce"] = "1MB/s" }, CancellationToken.None);
        Assert.Equal((FederationError.Invalid, "the quotas would have no effect: no process of eu has the role quota"), (reply.Error, reply.Message));
        Assert.Empty(ledger.Image.Quotas);
    }
}
