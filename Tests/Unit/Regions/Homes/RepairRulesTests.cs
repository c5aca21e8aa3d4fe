using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Tests.Unit.Control;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

public sealed class RepairRulesTests
{
    private readonly OrdersLedger _ledger = new();

    private FederatedTopic Orders => _ledger.Orders;

    [Fact]
    public void A_home_with_all_records_needs_no_repair()
    {
        Assert.Null(RepairOf(Eu, Replica(null, 1, 30, 5), (Us, Replica("eu", 1, 30, 4))));

        // A partition without a leader shows nothing, and a topic that no mirror has cannot be copied back.
        Assert.Null(RepairOf(Eu, Replica(null, 1, -1, 5), (Us, Replica("eu", 1, 30, 4))));
        Assert.Null(RepairOf(Eu, own: null));
    }

    [Theory]
    [InlineData(new long[] { 30, 4 })]
    [InlineData(new long[] { 30 })]
    [InlineData(null)]
    public void A_home_that_is_behind_a_mirror_refuses_writes_and_gets_a_loss_report(long[]? ends)
    {
        var repair = RepairOf(Eu, ends is null ? null : Replica(null, 1, ends), (Us, Replica("eu", 1, 20, 5)))!;
        _ledger.Do(repair);
        Assert.Equal((Eu, Eu), (Orders.Home, HomeTask.Of(Orders, Eu)!.HomeRegion!.Value));

        _ledger.Report([30, 5], Eu, Eu, Us, Ap);
        var report = Assert.Single(LossRules.Open(Orders));
        Assert.Equal((Eu, LossEvidence.Return), (report.Home!.Region, report.Evidence));

        // A late repetition of the command changes nothing.
        _ledger.Do(repair);
        Assert.Null(Orders.Move);
    }

    [Fact]
    public void The_records_of_a_region_that_has_not_returned_since_a_failover_do_not_count()
    {
        _ledger.FailOver(Us, [20, 5]);
        Assert.Null(RepairOf(Us, Replica(null, 2, 20, 5), (Eu, Replica(null, 1, 30, 5))));

        // The ledger alone shows that these disks are old.
        Assert.IsType<FederationCommand.RestoreHome>(RepairOf(Us, Replica(null, 2, 19, 5)));
        Assert.IsType<FederationCommand.RestoreHome>(RepairOf(Us, Replica("eu", 1, 20, 5)));
    }

    [Fact]
    public void A_diverged_mirror_gets_a_fork_of_its_own_each_time()
    {
        var names = new HashSet<string>();
        foreach (var from in new long[] { 10, 40 })
        {
            _ledger.Do(new FederationCommand.NoteDiverged("demo", "orders", OrdersId, Orders.FencingEpoch, Us, 2, [new(0, from, from + 20)]));
            Assert.Equal([new OffsetRange(0, from, from + 20)], HomeTask.Of(Orders, Us)!.Cut!.Beyond([from + 20, 5]));
            _ledger.Report([50, 5], Eu);
            Assert.True(names.Add(_ledger.Return(Us, new(0, from, from + 20))));
            Assert.False(Orders.IsCutDue(Us));
        }

        // The home has lost the mirror's records, and maybe later ones.
        Assert.Equal([new OffsetRange(0, 30, 30), new OffsetRange(0, 60, 60)], LossRules.Open(Orders).SelectMany(static report => report.Ranges));
    }

    [Fact]
    public void Two_mirrors_that_show_the_same_loss_are_one_row()
    {
        foreach (var region in new[] { Us, Ap })
        {
            _ledger.Do(new FederationCommand.NoteDiverged("demo", "orders", OrdersId, Orders.FencingEpoch, region, 2, [new(0, 10, 30)]));
            _ledger.Report([50, 5], Eu);
        }

        var row = Assert.Single(new HomeMoves(new MemoryLedger(Clock.System, _ledger.Image), new PeerMirrors(static _ => null), Clock.System).List(tenant: null));
        Assert.Equal([new AtRiskResource(0, 30, 30)], row.AtRisk!);
    }

    /// <summary>After the backup, the topic has moved to us in fencing epoch 2, and maybe back in epoch 3.</summary>
    [Theory]
    [InlineData("us", 2, "us")]
    [InlineData(null, 3, "eu")]
    public void A_restored_ledger_follows_the_clusters(string? source, long epoch, string home)
    {
        _ledger.Do(RepairOf(Eu, Replica(source, epoch, 30, 5))!);
        Assert.Equal(home, Orders.Home.Name);
        Assert.True(Orders.FencingEpoch > epoch + 1, "regions that do not answer may have used the next epochs");
        while (Orders.Move is not null)
        {
            _ledger.Report([30, 5], Orders.Home);
        }

        _ledger.Report([30, 5], [.. Orders.Cuts.Select(static cut => cut.Region)]);
        Assert.Empty(LossRules.Open(Orders));
    }

