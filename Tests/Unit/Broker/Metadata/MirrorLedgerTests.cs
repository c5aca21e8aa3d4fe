using Broker.Core.Configs;
using Broker.Core.Metadata;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

public class MirrorLedgerTests
{
    private static readonly Guid Id = new("11111111-1111-4111-8111-111111111111");

    private static ClusterReply.MirrorOpened Open(
        ClusterLedger ledger, long epoch = 1, string region = "eu", string name = "m", int partitions = 2, Guid? id = null, params (string Name, string? Value)[] configs)
        => (ClusterReply.MirrorOpened)ledger.Run(new ClusterCommand.OpenMirror(
            id ?? Id, name, partitions, region, epoch, [.. configs.Select(c => KeyValuePair.Create(c.Name, c.Value))]));

    [Fact]
    public void A_broker_that_has_missed_the_deletion_of_a_mirror_does_not_create_it_again()
    {
        var ledger = Ledgers.Started();
        var open = new ClusterCommand.OpenMirror(Guid.NewGuid(), "late", 1, "eu", 1, []);
        ErrorCode Ask(bool isKnown) => ((ClusterReply.MirrorOpened)ledger.Run(open with { IsKnown = isKnown })).Error;
        Assert.Equal((ErrorCode.None, ErrorCode.None), (Ask(isKnown: false), Ask(isKnown: true)));

        ledger.Run(new ClusterCommand.DeleteTopics([new(null, open.TopicId)]));
        Assert.Equal(ErrorCode.RequestTimedOut, Ask(isKnown: true));
        Assert.Null(ledger.Image.Find(open.TopicId));
        Assert.Equal(ErrorCode.None, Ask(isKnown: false));
    }

    [Fact]
    public void A_copy_has_the_sources_id_settings_and_partitions()
    {
        var ledger = Ledgers.Started();
        Assert.Equal(ErrorCode.None, Open(ledger, configs: ("retention.ms", "5")).Error);
        var topic = ledger.Image.Find(Id)!;
        Assert.Equal(("m", 2, new MirrorOrigin("eu", 1), "5"), (topic.Name, topic.PartitionCount, topic.Mirror, topic.Configs["retention.ms"]));
    }

    [Fact]
    public void Opening_again_changes_nothing()
    {
        var ledger = Ledgers.Started();
        Open(ledger, configs: ("retention.ms", "5"));
        var before = ledger.Image;
        Assert.Equal(ErrorCode.None, Open(ledger, configs: ("retention.ms", "5")).Error);
        Assert.Same(before, ledger.Image);
    }

    [Fact]
    public void Opening_again_brings_partitions_settings_and_epoch_up_to_date()
    {
        var ledger = Ledgers.Started();
        Open(ledger, configs: [("retention.ms", "5"), ("segment.ms", "7")]);
        Open(ledger, epoch: 3, partitions: 4, configs: ("retention.ms", "6"));
        var topic = ledger.Image.Find("m")!;
        Assert.Equal((4, 3L), (topic.PartitionCount, topic.Mirror!.FencingEpoch));
        Assert.Equal([KeyValuePair.Create("retention.ms", "6")], topic.Configs);
        Open(ledger, epoch: 3, partitions: 1, configs: ("retention.ms", "6"));
        Assert.Equal(4, ledger.Image.Find("m")!.PartitionCount);
    }

    [Fact]
    public void Settings_that_this_cluster_does_not_support_are_clamped_or_left_out()
    {
        var ledger = Ledgers.Started();
        (string, string?)[] configs =
        [
            ("cleanup.policy", "shred"), ("message.downconversion.enable", "true"), ("message.format.version", "2.8-IV1"), ("min.cleanable.dirty.ratio", "1.5"),
            ("max.compaction.lag.ms", "5"), ("min.compaction.lag.ms", "9"), ("retention.ms", "5"), ("segment.bytes", "14"), ("segment.ms", null),
        ];
        var reply = Open(ledger, configs: configs);
        Assert.Equal(ErrorCode.None, reply.Error);
        Assert.Equal(
            [
                KeyValuePair.Create("max.compaction.lag.ms", $"{long.MaxValue}"), KeyValuePair.Create("min.cleanable.dirty.ratio", "1.0"),
                KeyValuePair.Create("min.compaction.lag.ms", "9"), KeyValuePair.Create("retention.ms", "5"), KeyValuePair.Create("segment.bytes", "1048576"),
            ],
            ledger.Image.Find(Id)!.Configs);
        foreach (var name in (string[])["cleanup.policy", "message.downconversion.enable", "message.format.version", "min.cleanable.dirty.ratio", "min.compaction.lag.ms", "segment.bytes"])
        {
            Assert.Contains(name, reply.Message, StringComparison.Ordinal);
        }

        var before = ledger.Image;
        Assert.Equal(reply.Message, Open(ledger, configs: configs).Message);
        Assert.Same(before, ledger.Image);
        Assert.Null(Open(ledger, configs: ("retention.ms", "5")).Message);
    }

