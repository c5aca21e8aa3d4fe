using Broker.Core.Metadata;
using Broker.Node;
using Protocol.Wire;
using Tests.Unit.Metadata;

namespace Tests.Unit.Node;

public class IsrMetricsTests
{
    private readonly ClusterLedger _ledger = Clusters.Of(3);
    private readonly IsrCounts[] _counts = [new(1), new(2)];

    public IsrMetricsTests()
    {
        var topic = new NewTopic("t", -1, -1, [new PartitionAssignment(0, [1, 2])], []);
        Assert.Equal(ErrorCode.None, _ledger.Create(topic).Error);
    }

    /// <summary>In the sum over all brokers, each change is counted once.</summary>
    [Fact]
    public void The_leader_counts_the_replicas_that_leave_the_ISR_and_return()
    {
        Run(new ClusterCommand.ChangeBroker(2, _ledger.Image.Brokers[2].BrokerEpoch, BrokerChange.Fence));
        Assert.Equal("1 0, 0 0", Text);
        Run(new ClusterCommand.ChangeBroker(2, _ledger.Image.Brokers[2].BrokerEpoch, BrokerChange.Unfence));
        AlterIsr(1, 2);
        Assert.Equal("1 1, 0 0", Text);

        // The next leader counts the loss of the last one.
        Run(new ClusterCommand.ChangeBroker(1, _ledger.Image.Brokers[1].BrokerEpoch, BrokerChange.Fence));
        Assert.Equal("1 1, 1 0", Text);
    }

    [Fact]
    public void A_replica_that_moves_to_another_broker_is_not_missing()
    {
        Run(new ClusterCommand.ReassignPartitions([new PartitionMove("t", 0, [1, 3])], AllowsOtherFactor: false));
        Assert.False(ReplicaMetrics.IsUnderReplicated(_ledger.Partition("t")));
        AlterIsr(1, 2, 3);
        Assert.Equal("[1, 3]", $"{_ledger.Partition("t").Replicas}");
        Assert.Equal("0 1, 0 0", Text);

        AlterIsr(1);
        Assert.True(ReplicaMetrics.IsUnderReplicated(_ledger.Partition("t")));
    }

    private string Text => string.Join(", ", _counts.Select(static count => $"{count.Shrinks} {count.Expands}"));

    private void AlterIsr(params int[] inSync)
    {
        var (topic, partition) = (_ledger.Image.Find("t")!, _ledger.Partition("t"));
        var change = new PartitionChange(
            topic.Id, 0, _ledger.Image.LeaderEpochOf(topic, 0), partition.PartitionEpoch, [.. inSync.Select(static id => new InSyncReplica(id, -1))]);
        Run(new ClusterCommand.AlterPartitions(partition.Leader, _ledger.Image.Brokers[partition.Leader].BrokerEpoch, [change]));
    }

    private void Run(ClusterCommand command)
    {
        var before = _ledger.Image;
        var records = _ledger.Decide(command, Ledgers.Now).Records;
        foreach (var record in records)
        {
            _ledger.Apply(record);
        }

        foreach (var count in _counts)
        {
            count.Apply(before, _ledger.Image, records);
        }
    }
}
