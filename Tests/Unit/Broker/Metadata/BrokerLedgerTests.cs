using Broker.Core.Metadata;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

public class BrokerLedgerTests
{
    [Fact]
    public void A_registered_broker_is_fenced_until_it_has_caught_up()
    {
        var ledger = Clusters.Of(2);
        var broker = Clusters.Registration(3);
        var reply = ledger.Register(broker);
        Assert.True(ledger.Image.Brokers[3] is { IsFenced: true } present && present.BrokerEpoch == reply.BrokerEpoch);

        // The same process registers again if the first response was lost.
        Assert.Equal(reply.BrokerEpoch, ledger.Register(broker).BrokerEpoch);
        Assert.Equal(ErrorCode.None, ledger.Change(3, BrokerChange.Unfence));
        Assert.True(ledger.Image.IsActive(3));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void The_founder_of_a_new_quorum_leads_if_the_others_join_with_empty_disks(bool wasInSync, bool keptRecords)
    {
        var ledger = Clusters.Of(3);
        ledger.Create(Ledgers.Topic("t", 1, ("min.insync.replicas", "2")) with { ReplicationFactor = 3 });
        var leader = ledger.Partition("t").Leader;
        var (founder, other) = ((leader % 3) + 1, ((leader + 1) % 3) + 1);
        if (!wasInSync)
        {
            ledger.AlterIsr("t", leader, other);
        }

        ledger.StopAllFor(founder);
        ledger.Start(founder, keptRecords);
        foreach (var id in new[] { leader, other })
        {
            Assert.Equal(ErrorCode.None, ledger.Register(Clusters.Registration(id, Guid.NewGuid())).Error);
            ledger.Change(id, BrokerChange.Unfence);
        }

        ledger.Run(new ClusterCommand.ElectLongestLogs([ledger.Logs(leader, 0), ledger.Logs(other, 0), ledger.Logs(founder, 5)]));
        Assert.Equal((founder, 1), (ledger.Partition("t").Leader, ledger.Partition("t").InSync.Count));
    }

    [Fact]
    public void A_snapshot_tells_a_deleted_topic_from_a_forgotten_one()
    {
        var ledger = Clusters.Of(3);
        var earlier = ledger.Image;
        var id = ledger.Create(Ledgers.Topic("t")).Id;
        var committed = ledger.Image;
        ledger.Apply(new ClusterRecord.TopicDeleted(id));
        var fetched = new ClusterLedger();
        fetched.Restore(ClusterLedger.SnapshotOf(ledger.Image), ledger.Image.Version);

        Assert.Null(ledger.LostIn(fetched.Image, committed));
        Assert.Equal("partitions of t", ledger.LostIn(earlier, committed));
    }

    [Fact]
    public void Another_directory_with_a_living_brokers_id_is_refused_and_a_restart_is_not()
    {
        var ledger = Clusters.Of(1);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, ledger.Register(Clusters.Registration(1, Guid.NewGuid()), isOtherAlive: true).Error);
        Assert.Equal(ErrorCode.InconsistentClusterId, ledger.Register(Clusters.Registration(1) with { ClusterId = "other" }).Error);
        var before = ledger.Image.Brokers[1].BrokerEpoch;
        Assert.True(ledger.Register(Clusters.Registration(1), isOtherAlive: true).BrokerEpoch > before);
        Assert.Equal(
            ErrorCode.StaleBrokerEpoch,
            ((ClusterReply.Done)ledger.Run(new ClusterCommand.ChangeBroker(1, before, BrokerChange.Unfence))).Error);
    }

