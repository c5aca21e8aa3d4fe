using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>A topic with rpo.max=0 and automatic failover. Its home in eu has 100 records, and both mirrors are alike.</summary>
public sealed class LeasedTopicTests
{
    private readonly OrdersLedger _ledger = new(new() { ["rpo.max"] = "0" });
    private readonly MachineDriver _driver = new(Eu);
    private PartitionMirrorStatus? _link = new("demo.orders", 0, "eu", "", MirrorState.Connecting, 100, 100, 0, null);
    private long _clusterEnd = 100;

    public LeasedTopicTests()
    {
        _ledger.Do(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        _ledger.Report([0, 0], Eu);
    }

    [Theory]
    [InlineData("lacks only unacknowledged records", 100, 98, false, 98, true)]
    [InlineData("is refilling a new disk", 100, 2, true, 2, false)]
    [InlineData("has an old disk, which its link has not noticed", 100, 100, false, 2, false)]
    [InlineData("has a link, but its cluster does not answer", 100, 100, false, -1, false)]
    [InlineData("has a link that has not heard from the home", -1, -1, true, 2, false)]
    public void Control_gives_up_the_home_only_if_the_mirror_has_the_acknowledged_records(
        string mirror, long homeEnd, long linkEnd, bool isFilling, long clusterEnd, bool failsOver)
    {
        (_link, _clusterEnd) = (_link! with { SourceLogEnd = homeEnd, CopyLogEnd = linkEnd, IsFilling = isFilling }, clusterEnd);
        var lost = new LostRegions(_driver.Machine);
        Run(seconds: 7);
        Assert.True(failsOver == (_ledger.Orders.Home != Eu), mirror);
        Assert.Equal(!failsOver, lost.Problems.Any(static problem => problem.Contains("--accept-loss", StringComparison.Ordinal)));
    }

    [Fact]
    public void Without_an_rpo_control_also_waits_for_a_mirror_that_has_not_heard_from_the_home()
    {
        var readiness = new FailoverReadiness(new([(Us, [_link! with { SourceLogEnd = -1, CopyLogEnd = 0, IsFilling = true }], null)]));
        var topic = _ledger.Orders with { Configs = _ledger.Orders.Configs.Clear() };
        Assert.Contains("since its link started", readiness.WhyNot(topic), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "us")]
    [InlineData(true, "eu")]
    public void An_operator_can_accept_the_loss_once_the_lease_has_ended(bool isRenewed, string home)
    {
        _driver.Machine.Start(new MoveRequest([_ledger.Orders], "us") { IsFailover = true, AcceptsLoss = true }.Run(_driver.Machine));
        Run((int)HomeLease.Duration.TotalSeconds);
        Assert.Equal(Eu, _ledger.Orders.Home);
        if (isRenewed)
        {
            _ledger.Do(new FederationCommand.RenewLease("eu"));
        }

        Run(seconds: 3);
        Assert.Equal(home, _ledger.Orders.Home.Name);
    }

    [Fact]
    public void A_home_that_no_mirror_can_call_lets_its_lease_end_until_one_can()
    {
        var renewal = new LeaseRenewal(_driver.Machine);
        _link = _link! with { SilentMs = 60_000 };
        Run(seconds: 18);
        Assert.Null(renewal.Problem);
        Run(seconds: 10);
        Assert.Contains("can connect to the link of eu", renewal.Problem, StringComparison.Ordinal);
        _link = _link with { SilentMs = 10 };
        Run(seconds: 6);
        Assert.Null(renewal.Problem);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_home_keeps_its_lease_if_its_mirrors_cannot_take_over(bool areDown)
    {
        var renewal = new LeaseRenewal(_driver.Machine);
        _link = areDown ? null : _link! with { SilentMs = 60_000, IsFilling = true };
        Run(seconds: 60);
        Assert.Null(renewal.Problem);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Clusters_read_the_reports_at_the_same_moments_whenever_they_have_started(int startSeconds)
    {
        Run(startSeconds);
        _ = new LeaseRenewal(_driver.Machine);
        Run(7 - startSeconds);
        _driver.Calls.Clear();
        Run(seconds: 1);
        Assert.Single(_driver.Calls.OfType<RegionCall.ReadReports>());
    }

    [Fact]
    public void The_readers_of_a_report_share_its_index()
    {
        var report = new IndexedMirrors([_link!]);
        Assert.Equal(_link, Assert.Single(Read()));
        Assert.Same(Read(), Read());

        IReadOnlyList<PartitionMirrorStatus> Read() => new MirrorReports([(Us, report, null)]).Of(_ledger.Orders, Us);
    }

    private void Run(int seconds) => _driver.Run(_ledger, seconds, call => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        RegionCall.ReadReplicas when _clusterEnd < 0 => new RegionFailure("the cluster does not answer"),
        RegionCall.ReadReplicas => new ReplicaState[] { new(OrdersId, "eu", 2, [_clusterEnd]) },
        RegionCall.ReadReports => new MirrorReports(
            _link is null ? [] : [(Us, [_link with { Region = "us" }], null), (Ap, [_link with { Region = "ap" }], null)]),
        _ => null,
    });
}
