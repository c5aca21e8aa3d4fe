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

    /// <summary>Region us is lost, too, but returns and had nothing more.</summary>
    private void FailOverToAp()
    {
        _ledger.Report([20, 5], Ap);
        _ledger.FailOver(Ap, [20, 5]);
        _ledger.Report([20, 5], Us);
    }
}
