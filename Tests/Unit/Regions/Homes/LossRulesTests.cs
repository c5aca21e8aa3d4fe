using System.Buffers;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Health;
using Federation.Core.Homes;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>Region eu is lost with the offsets 20 to 29 of partition 0, and us is the home.</summary>
public sealed class LossRulesTests
{
    private readonly OrdersLedger _ledger = new();

    public LossRulesTests() => _ledger.FailOver(Us, [20, 5], new([new(0, 20, 30), new(1, 5, 5)], SilentMs: 70));

    private IEnumerable<(string, Loss)> Open => LossRules.Open(_ledger.Orders).Select(static report => (report.Home!.Region.Name, report.Loss));

    [Fact]
    public void The_fork_that_a_home_keeps_at_a_bundles_cut_does_not_close_the_report_on_its_lost_disk()
    {
        var ledger = new OrdersLedger();
        ledger.Do(new FederationCommand.RestoreHome("demo", "orders", OrdersId, 1, IsHandingOver: false, "it lost records"));
        var note = new FederationCommand.NoteFork("demo", "orders", Eu, ledger.Orders.FencingEpoch, [new(0, 5, 25)], "orders.fork-9-eu");
        Assert.Equal(FederationError.None, ledger.Do(note).Error);
        Assert.Equal(FederationError.Conflict, ledger.Do(new FederationCommand.SettleFork("demo", "orders", note.Topic!, true)).Error);
        ledger.Report([5, 5], Eu, Eu);
        Assert.True(Assert.Single(ledger.Orders.Forks).IsBeyondCut);
        Assert.Equal(Loss.Possible, Assert.Single(LossRules.Open(ledger.Orders)).Loss);
        Assert.Equal(FederationError.Conflict, ledger.Do(note).Error);
    }

    [Fact]
    public void A_report_stays_open_through_later_failovers_until_its_region_returns()
    {
        FailOverToAp();
        Assert.Equal([("eu", Loss.Possible)], Open);
        Assert.Contains(new OffsetRange(0, 20, 30), LossRules.Open(_ledger.Orders)[0].Ranges);

        _ledger.Return(Eu, new(0, 20, 30));
        Assert.Empty(Open);
    }

    [Fact]
    public void A_report_stays_open_if_its_region_returns_with_an_old_disk_until_an_operator_closes_it()
    {
        FailOverToAp();
        _ledger.Return(Eu, new(0, 20, 24));
        Assert.Equal([("eu", Loss.Lost)], Open);
        var finding = Assert.Single(TopicChecks.Of(_ledger.Image, nowMs: 0), static finding => finding.Code == FindingKind.LossOpen.Code);
        Assert.Contains("`fed moves close orders --region eu`", finding.Remedy, StringComparison.Ordinal);

        Assert.Equal(FederationError.NotFound, _ledger.Do(new FederationCommand.CloseLoss("demo", "orders", "ap")).Error);
        Assert.Equal(FederationError.None, _ledger.Do(new FederationCommand.CloseLoss("demo", "orders", "eu")).Error);
        Assert.Empty(Open);
    }

