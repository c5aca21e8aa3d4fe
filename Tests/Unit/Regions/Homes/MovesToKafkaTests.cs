using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.RegionControl;
using Federation.Core.Verification;
using Protocol.Wire;
using Protocol.Wire.Records;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The home in eu is fenced at offset 5, but the new home on Apache Kafka in us has six records.</summary>
public sealed class MovesToKafkaTests
{
    private const long Client = 7;

    [Theory]
    [InlineData(GapMarkers.RecordsProducerId, 5, true)]
    [InlineData(GapMarkers.RecordsProducerId, 4, false)]
    [InlineData(Client, 5, false)]
    public void The_home_is_restored_only_if_it_has_lost_a_record_that_the_link_has_copied(long writer, long differsFrom, bool isRestored)
    {
        var (ledger, driver) = (new OrdersLedger(), new MachineDriver(Us));
        ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "orders", OrdersId, 1, Us, OrdersId, IsFilling: false));
        ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        ledger.Report([5, 0], Eu);
        var task = HomeTask.Of(ledger.Orders, Us)!;
        var unit = new HomeUnit(driver.Machine, null, [new(driver.Machine, ledger.Orders, task)], new(task, default), new(driver.Machine));
        driver.Machine.Start(unit.Drain());
        driver.Run(ledger, seconds: 0, call => call switch
        {
            RegionCall.Execute execute => ledger.Do(execute.Command),
            RegionCall.AlterHome => new AlterAnswer(ErrorCode.None, null, [6, 0], []),
            RegionCall.Compare compare => compare.Cut with { Offsets = [differsFrom, 0] },
            ProbeLog probe => LogProbe.Of(probe.Region == Us ? Batch(probe.Offset, writer) : [], probe.Offset, withRecord: false),
            _ => new RegionFailure("not part of this test"),
        });

        Assert.Equal((isRestored, !isRestored), (ledger.Orders.Move!.IsRestore, ledger.Orders.Move.IsCancelled));
    }

    private static byte[] Batch(long offset, long producerId)
    {
        var batch = new RecordBatchBuilder { BaseOffset = offset, ProducerId = producerId };
        batch.Append(1_700_000_000_000, new NullableBytes(null), new NullableBytes([1]));
        return batch.Build();
    }
}
