using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Control;

namespace Tests.Unit.Homes;

public sealed class AutomaticFailoverTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly Guid TopicId = new("11111111-2222-3333-4444-555555555555");

    [Fact]
    public async Task The_most_complete_replica_becomes_the_home_when_the_lease_has_ended()
    {
        var time = new FakeTimeProvider();
        var clock = new Clock(time);
        var ledger = Open(clock);
        await using var failover = new AutomaticFailover(ledger, () => 1, new HomeMoves(ledger, new Links(), clock), clock, NullLogger.Instance);
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(250));
            return ledger.Image.Topics["demo.orders"].Home != Eu;
        });
        var orders = ledger.Image.Topics["demo.orders"];
        Assert.Equal("ap", orders.Home.Name);
        Assert.StartsWith("eu had not renewed its lease for ", orders.Move!.Cause, StringComparison.Ordinal);
        Assert.Equal([new OffsetRange(0, 15, 20)], orders.Move.AtRisk!.Ranges);
    }

    [Fact]
    public async Task A_home_renews_its_lease_for_its_topics_and_says_why_it_cannot()
    {
        var ledger = Open(Clock.System);
        var brokers = new Brokers { IsOut = true };
        await using var lease = new RegionLease(Eu, ledger, brokers, Clock.System, NullLogger.Instance);
        await Wait.UntilAsync(() => lease.Trouble == "no broker answers");
        Assert.Empty(ledger.Image.Leases);
        brokers.IsOut = false;
        await Wait.UntilAsync(() => lease.Trouble is null && brokers.Topics is [var topic] && topic == TopicId);
        Assert.True(ledger.Image.Leases["eu"] > 0);
    }

    [Fact]
    public async Task Without_a_quorum_the_brokers_get_no_lease()
    {
        var (ledger, brokers) = (Open(Clock.System), new Brokers());
        ledger.Fails = static _ => true;
        await using var lease = new RegionLease(Eu, ledger, brokers, Clock.System, NullLogger.Instance);
        await Wait.UntilAsync(() => lease.Trouble?.Contains("no quorum", StringComparison.Ordinal) == true);
        Assert.Empty(brokers.Topics);

        ledger.Fails = static _ => false;
        await Wait.UntilAsync(() => brokers.Topics.Contains(TopicId));
    }

    private MemoryLedger Open(Clock clock)
    {
        var ledger = new MemoryLedger(clock);
        foreach (var region in new[] { "eu", "us", "ap" })
        {
            ledger.Execute(new FederationCommand.JoinRegion(new(region)));
        }

        ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us", "ap"], new Dictionary<string, string>()) { Failover = FailoverMode.Auto });
        ledger.Execute(new FederationCommand.NoteHome("demo", "orders", TopicId));
        ledger.Execute(new FederationCommand.NotePromoted("demo", "orders", Eu, 2, [0]));
        return ledger;
    }

    private sealed class Brokers : ILeasedBrokers
    {
        public bool IsOut { get; set; }

        public IReadOnlyList<Guid> Topics { get; private set; } = [];

        public async Task GrantAsync(Func<Task<IReadOnlyList<Guid>>> renew, TimeSpan duration, CancellationToken cancel) =>
            Topics = IsOut ? throw new IOException("no broker answers") : await renew();
    }

    /// <summary>Region ap got a later message from eu than region us did. So region us believes that it lacks nothing, although it has fewer records.</summary>
    private sealed class Links : IMirrorView
    {
        public IReadOnlyList<PartitionMirrorStatus> StatusOf(RegionId region) => region.Name switch
        {
            "us" => [new("demo.orders", 0, "eu", "us", MirrorState.Connecting, 10, 10, 7000, null)],
            "ap" => [new("demo.orders", 0, "eu", "ap", MirrorState.Connecting, 20, 15, 7000, null)],
            _ => [],
        };
    }
}
