using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The cluster of eu has orders, a federated topic without a mirror, and one that a client has created.</summary>
public sealed class StampRulesTests
{
    private readonly OrdersLedger _ledger = new();
    private readonly MachineDriver _driver = new(Eu) { HasSafeDefaults = true };
    private readonly List<ClusterStamp> _log = [];
    private readonly Guid _aloneId = Guid.NewGuid();
    private long _appended;
    private bool _isCutOff;
    private bool _hasCoordinators = true;
    private ClusterKind _kind = ClusterKind.Federation;

    public StampRulesTests()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "alone", 1, "eu", [], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "alone", _aloneId));
    }

    private IEnumerable<Finding> Reports => TopicChecks.Of(_ledger.Image, nowMs: 0).Where(static one => one.Code == "loss-open");

    [Fact]
    public void An_idle_cluster_adds_one_record_a_minute_to_the_ledger()
    {
        new StampCheck(_driver.Machine).Start();
        var version = _ledger.Image.Version;
        Run(seconds: 599);
        Assert.Equal(10, _ledger.Image.Version - version);
    }

    [Fact]
    public void A_cluster_gets_no_stamp_while_the_last_release_may_run()
    {
        _driver.HasSafeDefaults = false;
        new StampCheck(_driver.Machine).Start();
        Run(seconds: 120);
        Assert.Empty(_driver.Calls);
    }

    [Fact]
    public void Each_topic_gets_a_report_with_both_times_although_the_cluster_was_cut_off_and_has_more_stamps_again()
    {
        new StampCheck(_driver.Machine).Start();
        Run(seconds: 299);
        _log.RemoveRange(2, 3);
        _isCutOff = true;
        Run(seconds: 60);
        Assert.Empty(Reports);
        Assert.InRange(_log.Count, 6, 99);
        _isCutOff = false;
        Run(seconds: 5);
        Assert.Equal(["demo.alone", "demo.orders", "demo.local"], Reports.Select(static one => one.Subject.Name));
        const string Times = "from 1970-01-01 00:02:00 UTC, but it ran until at least 1970-01-01 00:05:00 UTC";
        Assert.All(Reports, static one => Assert.EndsWith(Times, one.Evidence, StringComparison.Ordinal));
        Assert.Equal([false, true, false], Reports.Select(static one => one.Remedy.Contains("only those", StringComparison.Ordinal)));
        Array.ForEach(["alone", "orders", "local"], name => _ledger.Do(new FederationCommand.CloseLoss("demo", name, "eu")));
        Run(seconds: 120);
        Assert.Empty(Reports);
    }

    [Fact]
    public void A_broker_that_starts_behind_its_stamp_accepts_no_writes_before_its_one_restore()
    {
        Stamp(new(Guid.NewGuid(), Offset: 7, AtMs: 9), rollback: null);
        var checks = new ReplicaChecks(_driver.Machine, _ledger.Image, hasStamps: true);
        Run(seconds: 2);
        Assert.True(checks.IsHeld(OrdersId));
        Assert.True(_ledger.Orders.Move!.IsRestore);
        Assert.False(_ledger.Orders.AwaitsRestore());
        Assert.True(checks.IsHeld(_aloneId));
        Assert.True(_ledger.Image.Topics["demo.alone"].Move!.IsRestore);
    }

    [Fact]
    public void A_topic_without_a_mirror_waits_only_for_the_check_of_the_stamp()
    {
        _log.Add(new(Guid.NewGuid(), Offset: 0, AtMs: 9));
        Stamp(_log[0], rollback: null);
        var checks = new ReplicaChecks(_driver.Machine, _ledger.Image, hasStamps: true);
        Assert.True(checks.IsHeld(_aloneId));
        Run(seconds: 0);
        Assert.False(checks.IsHeld(_aloneId));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Groups_and_writes_wait_until_the_ledger_knows_when_the_cluster_has_returned(bool hasFederatedTopics)
    {
        Stamp(new(Guid.NewGuid(), Offset: 7, AtMs: 9), rollback: null);
        _ledger.Image = hasFederatedTopics ? _ledger.Image : _ledger.Image with { Topics = _ledger.Image.Topics.Clear() };
        var checks = new ReplicaChecks(_driver.Machine, _ledger.Image, hasStamps: true);
        _isCutOff = true;
        Run(seconds: 2);
        Assert.Equal((true, hasFederatedTopics), (checks.AwaitsStamp, checks.IsHeld(_aloneId)));

        _isCutOff = false;
        Run(seconds: 2);
        Assert.False(checks.AwaitsStamp);
        var returnedMs = _log[^1].AtMs;
        Stamp(new(Guid.NewGuid(), Offset: 99, returnedMs + 1), rollback: null);
        Assert.Equal(returnedMs, _ledger.Image.StampsOf("eu").ReturnedMs);
    }

    [Fact]
    public void The_ledger_takes_no_settings_from_old_disks_and_mirrors_no_log_start_from_Apache_Kafka()
    {
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "orders", OrdersId, 1, Eu, OrdersId, IsFilling: false));
        Stamp(new(Guid.NewGuid(), Offset: 0, AtMs: 9), new(KeptMs: null, LostMs: 5));
        _ledger.Do(new FederationCommand.NoteSettings("demo", "orders", "eu", new Dictionary<string, string> { ["retention.ms"] = "1" }));
        Assert.Empty(_ledger.Orders.Configs);
        Assert.True(_ledger.Orders.HasDoubtfulStart());
        _ledger.Do(new FederationCommand.CloseLoss("demo", "orders", "eu"));
        Assert.Equal((false, true), (_ledger.Orders.HasDoubtfulStart(), _ledger.Orders.AwaitsRestore()));
    }

    [Fact]
    public void Apache_Kafka_stays_closed_until_the_members_of_its_groups_are_removed()
    {
        (_kind, _hasCoordinators) = (ClusterKind.ApacheKafka, false);
        Stamp(new(Guid.NewGuid(), Offset: 7, AtMs: 9), rollback: null);
        new StampCheck(_driver.Machine).Start();
        Run(seconds: 300);
        Assert.True(_ledger.Image.StampsOf("eu") is { IsOnKafka: true, Unlisted: not null });

        _hasCoordinators = true;
        Run(seconds: 300);
        Assert.Null(_ledger.Image.StampsOf("eu").Unlisted);
        Assert.Equal("demo.busy", Assert.Single(_driver.Calls.OfType<TenantCall.RemoveMembers>()).Group.Name);
    }

    [Fact]
    public void Gateways_refuse_writes_to_old_disks_of_Apache_Kafka_also_without_a_mirror()
    {
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "alone", _aloneId, 1, Eu, _aloneId, IsFilling: false));
        Assert.False(_ledger.Image.Topics["demo.alone"].IsFencedByGateways());
        Stamp(new(Guid.NewGuid(), Offset: 0, AtMs: 9), new(KeptMs: null, LostMs: 5));
        Assert.True(_ledger.Image.Topics["demo.alone"].IsFencedByGateways());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_former_home_with_old_disks_keeps_its_report_whether_it_rejoins_or_is_checked_first(bool rejoinsFirst)
    {
        Stamp(new(Guid.NewGuid(), Offset: 7, AtMs: 5), rollback: null);
        _ledger.FailOver(Us, [10, 7]);
        _ledger.Report([10, 7], rejoinsFirst ? [Eu] : []);
        Stamp(new(Guid.NewGuid(), Offset: 3, AtMs: 9), new(KeptMs: 1, LostMs: 5));
        _ledger.Report([10, 7], rejoinsFirst ? [] : [Eu]);
        Assert.Equal(Eu, Assert.Single(LossRules.Open(_ledger.Orders)).Home!.Region);
        Assert.False(_ledger.Orders.AwaitsRestore());
    }

    private static GroupSample Group(string name, GroupMember[] members) =>
        new(name, GroupType.Classic, "", members, new Dictionary<Kernel.Ids.TopicPartition, SampledOffset>());

    private void Stamp(ClusterStamp stamp, Rollback? rollback) =>
        _ledger.Do(new FederationCommand.NoteStamp("eu", _ledger.Image.StampsOf("eu").Stamps, stamp, rollback));

    private void Run(int seconds) => _driver.Run(_ledger, seconds, call =>
    {
        if (call is StampCall.Append)
        {
            _log.Add(new(Guid.Empty, _log.Count, ++_appended * 60_000));
        }

        return call switch
        {
            RegionCall.ReadKind => _kind,
            TenantCall.ReadNamedGroups when !_hasCoordinators => new RegionFailure("no leader"),
            TenantCall.ReadNamedGroups => new[] { Group("demo.idle", []), Group("demo.busy", [new("a", null, "", GroupType.Classic, [])]) },
            StampCall.Append => _log[^1],
            StampCall.Read read => new StoredStamp(_log.ElementAtOrDefault((int)read.Offset), LogStart: 0),
            StampCall.ListTopics => new[] { "demo.alone", "demo.local" },
            RegionCall.Execute when _isCutOff => new RegionFailure("no quorum"),
            RegionCall.Execute execute => _ledger.Do(execute.Command),
            RegionCall.ReadReplicas { Region: null } => new ReplicaState[] { new(OrdersId, null, 1, [10, 7]), new(_aloneId, null, 1, [3]) },
            RegionCall.ReadReplicas => new ReplicaState[] { new(OrdersId, "eu", 1, [10, 7]) },
            _ => null,
        };
    });
}
