using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Switches;

/// <summary>The topic orders fails over from eu to us. Both regions run Apache Kafka.</summary>
public sealed class FailoverEpochsTests
{
    private const int BatchBytes = RecordBatchHeader.SizeBytes;

    private static readonly Guid IdInUs = new("00000000-0000-0000-0000-0000000000aa");

    private readonly OrdersLedger _ledger = new();
    private readonly int _shift;
    private readonly int _plannedShift;

    public FailoverEpochsTests()
    {
        _shift = (int)ClientEpochs.Needed(Image, "demo", ("eu", "us"), lowest: null).Shift;
        _plannedShift = (int)ClientEpochs.Needed(Image, "demo", ("eu", "us"), new Dictionary<string, int> { ["demo.orders"] = 3 }).Shift;
        _ledger.FailOver(Us, [5, 7]);
    }

    private FederatedTopic Orders =>
        _ledger.Orders with { KafkaReplicas = [new(Eu, OrdersId, IsFilling: false), new(Us, IdInUs, IsFilling: false)] };

    private FederationImage Image => _ledger.Image with { Topics = _ledger.Image.Topics.SetItem(Orders.ClusterName, Orders) };

    private int Epoch => FailoverEpochs.Of(Orders, Us)!.Value;

    [Fact]
    public void Batches_name_the_failover_whether_a_fetch_has_names_or_ids()
    {
        Assert.Equal([Epoch, Epoch], Fetch(Us, ("demo.orders", Guid.Empty), _shift));
        Assert.Equal([Epoch, Epoch], Fetch(Us, ("", IdInUs), _shift));
        Assert.Equal([0, 0], Fetch(Us, ("demo.other", Guid.Empty), _shift));
    }

    [Fact]
    public void They_do_so_also_just_after_a_planned_switch() => Assert.Equal([Epoch, Epoch], Fetch(Us, ("", IdInUs), _plannedShift));

    [Fact]
    public void They_do_so_also_after_the_tenant_has_moved_to_our_brokers()
    {
        var orders = Orders with { KafkaReplicas = [], IsRebuilt = true };
        var image = Image with { Topics = Image.Topics.SetItem(orders.ClusterName, orders) };
        Assert.Equal([0, 0], Fetch(Us, ("", OrdersId), _shift, image: image));

        var moved = new MovedTenant(orders.Tenant, Us) { Arrival = Arrival.None with { EpochShift = 1024 } };
        image = image with { MovedTenants = image.MovedTenants.Add(MovedTenant.KeyOf(Us, "demo"), moved) };
        Assert.Equal([Epoch, Epoch], Fetch(Us, ("", OrdersId), _shift, image: image));
    }

    [Fact]
    public void No_batch_has_a_higher_epoch_than_its_leader() => Assert.Equal([0, 0], Fetch(Us, ("", IdInUs), Epoch - 1));

    [Fact]
    public void A_reader_of_the_former_home_still_has_to_go_back() => Assert.Equal([0, 0], Fetch(Eu, ("", OrdersId), _shift));

    [Fact]
    public void Messages_of_older_formats_keep_their_checksums() => Assert.Equal([0, 0], Fetch(Us, ("", IdInUs), _shift, magic: 1));

    [Fact]
    public void The_next_failover_sends_the_consumer_back()
    {
        var read = Epoch;
        Assert.Equal(EpochEnds.NotTruncated, EndOf(read, Us));
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", Ap, Orders.FencingEpoch));
        _ledger.FailOver(Ap, [5, 7]);
        Assert.NotEqual(read, FailoverEpochs.Of(Orders, Ap));
        Assert.Equal(7, EndOf(read, Ap));
    }

