using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;
using Tests.Unit.Homes;

namespace Tests.Unit.KafkaReplicas;

/// <summary>A home on Apache Kafka reports no end offsets while a transaction could still write a marker.</summary>
public sealed class KafkaTransactionsTests
{
    [Theory]
    [InlineData("demo.orders", true, 1, null)]
    [InlineData("demo.orders", false, 0, "the transaction of demo.job has not ended yet")]
    [InlineData("demo.other", true, 0, null)]
    public void Only_a_failover_aborts_an_open_transaction_of_the_topic(string topic, bool isFailover, int expectedAborts, string? failure)
    {
        var (driver, aborts) = (new MachineDriver(OrdersLedger.Eu), 0);
        var steps = KafkaTransactions.End(driver.Machine, [new("kafka", 9092)], static name => name == "demo.orders", isFailover);
        var end = RegionCall.All.One(steps) with { MayFail = true };
        driver.Machine.Start([end]);
        driver.Run(new(), seconds: 10, call => call switch
        {
            KafkaCall<ListTransactionsRequest, ListTransactionsResponse> =>
                new ListTransactionsResponse { TransactionStates = aborts > 0 ? [] : [new() { TransactionalId = "demo.job" }] },
            KafkaCall<DescribeTransactionsRequest, DescribeTransactionsResponse> => new DescribeTransactionsResponse
            {
                TransactionStates =
                    [new() { TransactionalId = "demo.job", TransactionState = "Ongoing", Topics = [new() { Topic = topic }] }],
            },
            KafkaCall<InitProducerIdRequest, InitProducerIdResponse> => new InitProducerIdResponse { ProducerEpoch = (short)++aborts },
            _ => null,
        });
        Assert.Equal((true, expectedAborts, failure), (driver.Machine.IsIdle, aborts, end.Failure?.Message));
    }
}
