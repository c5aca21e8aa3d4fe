using System.Net;
using System.Net.Sockets;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Listening;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Cluster;
using Tests.Unit.Metadata;
using Tests.Unit.Transport;

namespace Tests.Unit.Node;

/// <summary>Which nodes a cluster accepts, depending on the settings that they were started with.</summary>
public class ClusterSettingsTests
{
    [Fact]
    public async Task A_controller_without_a_broker_votes_and_stores_nothing()
    {
        await using var cluster = new BrokerCluster(3);
        var starting = BrokerCluster.StartNodeAsync(cluster.OptionsOf(1) with { IsOnlyController = true });
        await cluster.StartAsync(2, 3);
        cluster.Nodes[1] = await starting;
        var topic = new ClusterCommand.CreateTopics([Ledgers.Topic("t", 3) with { ReplicationFactor = 2 }], false, 7);
        var reply = (ClusterReply.Topics)await cluster.Nodes[2].Metadata.ExecuteAsync(topic);
        Assert.Equal((ErrorCode.None, "2, 3"), (reply.Results[0].Error, string.Join(", ", cluster.Nodes[2].Metadata.Image.Brokers.Keys.Order())));

        // The controller and the last broker are a majority.
        await cluster.StopAsync(3);
        await Wait.UntilAsync(
            () => cluster.Nodes[2].Metadata.Image.Find("t")!.Partitions.All(p => p.Leader == 2), "broker 2 does not lead all partitions");
    }

    [Fact]
    public async Task Nodes_with_other_controllers_or_of_another_region_are_refused()
    {
        await using var cluster = new BrokerCluster(1);
        await cluster.StartAsync(1);
        var options = New(cluster, 9);
        async Task<string> RefusalAsync(BrokerOptions wrong) => (await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(wrong))).Message;

        Assert.Contains(
            "has the controllers 1, and the sender has 1, 9: start all with the same list",
            await RefusalAsync(options with { Controllers = [.. cluster.Controllers, new(9, "127.0.0.1", 9)] }),
            StringComparison.Ordinal);
        Assert.Contains("another region", await RefusalAsync(options with { RegionSlot = 1 }), StringComparison.Ordinal);
        Assert.Contains("has to be one of the controllers: 1@", await RefusalAsync(options with { IsOnlyController = true }), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_broker_with_the_node_id_of_another_one_is_refused_and_takes_nothing_over()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var quorum = cluster.Nodes[1].Cluster!.Host!;
        await Wait.UntilAsync(() => quorum.Status.Voters.Count == 3, "a controller does not vote");

        var log = new LogLines();
        using var stop = new CancellationTokenSource();
        var starting = BrokerNode.StartAsync(New(cluster, 2) with { Logger = log }, stop.Token);
        await Wait.UntilAsync(
            () => starting.IsCompleted || log.Lines.Any(static line => line.Contains("Another broker with node id 2 is alive", StringComparison.Ordinal)),
            "the second broker 2 is not refused");

        // It tries again, because the other process may have stopped.
        Assert.False(starting.IsCompleted);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
        Assert.Contains(cluster.Nodes[2].Cluster!.Host!.Key, quorum.Status.Voters.Select(v => v.Key));
    }

    [Fact]
    public async Task A_new_broker_starts_although_a_controller_does_not_answer()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var quorum = cluster.Nodes[2].Cluster!.Host!;
        await Wait.UntilAsync(() => quorum.Status.Voters.Count == 3, "a controller does not vote");
        await cluster.StopAsync(1);

        // Like a frozen process, it only accepts connections.
        using var frozen = new TcpListener(IPAddress.Loopback, 0);
        frozen.Start();
        var port = ((IPEndPoint)frozen.LocalEndpoint).Port;
        cluster.Nodes[9] = await BrokerCluster.StartNodeAsync(New(cluster, 9) with { Controllers = [new(1, "127.0.0.1", port), .. cluster.Controllers.Skip(1)] });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_limit_of_connections_can_be_changed_while_the_broker_runs(bool isCluster)
    {
        await using var cluster = new BrokerCluster(1);
        var node = await BrokerCluster.StartNodeAsync(cluster.OptionsOf(1) with { Controllers = isCluster ? cluster.Controllers : [] });
        cluster.Nodes[1] = node;
        async Task LimitAsync(string connections)
        {
            var changes = new ConfigChanges(4, "", [Ledgers.Set("max.connections", connections)]);
            var reply = (ClusterReply.Configs)await node.Metadata.ExecuteAsync(new ClusterCommand.AlterConfigs([changes], false));
            Assert.Equal(ErrorCode.None, Assert.Single(reply.Results).Error);
        }

        async Task<FrameClient> ConnectAsync()
        {
            var client = await FrameClient.ConnectAsync("127.0.0.1", node.EndPoints[0].Port, "test");
            using var metadata = await client.CallAsync<MetadataRequest, MetadataResponse>(new() { Topics = null }, 13);
            return client;
        }

        await LimitAsync("1");
        await using var first = await ConnectAsync();
        using var refused = new TcpClient();
        await refused.ConnectAsync(node.EndPoints[0]);
        Assert.Equal(0, await refused.GetStream().ReadAsync(new byte[1]));

        await LimitAsync("2");
        await using var second = await ConnectAsync();
    }

    /// <summary>A broker with a new directory and a free port.</summary>
    private static BrokerOptions New(BrokerCluster cluster, int id) => cluster.OptionsOf(1) with
    {
        NodeId = id,
        DataDirectory = cluster.FolderOf(10 + id),
        Listeners = [new Listener("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0), "127.0.0.1", 0)],
    };
}