    [Fact]
    public void A_former_home_keeps_only_the_settings_that_name_its_brokers()
    {
        var ledger = Ledgers.Started();
        ledger.Create(Ledgers.Topic("t", 1, ("min.insync.replicas", "2"), ("retention.ms", "5"), ("leader.replication.throttled.replicas", "*")));
        var id = ledger.Image.Find("t")!.Id;
        ledger.Run(new ClusterCommand.AlterHome(id, "us", 2, []));
        Assert.Equal(ErrorCode.None, Open(ledger, epoch: 2, region: "us", name: "t", partitions: 1, id: id, configs: ("retention.ms", "6")).Error);
        Assert.Equal([KeyValuePair.Create("leader.replication.throttled.replicas", "*"), KeyValuePair.Create("retention.ms", "6")], ledger.Image.Find("t")!.Configs);
    }

    [Fact]
    public void A_lower_epoch_is_fenced_and_the_epoch_never_falls()
    {
        var ledger = Ledgers.Started();
        Open(ledger, epoch: 5);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Open(ledger, epoch: 4).Error);
        Assert.Equal(new ClusterReply.Fenced(ErrorCode.None, 5), ledger.Run(new ClusterCommand.FenceMirror(Id, 3)));
        Assert.Equal(new ClusterReply.Fenced(ErrorCode.None, 8), ledger.Run(new ClusterCommand.FenceMirror(Id, 8)));
        Assert.Equal(8, ledger.Image.Find(Id)!.Mirror!.FencingEpoch);
        Assert.Equal(ErrorCode.UnknownTopicId, ((ClusterReply.Fenced)ledger.Run(new ClusterCommand.FenceMirror(Guid.NewGuid(), 1))).Error);
    }

    [Fact]
    public void Another_home_needs_a_higher_epoch()
    {
        var ledger = Ledgers.Started();
        Open(ledger, epoch: 5);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Open(ledger, epoch: 5, region: "us").Error);
        Assert.Equal(ErrorCode.None, Open(ledger, epoch: 6, region: "us").Error);
        Assert.Equal(new MirrorOrigin("us", 6), ledger.Image.Find(Id)!.Mirror);
    }

    [Fact]
    public void A_topic_of_the_name_that_is_not_this_mirror_stands_in_the_way()
    {
        var ledger = Ledgers.Started();
        ledger.Create(Ledgers.Topic("m"));
        Assert.Equal(ErrorCode.TopicAlreadyExists, Open(ledger).Error);
        Open(ledger, name: "other");
        Assert.Equal(ErrorCode.TopicAlreadyExists, Open(ledger, name: "renamed").Error);
    }

    [Theory]
    [InlineData("00000000-0000-0000-0000-000000000000", "eu", 1, 1)]
    [InlineData("11111111-1111-4111-8111-111111111111", "", 1, 1)]
    [InlineData("11111111-1111-4111-8111-111111111111", "eu", -1, 1)]
    [InlineData("11111111-1111-4111-8111-111111111111", "eu", 1, 0)]
    [InlineData("11111111-1111-4111-8111-111111111111", "eu", 1, 10_001)]
    public void What_cannot_be_is_refused(string id, string region, long epoch, int partitions)
        => Assert.Equal(ErrorCode.InvalidRequest, Open(Ledgers.Started(), epoch, region, partitions: partitions, id: Guid.Parse(id)).Error);

    [Fact]
    public void A_copy_gets_no_partitions_from_clients()
    {
        var ledger = Ledgers.Started();
        Open(ledger);
        var reply = (ClusterReply.Topics)ledger.Run(new ClusterCommand.CreatePartitions([new MorePartitions("m", 9, null)], false));
        Assert.Equal(ErrorCode.PolicyViolation, reply.Results[0].Error);
        Assert.Contains("eu", reply.Results[0].Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_home_has_leader_epochs_of_its_own()
    {
        var ledger = Ledgers.Started();
        int EpochOf(int partition) => ledger.Image.LeaderEpochOf(ledger.Image.Find(Id)!, partition);

        Open(ledger, partitions: 1);
        ledger.Run(new ClusterCommand.AlterHome(Id, null, 2, [3]));
        Assert.Equal(ClusterLedger.FirstLeaderEpochOf(2), EpochOf(0));
        ledger.Run(new ClusterCommand.AlterHome(Id, "eu", 3, []));
        Assert.Equal(ClusterLedger.FirstLeaderEpochOf(2), EpochOf(0));
        ledger.Run(new ClusterCommand.AlterHome(Id, null, 4, [ClusterLedger.FirstLeaderEpochOf(3) + 7]));
        Assert.Equal(ClusterLedger.FirstLeaderEpochOf(4), EpochOf(0));

        ledger.Run(new ClusterCommand.CreatePartitions([new MorePartitions("m", 2, null)], false));
        Assert.Equal(ClusterLedger.FirstLeaderEpochOf(4), EpochOf(1));
    }

    /// <summary>The requests come late, or from a control node that shows an older state after a power failure.</summary>
    [Fact]
    public void Old_requests_do_not_make_a_fenced_home_accept_writes_again()
    {
        static ErrorCode Alter(ClusterLedger cluster, string? region, long epoch = 2) =>
            ((ClusterReply.HomeAltered)cluster.Run(new ClusterCommand.AlterHome(Id, region, epoch, []))).Error;

        // A failover to this region, ap, and then a planned move to us. During a failover, the new home is a mirror of itself until the offsets at which it begins are known.
        var ledger = Ledgers.Started();
        Open(ledger, partitions: 1);
        foreach (var home in (string?[])["ap", null, "us"])
        {
            Assert.Equal(ErrorCode.None, Alter(ledger, home));
            Assert.Equal(ErrorCode.None, Alter(ledger, home));
        }

        var restarted = new ClusterLedger();
        restarted.Restore(ClusterLedger.SnapshotOf(ledger.Image), ledger.Image.Version);
        foreach (var each in (ClusterLedger[])[ledger, restarted])
        {
            Assert.Equal(ErrorCode.FencedLeaderEpoch, Alter(each, null));
            Assert.Equal(ErrorCode.FencedLeaderEpoch, Alter(each, "ap"));
            Assert.Equal(new MirrorOrigin("us", 2), each.Image.Find(Id)!.Mirror);

            // The move is cancelled.
            Assert.Equal(ErrorCode.None, Alter(each, null, epoch: 3));
            Assert.Null(each.Image.Find(Id)!.Mirror);
        }
    }

    [Fact]
    public void A_late_deletion_of_a_mirror_is_refused_after_the_home_has_changed()
    {
        var ledger = Ledgers.Started();
        ErrorCode Delete(long epoch) => ((ClusterReply.HomeAltered)ledger.Run(new ClusterCommand.AlterHome(Id, "eu", epoch, []) { DeletesMirror = true })).Error;
        Open(ledger);
        ledger.Run(new ClusterCommand.AlterHome(Id, null, 2, []));
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Delete(2));
        ledger.Run(new ClusterCommand.AlterHome(Id, "eu", 3, []));
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Delete(1));
        Assert.NotNull(ledger.Image.Find(Id));

        Assert.Equal(ErrorCode.UnknownTopicId, Delete(3));
        Assert.Null(ledger.Image.Find(Id));
    }

    [Fact]
    public void A_home_knows_since_which_leader_epoch_records_may_be_missing()
    {
        var ledger = Ledgers.Started();
        Open(ledger, partitions: 1);
        ledger.Run(new ClusterCommand.AlterHome(Id, null, 2, []) { LastFailover = 2 });
        int Since() => LogSettings.Of(ledger.Image.Find(Id)!, new BrokerConfigView(Ledgers.Configs(), ledger.Image)).FailoverEpoch;
        Assert.Equal(ClusterLedger.FirstLeaderEpochOf(2), Since());

        // The home returns by a planned move, after a failover elsewhere.
        ledger.Run(new ClusterCommand.AlterHome(Id, "eu", 3, []));
        ledger.Run(new ClusterCommand.AlterHome(Id, null, 5, []) { LastFailover = 4 });
        Assert.Equal(ClusterLedger.FirstLeaderEpochOf(4), Since());
    }

    [Fact]
    public void The_leader_epochs_of_homes_rise_and_leave_room_for_elections()
    {
        long[] homes = [0, 1, 2, 16_383, 16_384, 16_385, 2_000_000, long.MaxValue];
        var epochs = homes.Select(ClusterLedger.FirstLeaderEpochOf).ToList();
        Assert.Equal(epochs.Distinct().Order(), epochs);
        Assert.InRange(epochs[^1], 0, int.MaxValue - (1 << 28));
    }

    [Fact]
    public void Only_the_federation_changes_whether_a_home_needs_a_lease()
    {
        var ledger = Ledgers.Started();
        ledger.Create(Ledgers.Topic("t"));
        var id = ledger.Image.Find("t")!.Id;
        ledger.Run(new ClusterCommand.AlterHome(id, null, 2, []) { NeedsLease = true });
        ledger.Alter(ConfigResourceType.Topic, "t", Ledgers.Delete("federation.lease"));
        ledger.Run(new ClusterCommand.AlterConfigs([new ConfigChanges((sbyte)ConfigResourceType.Topic, "t", [Ledgers.Set("retention.ms", "6")], Replaces: true)], false));
        Assert.Equal((true, "6"), (ledger.Image.Find("t")!.NeedsLease, ledger.Image.Find("t")!.Configs["retention.ms"]));

        // As a mirror, it may still have to acknowledge earlier writes.
        ledger.Run(new ClusterCommand.AlterHome(id, "us", 3, []));
        Open(ledger, epoch: 3, region: "us", name: "t", partitions: 1, id: id);
        Assert.True(ledger.Image.Find("t")!.NeedsLease);
        ledger.Run(new ClusterCommand.AlterHome(id, null, 4, []));
        Assert.False(ledger.Image.Find("t")!.NeedsLease);
    }
}