    [Fact]
    public void A_process_replaces_the_one_before_it_and_never_the_one_after_it()
    {
        var ledger = Clusters.Of(1);
        ClusterReply.Registered Register(BrokerRegistration process, long replaces)
            => (ClusterReply.Registered)ledger.Run(new ClusterCommand.RegisterBroker(process, KeptRecords: true, IsOtherAlive: true, replaces));

        var (older, newer) = (Clusters.Registration(1), Clusters.Registration(1));
        var before = ledger.Image.Brokers[1].BrokerEpoch;
        var epoch = Register(older, before).BrokerEpoch;

        // A request that is repeated finds the process's own registration.
        Assert.Equal((ErrorCode.None, epoch), (Register(older, before).Error, Register(older, before).BrokerEpoch));

        // The older process was killed just now, so its session has not ended.
        var latest = Register(newer, epoch);
        Assert.Equal(ErrorCode.None, latest.Error);
        foreach (var known in (long[])[before, epoch])
        {
            var refused = Register(older, known);
            Assert.Equal(ErrorCode.DuplicateBrokerRegistration, refused.Error);
            Assert.Contains("node id 1", refused.Message, StringComparison.Ordinal);
        }

        Assert.Equal(newer.IncarnationId, ledger.Image.Brokers[1].IncarnationId);

        // After its removal, the process registers again.
        ledger.Run(new ClusterCommand.RemoveBroker(1));
        Assert.Equal(ErrorCode.None, Register(newer, latest.BrokerEpoch).Error);
    }

    [Fact]
    public void A_fenced_broker_leads_nothing_and_others_take_over()
    {
        var ledger = Clusters.Of(3);
        var topic = ledger.Create(Ledgers.Topic("t", 6) with { ReplicationFactor = 3 }).Topic!;
        Assert.Equal(ErrorCode.None, ledger.Change(1, BrokerChange.Fence));
        var after = ledger.Image.Find("t")!;
        Assert.All(Enumerable.Range(0, 6), i =>
        {
            Assert.False(after.Partitions[i].InSync.Contains(1));
            Assert.True(ledger.Image.IsActive(after.Partitions[i].Leader));
            Assert.Equal(topic.Partitions[i].Leader == 1 ? 1 : 0, ledger.Image.LeaderEpochOf(after, i));
        });
    }

    [Fact]
    public void A_new_process_of_a_leader_gets_a_new_epoch_although_no_other_can_lead()
    {
        var ledger = Clusters.Of(2);
        ledger.Create(Ledgers.Topic("t", 2));
        var topic = ledger.Image.Find("t")!;
        var own = topic.Partitions[0].Leader == 1 ? 0 : 1;
        ledger.Register(Clusters.Registration(1), keptRecords: false);
        Assert.Equal(PartitionImage.NoLeader, ledger.Partition("t", own).Leader);
        ledger.Change(1, BrokerChange.Unfence);
        Assert.Equal((1, 2), (ledger.Partition("t", own).Leader, ledger.Image.LeaderEpochOf(ledger.Image.Find("t")!, own)));
        Assert.Equal(0, ledger.Image.LeaderEpochOf(ledger.Image.Find("t")!, 1 - own));
    }

