using System.Buffers;
using Federation.Control.Quorum;
using Federation.Core.ApacheKafka;
using Federation.Core.Clients;
using Federation.Core.Clusters;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire.Messages;
using Tests.Unit.Homes;
using static Federation.Core.Homes.FederationCommand;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.KafkaReplicas;

/// <summary>The region ap has its mirror on Apache Kafka, and the tenant bank reads the topic too.</summary>
public sealed class ReplacedReplicasTests
{
    private static readonly Guid KafkaId = new("99999999-2222-3333-4444-555555555555");

    private readonly OrdersLedger _ledger = new();

    public ReplacedReplicasTests()
    {
        Accept(new CreateTenant("bank", [], null));
        Accept(new GrantTopic("demo", "orders", "bank"), new AttachTopic("bank", "demo", "orders", "input"));
        Accept(new NoteKafkaReplica("demo", "orders", OrdersId, Orders.FencingEpoch, Ap, KafkaId, IsFilling: false));
    }

    private FederatedTopic Orders => _ledger.Orders;

    private ReplacedCopy? Shown => new TenantReplacements(_ledger.Image, new("demo"), Ap).Find("", KafkaId);

    [Fact]
    public void Consumers_of_a_discarded_fork_go_back_to_its_first_record()
    {
        _ledger.FailOver(Us, [20, 30]);
        Discard(new(0, 15, 40));
        Assert.Equal((null, 0), (Shown, ShiftOf("demo", Ap)));

        Rejoin(nowMs: 5);
        var shown = Shown!;
        Assert.Equal((15, 30, EpochEnds.NotTruncated), (shown.EndOf(0, asked: 0), shown.EndOf(1, asked: 0), shown.EndOf(0, shown.Epoch)));
        Assert.Same(shown, AttachedTopics.Of(_ledger.Image, "bank", Ap).ByAlias("input")!.Replaced);
        foreach (var tenant in (string[])["demo", "bank"])
        {
            Assert.Equal((true, false), (shown.IsShown(ShiftOf(tenant, Ap), nowMs: 5), shown.IsShown(ShiftOf(tenant, Ap), nowMs: 600_005)));
            Assert.Equal(0, ShiftOf(tenant, Eu));
        }
    }

    [Fact]
    public void Only_a_commit_of_a_position_among_the_removed_records_is_lowered()
    {
        var replaced = Replace(Us, from: 20, nowMs: 0);
        long Stored(long offset, int epoch)
        {
            var commit = new OffsetCommitRequest.OffsetCommitRequestTopic();
            commit.Partitions.Add(new() { CommittedOffset = offset, CommittedLeaderEpoch = epoch });
            replaced.Lower(commit);
            return commit.Partitions[0].CommittedOffset;
        }

        Assert.Equal([20, 10, 40, 40, 40], [Stored(40, 0), Stored(10, 0), Stored(40, -1), Stored(40, replaced.Epoch), Stored(40, 1 << 30)]);
    }

    [Fact]
    public void A_reader_on_our_brokers_goes_back_once_its_copy_is_truncated()
    {
        Accept(new AddCluster("ap-2", "ap", ClusterKind.Federation, "second", ["broker:9092"], null), new PlaceTenant("bank", "ap-2"));
        var copy = new SharedCopy("ap-2", "demo.orders", OrdersId, IsOnKafka: false) { FencingEpoch = Orders.FencingEpoch };
        ReplacedCopy? OfReader() => AttachedTopics.Of(_ledger.Image, "bank", Ap).ByAlias("input")!.Replaced;
        Accept(new NoteSharedCopy("demo", Ap, copy, IsDeleted: false));
        var replaced = Replace(Us, from: 20, nowMs: 0);
        Assert.Null(OfReader());

        copy = _ledger.Image.SharedCopies[copy.Key] with { FencingEpoch = Orders.FencingEpoch };
        Accept(new NoteSharedCopy("demo", Ap, copy, IsDeleted: false));
        Assert.Equal((replaced, true), (OfReader(), replaced.IsShown(ShiftOf("bank", Ap), nowMs: 0)));
    }

