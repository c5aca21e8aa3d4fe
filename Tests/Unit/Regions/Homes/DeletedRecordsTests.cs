using Federation.Core.Homes;
using Federation.Core.RegionControl;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The home in eu has deleted the records before offset 3, and moves to us.</summary>
public sealed class DeletedRecordsTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(int.MaxValue)]
    public void The_new_home_deletes_them_before_it_takes_over_however_long_its_link_takes(int staleReads)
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
            RegionCall.AppendRecords { Partition: 1, Records.IsEmpty: true } append when ledger.Orders.Home == Eu =>
                new AppendAnswer(default, null, (lastStart = append.LogStart) + 2),
            _ => null,
        });
        Assert.Equal((Us, 3), (ledger.Orders.Home, lastStart));
        Assert.DoesNotContain(driver.Calls, static call => call is RegionCall.Log { IsWarning: true });
    }

    private static ReplicaState[] Replica(long start) => [new(OrdersId, "eu", 1, [5, 5]) { Starts = [0, start] }];
}
