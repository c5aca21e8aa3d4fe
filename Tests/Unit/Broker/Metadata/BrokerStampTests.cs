using System.Buffers;
using Broker.Core.Metadata;

namespace Tests.Unit.Metadata;

public class BrokerStampTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(new[] { 1, 2 }, 1, 2, 2, 1)]
    [InlineData(new[] { 2, 1 }, 2, 2, 2, 1)]
    [InlineData(new[] { 1, 2 }, 2, 1, 2, 2)]
    [InlineData(new[] { 1, 2, 3 }, 2, 1, 2, 1)]
    [InlineData(new[] { 1, 2 }, 1, 2, 3, 2, Explicit = true)]
    [InlineData(new[] { 2, 1 }, 1, 2, 3, 2, Explicit = true)]
    [InlineData(new[] { 1, 2 }, 2, 2, 3, 2, Explicit = true)]
    [InlineData(new[] { 2, 1 }, 2, 2, 3, 2, Explicit = true)]
    [InlineData(new[] { 1, 2, 3 }, 2, 1, 3, 1, Explicit = true)]
    [InlineData(new[] { 2, 1, 3 }, 2, 1, 3, 1, Explicit = true)]
    public void No_history_loses_an_acknowledged_record(int[] replicas, int minInSync, int writes, int kills, int rollbacks)
    {
        var search = new OldDiskSearch(new(replicas, minInSync, writes, kills, rollbacks), StampBug.None);
        Assert.Null(search.FindLoss());
        output.WriteLine($"{search.States} states");
    }

    [Theory]
    [InlineData(nameof(StampBug.CounterIgnored))]
    [InlineData(nameof(StampBug.RunIgnored))]
    [InlineData(nameof(StampBug.FirstReportWins))]
    public void The_search_finds_planted_bugs(string bug)
    {
        var bounds = new OldDiskSearch.Bounds([1, 2], MinInSync: 1, Writes: 1, Kills: 3, Rollbacks: 1);
        var history = new OldDiskSearch(bounds, Enum.Parse<StampBug>(bug)).FindLoss();
        Assert.NotNull(history);
        output.WriteLine(history);
    }

    [Fact]
    public void Only_the_next_stamp_of_the_registered_process_is_remembered()
    {
        var ledger = Clusters.Of(1);
        var first = new BrokerStamp(ledger.Image.Brokers[1].IncarnationId, 1);
        ledger.Run(new ClusterCommand.StampBroker(1, first));
        ledger.Start(1);
        ledger.Run(new ClusterCommand.StampBroker(1, first.Next(first.Run)));
        ledger.Run(new ClusterCommand.StampBroker(1, new(ledger.Image.Brokers[1].IncarnationId, 1)));
        Assert.Equal(first, ledger.Image.Stamps[1]);
    }

    [Fact]
    public void Snapshots_have_the_stamps_and_release_d0d43aa_gets_none()
    {
        var (ledger, codec, bytes) = (Clusters.Of(1), new ClusterLedgerCodec(Ledgers.Configs()), new ArrayBufferWriter<byte>());
        var record = new ClusterRecord.BrokerStamped(1, new(Guid.NewGuid(), 7));
        ledger.Apply(record);
        codec.WriteImage(bytes, ledger.Image);
        Assert.Equal(record.Stamp, codec.ReadImage(bytes.WrittenSpan).Stamps[1]);
        Assert.InRange(codec.LevelOf(record), codec.OldestLevel + 1, codec.Level);
    }

    [Theory]
    [InlineData(1, 20, 0, 2)]
    [InlineData(1, 9, 0, 1)]
    [InlineData(0, 20, 0, 1)]
    [InlineData(-1, 20, 20, 2)]
    public void The_longest_log_has_the_latest_epoch_or_begins_after_the_others(int lastEpoch, long end, long start, int leader)
    {
        var ledger = WithoutCompleteReplica();
        ledger.Run(new ClusterCommand.ElectLongestLogs([ledger.Logs(1, 10, lastEpoch: 1), ledger.Logs(2, end, lastEpoch, start)]));
        Assert.Equal((leader, true), (ledger.Partition("t").Leader, ledger.Partition("t").IsRecovering));
    }

    [Fact]
    public void The_report_of_an_earlier_process_elects_no_leader()
    {
        var ledger = WithoutCompleteReplica();
        var earlier = ledger.Logs(1, 10);
        ledger.Start(1);
        ledger.Run(new ClusterCommand.ElectLongestLogs([earlier, ledger.Logs(2, 5)]));
        Assert.Equal(PartitionImage.NoLeader, ledger.Partition("t").Leader);
    }

    private static ClusterLedger WithoutCompleteReplica()
    {
        var ledger = Clusters.Of(2);
        ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 2 });
        ledger.Start(1, keptRecords: false);
        ledger.Start(2, keptRecords: false);
        return ledger;
    }
}
