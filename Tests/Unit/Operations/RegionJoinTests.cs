using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Standalone;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Control;

namespace Tests.Unit.Operations;

public sealed class RegionJoinTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_new_region_starts_although_the_control_node_answers_late()
    {
        var ledger = new SilentLedger(failures: 3);
        var slot = await JoinAsync(ledger);
        Assert.Equal(slot, ledger.Image.Regions["us"]);
    }

    [Fact]
    public Task A_new_region_does_not_wait_for_ever() => Assert.ThrowsAsync<IOException>(() => JoinAsync(new SilentLedger(int.MaxValue)));

    private async Task<int> JoinAsync(SilentLedger ledger)
    {
        var joining = RegionJoin.SlotAsync(ledger, new("us"), new Clock(_time), CancellationToken.None);
        await Wait.UntilAsync(() =>
        {
            _time.Advance(ledger.Step());
            return joining.IsCompleted;
        });
        return await joining;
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

        /// <summary>How far the test moves the clock at a time. A ledger that will answer must not reach the limit on a slow machine.</summary>
        public TimeSpan Step() => failures > 3 ? RegionJoin.Limit : TimeSpan.FromMilliseconds(100);

        public ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default) =>
            failures-- > 0 ? throw new IOException("the control node does not answer") : _ledger.ExecuteAsync(command, cancel);
    }
}
