using Federation.Core.Homes;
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
}
