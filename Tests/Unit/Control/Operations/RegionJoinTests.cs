using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Standalone;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Control;
using Tests.Unit.Transport;

namespace Tests.Unit.Operations;

public sealed class RegionJoinTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_new_region_waits_for_the_control_nodes_for_hours_and_says_so_once()
    {
        var (ledger, log) = (new SilentLedger(failures: 5), new LogLines());
        var joining = RegionJoin.SlotAsync(ledger, new("us"), new Clock(_time), log, CancellationToken.None);
        await Wait.UntilAsync(() =>
        {
            _time.Advance(TimeSpan.FromHours(1));
            return joining.IsCompleted;
        });
        Assert.Equal(await joining, ledger.Image.Regions["us"]);
        Assert.EndsWith("the control node does not answer", Assert.Single(log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_region_that_waits_can_be_stopped()
    {
        using var stop = new CancellationTokenSource();
        var joining = RegionJoin.SlotAsync(new SilentLedger(int.MaxValue), new("us"), new Clock(_time), new LogLines(), stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining);
    }

    private sealed class SilentLedger(int failures) : IControlLedger
    {
        private readonly MemoryLedger _ledger = new(Clock.System);

        public event Action? Changed
        {
            add => _ledger.Changed += value;
            remove => _ledger.Changed -= value;
        }

        public FederationImage Image => _ledger.Image;

        public ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default) =>
            failures-- > 0 ? throw new IOException("the control node does not answer") : _ledger.ExecuteAsync(command, cancel);
    }
}
