using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.LogCopies;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

public sealed class ForkMergeTests
{
    /// <summary>A client has written 8 and 9 to a mirror, and a tenant's move has joined them with the mirrored records.</summary>
    [Fact]
    public void Of_a_joined_batch_the_topic_gets_only_the_records_that_it_lacks()
    {
        var (ledger, driver, range) = (new OrdersLedger(), new MachineDriver(Eu), new OffsetRange(0, 2, 5));
        var layout = new MetadataResponse
        {
            Brokers = [new() { NodeId = 1, Host = "broker", Port = 9092 }],
            Topics = [new() { Name = "demo.orders", TopicId = OrdersId, Partitions = [new() { LeaderId = 1 }] }],
        };
        var home = new FetchResponse { Responses = [new()] };
        home.Responses[0].Partitions.Add(new() { HighWatermark = 3, LastStableOffset = 3, Records = new(Batch(2, producerId: 7, [3])) });
        ReconciledRange? result = null;

        driver.Machine.Start(new ForkMerge(driver.Machine, ledger.Orders, new(Eu, 2, "fork", [range]), range).Run(done => result = done));
        driver.Run(ledger, seconds: 1, call => call switch
        {
            KafkaCall<MetadataRequest, MetadataResponse> => layout,
            KafkaCall<FetchRequest, FetchResponse> => home,
            ForkMerge.ReadFork read => (Batch(0, GapMarkers.RecordsProducerId, [1, 2, 8, 3, 9]), read.Offset),
            _ => new MirrorAppendResponse { Partitions = [new() { LogEndOffset = 3 }] },
        });

        var append = driver.Calls.OfType<KafkaCall<MirrorAppendRequest, MirrorAppendResponse>>().Last();
        using var records = new RecordReader(append.Request.Partitions[0].Records.Memory.Span);
        var appended = new List<(int Value, long Timestamp)>();
        while (records.MoveNext())
        {
            appended.Add((records.Value.Span[0], records.Timestamp));
        }

        Assert.Equal([(8, 1_008L), (9, 1_009L)], appended);
        Assert.Equal(new(0, 2, 1), result);
    }

    private static byte[] Batch(long offset, long producerId, byte[] values)
    {
        var batch = new RecordBatchBuilder { BaseOffset = offset, ProducerId = producerId };
        Array.ForEach(values, value => batch.Append(1_000 + value, new byte[] { 0 }, new[] { value }));
        return batch.Build();
    }
}
