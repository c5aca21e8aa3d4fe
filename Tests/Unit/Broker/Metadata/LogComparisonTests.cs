using Broker.Core.Metadata;
using Broker.Core.Replication;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

/// <summary>Brokers 1, 2 and 3 have restarted in this order, so only 2 and 3 are eligible. Broker 3 compares its log, which has 10 records of epoch 4.</summary>
public sealed class LogComparisonTests : IReplicaLogs
{
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private static readonly LogPosition Own = new(4, 10);
    private readonly ClusterLedger _ledger = Clusters.Of(3, ("min.insync.replicas", "2"));
    private readonly LogComparison _comparison;

    public LogComparisonTests()
    {
        _ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 3 });
        for (var id = 1; id <= 3; id++)
        {
            _ledger.Register(Clusters.Registration(id));
        }

        _comparison = new(3, this, Silence, Limit, default);
    }

    private PartitionReference Partition => new(_ledger.Image.Find("t")!.Id, 0);

    LogPosition? IReplicaLogs.EndOf(PartitionReference partition) => Own;

    bool IReplicaLogs.Contains(PartitionReference partition, LogPosition position) => position.Epoch == Own.Epoch && position.Offset <= Own.Offset;

    [Theory]
    [InlineData(2, 4, 10, true, 4, false)]
    [InlineData(2, 4, 40, true, 4, true)]
    [InlineData(2, 5, 9, false, 4, true)]
    [InlineData(1, 4, 9, false, 4, false)]
    [InlineData(1, 4, 40, true, 4, true)]

    // A later epoch, whose records were never committed. The next leader may have committed those of this broker.
    [InlineData(1, 5, 9, false, 4, false)]
    [InlineData(1, 5, 9, false, 5, true)]
    public void The_broker_yields_to_a_replica_that_is_the_safer_choice(int other, int epoch, long end, bool hasAll, int committedEpoch, bool isYielded)
    {
        _comparison.Begin(_ledger.Image);
        _comparison.Heard(other, [new(Partition, new(epoch, end), new(committedEpoch, 8), hasAll, IsLeading: false)], default);
        _comparison.Heard(3 - other, [], default);
        Assert.Equal(!isYielded, _comparison.End(default, out var yields));
        Yield(yields);
        Assert.Equal(!isYielded, _ledger.Partition("t").Eligible.Contains(3));

        _ledger.Change(3, BrokerChange.Unfence);
        _ledger.Change(other, BrokerChange.Unfence);
        Assert.Equal(isYielded ? other : 3, _ledger.Partition("t").Leader);
    }

    [Fact]
    public void The_broker_waits_for_replicas_that_may_start_with_it()
    {
        Assert.False(Round(TimeSpan.Zero, starting: null));
        Assert.True(Round(Silence, starting: null));
        Assert.False(Round(Silence * 5, starting: 1));
        Assert.False(Round(Silence * 5.5, starting: null));
        Assert.True(Round(Limit, starting: 1));
    }

    [Fact]
    public void The_broker_also_waits_if_an_eligible_replica_has_answered_whose_disk_may_be_as_old()
    {
        _comparison.Begin(_ledger.Image);
        _comparison.Heard(2, [new(Partition, Own, Own, HasAllOfAsker: true, IsLeading: false)], default);
        Assert.False(_comparison.End(default, out _));
        Assert.True(_comparison.End(default(Instant) + Silence, out _));
    }

    [Fact]
    public void The_replica_of_a_mirror_yields_to_a_longer_one_that_is_not_eligible()
    {
        _ledger.Run(new ClusterCommand.AlterHome(Partition.TopicId, "us", 2, []));
        _comparison.Begin(_ledger.Image);
        _comparison.Heard(1, [new(Partition, new(4, 40), Own, HasAllOfAsker: true, IsLeading: false)], default);
        _comparison.Heard(2, [new(Partition, Own, Own, HasAllOfAsker: true, IsLeading: false)], default);
        Assert.False(_comparison.End(default, out var yields));
        Assert.Equal(1, Assert.Single(yields).Successor.NodeId);
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(11, false)]
    public void Only_the_committed_records_of_a_running_leader_count(long committed, bool staysEligible)
    {
        _ledger.Change(2, BrokerChange.Unfence);
        _comparison.Begin(_ledger.Image);
        _comparison.Heard(2, [new(Partition, new(6, 50), new(4, committed), HasAllOfAsker: true, IsLeading: true)], default);
        Assert.Equal(staysEligible, _comparison.End(default, out var yields));
        Yield(yields);
        Assert.Equal(staysEligible ? "[3]" : "[]", $"{_ledger.Partition("t").Eligible}");
    }

    [Fact]
    public void A_successor_that_has_restarted_since_it_answered_is_refused()
    {
        _comparison.Begin(_ledger.Image);
        _comparison.Heard(1, [new(Partition, new(4, 40), Own, HasAllOfAsker: true, IsLeading: false)], default);
        Assert.False(_comparison.End(default(Instant) + Silence, out var yields));
        _ledger.Register(Clusters.Registration(1));
        Assert.Equal(ErrorCode.IneligibleReplica, Assert.Single(Yield(yields).Results).Error);
    }

    private bool Round(TimeSpan at, int? starting)
    {
        Assert.Equal([1, 2], _comparison.Begin(_ledger.Image).Select(question => question.Key).Order());
        if (starting is { } broker)
        {
            _comparison.Heard(broker, null, default(Instant) + at);
        }

        return _comparison.End(default(Instant) + at, out _);
    }

    private ClusterReply.Partitions Yield(IReadOnlyList<PartitionYield> yields) =>
        (ClusterReply.Partitions)_ledger.Run(new ClusterCommand.YieldPartitions(3, _ledger.Image.Brokers[3].BrokerEpoch, yields));
}
