using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Homes;

namespace Tests.Unit.KafkaReplicas;

/// <summary>Apache Kafka in eu has copied the records before offset 10, without their markers, and has become the home.</summary>
public sealed class UnmarkedTransactionsTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly FederatedTopic Topic =
        new FederatedTopic(new TenantId("demo"), "orders", 1, Eu, [Us], 2, ImmutableSortedDictionary<string, string>.Empty)
        {
            HomeId = Guid.NewGuid(), HomeStart = [10],
        }.WithKafkaReplica(Eu, new(Eu, Guid.NewGuid(), IsFilling: false));

    [Theory]
    [InlineData(12, 12, 10)]
    [InlineData(9, 9, 9)]
    [InlineData(8, 8, 0)]
    public void A_mirror_is_checked_when_it_reaches_the_homes_start_also_in_a_planned_move(long end, long next, long expected)
    {
        var batch = At(next, Batch(1, isTransactional: false));
        Assert.Equal(expected, RebuiltBatches.EndOfMarkers(Topic, 0, end, [batch]));
        Assert.Equal(expected, RebuiltBatches.EndOfMarkers(Topic with { Move = new(Eu, Us, MovePhase.Fencing, 0) }, 0, end, [batch]));
    }

    [Theory]
    [InlineData(1, false, true)]
    [InlineData(1, true, true)]
    [InlineData(2, false, false)]
    public void A_restored_home_commits_an_open_transaction_if_Kafka_has_got_its_record(long timestampOnKafka, bool hasLeft, bool commits)
    {
        var (topic, driver) = (Topic with { Home = Us, Mirrors = [Eu], Move = new(Us, Us, MovePhase.Promoting, 0) }, new MachineDriver(Us));
        var described = new DescribeRangesResponse
        {
            Ranges = [new() { TopicId = Topic.HomeId!.Value, End = 1 }], Open = [new() { TopicId = Topic.HomeId.Value, ProducerId = 7 }],
        };
        driver.Machine.Start(MissingMarkers.CommitThoseOnKafka(hasLeft ? topic with { KafkaReplicas = [], IsRebuilt = true } : topic));
        driver.Run(new OrdersLedger(), seconds: 1, call => call switch
        {
            BundleCall.DescribeRanges => described,
            BundleCall.ReadRecords => (Batch(1, isTransactional: true), 0L),
            RegionCall.ReadRecords => (Batch(timestampOnKafka, isTransactional: false), 0L),
            _ => new AppendAnswer(default, null, 2),
        });
        Assert.Equal(commits, driver.Calls.OfType<RegionCall.AppendRecords>()
            .Any(static append => TransactionMarker.TryRead(append.Records.Span, out var marker) && marker.IsCommit));
    }

    /// <summary>The transaction from offset 8 on is open. The one from 5 on has its marker at 9.</summary>
    [Theory]
    [InlineData(0, true, 5)]
    [InlineData(6, true, 8)]
    [InlineData(10, true, 10)]
    [InlineData(0, false, 10)]
    public void A_returned_replica_removes_open_transactions_that_the_home_has_as_plain_records(long plainFrom, bool compares, long kept) =>
        Assert.Equal(kept, EndAfterReturn(compares, offset => Batch(1, isTransactional: offset < plainFrom)));

    /// <summary>The replica has got offset 9 from Apache Kafka, which had no marker to give.</summary>
    [Theory]
    [InlineData(7, 9, 8)]
    [InlineData(7, 10, 10)]
    [InlineData(6, 9, 10)]
    public void A_returned_replica_removes_an_open_transaction_whose_marker_it_has_passed(long producerId, long markerAt, long kept)
    {
        var marker = new TransactionMarker(IsCommit: false, 0).ToBatch(producerId, 0, 1);
        Assert.Equal(kept, EndAfterReturn(compares: true, offset => offset == markerAt ? marker : Batch(1, isTransactional: true)));
    }

    private static long EndAfterReturn(bool compares, Func<long, byte[]> inHome)
    {
        var (ledger, driver, end) = (new OrdersLedger(), new MachineDriver(Eu), 10L);
        ledger.FailOver(Us, [10, 0]);
        ledger.Image = ledger.Image.WithTopic(ledger.Orders with { IsRebuilt = true });
        _ = new HomeTasks(driver.Machine, compares);
        driver.Run(ledger, seconds: 1, call => call switch
        {
            RegionCall.AlterHome alter => new AlterAnswer(default, null, [end = alter.Cuts is [var cut] ? cut.From : end, 0], []),
            RegionCall.Compare compare => compare.Cut,
            BundleCall.DescribeRanges =>
                new DescribeRangesResponse { Open = end > 5 ? [new() { ProducerId = 7, First = end > 9 ? 8 : 5 }] : [] },
            RegionCall.ReadRecords read => (At(read.Offset, inHome(read.Offset)), read.Offset),
            RegionCall.Execute execute => ledger.Do(execute.Command),
            _ => null,
        });
        Assert.Null(ledger.Orders.CutOf(Eu));
        Assert.Empty(driver.Calls.OfType<RegionCall.KeepFork>());
        return end;
    }

    private static byte[] At(long offset, byte[] batch)
    {
        RecordBatch.PatchOffsets(batch, offset, 0);
        return batch;
    }

    private static byte[] Batch(long timestamp, bool isTransactional)
    {
        var batch = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = isTransactional };
        batch.Append(timestamp, (byte[]?)null, new byte[1]);
        return batch.Build();
    }
}
