using Federation.Core.Homes;
using Federation.Core.RegionControl;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The home in eu has deleted the records before offset 3, and moves to us.</summary>
public sealed class DeletedRecordsTests
{
    [Theory]
    [InlineData(0, false)]
    [InlineData(5, false)]
    [InlineData(int.MaxValue, true)]
    public void A_planned_move_waits_until_the_new_home_has_deleted_them_or_warns(int staleReads, bool warns)
    {
        var (ledger, driver, lastStart) = (new OrdersLedger(), new MachineDriver(Us), -1L);
        ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        ledger.Do(new FederationCommand.NoteFenced("demo", "orders", ledger.Orders.FencingEpoch, [5, 5]));
        _ = new HomeTasks(driver.Machine, compares: false);
        driver.Run(ledger, seconds: 9, call => call switch
        {
            RegionCall.Execute execute => ledger.Do(execute.Command),
            RegionCall.AlterHome => new AlterAnswer(default, null, [5, 5], []),
            RegionCall.ReadReplicas { Region: not null } => Replica(3),
            RegionCall.ReadReplicas when ledger.Orders.Home == Eu => Replica(lastStart = staleReads-- > 0 ? 0 : 3),
            _ => null,
        });
        Assert.Equal((Us, warns ? 0 : 3), (ledger.Orders.Home, lastStart));
        Assert.Equal(warns, driver.Calls.Exists(static call => call is RegionCall.Log { IsWarning: true }));
    }

    private static ReplicaState[] Replica(long start) => [new(OrdersId, "eu", 1, [5, 5]) { Starts = [0, start] }];
}