    /// <summary>A consumer at offset 13 checks its position after an election, while the clients of eu arrive in us.</summary>
    [Fact]
    public void A_region_that_has_kept_its_records_and_got_no_clients_sends_no_consumer_back()
    {
        var routing = ClientRouting.None with { IsRecent = true, IsAfterLoss = true, Shifts = [new("us", _shift)] };
        long EndIn(RegionId region, params TopicFork[] forks)
        {
            var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { Partition = 1, EndOffset = 13 };
            var topic = Orders with { KafkaReplicas = [.. Orders.KafkaReplicas, new(Ap, Guid.NewGuid(), IsFilling: false)] };
            new EpochEnds(routing, topic with { Forks = [.. forks] }, region).Correct(answer, asked: 0);
            return answer.EndOffset;
        }

        Assert.Equal(7, EndIn(Ap));
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", Ap, Orders.FencingEpoch));
        Assert.Equal((13, 7), (EndIn(Ap), EndIn(Us)));
        var fork = new TopicFork(Ap, Orders.LastFailover, "orders.fork", Ranges: []);
        Assert.Equal((13, 7), (EndIn(Ap, fork), EndIn(Ap, fork with { Ranges = [new(1, 7, 9)] })));

        // The former home may have lost its disks, with records that its consumers have read.
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, Orders.FencingEpoch));
        Assert.Equal(7, EndIn(Eu));
    }

    [Fact]
    public void A_loss_sends_no_consumer_back_to_a_failover_that_all_regions_have_long_followed()
    {
        const long Minute = 60_000;
        void Rejoin(RegionId region, long minute) => _ledger.Do(
            new FederationCommand.NoteRejoined("demo", "orders", region, Orders.FencingEpoch), new Now(default, minute * Minute));
        long AfterLossAt(long minute) => EndOf(epoch: 0, Us, minute * Minute);

        Rejoin(Ap, minute: 10);
        Assert.Equal(7, AfterLossAt(minute: 100));
        Rejoin(Eu, minute: 200);
        Assert.Equal((7, 7, EpochEnds.NotTruncated), (AfterLossAt(minute: 100), AfterLossAt(minute: 205), AfterLossAt(minute: 206)));

        // The topic that fails over with this loss still sends them back, also if the lost region is removed.
        _ledger.FailOver(Eu, [20, 30]);
        _ledger.Image = Image with { Topics = Image.Topics.SetItem(Orders.ClusterName, Orders with { Cuts = [] }) };
        Assert.Equal(30, EndOf(epoch: 0, Eu, changedMs: 300 * Minute));
    }

    [Fact]
    public void A_consumer_whose_tenant_has_moved_to_Apache_Kafka_does_not_wait_for_its_former_epoch()
    {
        var routing = ClientRouting.None with { IsRecent = true, IsAfterLoss = true, Shifts = [new("us", _shift)] };
        _ledger.Do(new FederationCommand.NoteRejoined("demo", "orders", Ap, Orders.FencingEpoch));
        var topic = Orders with { KafkaReplicas = [.. Orders.KafkaReplicas, new(Ap, Guid.NewGuid(), IsFilling: false)] };
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { LeaderEpoch = -1, EndOffset = -1 };

        Assert.False(new EpochEnds(routing, topic, Ap).Correct(answer, asked: 5));
        Assert.Equal(0, answer.ErrorCode);
    }

    /// <summary>The gateway has missed the end of a switch, and the consumer has read up to 43 in its new region.</summary>
    [Theory]
    [InlineData(true, 2, EpochEnds.NotTruncated)]
    [InlineData(true, 1, 38)]
    [InlineData(false, 2, 38)]
    public void A_mirror_that_lags_sends_a_leaving_consumer_back_only_for_a_failover(bool isLeaving, long readInFencingEpoch, long end)
    {
        var asked = HomeEpochs.FirstLeaderEpochOf(readInFencingEpoch);
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { LeaderEpoch = asked, EndOffset = 38 };
        var topic = Orders with { Home = Eu, LastFailover = 2, KafkaReplicas = [], IsRebuilt = false };
        new EpochEnds(ClientRouting.None, topic, Us) { IsLeaving = isLeaving }.Correct(answer, asked);
        Assert.Equal(end, answer.EndOffset);
    }

    /// <summary>The gateway has restarted with its ledger from just after a planned switch.</summary>
    [Theory]
    [InlineData(0, ErrorCode.None, EpochEnds.NotTruncated)]
    [InlineData(1, ErrorCode.OffsetNotAvailable, 11)]
    public void A_ledger_that_is_older_than_the_cluster_hides_no_truncation(int missedEpochs, ErrorCode error, long end)
    {
        var routing = ClientRouting.None with { IsRecent = true, Shifts = [new("us", _shift)] };
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { EndOffset = 11 };
        var leaderEpoch = HomeEpochs.FirstLeaderEpochOf(Orders.FencingEpoch + missedEpochs);
        new EpochEnds(routing, Orders with { LastFailover = 0 }, Us).Correct(answer, asked: 0, leaderEpoch);
        Assert.Equal((error, end), ((ErrorCode)answer.ErrorCode, answer.EndOffset));
    }

    [Fact]
    public void A_group_stores_only_the_epochs_of_brokers()
    {
        var own = HomeEpochs.FirstLeaderEpochOf(2);
        var commit = new OffsetCommitRequest { Topics = [new()] };
        commit.Topics[0].Partitions = [new() { CommittedLeaderEpoch = Epoch }, new() { CommittedLeaderEpoch = own }];
        MovedEpochs.ToCluster(Arrival.None with { EpochShift = _shift }, commit);
        Assert.Equal([-1, own], commit.Topics[0].Partitions.Select(static partition => partition.CommittedLeaderEpoch));
    }

    private long EndOf(int epoch, RegionId region, long changedMs = 0)
    {
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset { Partition = 1, LeaderEpoch = epoch };
        var routing = ClientRouting.None with { IsRecent = true, IsAfterLoss = true, Shifts = [new(region.Name, _shift)] };
        new EpochEnds(routing with { ChangedMs = changedMs }, Orders, region).Correct(answer, epoch);
        return answer.EndOffset;
    }

    /// <summary>The epochs that a client gets for two batches, after which the answer ends within a third one.</summary>
    private int[] Fetch(RegionId region, (string, Guid) topic, int shift, byte magic = 2, FederationImage? image = null)
    {
        var batch = new byte[BatchBytes];
        (batch[11], batch[16]) = (BatchBytes - RecordBatchHeader.LengthOverheadBytes, magic);
        RecordBatch.WriteCrc(batch);
        byte[] answer = [.. batch, .. batch, .. batch[..14]];
        new FailoverEpochs(image ?? Image, "demo", region).Apply(topic, shift, answer);
        Assert.True(RecordBatch.HasValidCrc(answer.AsSpan(0, BatchBytes)));
        return [.. answer.Chunk(BatchBytes).Take(2).Select(static one => new RecordBatchHeader(one).PartitionLeaderEpoch)];
    }
}
