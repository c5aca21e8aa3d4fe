using Federation.Control.Groups;
using Federation.Control.Moves;
using Federation.Core.Homes;
using Hosting;
using Protocol.Contracts.Control;
using Protocol.Wire.Records;
using Tests.Unit.Control;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>Region eu is lost with the offsets 20 and 21 of partition 0, and us is the home.</summary>
public sealed class ForkDecisionTests
{
    private readonly OrdersLedger _ledger = new();

    public ForkDecisionTests()
    {
        _ledger.FailOver(Us, [20, 5], new([new(0, 20, 22), new(1, 5, 5)], SilentMs: 70));
        _ledger.Report([20, 5], Ap);
    }

    [Fact]
    public void A_discarded_fork_stays_on_record_through_later_failovers()
    {
        var fork = Discard(_ledger.Return(Eu, new(0, 20, 22)));
        for (var i = 0; i < 20; i++)
        {
            var loss = Assert.Single(Accepted());
            Assert.Equal(("discarded", "eu", fork), (loss.Loss, loss.From, loss.Fork));
            Assert.Equal("loss accepted by ana on 1970-01-01 00:00 UTC", loss.Reason);
            Assert.Equal([new(0, 20, 22)], loss.AtRisk!);
            _ledger.FailOver(_ledger.Orders.Mirrors[0], [20, 5]);
            _ledger.Report([20, 5], [.. _ledger.Orders.Mirrors]);
        }
    }

    [Fact]
    public void A_closed_report_stays_on_record_after_the_next_failover()
    {
        _ledger.Do(new FederationCommand.CloseLoss("demo", "orders", "eu") { Operator = "ana" });
        Assert.Single(Accepted());
        _ledger.FailOver(Ap, [20, 5]);
        var loss = Assert.Single(Accepted());
        Assert.Equal(("closed", "eu", "loss accepted by ana on 1970-01-01 00:00 UTC"), (loss.Loss, loss.From, loss.Reason));
    }

    [Fact]
    public void A_fork_that_is_discarded_after_its_records_were_appended_is_no_loss()
    {
        var fork = _ledger.Return(Eu, new(0, 20, 22));
        _ledger.Do(new FederationCommand.SettleFork("demo", "orders", fork, Discard: false));
        _ledger.Do(new FederationCommand.NoteReconciled("demo", "orders", fork, new(0, 2, 0)));
        Discard(fork);
        Assert.Empty(Accepted());
    }

    [Theory]
    [InlineData(true, null, "has committed transactions")]
    [InlineData(false, "no answer", "does not show whether")]
    [InlineData(false, null, null)]
    public async Task A_fork_is_refused_unless_it_is_known_to_have_no_commit(bool isCommit, string? failure, string? expected)
    {
        var fork = _ledger.Return(Eu, new(0, 20, 22));
        var records = new RecordBatchBuilder { BaseOffset = 20, ProducerId = 7, IsTransactional = true };
        records.Append(1_000, new byte[] { 0 }, new byte[] { 1 });
        var marker = new TransactionMarker(isCommit, 0).ToBatch(7, 0, 1_000);
        RecordBatch.PatchOffsets(marker, 21, 0);
        var eu = new FakeRegion("eu") { Fork = [.. records.Build(), .. marker], NoFork = failure };

        var check = new ForkTransactions(new MemoryLedger(Clock.System, _ledger.Image), _ => eu, Clock.System);
        var refusal = await Record.ExceptionAsync(() => check.CheckAsync("demo", "orders", fork, CancellationToken.None));
        if (expected is null)
        {
            Assert.Null(refusal);
            return;
        }

        Assert.Contains(expected, Assert.IsType<RefusedException>(refusal).Message, StringComparison.Ordinal);
        Assert.Contains($"`fed moves reconcile {fork} --with-transactions`", refusal.Message, StringComparison.Ordinal);
    }

    private string Discard(string fork)
    {
        Assert.Null(_ledger.Do(new FederationCommand.SettleFork("demo", "orders", fork, Discard: true) { Operator = "ana" }).Message);
        _ledger.Do(new FederationCommand.NoteDiscarded("demo", "orders", fork));
        return fork;
    }

    private IEnumerable<MoveResource> Accepted() =>
        new HomeMoves(new MemoryLedger(Clock.System, _ledger.Image), new HomeMovesTests.Links(), Clock.System)
            .List("demo", withAccepted: true).Where(static move => move.Reason is not null);
}
