using Broker.Core.Configs;
using Broker.Core.Metadata;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

/// <summary>Changes of the settings that decide which replicas may lead.</summary>
public class ElectionSettingsTests
{
    /// <summary>While the minimum is lower, the leader commits records that the other replica lacks. Raising it again does not copy them.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replica_outside_the_ISR_is_not_eligible_after_the_minimum_was_lowered(bool ofTopic)
    {
        var ledger = Clusters.Of(2, ("min.insync.replicas", "2"));
        var leader = Create(ledger);
        ledger.AlterIsr("t", leader);
        Assert.Equal($"[{3 - leader}]", $"{ledger.Partition("t").Eligible}");
        var (type, name) = ofTopic ? (ConfigResourceType.Topic, "t") : (ConfigResourceType.Broker, "");
        Assert.Equal(ErrorCode.None, ledger.Alter(type, name, Ledgers.Set("min.insync.replicas", "1")).Error);
        Assert.Equal(ErrorCode.None, ledger.Alter(type, name, Ledgers.Set("min.insync.replicas", "2")).Error);

        ledger.Change(leader, BrokerChange.Fence);
        Assert.Equal(PartitionImage.NoLeader, ledger.Partition("t").Leader);
        ledger.Change(leader, BrokerChange.Unfence);
        Assert.Equal((leader, false), (ledger.Partition("t").Leader, ledger.Partition("t").IsRecovering));
    }

    /// <summary>With a lower minimum of its own, a leader would commit records alone, and the controller would still elect replicas that lack them.</summary>
    [Fact]
    public void All_brokers_have_the_minimum_of_the_cluster()
    {
        var ledger = Clusters.Of(2, ("min.insync.replicas", "2"));
        Assert.Equal(ErrorCode.InvalidConfig, ledger.Alter(ConfigResourceType.Broker, "1", Ledgers.Set("min.insync.replicas", "1")).Error);
        Assert.Equal(ErrorCode.InvalidConfig, ledger.Alter(ConfigResourceType.Broker, "", Ledgers.Delete("min.insync.replicas")).Error);
        ledger.Run(new ClusterCommand.AlterConfigs([new ConfigChanges((sbyte)ConfigResourceType.Broker, "", [], Replaces: true)], false));

        // As earlier releases stored it.
        ledger.Apply(new ClusterRecord.ConfigChanged(BrokerConfigView.ResourceOf(1), "min.insync.replicas", "1"));
        Assert.Equal("2", new BrokerConfigView(Ledgers.Configs(), ledger.Image).Find("min.insync.replicas"));
        Assert.Equal(ErrorCode.None, ledger.Alter(ConfigResourceType.Broker, "1", Ledgers.Delete("min.insync.replicas")).Error);
    }

    [Fact]
    public void A_partition_without_a_leader_gets_one_once_unclean_elections_are_allowed()
    {
        var ledger = Clusters.Of(2);
        var leader = Create(ledger);
        ledger.AlterIsr("t", leader);
        ledger.Change(leader, BrokerChange.Fence);
        Assert.Equal(PartitionImage.NoLeader, ledger.Partition("t").Leader);
        Assert.Equal(ErrorCode.None, ledger.Alter(ConfigResourceType.Topic, "t", Ledgers.Set("unclean.leader.election.enable", "true")).Error);
        Assert.Equal((3 - leader, true), (ledger.Partition("t").Leader, ledger.Partition("t").IsRecovering));
    }

    /// <summary>Creates topic t with two replicas. Returns the leader.</summary>
    private static int Create(ClusterLedger ledger) => ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 2 }).Topic!.Partitions[0].Leader;
}
