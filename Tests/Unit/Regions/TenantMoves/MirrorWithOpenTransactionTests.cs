using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Unit.Homes;

namespace Tests.Unit.TenantMoves;

/// <summary>A tenant changes its cluster in us. Its mirror ends at 30, and has an open transaction from 23 on.</summary>
public sealed class MirrorWithOpenTransactionTests
{
    private static readonly TopicPartition Orders = new("demo.orders", 0);

    private readonly OrdersLedger _ledger = new();
    private readonly MachineDriver _driver = new(new("us"));

    [Theory]
    [InlineData(GroupType.Share, 28, 23)]
    [InlineData(GroupType.Classic, 28, 23)]
    [InlineData(GroupType.Classic, 20, 20)]
    public void No_group_gets_an_offset_beyond_the_copy_on_Kafka(GroupType type, long offset, long expected)
    {
        GroupSample At(long at) => new("demo.g", type, "Empty", [], new Dictionary<TopicPartition, SampledOffset> { [Orders] = new(at) });

        var run = Begin(ClusterKind.ApacheKafka);
        var copies = new GroupCopies(run);
        copies.LimitTo(With(run.Target(), stable: 23, end: 23));
        var set = Assert.IsType<TenantCall.SetOffsets>(Assert.Single(Assert.Single(copies.Differences([At(offset)], []))));
        Assert.Equal(expected, set.Offsets[Orders].Offset);
        Assert.Empty(copies.Differences([At(offset)], [At(expected)]));
    }

    [Theory]
    [InlineData(ClusterKind.ApacheKafka, 23, 29, false)]
    [InlineData(ClusterKind.ApacheKafka, 23, 30, true)]
    [InlineData(ClusterKind.ApacheKafka, 30, 0, true)]
    [InlineData(ClusterKind.Federation, 23, 0, true)]
    public void The_switch_leaves_records_behind_only_if_the_home_has_them(ClusterKind target, long stable, long homeEnd, bool maySwitch)
    {
        var (run, hasEnded) = (Begin(target), false);
        IEnumerable<RegionCall> Await()
        {
            yield return RegionCall.All.One(new OtherReplicas(run, hasTransactions: false).Await(With(run.Source(), stable, end: 30)));
            hasEnded = true;
        }

        _driver.Machine.Start(Await());
        _driver.Run(_ledger, seconds: 1, _ => new List<ReplicaState> { new(OrdersLedger.OrdersId, null, 0, [homeEnd]) });
        Assert.Equal(maySwitch, hasEnded);
        Assert.Equal(maySwitch ? "" : "the home of demo.orders in eu does not have the last records", run.Awaited);
    }

    [Fact]
    public void The_mirror_of_a_bundle_does_not_switch_while_its_home_is_unreachable()
    {
        _ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        var log = _ledger.Image.LogOf(_ledger.Image.BundleOf(_ledger.Orders)!) with { HomeId = Guid.NewGuid() };
        _ledger.Image = _ledger.Image.WithTopic(log);
        var run = Begin(ClusterKind.Federation);
        var source = run.Source();
        source.Topics.Add(log.ClusterName, new(log.ClusterName, log.HomeId.Value, 1, [new(0, 5, 5, 0)]));
        _driver.Machine.Start(new OtherReplicas(run, hasTransactions: false).Await(source));
        _driver.Run(_ledger, seconds: 1, static _ => new RegionFailure("eu is down"));
        Assert.Equal("eu is down", _driver.Machine.Failure?.Message);
    }

    private static ClusterTopics With(ClusterTopics cluster, long stable, long end)
    {
        cluster.Topics.Add(Orders.Topic, new(Orders.Topic, OrdersLedger.OrdersId, 1, [new(0, stable, end, 0)]));
        return cluster;
    }

    private MoveRun Begin(ClusterKind target)
    {
        var (move, id) = (new TenantMove(0, "us", "second", ClusterKind.Federation, target, new()), OrdersLedger.OrdersId);
        move = move with { Topics = move.Topics.Add(Orders.Topic, new(Orders.Topic, id, id, 1, IsMirror: true)) };
        _ledger.Image = TenantMoveRules.With(_ledger.Image, new(new("demo"), new("us")) { Move = move });
        _driver.Run(_ledger, seconds: 0, static _ => null);
        return new(_driver.Machine, new("demo"), move, default);
    }
}
