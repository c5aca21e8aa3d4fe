using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.KafkaReplicas;

public sealed class FailoverEvidenceTests
{
    [Theory]
    [InlineData(false, Loss.None)]
    [InlineData(true, Loss.Possible)]
    public void The_end_offsets_of_a_fenced_home_rule_out_a_loss_only_if_no_client_can_write_to_a_mirror(bool isOnKafka, Loss loss)
    {
        var ledger = new OrdersLedger();
        ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        ledger.Report([10, 20], Eu);
        ledger.Image = ledger.Image.WithTopic(ledger.Orders.WithKafkaReplica(Us, isOnKafka ? new(Us, OrdersId, IsFilling: false) : null));
        ledger.FailOver(Us, [10, 20], new([new(0, 10, 10), new(1, 20, 20)], SilentMs: 0) { IsFenced = true });
        Assert.Equal(loss, LossReport.Of(ledger.Orders).Loss);
    }
}