    [Fact]
    public void A_broker_with_a_new_disk_is_not_elected_in_place_of_one_with_the_records()
    {
        var ledger = Clusters.Of(2, ("min.insync.replicas", "2"));
        var first = ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 2 }).Topic!.Partitions[0].Leader;
        var last = 3 - first;
        ledger.Change(first, BrokerChange.Fence);
        ledger.Change(last, BrokerChange.Fence);
        ledger.Register(Clusters.Registration(first, Guid.NewGuid()));
        ledger.Change(first, BrokerChange.Unfence);
        Assert.Equal(PartitionImage.NoLeader, ledger.Partition("t").Leader);
        ledger.Change(last, BrokerChange.Unfence);
        Assert.Equal(last, ledger.Partition("t").Leader);
    }

    /// <summary>The other replica has left the ISR, so it lacks committed records. But it has more of them than an empty disk.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void The_last_leader_does_not_lead_again_with_an_empty_disk(bool wasFenced, bool allowsUnclean)
    {
        var ledger = Clusters.Of(2);
        var topic = Ledgers.Topic("t", 1, ("unclean.leader.election.enable", allowsUnclean ? "true" : "false")) with { ReplicationFactor = 2 };
        var last = ledger.Create(topic).Topic!.Partitions[0].Leader;
        ledger.AlterIsr("t", last);
        if (wasFenced)
        {
            ledger.Change(last, BrokerChange.Fence);
        }

        ledger.Register(Clusters.Registration(last, Guid.NewGuid()));
        ledger.Change(last, BrokerChange.Unfence);
        Assert.Equal(allowsUnclean ? 3 - last : PartitionImage.NoLeader, ledger.Partition("t").Leader);
    }

    [Fact]
    public void Only_the_leader_changes_the_isr_and_only_from_the_present_state()
    {
        var ledger = Clusters.Of(3);
        var topic = ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 3 }).Topic!;
        var leader = topic.Partitions[0].Leader;
        var other = leader == 1 ? 2 : 1;
        Assert.Equal((ErrorCode.None, 2), (ledger.AlterIsr("t", leader, other).Error, ledger.Partition("t").InSync.Count));

        PartitionChange Change(int leaderEpoch, int partitionEpoch, params int[] inSync)
            => new(topic.Id, 0, leaderEpoch, partitionEpoch, [.. inSync.Select(id => new InSyncReplica(id, -1))]);

        Assert.Equal(ErrorCode.InvalidUpdateVersion, ledger.Alter(leader, Change(0, 0, leader)).Error);
        Assert.Equal(ErrorCode.NotController, ledger.Alter(leader, Change(0, 2, leader)).Error);
        Assert.Equal(ErrorCode.NotController, ledger.Alter(leader, Change(1, 1, leader)).Error);
        Assert.Equal(ErrorCode.InvalidRequest, ledger.Alter(other, Change(0, 1, other)).Error);
        Assert.Equal(ErrorCode.InvalidRequest, ledger.Alter(leader, Change(0, 1, other)).Error);
        Assert.Equal(ErrorCode.InvalidRequest, ledger.Alter(leader, Change(0, 1, leader, 7)).Error);
        Assert.Equal(ErrorCode.UnknownTopicId, ledger.Alter(leader, Change(0, 1, leader) with { TopicId = Guid.NewGuid() }).Error);

        var third = 6 - leader - other;
        ledger.Change(third, BrokerChange.Fence);
        Assert.Equal(ErrorCode.IneligibleReplica, ledger.Alter(leader, Change(0, 1, leader, third)).Error);
        ledger.Change(third, BrokerChange.Unfence);
        var outdated = Change(0, 1, leader) with { InSync = [new(leader, -1), new(third, ledger.Image.Brokers[third].BrokerEpoch - 1)] };
        Assert.Equal(ErrorCode.IneligibleReplica, ledger.Alter(leader, outdated).Error);
        Assert.Equal((ErrorCode.None, 3), (ledger.AlterIsr("t", 1, 2, 3).Error, ledger.Partition("t").InSync.Count));
    }

    [Fact]
    public void A_broker_with_a_failed_log_hands_the_partition_over()
    {
        var ledger = Clusters.Of(2);
        var topic = ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 2 }).Topic!;
        var leader = topic.Partitions[0].Leader;
        ledger.Run(new ClusterCommand.LeavePartitions(leader, ledger.Image.Brokers[leader].BrokerEpoch, [new(topic.Id, 0)]));
        Assert.Equal((3 - leader, 1), (ledger.Partition("t").Leader, ledger.Partition("t").LeaderChanges));
        Assert.Single(ledger.Partition("t").InSync);
    }

    /// <summary>Below min.insync.replicas, the other replica has every committed record, although it has left the ISR.</summary>
    [Fact]
    public void The_only_ISR_member_hands_the_partition_of_a_failed_log_over_when_an_eligible_replica_runs()
    {
        var ledger = Clusters.Of(3, ("min.insync.replicas", "2"));
        var allowsUnclean = KeyValuePair.Create("unclean.leader.election.enable", (string?)"true");
        var topic = ledger.Create(new NewTopic("t", -1, -1, [new PartitionAssignment(0, [1, 2, 3])], [allowsUnclean])).Topic!;
        ledger.AlterIsr("t", 1, 2);
        ledger.Change(2, BrokerChange.Fence);
        void Leave() => ledger.Run(new ClusterCommand.LeavePartitions(1, ledger.Image.Brokers[1].BrokerEpoch, [new(topic.Id, 0)]));

        // Only replica 3 runs, which may lack committed records.
        Leave();
        Assert.Equal("1 [1] [2]", $"{ledger.Partition("t").Leader} {ledger.Partition("t").InSync} {ledger.Partition("t").Eligible}");

        ledger.Change(2, BrokerChange.Unfence);
        Leave();
        Assert.Equal("2 [2] []", $"{ledger.Partition("t").Leader} {ledger.Partition("t").InSync} {ledger.Partition("t").Eligible}");
    }

    [Fact]
    public void A_mirrored_logs_epochs_raise_the_leaders()
    {
        var ledger = Clusters.Of(1);
        var topic = ledger.Create(Ledgers.Topic("t")).Topic!;
        ledger.Run(new ClusterCommand.RaiseLeaderEpochs(1, ledger.Image.Brokers[1].BrokerEpoch, [new(topic.Id, 0, 7)]));
        Assert.Equal(7, ledger.Image.LeaderEpochOf(ledger.Image.Find("t")!, 0));
        ledger.Run(new ClusterCommand.RaiseLeaderEpochs(1, ledger.Image.Brokers[1].BrokerEpoch, [new(topic.Id, 0, 3)]));
        Assert.Equal(7, ledger.Image.LeaderEpochOf(ledger.Image.Find("t")!, 0));
    }

    [Fact]
    public void A_stopped_broker_without_replicas_can_be_removed()
    {
        var ledger = Clusters.Of(2);
        ErrorCode Remove(int id) => ((ClusterReply.Done)ledger.Run(new ClusterCommand.RemoveBroker(id))).Error;

        ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 2 });
        Assert.Equal(ErrorCode.BrokerIdNotRegistered, Remove(9));
        Assert.Equal(ErrorCode.InvalidRequest, Remove(2));
        ledger.Change(2, BrokerChange.Fence);
        Assert.Equal(ErrorCode.InvalidRequest, Remove(2));
        ledger.Run(new ClusterCommand.DeleteTopics([new TopicReference("t", Guid.Empty)]));
        Assert.Equal(ErrorCode.None, Remove(2));
        Assert.Equal([1], ledger.Image.Brokers.Keys);
    }

    [Fact]
    public void A_log_of_before_has_everything_on_its_one_broker()
    {
        var ledger = new ClusterLedger();
        var id = Guid.NewGuid();
        foreach (var record in new ClusterRecord[]
        {
            new ClusterRecord.ClusterFormed("cluster"),
            new ClusterRecord.BrokerStarted(0),
            new ClusterRecord.BrokerStarted(1),
            new ClusterRecord.TopicCreated(id, "t", 2, [], null, 1),
            new ClusterRecord.BrokerStarted(2),
            new ClusterRecord.PartitionsAdded(id, 3),
        })
        {
            ledger.Apply(record);
        }

        var topic = ledger.Image.Find("t")!;
        Assert.Equal(3, topic.PartitionCount);
        Assert.All(topic.Partitions, p => Assert.Equal(PartitionImage.On(1), p));
        Assert.Equal(1, ledger.Image.LeaderEpochOf(topic, 2));

        // The broker then joins a cluster. Its leader epochs continue from there.
        ledger.Start(1);
        Assert.Equal((1, 3), (ledger.Partition("t").Leader, ledger.Image.LeaderEpochOf(ledger.Image.Find("t")!, 0)));
        Assert.Equal(4, ledger.Partition("t", 1).LeaderChanges + ledger.Partition("t", 2).LeaderChanges);
    }
}
