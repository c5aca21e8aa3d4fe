using System.Buffers;
using System.Text.Json;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.TenantMoves.TenantMovePhase;

namespace Tests.Unit.TenantMoves;

/// <summary>The ledger's rules for a move from Apache Kafka, and what gateways do afterwards.</summary>
public sealed class TenantMoveRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly MoveNotes Notes = new(
        [new("acme.orders", Guid.NewGuid(), Guid.NewGuid(), 1, IsMirror: false) { EndSum = 7 }], [], [new("acme.billing", 5)], [new("payments", 90, 0, [new(3, 8, HasCommitted: true)])], 100);

    private FederationImage _image = FederationImage.Empty;

    public TenantMoveRulesTests()
    {
        Assert.Null(Try(new FederationCommand.JoinRegion(Eu)));
        Assert.Null(Try(new FederationCommand.CreateTenant("acme", [], null)));
        Assert.Null(Try(new FederationCommand.AddCluster("eu-2", "eu", ClusterKind.ApacheKafka, "second", ["broker:9092"], null)));
        Assert.Null(Try(Begin("eu-2")));
    }

    private Arrival Arrival => _image.MovesOf(Eu, "acme")!.Arrival;

    [Fact]
    public void A_report_about_an_earlier_step_and_a_step_that_skips_the_hold_are_refused()
    {
        var late = Advance(Copying);
        Assert.Null(Try(late));
        Assert.Contains("another phase", Try(late), StringComparison.Ordinal);
        Assert.Contains("cannot go from Copying to Switching", Try(Advance(Switching)), StringComparison.Ordinal);
        Assert.Contains("is moving to cluster eu-2", Try(new FederationCommand.PlaceTenant("acme", "eu-2")), StringComparison.Ordinal);
        Assert.Contains("is moving to cluster eu-2", Try(new FederationCommand.RemoveCluster("eu-2")), StringComparison.Ordinal);
    }

    [Fact]
    public void An_old_copy_on_Apache_Kafka_is_given_up_only_by_an_operator_and_never_by_a_restored_ledger()
    {
        Switch();
        Assert.Equal("eu-2", _image.PlacementOf(Eu, "acme"));
        Assert.Contains("move it back", Try(new FederationCommand.CancelTenantMove("acme", Eu)), StringComparison.Ordinal);
        Assert.Null(Try(Advance(null)));
        Assert.False(Assert.Single(_image.MovesOf(Eu, "acme")!.OldCopies).IsGivenUp);
        Assert.Null(Try(Begin("eu") with { Options = new() { Replaces = true } }));
        Assert.True(Assert.Single(_image.MovesOf(Eu, "acme")!.OldCopies).IsGivenUp);
        Assert.True(RepairRules.AfterRestore(_image).MovesOf(Eu, "acme") is { Move: null, OldCopies.IsEmpty: true });
    }

    [Fact]
    public void A_move_back_keeps_the_old_copy_from_being_deleted_and_takes_it_at_the_switch()
    {
        Switch();
        Assert.Null(Try(Advance(null)));
        Assert.Null(Try(Begin("eu")));
        Assert.Contains("is moving back", Try(new FederationCommand.DeleteOldCopy("acme", "eu", true)), StringComparison.Ordinal);
        var borrowed = Notes.Topics[0] with { Borrowed = new(new Dictionary<string, string> { ["segment.ms"] = "5" }, [], [7]) };
        Assert.Null(Try(Advance(Preparing) with { Notes = Notes with { Topics = [borrowed], AreOfOldCopy = true } }));

        var (codec, bytes) = (new ControlCodec(), new ArrayBufferWriter<byte>());
        codec.WriteImage(bytes, _image);
        var stored = codec.ReadImage(bytes.WrittenSpan).MovesOf(Eu, "acme")!;
        Assert.Empty(stored.Move!.Topics);
        Assert.False(stored.ContinuedCopy()!.IsGivenUp);
        Assert.Equal("5", stored.ContinuedCopy()!.Topics["acme.orders"].Borrowed!.Settings["segment.ms"]);

        // A take-over has to restore these settings too.
        Assert.Null(Try(Advance(Preparing) with { Notes = Notes }));
        var takeOver = new FederationCommand.TakeOverCopy("acme", "eu", ClusterKind.ApacheKafka);
        var (_, taken) = FederationLedger.Simulate(_image, takeOver, default);
        Assert.NotNull(Assert.Single(taken.MovesOf(Eu, "acme")!.OldCopies).Topics["acme.orders"].Borrowed);
        Switch();
        Assert.Equal("eu-2", Assert.Single(_image.MovesOf(Eu, "acme")!.OldCopies).Cluster);
    }

    [Fact]
    public void A_snapshot_has_everything_about_moves()
    {
        Switch();
        Assert.Null(Try(Advance(null)));
        Assert.Null(Try(Begin("eu") with { Options = new() { Replaces = true } }));
        var (codec, bytes) = (new ControlCodec(), new ArrayBufferWriter<byte>());
        codec.WriteImage(bytes, _image);
        Assert.Equal(JsonSerializer.Serialize(_image.MovedTenants), JsonSerializer.Serialize(codec.ReadImage(bytes.WrittenSpan).MovedTenants));
    }

    [Theory]
    [InlineData(3, 8, true, ErrorCode.None)]
    [InlineData(3, 8, false, ErrorCode.None)]
    [InlineData(3, 7, true, null)]
    [InlineData(5, 7, true, ErrorCode.None)]
    [InlineData(5, 8, true, ErrorCode.TransactionAbortable)]
    [InlineData(5, 8, false, ErrorCode.None)]
    [InlineData(5, 6, false, null)]
    public void A_former_producer_may_repeat_its_last_commit_or_abort_and_a_fenced_one_stays_fenced(short version, short epoch, bool commits, ErrorCode? expected)
    {
        Switch();
        var end = new EndTxnRequest { TransactionalId = "payments", ProducerId = 3, ProducerEpoch = epoch, Committed = commits };
        Assert.Equal(expected, MovedProducers.Decide(Arrival, end, version)?.Error);
    }

    [Theory]
    [InlineData(104, 4)]
    [InlineData(99, 0)]
    [InlineData(-1, -1)]
    [InlineData(int.MaxValue, -1)]
    public void A_leader_epoch_from_before_the_move_is_older_than_that_of_any_truncation(int shown, int own)
    {
        Switch();
        var fetch = new FetchRequest { Topics = [new() { Partitions = [new() { CurrentLeaderEpoch = shown }] }] };
        new Federation.Core.Terms.EpochTranslation(Arrival, new(FederationImage.Empty, "shop", new("eu"), true)).ToCluster(fetch);
        Assert.Equal(own, fetch.Topics[0].Partitions[0].CurrentLeaderEpoch);
    }

    [Fact]
    public void The_tenant_of_a_lost_source_continues_with_the_copies_on_the_target()
    {
        Switch();
        Assert.Null(Try(Advance(null)));
        Assert.Null(Try(new FederationCommand.AddCluster("eu-3", "eu", ClusterKind.ApacheKafka, "third", ["other:9092"], null)));
        Assert.Null(Try(Begin("eu-3")));
        Assert.Null(Try(Advance(Copying) with { Notes = Notes }));
        Assert.Null(Try(new FederationCommand.RemoveCluster("eu-2", AcceptsLoss: true)));
        Assert.Equal("eu-3", _image.PlacementOf(Eu, "acme"));
        Assert.Null(_image.MoveOf(Eu, "acme"));
    }

    [Fact]
    public void The_tenant_of_a_lost_cluster_returns_to_its_old_copy_which_no_clean_up_deletes()
    {
        Switch();
        Assert.Null(Try(Advance(null)));
        Assert.Null(Try(new FederationCommand.AddCluster("eu-3", "eu", ClusterKind.ApacheKafka, "third", ["other:9092"], null)));
        Assert.Null(Try(new FederationCommand.DrainCluster("eu", true)));
        Assert.Null(Try(new FederationCommand.RemoveCluster("eu-2", AcceptsLoss: true)));
        Assert.Equal("eu", _image.PlacementOf(Eu, "acme"));
        Assert.Contains("uses these topics", Try(new FederationCommand.DeleteOldCopy("acme", "eu", true)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("confluent-kafka-python", ErrorCode.None, ErrorCode.UnknownProducerId, ErrorCode.UnknownProducerId)]
    [InlineData("apache-kafka-java", ErrorCode.UnknownProducerId, null, ErrorCode.None)]
    public void A_former_producer_that_sends_offsets_gets_the_error_after_which_its_library_asks_for_an_id(
        string library, ErrorCode add, ErrorCode? commit, ErrorCode abort)
    {
        Switch();
        ErrorCode? Ask(Protocol.Wire.Codec.IWireMessage request) => MovedProducers.Decide(Arrival, request, 1, new(library, "2.8"))?.Error;

        Assert.Equal(add, Ask(new AddOffsetsToTxnRequest { TransactionalId = "payments", ProducerId = 3, ProducerEpoch = 8 }));
        Assert.Equal(commit, Ask(new TxnOffsetCommitRequest { TransactionalId = "payments", ProducerId = 3, ProducerEpoch = 8 }));
        Assert.Equal(abort, Ask(new EndTxnRequest { TransactionalId = "payments", ProducerId = 3, ProducerEpoch = 8 }));
        Assert.Null(Ask(new AddOffsetsToTxnRequest { TransactionalId = "payments", ProducerId = 3, ProducerEpoch = 7 }));
    }

    [Fact]
    public void A_local_topic_keeps_its_first_id_when_it_is_adopted_and_when_its_old_copy_is_taken_over()
    {
        var (first, next) = (Guid.NewGuid(), Guid.NewGuid());
        var notes = Notes with { Topics = [new("acme.orders", first, first, 1, IsMirror: false) { KafkaId = next, FirstId = first }] };
        Assert.All([Copying, Holding, Switching, Rejoining], phase => Assert.Null(Try(Advance(phase) with { Notes = notes })));
        Assert.Null(Try(Advance(null)));
        var (codec, bytes) = (new ControlCodec(), new ArrayBufferWriter<byte>());
        codec.WriteImage(bytes, _image);
        var (moved, shown) = (codec.ReadImage(bytes.WrittenSpan), new ShownIds(new("acme"), Eu));
        Assert.Equal(first, shown.SwapsIn(moved)[next]);

        Assert.Null(Try(new FederationCommand.TakeOverCopy("acme", "eu", ClusterKind.ApacheKafka)));
        Assert.Empty(shown.SwapsIn(_image));

        _image = moved;
        Assert.Null(Try(new FederationCommand.CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>())));
        Assert.Null(Try(new FederationCommand.NoteHome("acme", "orders", next)));
        Assert.Equal(first, new ShownIds(new("acme"), new("us")).SwapsIn(_image)[next]);
    }

    private static FederationCommand.BeginTenantMove Begin(string cluster) => new("acme", cluster, ClusterKind.ApacheKafka, ClusterKind.ApacheKafka, new());

    private FederationCommand.AdvanceTenantMove Advance(TenantMovePhase? phase) => new("acme", Eu, _image.MoveOf(Eu, "acme")!.Step, phase);

    private void Switch() => Assert.All((TenantMovePhase[])[Copying, Holding, Switching, Rejoining], phase => Assert.Null(Try(Advance(phase) with { Notes = Notes })));

    /// <summary>Returns why a command is refused; null if it is not.</summary>
    private string? Try(FederationCommand command)
    {
        (var reply, _image) = FederationLedger.Simulate(_image, command, default);
        return reply.Message;
    }
}
