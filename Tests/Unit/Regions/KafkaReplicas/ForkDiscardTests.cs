using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.KafkaReplicas;

/// <summary>A mirror on Apache Kafka has a fork from offset 2 on, and its home ends at offset 1.</summary>
public sealed class ForkDiscardTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void The_mirror_is_deleted_only_if_it_has_no_other_record_that_the_home_lacks(long start, bool isDeleted)
    {
        var (model, ledger, driver) = (new KafkaModel(), new OrdersLedger(), new MachineDriver(Us));
        var stored = model.Create("demo.orders", 1);
        stored.Logs[0].Produce(ModelLog.BatchOf([(1, 1), (2, 2), (3, 3)], new()));
        stored.Logs[0].DeleteBefore(start);
        var mirrored = ledger.Orders.WithKafkaReplica(Us, new(Us, stored.Id, IsFilling: false));
        ledger.Image = ledger.Image.WithTopic(mirrored with { Cuts = [new(Us, 1, [2])] });
        var fork = new TopicFork(Us, 1, "orders.fork", [new(0, 2, 3)]) { InTopic = "orders" };
        var homes = new KafkaHomes(driver.Machine, Us, _ => ledger.Orders);

        driver.Machine.Start(homes.CarryOut(new RegionCall.DiscardFork(ledger.Orders, fork)));
        driver.Run(ledger, seconds: 5, call => (call as KafkaCall)?.SendWith(model) ?? new ReplicaState[] { new(OrdersId, null, 1, [1]) });

        Assert.Equal((isDeleted, isDeleted), (model.Topics.Count == 0, homes.Result is null));
    }
}
