using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

public sealed class CutForecastTests
{
    [Theory]
    [InlineData(false, false, 0)]
    [InlineData(true, false, 0)]
    [InlineData(true, true, 1)]
    [InlineData(true, null, 1)]
    [InlineData(null, null, 0)]
    public void A_failover_warns_if_all_reported_mirrors_of_a_bundle_still_fill(bool? fillsUs, bool? fillsAp, int expected)
    {
        var (ledger, driver, warnings) = (new OrdersLedger(), new MachineDriver(default), new List<string>());
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        var bundle = ledger.Image.BundleOf(ledger.Orders)!;
        PartitionMirrorStatus[] Mirrors(RegionId region, bool? fills) => fills is null ? [] :
        [
            new(bundle.LogClusterName, 0, "eu", region.Name, MirrorState.Connecting, 5, 5, 0, null),
            new("demo.orders", 0, "eu", region.Name, MirrorState.Connecting, 5, 5, 0, null) { IsFilling = fills.Value },
        ];

        driver.Machine.Start(CutForecast.Read(ledger.Image, [bundle], warnings));
        driver.Run(ledger, 1, _ => new MirrorReports([(Us, Mirrors(Us, fillsUs), null), (Ap, Mirrors(Ap, fillsAp), null)]));
        Assert.Equal(expected, warnings.Count);
    }
}
