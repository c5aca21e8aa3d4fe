using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Federation.Control.Moves;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Cluster;
using Tests.Unit.Metadata;
using Tests.Unit.Partitions;

namespace Tests.Unit.Homes;

/// <summary>A cluster whose region was the home of a topic, and has records that the new home lacks.</summary>
public class FormerHomeTests
{
    [Fact]
    public async Task Every_replica_removes_the_records_that_the_new_home_lacks()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("min.insync.replicas", "2")) with { ReplicationFactor = 3 }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        for (var i = 0; i < 5; i++)
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
        }

        var id = cluster.Nodes[1].Metadata.Image.Find("t")!.Id;
        var home = new KafkaHomeCluster([new("127.0.0.1", cluster.Controllers[0].Port)], Clock.System);
        var answer = new HomeAnswer(ErrorCode.RequestTimedOut, null, []);
        await Wait.UntilAsync(
            async () =>
            {
                try
                {
                    answer = await home.AlterHomeAsync(id, new(new RegionId("us"), 2, HomeStep.None, []), [new(0, 2, 5)], TestContext.Current.CancellationToken);
                }
                catch (IOException)
                {
                    // As in production, the request is repeated.
                }

                return answer.Error == ErrorCode.None;
            },
            "the cluster has not removed the records");
        Assert.Equal([2L], answer.Ends);
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(2, node.Partitions.Find("t", 0)!.LogEndOffset));
        await Wait.UntilAsync(
            () => cluster.Nodes[1].Metadata.Image.Find("t")!.Partitions[0].InSync.Count == 3, "a replica is not back in the ISR");
    }

    /// <summary>A consumer that has read the removed records asks where its epoch ends only after an error about its leader epoch (KIP-320).</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Consumers_learn_of_removed_records_through_leader_epochs(int brokers)
    {
        const int Kept = 2 << 16, Removed = 3 << 16;
        await using var cluster = new BrokerCluster(brokers, replicas: brokers);
        await cluster.StartAsync([.. Enumerable.Range(1, brokers)]);
        var id = Guid.NewGuid();
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.OpenMirror(id, "m", 1, "us", 3, []));
        Partition? leader = null;
        await Wait.UntilAsync(
            () => (leader = cluster.Nodes.Values.Select(node => node.Partitions.Find("m", 0)).FirstOrDefault(found => found is { IsLeader: true })) is not null,
            "no broker leads the mirror");
        Assert.Equal(ErrorCode.None, leader!.AppendMirrored(PartitionWorld.Batch(records: 2, leaderEpoch: Kept), 3, 0).Error);
        Assert.Equal(ErrorCode.None, leader.AppendMirrored(PartitionWorld.Batch(records: 3, baseOffset: 2, leaderEpoch: Removed), 3, 0).Error);
        await Wait.UntilAsync(() => leader.HighWatermark == 5, "the records are not committed");

        var cancel = TestContext.Current.CancellationToken;
        var port = cluster.Controllers[leader.Leader - 1].Port;
        await using var consumer = await FrameClient.ConnectAsync("127.0.0.1", port, "test", cancel);
        var fetch = new FetchRequest
        {
            MaxWaitMs = 60_000,
            MinBytes = 1,
            Topics = [new() { Topic = "m", Partitions = [new() { FetchOffset = 5, CurrentLeaderEpoch = Removed, PartitionMaxBytes = 1000 }] }],
        };
        var home = new KafkaHomeCluster([new("127.0.0.1", port)], Clock.System);
        await Wait.UntilAsync(
            async () => (await home.AlterHomeAsync(id, new(new RegionId("ap"), 4, HomeStep.None, []), [new(0, 2, 5)], cancel)).Error == ErrorCode.None,
            "the cluster has not removed the records");

        using var fetched = await consumer.CallAsync<FetchRequest, FetchResponse>(fetch, 12, cancel);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, (ErrorCode)fetched.Message.Responses[0].Partitions[0].ErrorCode);
        using var answer = await consumer.CallAsync<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>(
            new() { Topics = [new() { Topic = "m", Partitions = [new() { CurrentLeaderEpoch = leader.LeaderEpoch, LeaderEpoch = Removed }] }] }, 4, cancel);
        var end = answer.Message.Topics[0].Partitions[0];
        Assert.Equal((ErrorCode.None, Kept, 2L), ((ErrorCode)end.ErrorCode, end.LeaderEpoch, end.EndOffset));
    }

    [Fact]
    public async Task All_brokers_know_the_leader_epochs_in_a_mirror_s_log()
    {
        const int HomeEpoch = 2 << 16;
        await using var cluster = new BrokerCluster(3, replicas: 3);
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.OpenMirror(Guid.NewGuid(), "m", 1, "us", 2, []));
        Partition? leader = null;
        await Wait.UntilAsync(
            () => (leader = cluster.Nodes.Values.Select(node => node.Partitions.Find("m", 0)).FirstOrDefault(found => found is { IsLeader: true })) is not null,
            "no broker leads the mirror");
        Assert.Equal(ErrorCode.None, leader!.AppendMirrored(PartitionWorld.Batch(leaderEpoch: HomeEpoch), 2, 0).Error);
        await Wait.UntilAsync(
            () => cluster.Nodes.Values.All(node
                => node.Metadata.Image is var image && image.Find("m") is { } topic && image.LeaderEpochOf(topic, 0) == HomeEpoch),
            "a broker tells clients a lower leader epoch than the leader does");
    }

    [Fact]
    public void Only_the_leader_can_be_elected_while_a_mirror_removes_records()
    {
        var ledger = Clusters.Of(3, ("default.replication.factor", "3"), ("min.insync.replicas", "2"));
        ledger.Run(new ClusterCommand.OpenMirror(Guid.NewGuid(), "m", 1, "us", 2, []));
        var before = ledger.Partition("m");
        Assert.Equal(ErrorCode.None, LeadAlone(ledger, "m"));
        var after = ledger.Partition("m");
        Assert.Equal($"[{before.Leader}] []", $"{after.InSync} {after.Eligible}");
        Assert.Equal((true, before.LeaderChanges + 1), (after.IsRecovering, after.LeaderChanges));

        // After an interruption, the leader sends the request again. Each time, the leader epoch must rise, so that the followers check their logs again.
        Assert.Equal(ErrorCode.None, LeadAlone(ledger, "m"));
        Assert.Equal(after.LeaderChanges + 1, ledger.Partition("m").LeaderChanges);

        ledger.Create(Ledgers.Topic("t") with { ReplicationFactor = 3 });
        Assert.Equal(ErrorCode.InvalidRequest, LeadAlone(ledger, "t"));
    }

    private static ErrorCode LeadAlone(ClusterLedger ledger, string topic)
    {
        var (image, partition) = (ledger.Image.Find(topic)!, ledger.Partition(topic));
        return ledger.Alter(partition.Leader, new PartitionChange(
            image.Id, 0, ledger.Image.LeaderEpochOf(image, 0), partition.PartitionEpoch, [new InSyncReplica(partition.Leader, -1)], IsRecovering: true)).Error;
    }
}
