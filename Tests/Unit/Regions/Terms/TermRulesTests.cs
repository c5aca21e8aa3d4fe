using System.Buffers;
using Federation.Control.Quorum;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.Terms;
using Kernel.Ids;
using Tests.Unit.Homes;
using static Federation.Core.Homes.FederationCommand;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Terms;

/// <summary>The region ap has its mirror on Apache Kafka. These cases are beyond the bounds of <see cref="TermSearchTests"/>.</summary>
public sealed class TermRulesTests
{
    private static readonly Guid KafkaId = new("99999999-2222-3333-4444-555555555555");

    private readonly OrdersLedger _ledger = new();

    public TermRulesTests() => Accept(new NoteKafkaReplica("demo", "orders", OrdersId, Orders.FencingEpoch, Ap, KafkaId, IsFilling: false));

    private FederatedTopic Orders => _ledger.Orders;

    [Fact]
    public void A_consumer_goes_back_to_the_first_failover_that_it_has_missed_also_after_a_planned_move()
    {
        var before = Read(Ap);
        FailOver(Us, 20);
        var between = Read(Ap);
        FailOver(Eu, 50);
        Accept(new MoveTopic("demo", "orders", "us"));
        _ledger.Report([70, 30], Eu, Us, Us);
        Assert.Equal((20, 50, Term.NotTruncated), (Orders.EndOf(0, before), Orders.EndOf(0, between), Orders.EndOf(0, Read(Ap))));
    }

    [Fact]
    public void A_region_that_misses_two_failovers_sends_only_its_own_consumers_back_to_the_first()
    {
        _ledger.FailOver(Us, [20, 30]);
        _ledger.Report([20, 30], Eu);
        var inHome = Read(Us);
        _ledger.FailOver(Eu, [50, 30]);
        var inLostRegion = Read(Ap);
        Discard(new(0, 20, 40));
        Assert.Equal((20, 50), (Orders.EndOf(0, inLostRegion), Orders.EndOf(0, inHome)));
    }

    [Fact]
    public void A_fork_that_begins_before_the_new_home_lowers_the_term()
    {
        var read = Read(Ap);
        _ledger.FailOver(Us, [20, 30]);
        Discard(new(0, 15, 40));
        Assert.Equal((15, 30), (Orders.EndOf(0, read), Orders.EndOf(1, read)));
        Assert.Equal([15, 30], Assert.Single(Orders.Discarded!).Offsets);

        Accept(new NoteKafkaReplica("demo", "orders", OrdersId, Orders.FencingEpoch, Ap, Guid.AllBitsSet, IsFilling: true));
        Assert.NotNull(Orders.Discarded);
        Accept(new NoteKafkaReplica("demo", "orders", OrdersId, Orders.FencingEpoch, Ap, Guid.AllBitsSet, IsFilling: false));
        Assert.Null(Orders.Discarded);
    }

    [Fact]
    public void A_replica_without_a_fork_keeps_the_offsets_of_its_groups()
    {
        FailOver(Us, 20);
        Assert.Null(Orders.Discarded);
    }

    [Fact]
    public void A_diverged_mirror_sends_no_consumer_of_another_region_back()
    {
        var (inMirror, inHome) = (Read(Ap), Read(Eu));
        Accept(new NoteDiverged("demo", "orders", OrdersId, Orders.FencingEpoch, Ap, 2, [new(0, 5, 9)]));
        Assert.Equal((5, Term.NotTruncated), (Orders.EndOf(0, inMirror), Orders.EndOf(1, inMirror)));
        Assert.Equal(Term.NotTruncated, Orders.EndOf(0, inHome));
    }

    [Fact]
    public void The_oldest_terms_are_joined_so_that_no_consumer_skips_records()
    {
        var first = Read(Ap);
        for (var i = 1; i <= TermRules.MaxTerms + 10; i++)
        {
            FailOver(i % 2 == 1 ? Us : Eu, 10 * i);
        }

        Assert.Equal((TermRules.MaxTerms, 10), (Orders.Terms!.Count, Orders.EndOf(0, first)));
    }

