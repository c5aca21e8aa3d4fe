using Broker.Core.Metadata;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Metadata;

namespace Tests.Unit.Cluster;

/// <summary>Consumers that read from the follower in their own rack (KIP-392).</summary>
public class NearReplicaTests
{
    private const int Records = 3;

    // The last version with topic names.
    private const short FetchVersion = 12;

    [Fact]
    public async Task A_consumer_is_sent_to_the_follower_in_its_rack_and_reads_what_is_committed()
    {
        await using var cluster = new BrokerCluster(2, replicas: 2) { IsRackAware = true };
        await cluster.StartAsync(1, 2);
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("min.insync.replicas", "2")) with { ReplicationFactor = 2 }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        for (var i = 0; i < Records; i++)
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
        }

        var leader = cluster.Nodes[1].Metadata.Image.Find("t")!.Partitions[0].Leader;
        var follower = 3 - leader;
        Assert.Equal((ErrorCode.None, follower, false), await FetchAsync(cluster, leader, $"rack-{follower}", offset: 0));
        Assert.Equal((ErrorCode.None, -1, true), await FetchAsync(cluster, leader, $"rack-{leader}", offset: 0));
        Assert.Equal((ErrorCode.None, -1, true), await FetchAsync(cluster, leader, "", offset: 0));

        // The answer waits until the follower knows that the last record is committed.
        Assert.Equal((ErrorCode.None, -1, true), await FetchAsync(cluster, follower, $"rack-{follower}", offset: Records - 1));
        Assert.Equal((ErrorCode.OffsetNotAvailable, -1, false), await FetchAsync(cluster, follower, $"rack-{follower}", offset: Records + 1));
        Assert.Equal((ErrorCode.NotLeaderOrFollower, -1, false), await FetchAsync(cluster, follower, "", offset: 0));
    }

    private static async Task<(ErrorCode Error, int Preferred, bool HasRecords)> FetchAsync(BrokerCluster cluster, int broker, string rack, long offset)
    {
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", cluster.Controllers[broker - 1].Port, "test");
        using var reply = await client.CallAsync<FetchRequest, FetchResponse>(
            new()
            {
                MaxWaitMs = 30_000,
                MinBytes = 1,
                SessionEpoch = -1,
                RackId = rack,
                Topics = [new() { Topic = "t", Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 1_000_000 }] }],
            },
            FetchVersion);
        var partition = reply.Message.Responses[0].Partitions[0];
        return ((ErrorCode)partition.ErrorCode, partition.PreferredReadReplica, partition.Records.LengthBytes > 0);
    }
}