    [Fact]
    public void A_replica_without_a_new_fork_is_not_replaced()
    {
        _ledger.FailOver(Us, [20, 30]);
        Rejoin(nowMs: 0);
        Assert.Equal((null, 0), (Shown, ShiftOf("demo", Ap)));

        _ledger.Report([20, 30], Eu);
        var replaced = Replace(Eu, from: 25, nowMs: 0);
        _ledger.Report([25, 30], Us);
        _ledger.FailOver(Us, [50, 30]);
        Rejoin(nowMs: 1);
        Assert.Same(replaced, Shown);
    }

    [Fact]
    public void A_failover_before_the_new_replica_follows_does_not_hide_the_fork()
    {
        _ledger.FailOver(Us, [20, 30]);
        Discard(new(0, 20, 40));
        _ledger.Report([20, 30], Eu);
        _ledger.FailOver(Eu, [50, 30]);
        Rejoin(nowMs: 0);
        Assert.Equal(20, Shown!.EndOf(0, asked: 0));
    }

    [Theory]
    [InlineData(1, 20)]
    [InlineData(600_000, 50)]
    public void A_replacement_includes_an_earlier_one_that_consumers_may_not_have_noticed(long nowMs, long from)
    {
        var first = Replace(Us, from: 20, nowMs: 0);
        var shift = ShiftOf("demo", Ap);
        _ledger.Report([20, 30], Eu);
        Assert.Equal(from, Replace(Eu, from: 50, nowMs).EndOf(0, first.Epoch));
        Assert.True(ShiftOf("demo", Ap) > shift);
    }

    [Fact]
    public void A_ledger_from_before_the_replacement_does_not_lower_the_epochs()
    {
        var backup = _ledger.Image;
        Replace(Us, from: 20, nowMs: 0);
        var shift = ShiftOf("demo", Ap);

        _ledger.Image = RepairRules.AfterRestore(backup);
        Assert.Equal((true, true, 0), (ShiftOf("demo", Ap) > shift, ShiftOf("bank", Ap) > shift, ShiftOf("demo", Eu)));
    }

    [Fact]
    public void A_snapshot_keeps_the_replacement()
    {
        var (replaced, codec, bytes) = (Replace(Us, from: 20, nowMs: 7), new ControlCodec(), new ArrayBufferWriter<byte>());
        codec.WriteImage(bytes, _ledger.Image);
        _ledger.Image = codec.ReadImage(bytes.WrittenSpan);
        Assert.Equal((replaced.Epoch, replaced.UntilMs, 20), (Shown!.Epoch, Shown.UntilMs, Shown.EndOf(0, asked: 0)));
    }

    private int ShiftOf(string tenant, RegionId region) => (int)ClientRouting.Of(_ledger.Image, tenant).ShiftOf(region.Name);

    private ReplacedCopy Replace(RegionId home, long from, long nowMs)
    {
        _ledger.FailOver(home, [from, 30]);
        Discard(new(0, from, from + 10));
        Rejoin(nowMs);
        return Shown!;
    }

    private void Discard(OffsetRange range)
    {
        var name = TopicFork.NameOf(Orders, Ap, Orders.FencingEpoch);
        Accept(new NoteFork("demo", "orders", Ap, Orders.FencingEpoch, [range], name) { IsInPlace = true });
        Accept(new SettleFork("demo", "orders", name, Discard: true), new NoteDiscarded("demo", "orders", name));
    }

    private void Rejoin(long nowMs) => Assert.Equal(
        FederationError.None,
        _ledger.Do(new NoteRejoined("demo", "orders", Ap, Orders.FencingEpoch), new Now(default, nowMs)).Error);

    private void Accept(params FederationCommand[] commands) =>
        Assert.All(commands, command => Assert.Equal(FederationError.None, _ledger.Do(command).Error));
}