    /// <summary>
    /// Its consumers may have read far beyond that failover with an epoch of Apache Kafka. Its forked region still counts.
    /// </summary>
    [Fact]
    public void A_failover_of_the_last_release_concerns_only_the_regions_that_have_yet_to_truncate()
    {
        var ledger = new FederationLedger();
        ledger.Return(_ledger.Image with { Generations = [] });
        ledger.Apply(new FederationRecord.HomeMoved("demo", "orders", "us", 2, 0, IsFailover: true));
        ledger.Apply(new FederationRecord.HomeFenced("demo", "orders", [20, 30]));
        ledger.Apply(new FederationRecord.MoveEnded("demo", "orders", [20, 30], 0));
        _ledger.Image = ledger.Image with { Generations = New.Generations };
        Assert.Equal((null, null), (Orders.Terms, Orders.Followed));

        var inFork = Read(Ap);
        Discard(new(0, 20, 40));
        Assert.Equal((20, Term.NotTruncated), (Orders.EndOf(0, inFork), Orders.EndOf(0, epoch: 3)));
    }

    [Fact]
    public void A_failover_during_the_upgrade_has_its_term()
    {
        _ledger.Image = _ledger.Image with { Generations = [] };
        var read = Read(Ap);
        _ledger.FailOver(Us, [20, 30]);
        Assert.Equal((20, 1), (Orders.EndOf(0, read), Orders.FollowedBy(Ap)));
    }

    [Fact]
    public void A_snapshot_keeps_the_history()
    {
        var (read, codec, bytes) = (Read(Ap), new ControlCodec(), new ArrayBufferWriter<byte>());
        _ledger.FailOver(Us, [20, 30]);
        Discard(new(0, 15, 40));
        codec.WriteImage(bytes, _ledger.Image);
        _ledger.Image = codec.ReadImage(bytes.WrittenSpan);
        Assert.Equal((15, 1, 15), (Orders.EndOf(0, read), Orders.Followed!["eu"], Assert.Single(Orders.Discarded!).At(0)));
    }

    [Fact]
    public void A_ledger_from_a_backup_shows_higher_epochs_than_the_terms_that_it_lacks()
    {
        var backup = _ledger.Image;
        FailOver(Us, 20);
        Assert.All(
            [RepairRules.AfterRestore(backup), RepairRules.AfterRollback(backup)],
            image => Assert.True(ClientRouting.Of(image, "demo").ShiftOf("ap") > Read(Ap)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(16_383)]
    [InlineData(16_384)]
    [InlineData(1_000_000)]
    public void Labels_lie_in_the_range_of_their_fencing_epoch_above_those_of_its_home(long fencingEpoch)
    {
        var (first, label) = (HomeEpochs.FirstLeaderEpochOf(fencingEpoch), HomeEpochs.LabelOf(fencingEpoch, slot: 32_767));
        Assert.Equal((fencingEpoch, fencingEpoch), (HomeEpochs.FencingEpochOf(first), HomeEpochs.FencingEpochOf(label)));
        Assert.Equal((false, true), (HomeEpochs.IsLabel(first + 100), HomeEpochs.IsLabel(label)));
    }

    /// <summary>The epoch that a consumer gets with a record that a cluster has in its first epoch.</summary>
    private int Read(RegionId region) => new ReplicaEpochs(_ledger.Image, Orders, "demo", region, isUpgraded: true).OfRecord(0);

    private void FailOver(RegionId home, long start)
    {
        _ledger.FailOver(home, [start, 30]);
        _ledger.Report([start, 30], [.. Orders.Mirrors]);
    }

    private void Discard(OffsetRange range)
    {
        var name = TopicFork.NameOf(Orders, Ap, Orders.FencingEpoch);
        Accept(new NoteFork("demo", "orders", Ap, Orders.FencingEpoch, [range], name) { IsInPlace = true });
        Accept(new SettleFork("demo", "orders", name, Discard: true), new NoteDiscarded("demo", "orders", name));
        Accept(new NoteRejoined("demo", "orders", Ap, Orders.FencingEpoch, IsEmpty: true));
    }

    private void Accept(params FederationCommand[] commands) => Assert.All(commands, command => Assert.Null(_ledger.Do(command).Message));
}
