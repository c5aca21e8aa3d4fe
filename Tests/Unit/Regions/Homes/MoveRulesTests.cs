using CsCheck;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.Homes;

public sealed class MoveRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly Now Noon = new(new Instant(0), 43_200_000);
    private readonly FederationLedger _ledger = new();

    public MoveRulesTests()
    {
        foreach (var region in new[] { "eu", "us", "ap" })
        {
            Do(new FederationCommand.JoinRegion(new(region)));
        }

        Do(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
    }

    private FederatedTopic Orders => _ledger.Image.Topics["demo.orders"];

    [Fact]
    public void A_planned_move_names_the_new_home_only_after_fence_and_drain()
    {
        Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        Assert.Equal((Eu, MovePhase.Fencing, 1L), (Orders.Home, Orders.Move!.Phase, Orders.FencingEpoch));

        Do(new FederationCommand.NoteFenced("demo", "orders", 1, [10, 20]));
        Assert.Equal((Eu, MovePhase.Draining), (Orders.Home, Orders.Move!.Phase));
        Assert.Equal([10L, 20L], Orders.Move.FencedEnds);

        Do(new FederationCommand.NoteDrained("demo", "orders", Us, 1));
        Assert.Equal((Us, MovePhase.Promoting, 2L), (Orders.Home, Orders.Move!.Phase, Orders.FencingEpoch));
        Assert.Equal([Eu], Orders.Mirrors);

        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 2, [10, 20]));
        Assert.Null(Orders.Move);
        Assert.Equal(Us, Orders.Home);
        Assert.Equal([10L, 20L], Orders.HomeStart);
    }

    [Fact]
    public void A_move_can_be_cancelled_until_the_new_home_is_named()
    {
        Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 1, [10, 20]));
        Do(new FederationCommand.CancelMove("demo", "orders"));
        Assert.Equal((Eu, 2L, true), (Orders.Home, Orders.FencingEpoch, Orders.Move!.IsCancelled));
        Do(new FederationCommand.NotePromoted("demo", "orders", Eu, 2, [10, 20]));
        Assert.Null(Orders.Move);
        Assert.Empty(Orders.HomeStart);

        // Late reports about the cancelled move must not advance the next move.
        Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 1, [10, 20]));
        Assert.Equal(MovePhase.Fencing, Orders.Move!.Phase);
        Do(new FederationCommand.NoteFenced("demo", "orders", 2, [11, 20]));
        Do(new FederationCommand.NoteDrained("demo", "orders", Us, 1));
        Assert.Equal(Eu, Orders.Home);

        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        Assert.Equal(FederationError.Conflict, Do(new FederationCommand.CancelMove("demo", "orders"), mayFail: true).Error);
    }

    [Fact]
    public void A_move_that_has_ended_is_not_reported_as_cancelled()
    {
        Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 1, [10, 20]));
        Do(new FederationCommand.NoteDrained("demo", "orders", Us, 1));
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 2, [10, 20]));
        var reply = Do(new FederationCommand.CancelMove("demo", "orders"), mayFail: true);
        Assert.Equal((FederationError.Conflict, "there is no move to cancel; the home is us"), (reply.Error, reply.Message));
    }

    [Fact]
    public void A_failover_names_the_new_home_at_once_and_only_from_the_home_that_was_given_up()
    {
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        Assert.Equal((Us, MovePhase.Promoting, 2L), (Orders.Home, Orders.Move!.Phase, Orders.FencingEpoch));
        Assert.True(Orders.Move.IsFailover);
        Assert.Equal(2, Orders.LastFailover);
        Assert.Equal(FederationError.Conflict, Do(new FederationCommand.FailOverTopic("demo", "orders", "ap", "eu"), mayFail: true).Error);
    }

    [Fact]
    public void After_a_failover_other_regions_follow_only_when_they_removed_what_the_new_home_lacks()
    {
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        Assert.True(Orders.IsCutDue(Eu));
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 2, [11, 22]));
        Assert.NotNull(Orders.Move);
        Do(new FederationCommand.NoteFenced("demo", "orders", 2, [10, 20]));

        // The new home was interrupted before it could report. It has accepted writes since, so it now reports higher log ends.
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 2, [11, 22]));
        Assert.Equal([10L, 20L], Orders.HomeStart);
        Assert.True(Orders.IsCutDue(Eu));
        Assert.Equal(FederationError.Invalid, Do(new FederationCommand.MoveTopic("demo", "orders", "eu"), mayFail: true).Error);

        var task = HomeTask.Of(Orders, Eu)!;
        Assert.Equal((HomeStep.Rejoined, Us), (task.Step, task.HomeRegion));
        Assert.Equal([new OffsetRange(0, 10, 15), new OffsetRange(1, 20, 21)], task.Cut!.Beyond([15, 21]));
        Assert.Equal([new OffsetRange(2, 0, 7)], task.Cut.Beyond([10, 3, 7]));

        // Region eu was interrupted between the partitions. Its second report has only the remaining one.
        Do(new FederationCommand.NoteFork("demo", "orders", Eu, 2, [new(0, 10, 15), new(1, 20, 21)]));
        var version = _ledger.Image.Version;
        Do(new FederationCommand.NoteFork("demo", "orders", Eu, 2, [new(1, 20, 21)]));
        Assert.Equal(version, _ledger.Image.Version);
        Assert.Equal(FederationError.Conflict, Do(new FederationCommand.SettleFork("demo", "orders", "orders.fork-2", Discard: true), mayFail: true).Error);
        Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, 2));
        var fork = Assert.Single(Orders.Forks);
        Assert.Equal(("orders.fork-2", Eu), (fork.Topic, fork.Region));
        Assert.Equal([new OffsetRange(0, 10, 15), new OffsetRange(1, 20, 21)], fork.Ranges);

        // An older version reported the fork without its topic's name. The fork keeps its old name.
        Assert.Equal(fork.Topic, TopicFork.NameOf(Orders with { HomeId = Guid.AllBitsSet }, Eu, 2));
        Assert.False(Orders.IsCutDue(Eu));
        Assert.Equal(FederationError.Conflict, Do(new FederationCommand.NoteFork("demo", "orders", Eu, 2, [new(0, 10, 15)]), mayFail: true).Error);
        Do(new FederationCommand.MoveTopic("demo", "orders", "eu"));
    }

    /// <summary>The new home has accepted writes since it sent the report. If the report counted, they would be lost.</summary>
    [Fact]
    public void A_late_report_about_a_failover_does_not_count_for_the_next_planned_move()
    {
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        var late = HomeTask.Of(Orders, Us)!.Report(Orders, Us, [10, 20])!;
        Do(late);
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 2, [10, 20]));
        Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, 2));
        Do(new FederationCommand.MoveTopic("demo", "orders", "eu"));
        Do(late);
        Assert.Equal(MovePhase.Fencing, Orders.Move!.Phase);

        Do(HomeTask.Of(Orders, Us)!.Report(Orders, Us, [15, 20])!);
        Assert.Equal([15L, 20L], Orders.Move!.FencedEnds);
    }

    /// <summary>A broker that starts again counts from zero.</summary>
    [Fact]
    public void The_highest_number_of_records_that_producers_left_out_is_remembered()
    {
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 2, [10, 20]));
        Assert.Empty(SkippedRules.Due(_ledger.Image, Us));
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 2, [10, 20]));
        Do(new FederationCommand.NoteHome("demo", "orders", new("11111111-2222-3333-4444-555555555555")));
        Assert.Equal("orders", Assert.Single(SkippedRules.Due(_ledger.Image, Us)).Name);

        Do(new FederationCommand.NoteSkipped("demo", "orders", 2, [new(1, 7)]));
        Do(new FederationCommand.NoteSkipped("demo", "orders", 2, [new(0, 3), new(1, 5)]));
        Do(new FederationCommand.NoteSkipped("demo", "orders", 1, [new(0, 9)]));
        Assert.Equal([new SkippedRecords(0, 3), new SkippedRecords(1, 7)], Orders.LastMove!.Skipped);

        // Aborted transactions are noted beside these numbers, and stay when they grow.
        Do(new FederationCommand.NoteSkipped("demo", "orders", 2, [new(1, 0) { Aborted = new(2, 15) }]));
        Do(new FederationCommand.NoteSkipped("demo", "orders", 2, [new(1, 8)]));
        Assert.Equal([new SkippedRecords(1, 8) { Aborted = new(2, 15) }], LossReport.Of(Orders).Aborted);

        Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, 2));
        Assert.Empty(SkippedRules.Due(_ledger.Image, Us));
    }

    /// <summary>The second region never accepted a write, so only the first one has records that are missing.</summary>
    [Fact]
    public void If_a_new_home_is_lost_before_it_accepts_writes_the_loss_report_is_about_the_home_before_it()
    {
        Do(new FederationCommand.AddMirror("demo", "orders", "ap"));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([new(0, 10, 12), new(1, 20, 20)], SilentMs: 70)));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "ap"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 3, [10, 20]));
        Do(new FederationCommand.NotePromoted("demo", "orders", new("ap"), 3, [10, 20]));
        Do(new FederationCommand.NoteRejoined("demo", "orders", Us, 3));
        Assert.Equal(Eu, Orders.LastMove!.From);
        var report = LossReport.Of(Orders);
        Assert.Equal((Loss.Possible, LossEvidence.Heartbeat), (report.Loss, report.Evidence));
        Assert.Equal([new OffsetRange(0, 10, 12), new OffsetRange(1, 20, 20)], report.Ranges);
    }

    /// <summary>The second region may have accepted writes before it was lost. The first one still has records that are missing.</summary>
    [Fact]
    public void If_a_new_home_is_lost_when_it_may_accept_writes_the_loss_report_is_about_both_homes()
    {
        Do(new FederationCommand.AddMirror("demo", "orders", "ap"));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([new(0, 10, 12), new(1, 20, 20)], SilentMs: 70)));
        Do(new FederationCommand.NoteFenced("demo", "orders", 2, [10, 20]));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "ap"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 3, [10, 20]));
        Do(new FederationCommand.NotePromoted("demo", "orders", new("ap"), 3, [10, 20]));
        Do(new FederationCommand.NoteRejoined("demo", "orders", Us, 3));
        var report = LossReport.Of(Orders);
        Assert.Equal((Loss.Possible, LossEvidence.Heartbeat), (report.Loss, report.Evidence));
        Assert.Equal([new OffsetRange(0, 10, 12), new OffsetRange(1, 20, 20)], report.Ranges);
        Assert.Equal(Eu, report.Home!.Region);

        Do(new FederationCommand.NoteFork("demo", "orders", Eu, 3, [new(0, 10, 13)]));
        Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, 3));
        report = LossReport.Of(Orders);
        Assert.Equal((Loss.Kept, Eu), (report.Loss, report.Fork!.Region));
    }

    /// <summary>Region eu becomes the home again. It has more records than region us had when it became the home, so both have records of their own from offset 10 on.</summary>
    [Fact]
    public void If_a_new_home_is_lost_before_its_failover_ends_the_loss_report_begins_with_its_first_own_record()
    {
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 2, [10, 20]));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "eu"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 3, [15, 20]));
        Do(new FederationCommand.NotePromoted("demo", "orders", Eu, 3, [15, 20]));
        var report = LossReport.Of(Orders);
        Assert.Equal((Loss.Possible, LossEvidence.None), (report.Loss, report.Evidence));
        Assert.Equal([new OffsetRange(0, 10, 10), new OffsetRange(1, 20, 20)], report.Ranges);

        // It returns with all of its records.
        Do(new FederationCommand.NoteFork("demo", "orders", Us, 3, [new(0, 10, 12)]));
        Do(new FederationCommand.NoteRejoined("demo", "orders", Us, 3));
        report = LossReport.Of(Orders);
        Assert.Equal(Loss.Kept, report.Loss);
        Assert.Equal([new OffsetRange(0, 10, 12)], report.Ranges);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Evidence_of_a_fenced_home_is_complete_unless_it_accepts_writes_again(bool isCancelled)
    {
        Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        Do(new FederationCommand.NoteFenced("demo", "orders", 1, [10, 20]));
        if (isCancelled)
        {
            Do(new FederationCommand.CancelMove("demo", "orders"));
        }

        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([new(0, 10, 10), new(1, 20, 20)], SilentMs: 0) { IsFenced = true }));
        Assert.Equal(!isCancelled, Orders.Move!.AtRisk!.IsFenced);
    }

    /// <summary>After a cancelled move, producers may be idle. Then the gateways' last acknowledgements are from before it.</summary>
    [Fact]
    public void What_gateways_know_counts_until_the_home_changes()
    {
        var evidence = new FailoverEvidence([], SilentMs: -1) { Gateways = new(Orders.HomeSince, [new(0, 15)], []) };
        Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        Do(new FederationCommand.CancelMove("demo", "orders"));
        Assert.Equal(0, Orders.HomeSince);
        Do(new FederationCommand.NotePromoted("demo", "orders", Eu, 2, [10, 20]));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", evidence));
        Assert.Equal(evidence.Gateways, Orders.Move!.AtRisk!.Gateways);
        Assert.Equal(3, Orders.HomeSince);

        Do(new FederationCommand.NoteFenced("demo", "orders", 3, [10, 20]));
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 3, [10, 20]));
        Assert.Equal([new OffsetRange(0, 10, 15), new OffsetRange(1, 20, 20)], LossReport.Of(Orders).Ranges);
        Assert.Equal(3, Orders.HomeSince);
        Do(new FederationCommand.NoteRejoined("demo", "orders", Eu, 3));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "eu", evidence));
        Assert.Null(Orders.Move!.AtRisk!.Gateways);
    }

    /// <summary>A mirror cannot be given partitions, so the new home must be able to accept writes without them.</summary>
    [Fact]
    public void A_failover_succeeds_when_the_new_home_lacks_the_newest_partition()
    {
        OffsetRange[] missing = [new(0, 10, 10), new(1, 20, 20), new(2, 0, 7)];
        Do(new FederationCommand.AddPartitions("demo", "orders", 3));
        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new(missing, SilentMs: 70)));
        Do(new FederationCommand.NoteFenced("demo", "orders", 2, [10, 20]));
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 2, [10, 20]));
        Assert.Null(Orders.Move);
        Assert.Equal(missing, LossReport.Of(Orders).Ranges);
        Assert.Equal([new OffsetRange(2, 0, 7)], HomeTask.Of(Orders, Eu)!.Cut!.Beyond([10, 20, 7]));
    }

    [Theory]
    [InlineData("orders", "orders")]
    [InlineData("a", "b")]
    public void Forks_of_two_topics_have_different_names(string firstEnd, string secondEnd)
    {
        // Kafka allows 249 characters, of which the tenant's prefix takes 5.
        var start = firstEnd == secondEnd ? "" : new string('o', 243);
        var first = TopicFork.NameOf(Orders with { Name = start + firstEnd, HomeId = new("11111111-2222-3333-4444-555555555555") }, Eu, 2);
        var second = TopicFork.NameOf(Orders with { Name = start + secondEnd, HomeId = new("66666666-2222-3333-4444-555555555555") }, Eu, 2);
        Assert.NotEqual(first, second);
        Assert.InRange(first.Length, 1, 244);
    }

    [Theory]
    [InlineData("mars", "'mars' is not a region here; there are ap, eu, us")]
    [InlineData("ap", "ap does not replicate topic orders, so it cannot become its home; these regions do: us")]
    public void A_region_without_a_replica_cannot_become_the_home(string to, string message)
    {
        Assert.Equal(message, Do(new FederationCommand.MoveTopic("demo", "orders", to), mayFail: true).Message);
        Assert.Equal(message, Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", to), mayFail: true).Message);
    }

    [Fact]
    public void Whatever_is_reported_in_any_order_the_topic_keeps_one_home_and_its_epoch_only_rises() =>
        Gen.Int[0, 7].Array[0, 40].Sample(steps =>
        {
            var test = new MoveRulesTests();
            foreach (var step in steps)
            {
                var before = test.Orders;
                var epoch = before.FencingEpoch;
                test.Do(
                    step switch
                    {
                        0 => new FederationCommand.MoveTopic("demo", "orders", "us"),
                        1 => new FederationCommand.MoveTopic("demo", "orders", "eu"),
                        2 => new FederationCommand.CancelMove("demo", "orders"),
                        3 => new FederationCommand.NoteFenced("demo", "orders", epoch, [1, 2]),
                        4 => new FederationCommand.NoteDrained("demo", "orders", Us, epoch),
                        5 => new FederationCommand.NoteDrained("demo", "orders", Eu, epoch - 1),
                        6 => new FederationCommand.NotePromoted("demo", "orders", before.Home, epoch, [1, 2]),
                        _ => new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"),
                    },
                    mayFail: true);
                var after = test.Orders;
                Assert.Equal(new[] { Eu, Us }, after.Mirrors.Append(after.Home).OrderBy(r => r.Name, StringComparer.Ordinal));
                var isRaised = after.Home != before.Home || (after.Move is { IsCancelled: true } && before.Move is not { IsCancelled: true });
                Assert.Equal(isRaised ? epoch + 1 : epoch, after.FencingEpoch);
            }
        });

    private FederationReply Do(FederationCommand command, bool mayFail = false)
    {
        var decision = _ledger.Decide(command, Noon);
        Assert.True(mayFail || decision.Reply.Error == FederationError.None, decision.Reply.Message);
        foreach (var record in decision.Records)
        {
            _ledger.Apply(record);
        }

        if (decision.Records.Count > 0 && decision.Reply.Topic is { } told)
        {
            Assert.Equal(told.Move, _ledger.Image.Topics[told.ClusterName].Move);
        }

        return decision.Reply;
    }
}
