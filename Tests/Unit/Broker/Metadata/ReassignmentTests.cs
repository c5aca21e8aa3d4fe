using Broker.Core.Metadata;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

public class ReassignmentTests
{
    private static OperationResult Run(ClusterLedger ledger, ClusterCommand command) => Assert.Single(((ClusterReply.Operations)ledger.Run(command)).Results);

    private static ErrorCode Move(ClusterLedger ledger, int[]? replicas, bool allowsOtherFactor = true, int partition = 0)
        => Run(ledger, new ClusterCommand.ReassignPartitions([new PartitionMove("t", partition, replicas)], allowsOtherFactor)).Error;

    private static ErrorCode Elect(ClusterLedger ledger, ElectionKind kind)
        => Run(ledger, new ClusterCommand.ElectLeaders(kind, [new PartitionName("t", 0)])).Error;

    private static ClusterLedger WithTopic(int brokers, params int[] replicas)
    {
        var ledger = Clusters.Of(brokers);
        var topic = new NewTopic("t", -1, -1, [new PartitionAssignment(0, replicas)], []);
        Assert.Equal(ErrorCode.None, ledger.Create(topic).Error);
        return ledger;
    }

    [Fact]
    public void A_partition_moves_once_the_new_replicas_have_caught_up()
    {
        var ledger = WithTopic(4, 1, 2);
        Assert.Equal(ErrorCode.None, Move(ledger, [3, 4]));
        Assert.Equal("[3, 4, 1, 2] [3, 4] [1, 2]", $"{ledger.Partition("t").Replicas} {ledger.Partition("t").Adding} {ledger.Partition("t").Removing}");
        ledger.AlterIsr("t", 1, 2, 3);
        Assert.True(ledger.Partition("t").IsReassigning);

        // The leader that is removed learns that another one was elected.
        Assert.Equal(ErrorCode.NewLeaderElected, ledger.AlterIsr("t", 1, 2, 3, 4).Error);
        Assert.Equal("[3, 4] [3, 4] 3", $"{ledger.Partition("t").Replicas} {ledger.Partition("t").InSync} {ledger.Partition("t").Leader}");
    }

    /// <summary>
    /// The leader asked for an ISR of three, which min.insync.replicas allows, and the partition gets one of two. Below the minimum, replica 3 can be elected, although
    /// it may lack records that replicas 1, 2 and 4 have.
    /// </summary>
    [Fact]
    public void A_leader_that_stays_does_not_use_the_ISR_that_it_asked_for_if_that_ended_a_move()
    {
        var ledger = Clusters.Of(5, ("min.insync.replicas", "3"));
        Assert.Equal(ErrorCode.None, ledger.Create(new NewTopic("t", -1, -1, [new PartitionAssignment(0, [1, 2, 3])], [])).Error);
        ledger.AlterIsr("t", 1, 2);
        Assert.Equal(ErrorCode.None, Move(ledger, [1, 3, 4]));
        Assert.Equal(ErrorCode.NewLeaderElected, ledger.AlterIsr("t", 1, 2, 4).Error);
        Assert.Equal("1 [1, 4] [3]", $"{ledger.Partition("t").Leader} {ledger.Partition("t").InSync} {ledger.Partition("t").Eligible}");
    }

    [Fact]
    public void A_move_can_be_cancelled_or_replaced()
    {
        var ledger = WithTopic(4, 1, 2);
        Assert.Equal(ErrorCode.NoReassignmentInProgress, Move(ledger, null));
        Assert.Equal(ErrorCode.None, Move(ledger, [3, 2]));
        Assert.Equal(ErrorCode.None, Move(ledger, null));
        Assert.Equal("[2, 1] False", $"{ledger.Partition("t").Replicas} {ledger.Partition("t").IsReassigning}");

        Assert.Equal(ErrorCode.None, Move(ledger, [3, 2]));
        Assert.Equal(ErrorCode.None, Move(ledger, [3, 4]));
        Assert.Equal("[3, 4]", $"{ledger.Partition("t").Adding}");
        ledger.AlterIsr("t", 2, 1, 4);
        Assert.True(ledger.Partition("t").IsReassigning);
    }

    [Fact]
    public void A_partition_can_move_to_a_stopped_broker_and_stays_where_it_is_until_that_has_caught_up()
    {
        var ledger = WithTopic(3, 1, 2);
        ledger.Change(3, BrokerChange.Fence);
        Assert.Equal(ErrorCode.None, Move(ledger, [3]));
        Assert.Equal("1 [1, 2]", $"{ledger.Partition("t").Leader} {ledger.Partition("t").InSync}");
        ledger.Change(3, BrokerChange.Unfence);
        ledger.AlterIsr("t", 1, 2, 3);
        Assert.Equal("3 [3]", $"{ledger.Partition("t").Leader} {ledger.Partition("t").Replicas}");
    }

    [Fact]
    public void What_cannot_be_is_refused()
    {
        var ledger = WithTopic(3, 1, 2);
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, Move(ledger, [9]));
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, Move(ledger, []));
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, Move(ledger, [1, 1]));
        Assert.Equal(ErrorCode.InvalidReplicationFactor, Move(ledger, [1, 2, 3], allowsOtherFactor: false));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Move(ledger, [1], partition: 5));
        Assert.Equal(ErrorCode.None, Move(ledger, [1]));
        Assert.Equal("[1] False", $"{ledger.Partition("t").Replicas} {ledger.Partition("t").IsReassigning}");
    }

    [Fact]
    public void Leaders_are_elected_on_demand()
    {
        var ledger = WithTopic(2, 1, 2);
        Assert.Equal(ErrorCode.ElectionNotNeeded, Elect(ledger, ElectionKind.Preferred));
        ledger.Change(1, BrokerChange.Fence);
        Assert.Equal((2, ErrorCode.PreferredLeaderNotAvailable), (ledger.Partition("t").Leader, Elect(ledger, ElectionKind.Preferred)));
        ledger.Change(1, BrokerChange.Unfence);
        ledger.AlterIsr("t", 1, 2);
        Assert.Equal(ErrorCode.None, Elect(ledger, ElectionKind.Preferred));
        Assert.Equal((1, ErrorCode.ElectionNotNeeded), (ledger.Partition("t").Leader, Elect(ledger, ElectionKind.Unclean)));
        Assert.Empty(((ClusterReply.Operations)ledger.Run(new ClusterCommand.ElectLeaders(ElectionKind.Preferred, null))).Results);

        // Broker 2 falls behind and 1 stops: only an unclean election finds a leader.
        ledger.AlterIsr("t", 1);
        ledger.Change(1, BrokerChange.Fence);
        Assert.Equal((PartitionImage.NoLeader, ErrorCode.None), (ledger.Partition("t").Leader, Elect(ledger, ElectionKind.Unclean)));
        Assert.Equal((2, true), (ledger.Partition("t").Leader, ledger.Partition("t").IsRecovering));
    }
}
