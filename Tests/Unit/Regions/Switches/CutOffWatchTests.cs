using Federation.Core.Clients;
using Federation.Core.Homes;
using Kernel.Machines;
using Tests.Unit.Homes;

namespace Tests.Unit.Switches;

public sealed class CutOffWatchTests
{
    private readonly OrdersLedger _ledger = new();
    private readonly CutOffWatch _watch = new(OrdersLedger.Eu, At(0));

    [Fact]
    public void With_automatic_failover_a_gateway_serves_only_while_it_sees_renewals()
    {
        _watch.Note(_ledger.Image, ["demo"], hasLedger: true, At(0));
        Assert.True(_watch.IsCutOff("demo", At(0)));
        _ledger.Do(new FederationCommand.RenewLease("eu"));
        _watch.Note(_ledger.Image, ["demo"], hasLedger: true, At(1));
        _watch.Note(_ledger.Image, ["demo"], hasLedger: true, At(4));
        Assert.Equal((false, true), (_watch.IsCutOff("demo", At(5)), _watch.IsCutOff("demo", At(6))));
    }

    [Fact]
    public void Without_it_a_gateway_waits_for_the_ledger_only_after_its_start()
    {
        _watch.Note(_ledger.Image, [], hasLedger: false, At(1));
        Assert.Equal((true, false), (_watch.IsCutOff("demo", At(29)), _watch.IsCutOff("demo", At(30))));
        _watch.Note(_ledger.Image, [], hasLedger: true, At(31));
        _watch.Note(_ledger.Image, [], hasLedger: false, At(32));
        Assert.False(_watch.IsCutOff("demo", At(40)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_gateway_that_was_frozen_waits_for_the_ledger_again(bool isRepeated)
    {
        _watch.Note(_ledger.Image, [], hasLedger: true, At(1), isRepeated);
        Assert.Equal((false, isRepeated), (_watch.IsCutOff("demo", At(2)), _watch.IsCutOff("demo", At(60))));

        // The process has not noticed yet that its connection is lost.
        _watch.Note(_ledger.Image, [], hasLedger: true, At(60), isRepeated);
        _watch.Note(_ledger.Image, [], hasLedger: false, At(61), isRepeated);
        Assert.Equal(isRepeated, _watch.IsCutOff("demo", At(61)));
        _watch.Note(_ledger.Image, [], hasLedger: true, At(62), isRepeated);
        Assert.False(_watch.IsCutOff("demo", At(62)));
    }

    private static Instant At(int seconds) => default(Instant) + TimeSpan.FromSeconds(seconds);
}
