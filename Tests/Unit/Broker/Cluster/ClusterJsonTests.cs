using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Protocol.Wire;
using Tests.Unit.Metadata;

namespace Tests.Unit.Cluster;

public class ClusterJsonTests
{
    private static readonly Guid Id = Guid.NewGuid();

    public static TheoryData<ClusterCommand> Commands() =>
    [
        new ClusterCommand.CreateTopics(
            [new NewTopic("t", 2, -1, [new PartitionAssignment(0, [1, 2])], [new("retention.ms", "5"), new("x", null)], new MirrorOrigin("eu", 3))], true, ulong.MaxValue),
        new ClusterCommand.DeleteTopics([new TopicReference("t", Guid.Empty), new TopicReference(null, Id)]),
        new ClusterCommand.CreatePartitions([new MorePartitions("t", 4, [[1], [2, 3]]), new MorePartitions("u", 4, null)], true),
        new ClusterCommand.AlterConfigs([new ConfigChanges(2, "t", [new ConfigChange("retention.ms", 1, null), new ConfigChange("x", 0, "y")], Replaces: true)], true),
        new ClusterCommand.AllocateProducerIds(1000),
        new ClusterCommand.OpenMirror(Id, "t", 3, "eu", 7, [new("cleanup.policy", "compact")]) { IsKnown = true },
        new ClusterCommand.FenceMirror(Id, 9),
        new ClusterCommand.AlterHome(Id, "us", 9, [1, -1]),
        new ClusterCommand.AlterHomes([new(Id, null, 9, [1, -1]) { NeedsLease = true, LastFailover = 3 }]),
        new ClusterCommand.RegisterBroker(
            Clusters.Registration(3) with { Rack = "eu", Stamp = new(Id, 7) }, KeptRecords: true, IsOtherAlive: true, Replaces: 7),
        new ClusterCommand.ChangeBroker(3, 17, BrokerChange.ShutDown),
        new ClusterCommand.RemoveBroker(3),
        new ClusterCommand.AlterPartitions(1, 5, [new PartitionChange(Id, 0, 2, 3, [new InSyncReplica(1, 5), new InSyncReplica(2, -1)], true)]),
        new ClusterCommand.LeavePartitions(1, 5, [new PartitionReference(Id, 4)]),
        new ClusterCommand.StampBroker(1, new(Id, 8)),
        new ClusterCommand.ElectLongestLogs([new(1, 5, [new(Id, 4, 3, 10, 2, 20)])]),
        new ClusterCommand.ReassignPartitions([new PartitionMove("t", 0, [3, 1]), new PartitionMove("t", 1, null)], true),
        new ClusterCommand.ElectLeaders(ElectionKind.Unclean, [new PartitionName("t", 1)]),
        new ClusterCommand.ElectLeaders(ElectionKind.Preferred, null),
        new ClusterCommand.RaiseLeaderEpochs(1, 5, [new LeaderEpochFloor(Id, 4, 12)]),
        new ClusterCommand.UpdateFeatures([new FeatureUpdate("transaction.version", 1, 2)], true),
        new ClusterCommand.FinalizeFeatures(),
    ];

    [Theory]
    [MemberData(nameof(Commands))]
    public void Commands_are_read_as_they_were_written(ClusterCommand command)
    {
        var json = ClusterJson.Write(command);
        var read = ClusterJson.ReadCommand(json);
        Assert.IsType(command.GetType(), read);
        Assert.Equivalent(command, read, strict: true);
        Assert.Equal(json, ClusterJson.Write(read));
    }

    /// <summary>During a rolling upgrade, brokers forward commands to brokers of another version.</summary>
    [Theory]
    [MemberData(nameof(Commands))]
    public void Fields_that_a_later_version_adds_are_ignored(ClusterCommand command)
    {
        var json = ClusterJson.Write(command);
        var later = JsonNode.Parse(json)!.AsObject();
        later["AddedLater"] = 1;
        Assert.Equal(json, ClusterJson.Write(ClusterJson.ReadCommand(Encoding.UTF8.GetBytes(later.ToJsonString()))));
    }

    [Fact]
    public void Every_command_that_brokers_forward_is_tested()
        => Assert.Equal(
            typeof(ClusterCommand).GetNestedTypes().Where(t => t != typeof(ClusterCommand.StartBroker)).Select(t => t.Name).Order(),
            Commands().Select(c => c.Data.GetType().Name).Distinct().Order());

    [Fact]
    public void Replies_are_read_as_they_were_written()
    {
        // Each field has a value that it would not have if it were not written.
        var partition = new PartitionImage
        {
            Replicas = [1, 2, 3], InSync = [2], Eligible = [3], LastKnownEligible = [1], Adding = [3], Removing = [1], Leader = 2, LeaderChanges = 4, PartitionEpoch = 5, IsRecovering = true,
        };
        var topic = new TopicImage(Id, "t", [partition, PartitionImage.On(1)], ImmutableSortedDictionary<string, string>.Empty.Add("retention.ms", "5"), 6, new MirrorOrigin("eu", 7)) { HomeEpoch = 8 };
        ClusterReply[] replies =
        [
            new ClusterReply.Topics([new TopicResult("t", Id, ErrorCode.TopicAlreadyExists, "no", topic)]),
            new ClusterReply.Configs([new ConfigResult(2, "t", ErrorCode.InvalidConfig, "no")]),
            new ClusterReply.ProducerIds(long.MaxValue, 3),
            new ClusterReply.MirrorOpened(ErrorCode.InvalidConfig, "no", topic),
            new ClusterReply.Fenced(ErrorCode.UnknownTopicId, -1),
            new ClusterReply.HomeAltered(ErrorCode.UnknownTopicId, "no", 4),
            new ClusterReply.HomesAltered([new(ErrorCode.UnknownTopicId, "no", 4)]),
            new ClusterReply.Registered(ErrorCode.DuplicateBrokerRegistration, "no", 9),
            new ClusterReply.Done(ErrorCode.StaleBrokerEpoch, "stale"),
            new ClusterReply.Operations([new OperationResult("t", 1, ErrorCode.ElectionNotNeeded, "no")]),
            new ClusterReply.Partitions(ErrorCode.StaleBrokerEpoch, [new PartitionResult(Id, 1, ErrorCode.UnknownTopicId, partition, 4)]),
        ];
        Assert.All(replies, reply => Assert.Empty(Differences.Between(reply, ClusterJson.ReadReply(ClusterJson.Write(reply)))));
        Assert.Equal(
            typeof(ClusterReply).GetNestedTypes().Where(t => t != typeof(ClusterReply.Started)).Select(t => t.Name).Order(),
            replies.Select(r => r.GetType().Name).Order());
    }
}
