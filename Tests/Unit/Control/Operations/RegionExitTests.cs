using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Standalone;
using Hosting;
using Kernel.Ids;
using Tests.Unit.Control;

namespace Tests.Unit.Operations;

public sealed class RegionExitTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_region_that_learns_of_its_removal_after_it_was_added_again_joins_instead_of_stopping()
    {
        var (ledger, ap, cancel) = (new MemoryLedger(Clock.System), new RegionId("ap"), TestContext.Current.CancellationToken);
        var remove = new FederationCommand.RemoveRegion("ap", null, AcceptsLoss: true);
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        ledger.Execute(new FederationCommand.JoinRegion(ap));
        ledger.Execute(remove);
        ledger.Execute(new FederationCommand.AllowRegion("ap"));

        var exit = RegionExit.UntilRemovedAsync(ledger, ap, Clock.System, cancel);
        await ledger.UntilAsync(static image => image.Regions.ContainsKey("ap"), cancel).WaitAsync(Limit, cancel);
        Assert.False(exit.IsCompleted);

        // Only a process that has started with another slot has to stop.
        Assert.False(RegionExit.UntilSlotChangesAsync(ledger, ap, slot: 1, cancel).IsCompleted);
        var reason = await RegionExit.UntilSlotChangesAsync(ledger, ap, slot: 2, cancel).WaitAsync(Limit, cancel);
        Assert.Contains("Start this process again", reason, StringComparison.Ordinal);

        ledger.Execute(remove);
        Assert.Contains("`fed region add ap`", await exit.WaitAsync(Limit, cancel), StringComparison.Ordinal);
    }
}
