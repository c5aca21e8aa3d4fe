using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Coordinators;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Metadata;
using Tests.Unit.Partitions;

namespace Tests.Unit.Cluster;

public class CoordinatorOfGroupsTests
{
    [Fact]
    public async Task Every_broker_names_the_leader_of_the_groups_partition()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var groups = Enumerable.Range(0, 20).Select(i => $"group-{i}").ToList();
        foreach (var node in cluster.Nodes.Values)
        {
            await using var client = await FrameClient.ConnectAsync("127.0.0.1", node.EndPoints[0].Port, "test");
            using var reply = await client.CallAsync<FindCoordinatorRequest, FindCoordinatorResponse>(
                new FindCoordinatorRequest { KeyType = 0, CoordinatorKeys = groups }, 4);
            var offsets = node.Metadata.Image.Find(TopicNames.ConsumerOffsets)!;
            Assert.Equal(3, offsets.Partitions[0].Replicas.Count);
            Assert.All(reply.Message.Coordinators, c =>
            {
                Assert.Equal((short)ErrorCode.None, c.ErrorCode);
                Assert.Equal(offsets.Partitions[GroupPartition.Of(c.Key, offsets.PartitionCount)].Leader, c.NodeId);
                Assert.Equal(cluster.Controllers[c.NodeId - 1].Port, c.Port);
            });
            Assert.Equal([1, 2, 3], reply.Message.Coordinators.Select(c => c.NodeId).Distinct().Order());
        }
    }

    /// <summary>A monitor that reads the topic may be the cluster's first client. With one replica, the loss of a broker would stop groups.</summary>
    [Fact]
    public async Task The_topic_of_the_groups_has_all_its_replicas_also_if_a_metadata_request_creates_it()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", cluster.Nodes[1].EndPoints[0].Port, "test");
        using var reply = await client.CallAsync<MetadataRequest, MetadataResponse>(
            new MetadataRequest { Topics = [new() { Name = TopicNames.ConsumerOffsets }], AllowAutoTopicCreation = true }, 12);
        Assert.Equal(3, cluster.Nodes[1].Metadata.Image.Find(TopicNames.ConsumerOffsets)!.Partitions[0].Replicas.Count);
    }

    /// <summary>It has not read the offsets that were committed on the other broker, and could replace them with older ones.</summary>
    [Fact]
    public async Task A_coordinator_of_an_earlier_leader_epoch_appends_nothing()
    {
        await using var pair = new ReplicaPair();
        var log = new PartitionCoordinatorLog(pair[1]);
        Assert.Equal(ErrorCode.None, log.Append(PartitionWorld.Batch(), null, 0).Error);
        pair.Elect(2, 1, 2);
        pair.Elect(1, 1, 2);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, log.Append(PartitionWorld.Batch(), null, 0).Error);
        Assert.Equal(ErrorCode.None, new PartitionCoordinatorLog(pair[1]).Append(PartitionWorld.Batch(), null, 0).Error);
    }

    [Fact]
    public async Task Committed_offsets_move_with_the_leader_of_the_groups_partition()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic("t") with { ReplicationFactor = 3 }], false, 7));
        var groups = Enumerable.Range(0, 12).Select(i => $"group-{i}").ToList();
        for (var broker = 1; broker <= 3; broker++)
        {
            foreach (var (group, i) in groups.Select((group, i) => (group, i)))
            {
                await CommitAsync(cluster, group, (100 * broker) + i);
            }

            // This broker coordinates some of the twelve groups.
            await cluster.StopAsync(broker);
            foreach (var (group, i) in groups.Select((group, i) => (group, i)))
            {
                Assert.Equal((100 * broker) + i, await CommittedAsync(cluster, group));
            }

            await cluster.StartAsync(broker);
            await Wait.UntilAsync(
                () => cluster.Nodes[broker].Metadata.Image.Find(TopicNames.ConsumerOffsets)!.Partitions.All(p => p.InSync.Count == 3), "a replica is not back in the ISR");
        }
    }

    [Fact]
    public async Task Offsets_of_another_region_end_at_the_log_s_end_also_if_the_coordinator_has_no_replica()
    {
        await using var cluster = new BrokerCluster(2);
        await cluster.StartAsync(1, 2);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("retention.ms", "-1"))], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        for (var i = 0; i < 3; i++)
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
        }

        // Each broker coordinates some of these groups, and one broker has the topic's only replica.
        foreach (var group in Enumerable.Range(0, 12).Select(i => $"group-{i}"))
        {
            Assert.Equal((2, 2), (await ImportAsync(cluster, group, 2), await CommittedAsync(cluster, group)));
            Assert.Equal((3, 3), (await ImportAsync(cluster, group, 9), await CommittedAsync(cluster, group)));
        }
    }

    [Fact]
    public async Task Offsets_for_a_deleted_topic_are_not_stored_for_a_new_one_with_its_name()
    {
        await using var cluster = new BrokerCluster(1);
        await cluster.StartAsync(1);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic("t")], false, 7));
        Assert.Equal((-1, -1), (await ImportAsync(cluster, "g", 30, Guid.NewGuid()), await CommittedAsync(cluster, "g")));
        Assert.Equal((0, 0), (await ImportAsync(cluster, "g", 30, cluster.Nodes[1].Metadata.Image.Find("t")!.Id), await CommittedAsync(cluster, "g")));
    }

    [Fact]
    public async Task An_offset_that_may_be_for_lost_records_is_not_stored()
    {
        await using var cluster = new BrokerCluster(1);
        cluster.Nodes[1] = await BrokerCluster.StartNodeAsync(
            cluster.OptionsOf(1) with { ImportableEnd = static (_, _, region) => region == "us" ? 5 : long.MaxValue });
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic("t")], false, 7));
        Assert.Equal((0, 0), (await ImportAsync(cluster, "within", 5), await CommittedAsync(cluster, "within")));
        Assert.Equal((-1, -1), (await ImportAsync(cluster, "beyond", 6), await CommittedAsync(cluster, "beyond")));
    }

    /// <summary>Returns the offset that the coordinator has stored.</summary>
    private static Task<long> ImportAsync(BrokerCluster cluster, string group, long offset, Guid topicId = default) => AskAsync(cluster, group, async client =>
    {
        var imported = new ImportOffsetsRequest.ImportedOffset
        {
            Topic = "t", TopicId = topicId, Offset = offset, CommitTimestampMs = offset,
        };
        using var reply = await client.CallAsync<ImportOffsetsRequest, ImportOffsetsResponse>(
            new() { SourceRegion = "us", Groups = [new() { GroupId = group, Offsets = [imported] }] }, 0);
        return ((ErrorCode)reply.Message.Groups[0].ErrorCode, reply.Message.Groups[0].Reached[0]);
    });

    private static async Task CommitAsync(BrokerCluster cluster, string group, long offset) => await AskAsync(cluster, group, async client =>
    {
        using var reply = await client.CallAsync<OffsetCommitRequest, OffsetCommitResponse>(
            new()
            {
                GroupId = group,
                GenerationIdOrMemberEpoch = -1,
                Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = offset, CommittedMetadata = "" }] }],
            },
            8);
        return ((ErrorCode)reply.Message.Topics[0].Partitions[0].ErrorCode, offset);
    });

    private static Task<long> CommittedAsync(BrokerCluster cluster, string group) => AskAsync(cluster, group, async client =>
    {
        using var reply = await client.CallAsync<OffsetFetchRequest, OffsetFetchResponse>(
            new() { GroupId = group, Topics = [new() { Name = "t", PartitionIndexes = [0] }] }, 7);
        var error = (ErrorCode)reply.Message.ErrorCode;
        return (error, error == ErrorCode.None ? reply.Message.Topics[0].Partitions[0].CommittedOffset : -1);
    });

    /// <summary>Sends a request to the group's coordinator. Finds the coordinator again after each error that clients retry.</summary>
    private static async Task<long> AskAsync(BrokerCluster cluster, string group, Func<FrameClient, Task<(ErrorCode Error, long Offset)>> ask)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var error = ErrorCode.CoordinatorNotAvailable;
        while (!limit.IsCancellationRequested)
        {
            await using var any = await FrameClient.ConnectAsync("127.0.0.1", cluster.Nodes.Values.First().EndPoints[0].Port, "test");
            using var found = await any.CallAsync<FindCoordinatorRequest, FindCoordinatorResponse>(new() { KeyType = 0, CoordinatorKeys = [group] }, 4);
            var coordinator = found.Message.Coordinators[0];
            error = (ErrorCode)coordinator.ErrorCode;
            if (error == ErrorCode.None)
            {
                await using var client = await FrameClient.ConnectAsync(coordinator.Host, coordinator.Port, "test");
                (error, var offset) = await ask(client);
                if (error == ErrorCode.None)
                {
                    return offset;
                }
            }

            Assert.True(error is ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator, $"{error}");
            await Task.Delay(10, CancellationToken.None);
        }

        throw new TimeoutException($"the coordinator of {group} answers {error}");
    }
}
