using Federation.Control.Clusters;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;
using Tests.Unit.Gateway;

namespace Tests.Unit.Control;

public sealed class RoleClaimsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly MemoryLedger _ledger = new(Clock.System);

    public RoleClaimsTests()
    {
        _ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        foreach (var node in (string[])["a", "b"])
        {
            _ledger.Execute(new FederationCommand.AnnounceNode("eu", node, new Dictionary<string, string> { [ActiveRoles.Control] = $"http://{node}:1" }));
        }
    }

    [Fact]
    public async Task A_standby_starts_its_work_after_a_process_that_stops_has_ended_its_own()
    {
        var (first, second) = (new Work(), new Work());
        var wasAlone = false;
        await using var standby = Start("b", clock =>
        {
            wasAlone = first.HasEnded;
            return second.Start(clock);
        });
        await using (Start("a", first.Start))
        {
            await Wait.UntilAsync(() => first.Clock is not null);
        }

        await Wait.UntilAsync(() => second.Clock is not null);
        Assert.True(wasAlone);
    }

    /// <summary>The work has not ended yet, as in a process that was frozen and has just continued.</summary>
    [Fact]
    public async Task Work_sends_no_request_to_the_cluster_after_its_lease()
    {
        await using var broker = new FakeBroker();
        broker.Answer = _ => new(broker.DefaultMetadata());
        var work = new Work();
        await using var holder = Start("a", work.Start);
        await Wait.UntilAsync(() => work.Clock is not null);
        await using var calls = ControlClients.For(new([new("127.0.0.1", broker.EndPoint.Port)]), work.Clock!).Open();
        await calls.LayoutAsync([], CancellationToken.None);
        _time.Advance(RoleElection.Lease);
        await Assert.ThrowsAsync<IOException>(() => calls.LayoutAsync([], CancellationToken.None));
        Assert.Single(broker.RequestsOf(ApiKey.Metadata));
    }

    [Fact]
    public async Task Monitors_outlast_the_lease_and_end_when_another_process_has_the_role()
    {
        var (work, monitors, canServe) = (new Work(), new Work(), true);
        await using var holder = new RoleClaims(new("eu"), "a", _ledger, _ => Volatile.Read(ref canServe), work.Start, new(_time), NullLogger.Instance, () => monitors.Start(Clock.System));
        await Wait.UntilAsync(() => work.Clock is not null);

        // It claims its role no more, as without a control quorum.
        Volatile.Write(ref canServe, false);
        await UntilEndedAsync(work);
        Assert.Equal((true, false), (monitors.Clock is not null, monitors.HasEnded));

        var claims = ActiveRoles.HolderOf(_ledger.Image, "eu", ActiveRoles.Control)!.Claims;
        _ledger.Execute(new FederationCommand.ClaimRoles("eu", "b", new Dictionary<string, long> { [ActiveRoles.Control] = claims }));
        await UntilEndedAsync(monitors);

        Task UntilEndedAsync(Work running) => Wait.UntilAsync(() =>
        {
            _time.Advance(RoleElection.Lease);
            return running.HasEnded;
        });
    }

    private RoleClaims Start(string node, Func<Clock, IAsyncDisposable> work) => new(new("eu"), node, _ledger, static _ => true, work, new(_time), NullLogger.Instance);

    private sealed class Work : IAsyncDisposable
    {
        public Clock? Clock { get; private set; }

        public bool HasEnded { get; private set; }

        public IAsyncDisposable Start(Clock clock)
        {
            Clock ??= clock;
            return this;
        }

        public ValueTask DisposeAsync()
        {
            HasEnded = true;
            return default;
        }
    }
}