    /// <summary>The failover to us is undone before us has a replica. eu is known to have had 30 records.</summary>
    [Theory]
    [InlineData(30, new string[0])]
    [InlineData(25, new[] { "eu" })]
    public void After_a_failover_that_was_undone_a_report_stays_open_only_if_the_first_home_has_lost_records(long start, string[] open)
    {
        var ledger = new OrdersLedger();
        ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([new(0, 20, 30)], SilentMs: 70)));
        ledger.FailOver(Eu, [start, 5]);
        Assert.Contains(LossRules.Open(ledger.Orders), static report => report.Home!.Region == Us);
        ledger.Report([], Us);
        Assert.Equal(open, LossRules.Open(ledger.Orders).Select(static report => report.Home!.Region.Name));
    }

    /// <summary>The mirror had everything at the home's last message, and the home acknowledged more afterwards.</summary>
    [Theory]
    [InlineData(new long[] { 8, 8 }, Loss.None)]
    [InlineData(new long[] { -1, 8 }, Loss.None)]
    [InlineData(new long[] { 8, 3 }, Loss.Possible)]
    [InlineData(new long[] { 8 }, Loss.Possible)]
    public void A_report_stays_open_if_its_region_returns_with_less_than_the_new_home_got_from_it(long[] ends, Loss loss)
    {
        var ledger = new OrdersLedger();
        ledger.FailOver(Us, [8, 8]);
        var returned = new FederationCommand.NoteReturned("demo", "orders", OrdersId, 2, Eu, ends);
        ledger.Do(returned);
        ledger.Do(returned);
        ledger.Report(ends, Eu, Ap);
        Assert.Equal((loss, loss == Loss.None ? 0 : 1), (LossReport.Of(ledger.Orders).Loss, ledger.Image.ClusterOf(Eu).Incarnation));

        // The next failover from this cluster is judged by itself.
        ledger.FailOver(Eu, [9, 9]);
        ledger.Report([9, 9], Us, Ap);
        ledger.FailOver(Us, [9, 9]);
        ledger.Report([9, 9], Eu, Ap);
        Assert.Equal(loss == Loss.None ? [] : [2L], LossRules.Open(ledger.Orders).Select(static report => report.FencingEpoch));
    }

    [Fact]
    public void A_fork_that_its_region_has_lost_is_reported_until_it_is_back_or_an_operator_closes_the_report()
    {
        var name = _ledger.Return(Eu, new(0, 20, 30));
        IEnumerable<string> Codes() => TopicChecks.Of(_ledger.Image, nowMs: 0).Select(static finding => finding.Code);
        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", name, Discard: false));
        _ledger.Do(new FederationCommand.NoteForkEnds("demo", "orders", name, []));
        Assert.Equal(Loss.Lost, LossReport.Of(_ledger.Orders).Loss);
        Assert.Equal(["loss-open"], Codes());
        Assert.Empty(ForkRules.Due(_ledger.Image, Us));
        Assert.Equal(FederationError.Conflict, _ledger.Do(new FederationCommand.SettleFork("demo", "orders", name, Discard: false)).Error);

        FailOverToAp();
        _ledger.Do(new FederationCommand.NoteForkEnds("demo", "orders", name, [24, 0]));
        Assert.Equal([new OffsetRange(0, 24, 30)], Assert.Single(LossRules.Open(_ledger.Orders)).Ranges);
        Assert.Equal(["fork-waiting", "loss-open"], Codes());

        // A partition without a leader shows nothing.
        _ledger.Do(new FederationCommand.NoteForkEnds("demo", "orders", name, [-1, 0]));
        Assert.Equal([new OffsetRange(0, 20, 24)], ForkRules.Find(_ledger.Orders, name)!.Waiting());
        _ledger.Do(new FederationCommand.NoteForkEnds("demo", "orders", name, [30, 0]));
        Assert.Equal(["fork-waiting"], Codes());

        _ledger.Do(new FederationCommand.NoteForkEnds("demo", "orders", name, []));
        _ledger.Do(new FederationCommand.CloseLoss("demo", "orders", "eu"));
        Assert.Empty(Codes());
    }

    [Theory]
    [InlineData(20, 30, ForkState.Reconciled)]
    [InlineData(20, 33, ForkState.Reconciling)]
    [InlineData(18, 30, ForkState.Reconciling)]
    public void A_fork_that_has_grown_is_not_reconciled_by_an_earlier_run(long from, long to, ForkState expected)
    {
        var note = new FederationCommand.NoteFork("demo", "orders", Eu, _ledger.Orders.FencingEpoch, [new(0, 20, 30)], "orders.fork")
        {
            IsInPlace = true,
        };
        var reconcile = new FederationCommand.SettleFork("demo", "orders", "orders.fork", Discard: false);
        _ledger.Do(note);
        _ledger.Do(reconcile);
        _ledger.Do(note with { Ranges = [new(0, from, to)] });
        _ledger.Do(reconcile);

        _ledger.Do(new FederationCommand.NoteReconciled("demo", "orders", "orders.fork", new(0, 10, 0)) { Read = new(0, 20, 30) });

        Assert.Equal(expected, Assert.Single(_ledger.Orders.Forks).State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_topic_is_not_deleted_while_a_fork_waits_and_then_its_forks_go_with_it(bool discard)
    {
        var name = _ledger.Return(Eu, new(0, 20, 30));
        var refused = _ledger.Do(new FederationCommand.DeleteTopic("demo", "orders"));
        Assert.Equal(FederationError.Conflict, refused.Error);
        Assert.Contains($"`fed moves discard {name}`", refused.Message, StringComparison.Ordinal);
        Assert.Empty(ForkRules.RemovedWith(_ledger.Orders, Eu));

        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", name, discard));
        _ledger.Do(new FederationCommand.NoteReconciled("demo", "orders", name, new(0, 10, 0)));
        var topic = _ledger.Do(new FederationCommand.DeleteTopic("demo", "orders")).Topic!;
        Assert.Equal([ForkRules.Find(topic, name)!.IdOf(topic)], ForkRules.RemovedWith(topic, Eu));
        Assert.Empty(ForkRules.RemovedWith(topic, Us));
    }

    [Fact]
    public void An_active_active_topic_is_not_deleted_while_a_fork_of_a_part_waits()
    {
        _ledger.Do(new FederationCommand.JoinRegions("demo", "sales", ["eu", "us"], 1, [], new Dictionary<string, string>()));
        AddFork("sales.us");
        Assert.Equal(FederationError.Conflict, _ledger.Do(new FederationCommand.PartRegions("demo", "sales")).Error);
    }

    [Fact]
    public void Records_of_a_fork_are_not_appended_before_the_schemas_that_their_region_keeps()
    {
        foreach (var topic in (string[])["_schemas", "flights"])
        {
            _ledger.Do(new FederationCommand.CreateTopic("demo", topic, 1, "eu", ["us"], new Dictionary<string, string>()));
            AddFork(topic);
        }

        var append = new FederationCommand.SettleFork("demo", "flights", "fork", Discard: false);
        Assert.Contains("may need schemas that only eu has", _ledger.Do(append).Message, StringComparison.Ordinal);

        _ledger.Do(new FederationCommand.SettleFork("demo", "_schemas", "fork", Discard: false));
        Assert.Equal(FederationError.Conflict, _ledger.Do(append).Error);

        _ledger.Do(new FederationCommand.SettleFork("demo", "_schemas", "fork", Discard: true));
        Assert.Equal(FederationError.None, _ledger.Do(append).Error);
    }

    [Fact]
    public void A_fork_of_schemas_is_left_to_the_registry_because_it_would_ignore_appended_records()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "_schemas", 1, "eu", ["us"], new Dictionary<string, string>()));
        AddFork("_schemas");
        var remedy = Assert.Single(TopicChecks.Of(_ledger.Image, nowMs: 0), static finding => finding.Code == FindingKind.ForkWaiting.Code).Remedy;
        Assert.StartsWith("Restore its schemas with `fed moves reconcile fork", remedy, StringComparison.Ordinal);
        var log = _ledger.Do(new FederationCommand.SettleFork("demo", "_schemas", "fork", Discard: false)).Topic!;
        Assert.Equal(ForkState.Reconciling, Assert.Single(log.Forks).State);
        Assert.Empty(ForkRules.Due(_ledger.Image, log.Home));
        Assert.Equal(FederationError.None, _ledger.Do(new FederationCommand.SettleFork("demo", "_schemas", "fork", Discard: true)).Error);
    }

    [Fact]
    public void A_closed_report_stays_closed_and_its_region_can_still_return_with_the_records()
    {
        _ledger.Do(new FederationCommand.CloseLoss("demo", "orders", "eu"));
        Assert.Equal(Loss.Closed, LossReport.Of(_ledger.Orders).Loss);
        FailOverToAp();
        Assert.Empty(Open);
        Assert.Equal(FederationError.None, _ledger.Do(new FederationCommand.CloseLoss("demo", "orders", "eu")).Error);
        var fork = _ledger.Return(Eu, new(0, 20, 30));
        Assert.NotNull(ForkRules.Find(_ledger.Orders, fork));
    }

    [Fact]
    public void Reports_and_repairs_survive_a_snapshot_and_the_log()
    {
        FailOverToAp();
        var (codec, bytes) = (new ControlCodec(), new ArrayBufferWriter<byte>());
        codec.WriteImage(bytes, _ledger.Image);
        _ledger.Image = codec.ReadImage(bytes.WrittenSpan);
        Assert.Equal([("eu", Loss.Possible)], Open);

        var raised = new FederationRecord.EpochRaised("demo", "orders", 4, 0, "why") { Diverged = new("us", 2, [new(1, 3, 5)]) };
        Assert.Equal([new OffsetRange(1, 3, 5)], Assert.IsType<FederationRecord.EpochRaised>(ControlEntry.Decode(ControlEntry.Encode(raised))).Diverged!.Ranges);
        var closed = new FederationRecord.LossClosed("demo", "orders", "eu");
        Assert.Equal(closed, ControlEntry.Decode(ControlEntry.Encode(closed)));
    }

    [Fact]
    public void The_forks_that_one_failover_leaves_in_two_regions_have_different_names() =>
        Assert.NotEqual(_ledger.Return(Eu, new(0, 20, 30)), _ledger.Return(Ap, new(0, 20, 25)));

    [Fact]
    public void Forks_to_which_an_older_version_gave_the_same_name_can_both_be_reconciled()
    {
        var name = _ledger.Return(Eu, new(0, 20, 30), "orders.fork-2-11111111");
        _ledger.Return(Ap, new(0, 20, 25), name);
        Assert.Equal([name, $"{name}@ap"], _ledger.Orders.Forks.Select(fork => ForkRules.KeyOf(_ledger.Orders, fork)));
        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", $"{name}@ap", Discard: false));
        Assert.Equal([ForkState.Kept, ForkState.Reconciling], _ledger.Orders.Forks.Select(static fork => fork.State));
    }

    [Fact]
    public void A_fork_that_cannot_be_reconciled_can_be_discarded()
    {
        var name = _ledger.Return(Eu, new(0, 20, 30));
        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", name, Discard: false));
        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", name, Discard: true));
        Assert.Equal(ForkState.Discarding, ForkRules.Find(_ledger.Orders, name)!.State);
    }

    [Fact]
    public void The_ledger_forgets_no_fork_whose_records_are_nowhere_else()
    {
        var name = _ledger.Return(Eu, new(0, 20, 30));
        _ledger.Report([20, 5], Ap);
        for (var i = 0; i < 20; i++)
        {
            _ledger.FailOver(_ledger.Orders.Mirrors[0], [20, 5]);
            _ledger.Report([20, 5], [.. _ledger.Orders.Mirrors]);
        }

        Assert.NotNull(ForkRules.Find(_ledger.Orders, name));
        Assert.InRange(_ledger.Orders.Forks.Length, 1, 17);
    }

    private void AddFork(string topic)
    {
        var ledger = new FederationLedger();
        ledger.Return(_ledger.Image);
        ledger.Apply(new FederationRecord.ForkKept("demo", topic, "eu", 2, [new(0, 3, 4)], "fork"));
        _ledger.Image = ledger.Image;
    }

    /// <summary>Region us is lost, too, but returns and had nothing more.</summary>
    private void FailOverToAp()
    {
        _ledger.Report([20, 5], Ap);
        _ledger.FailOver(Ap, [20, 5]);
        _ledger.Report([20, 5], Us);
    }
}
