using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.RegionControl;
using Protocol.Wire;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The home returns with an old disk, and its bucket has as many records as its mirrors.</summary>
public sealed class BucketRepairTests
{
    [Fact]
    public void A_home_that_has_continued_after_its_bucket_opens_a_loss_report()
    {
        var ledger = new OrdersLedger();
        var own = new ReplicaState(OrdersId, Source: null, ledger.Orders.FencingEpoch, [88, 91]) { HasContinued = true };
        Assert.Null(RepairRules.RepairOf(ledger.Orders, Eu, own, [(Us, own with { Source = "eu" })]));

        ledger.Do(RepairRules.RepairAfterBucket(ledger.Image, ledger.Orders, Eu, own)!);
        ledger.Report([88, 91], Eu, Eu);

        Assert.NotEmpty(LossRules.Open(ledger.Orders));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_planned_move_does_not_hide_that_the_home_has_continued(bool hasContinued)
    {
        var (ledger, driver) = (new OrdersLedger(new() { [TieredTopics.Setting] = "true" }), new MachineDriver(Eu));
        var fenced = new ReplicaState(OrdersId, Source: "us", ledger.Orders.FencingEpoch, [88, 91]) { HasContinued = hasContinued };
        ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        var task = HomeTask.Of(ledger.Orders, Eu)!;
        var unit = new HomeUnit(driver.Machine, null, [new(driver.Machine, ledger.Orders, task)], new(task, default), new(driver.Machine));
        driver.Machine.Start(unit.Fence());
        driver.Run(ledger, seconds: 0, call => call switch
        {
            RegionCall.Execute execute => ledger.Do(execute.Command),
            RegionCall.AlterHome => new AlterAnswer(ErrorCode.None, null, [88, 91], []),
            RegionCall.CountPartitions => 2,
            RegionCall.ReadReplicas => new[] { fenced },
            _ => null,
        });

        Assert.Equal((hasContinued, !hasContinued), (ledger.Orders.Move!.IsRestore, ledger.Orders.Move.Phase == MovePhase.Draining));
    }
}