    /// <summary>A region's copy of the ledger is often a little older than its cluster.</summary>
    [Fact]
    public void An_epoch_that_the_ledger_knows_changes_nothing()
    {
        var repair = RepairOf(Eu, Replica("us", 2, 30, 5))!;
        _ledger.FailOver(Us, [30, 5]);
        var before = Orders;
        _ledger.Do(repair);
        Assert.Same(before, Orders);
    }

    [Fact]
    public void A_process_that_does_not_know_of_a_planned_move_yet_begins_no_repair()
    {
        var repair = RepairOf(Eu, Replica("us", 1, 30, 5))!;
        _ledger.Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        _ledger.Do(repair);
        Assert.Equal(MovePhase.Fencing, Orders.Move!.Phase);
    }

    [Fact]
    public void A_restored_ledger_begins_an_unfinished_failover_again_in_a_new_epoch()
    {
        var ledger = new OrdersLedger();
        ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([], SilentMs: 70)));
        ledger.Image = RepairRules.AfterRestore(ledger.Image);
        var task = HomeTask.Of(ledger.Orders, Us)!;
        Assert.Equal((HomeStep.Fenced, 20L, 20L), (task.Step, task.FencingEpoch, ledger.Orders.LastFailover));
    }

    [Fact]
    public void A_restored_ledger_repairs_a_home_that_it_still_promotes_and_that_is_fenced_for_the_next_move()
    {
        _ledger.Do(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        _ledger.Image = RepairRules.AfterRestore(_ledger.Image);
        Assert.Null(RepairOf(Eu, Replica(null, 2, 30, 5)));
        _ledger.Do(RepairOf(Eu, Replica("ap", 2, 30, 5))!);
        Assert.Equal((Eu, true), (Orders.Home, Orders.FencingEpoch > 2));
    }

    [Fact]
    public void A_repair_that_waits_names_the_regions_of_the_mirrors()
    {
        _ledger.Do(RepairRules.Restore(Orders, "a test"));
        var stuck = TopicChecks.Of(_ledger.Image, TopicChecks.MaxMoveMs + 1).Single(static finding => finding.Code == "move-stuck");
        Assert.Matches("^Start eu and (us and ap|ap and us) ", stuck.Remedy);
    }

    [Fact]
    public void A_fork_that_a_restored_ledger_has_forgotten_is_a_finding()
    {
        var ledger = new OrdersLedger();
        var restored = RepairRules.AfterRestore(ledger.Image);
        ledger.FailOver(Us, [5, 7]);
        string[] present = ["demo.orders", $"demo.{ledger.Return(Eu, new(0, 5, 9))}"];
        Assert.Equal(present[1], Assert.Single(ForgottenForks.Of(Eu, restored, present, restored)).Subject.Name);

        restored = RepairRules.AfterRestore(ledger.Image);
        Assert.Empty(ForgottenForks.Of(Eu, restored, present, restored));
    }

    [Fact]
    public void A_restored_ledger_does_not_repeat_the_name_of_a_fork_that_it_has_forgotten()
    {
        var ledger = new OrdersLedger();
        ledger.FailOver(Us, [10, 10]);
        var backup = ledger.Image;
        var forgotten = ledger.Return(Eu, new(0, 10, 20));
        ledger.Image = RepairRules.AfterRestore(backup);
        Assert.NotEqual(forgotten, ledger.Return(Eu, new(0, 15, 30)));
    }

    [Fact]
    public void A_restored_ledger_does_not_give_out_the_next_epochs_again()
    {
        _ledger.Image = RepairRules.AfterRestore(_ledger.Image);
        Assert.Equal(1, Orders.FencingEpoch);
        _ledger.FailOver(Ap, [30, 5]);
        Assert.True(Orders.FencingEpoch > 10);
    }

    private static ReplicaState Replica(string? source, long epoch, params long[] ends) => new(OrdersId, source, epoch, ends);

    private FederationCommand? RepairOf(RegionId region, ReplicaState? own, params (RegionId, ReplicaState)[] mirrors) => RepairRules.RepairOf(Orders, region, own, mirrors);
}
