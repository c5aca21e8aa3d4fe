using Broker.Core.Metadata;
using Broker.Node;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Metadata;

namespace Tests.Unit.Cluster;

public class ReplicatedTopicTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task What_was_acknowledged_survives_its_leader_and_comes_once_and_in_order()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("retention.ms", "-1")) with { ReplicationFactor = 3 }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        await SendAsync(producer, 50);

        var leader = LeaderIn(cluster.Nodes[1]);
        await cluster.StopAsync(leader);
        await SendAsync(producer, 50);
        await cluster.StartAsync(leader);
        await SendAsync(producer, 50);

        Assert.Equal(Enumerable.Range(0, 150).Select(i => (long)i), producer.Offsets);
        await Wait.UntilAsync(
            () => cluster.Nodes.Values.All(n => n.Partitions.Find("t", 0) is { HighWatermark: 150 }) &&
                cluster.Nodes[leader].Metadata.Image.Find("t")!.Partitions[0].InSync.Count == 3,
            "a replica is not back in the ISR");
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(Enumerable.Range(0, 150), Sequences(node)));
    }

    /// <summary>Messages cost more than their bytes. The high watermark travels with the next records.</summary>
    [Fact]
    public async Task An_append_takes_one_request_of_each_follower()
    {
        const int Appends = 100;

        // Idle followers must add no requests, however slow the machine is.
        await using var cluster = new BrokerCluster(3) { MaxLagMs = 600_000, Properties = { ["replica.fetch.wait.max.ms"] = "300000" } };
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("retention.ms", "-1")) with { ReplicationFactor = 3 }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        long Fetches() => cluster.Nodes.Values.Sum(static node => node.Metrics.RequestsOf(ApiKey.Fetch));

        await SendAsync(producer, 10);
        var before = Fetches();
        await SendAsync(producer, Appends);

        // The answers at both ends may not be counted yet.
        Assert.Equal(2, Math.Round((double)(Fetches() - before) / Appends));
    }

    [Fact]
    public async Task Producers_do_not_wait_for_a_follower_that_cannot_store_records()
    {
        await using var cluster = new BrokerCluster(3) { MaxLagMs = 600_000 };
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("retention.ms", "-1")) with { ReplicationFactor = 3 }], false, 7));
        var leader = LeaderIn(cluster.Nodes[1]);
        int InSync() => cluster.Nodes[leader].Metadata.Image.Find("t")?.Partitions[0].InSync.Count ?? 0;

        // A file with the name of the log's folder: the folder cannot be created.
        var obstacle = Path.Combine(cluster.FolderOf((leader % 3) + 1), "logs", "t-0");
        await File.WriteAllTextAsync(obstacle, "");
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        await SendAsync(producer, 3);
        await Wait.UntilAsync(() => InSync() == 2, "the follower is still in the ISR");

        File.Delete(obstacle);
        await Wait.UntilAsync(() => InSync() == 3, "the follower is not back in the ISR");
        await SendAsync(producer, 3);
    }

    [Fact]
    public async Task Only_a_broker_with_a_replica_lists_it_in_its_log_directory()
    {
        await using var cluster = new BrokerCluster(2);
        await cluster.StartAsync(1, 2);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic("t")], false, 7));
        await Wait.UntilAsync(() => cluster.Nodes.Values.All(n => n.Partitions.FindTopic("t") is not null), "a broker does not know the topic");
        foreach (var (id, node) in cluster.Nodes)
        {
            await using var client = await FrameClient.ConnectAsync("127.0.0.1", node.EndPoints[0].Port, "test");
            using var reply = await client.CallAsync<DescribeLogDirsRequest, DescribeLogDirsResponse>(new() { Topics = [new() { Topic = "t", Partitions = [0] }] }, 4);
            Assert.Equal(LeaderIn(cluster.Nodes[1]) == id ? 1 : 0, reply.Message.Results[0].Topics.Count);
        }
    }

    private static int LeaderIn(BrokerNode node) => node.Metadata.Image.Find("t")!.Partitions[0].Leader;

    private static async Task SendAsync(ClusterProducer producer, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await producer.SendAsync(Limit);
        }
    }

    private static List<int> Sequences(BrokerNode node)
    {
        var sequences = new List<int>();
        node.Partitions.Find("t", 0)!.ReadCommitted(0, batches =>
        {
            var walk = new RecordBatchReader(batches);
            while (walk.MoveNext())
            {
                sequences.Add(walk.Header.BaseSequence);
            }
        });
        return sequences;
    }
}
