using Federation.Control.Ledger;
using Federation.Control.Tenants.Removal;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Tests.Unit.Onboarding;

public sealed class TenantRemovalTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("removal-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_tenant_that_was_deleted_earlier_has_a_report_too()
    {
        using var ledger = ControlStore.Open(_folder, Clock.System);
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await ledger.ExecuteAsync(new FederationCommand.CreateTenant("acme", [], null));
        await ledger.ExecuteAsync(new FederationCommand.DeleteTenant("acme"));
        await ledger.ExecuteAsync(new FederationCommand.NoteTenantRemoved("acme", "eu", Topics: 2, Groups: 1));
        var report = (await TenantRemoval.RunAsync(ledger, "acme", withTopics: true, Clock.System, default)).Value;
        Assert.Equal(new RegionRemovalResource("eu", Topics: 2, Groups: 1), Assert.Single(report!.Regions));
        Assert.Empty(report.Pending);
        Assert.Equal(FederationError.NotFound, (await TenantRemoval.RunAsync(ledger, "nobody", withTopics: true, Clock.System, default)).Error);
    }
}
