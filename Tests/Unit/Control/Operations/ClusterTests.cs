using Broker.Core.Metadata;
using Broker.Node;
using Federation.Standalone.Parts;
using Hosting.Ledgers;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Cluster;
using Tests.Unit.Metadata;

namespace Tests.Unit.Operations;

public class ClusterTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private static Task<ClusterReply> CreateAsync(BrokerNode node, string topic, short factor = 3)
        => node.Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic(topic, 3) with { ReplicationFactor = factor }], false, 7)).AsTask();

    [Fact]
    public async Task Three_brokers_share_their_metadata_and_survive_the_loss_of_the_controller()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        await Wait.UntilAsync(
            () => cluster.Nodes.Values.All(n => n.Metadata.Image.Brokers.Count(b => b.Value.IsActive) == 3), "a broker does not know of all three");

        // Each broker has the new topic in its own metadata when it answers.
        foreach (var (id, node) in cluster.Nodes)
        {
            var reply = (ClusterReply.Topics)await CreateAsync(node, $"t{id}");
            Assert.Equal((ErrorCode.None, 3), (reply.Results[0].Error, node.Metadata.Image.Find($"t{id}")!.Partitions[0].InSync.Count));
        }

        var controller = -1;
        await Wait.UntilAsync(() => (controller = cluster.Nodes[1].Metadata.ControllerId) > 0, "no controller is known");
        await cluster.StopAsync(controller);
        var left = cluster.Nodes.Values.First();
        var after = (ClusterReply.Topics)await CreateAsync(left, "after", 2);
        Assert.Equal(ErrorCode.None, after.Results[0].Error);
        await Wait.UntilAsync(
            () => left.Metadata.Image.Topics.Values.SelectMany(t => t.Partitions).All(p => p.Leader > 0 && p.Leader != controller), "a partition has no leader");

        // After its restart, the stopped broker has the topic that it missed.
        await cluster.StartAsync(controller);
        Assert.NotNull(cluster.Nodes[controller].Metadata.Image.Find("after"));
        await Wait.UntilAsync(() => cluster.Nodes[controller].Metadata.Image.IsActive(controller), "the restarted broker does not know that it is active");
    }

    /// <summary>Its listeners close next, and it would take the end of their connections for the end of the other brokers.</summary>
    [Fact]
    public async Task A_controller_that_has_left_keeps_no_sessions_of_brokers()
    {
        await using var cluster = new BrokerCluster(1);
        await cluster.StartAsync(1);
        var (member, broker) = (cluster.Nodes[1].Cluster!, cluster.Nodes[1].Metadata.Image.Brokers[1]);
        var heartbeat = new BrokerHeartbeatRequest { BrokerId = 1, BrokerEpoch = broker.BrokerEpoch };
        Assert.Equal(ErrorCode.None, (ErrorCode)member.Controller!.Hear(heartbeat, CancellationToken.None).ErrorCode);

        await member.LeaveAsync();
        Assert.Equal(ErrorCode.NotController, (ErrorCode)member.Controller.Hear(heartbeat, CancellationToken.None).ErrorCode);
    }

    [Fact]
    public async Task A_single_broker_grows_to_a_cluster_with_all_that_it_has()
    {
        await using var cluster = new BrokerCluster(3);
        var alone = await BrokerCluster.StartNodeAsync(cluster.OptionsOf(2) with { Controllers = [] });
        await CreateAsync(alone, "old", 1);
        var id = alone.Metadata.Image.Find("old")!.Id;
        await alone.StopAsync();

        await cluster.StartAsync(1, 2, 3);
        foreach (var node in cluster.Nodes.Values)
        {
            // The leader epoch is higher, because the broker has restarted.
            await Wait.UntilAsync(
                () => node.Metadata.Image is var image && image.Find("old") is { } old && old.Partitions[0].Leader == 2 && image.LeaderEpochOf(old, 0) > 0,
                "the old topic has no leader");
            Assert.Equal(id, node.Metadata.Image.Find("old")!.Id);
        }

        await cluster.StopAsync(2);
        var refused = await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(cluster.OptionsOf(2) with { Controllers = [] }));
        Assert.Contains("--controllers", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>For example, one of them had a mistake in its configuration, and the others were stopped.</summary>
    [Fact]
    public async Task A_cluster_starts_although_its_brokers_have_waited_for_it_in_vain_before()
    {
        await using var cluster = new BrokerCluster(3);
        foreach (var id in new[] { 1, 2, 3 })
        {
            var replica = new LedgerOptions { Folder = Path.Combine(cluster.FolderOf(id), "quorum"), NodeId = id, Forms = false };
            var (vote, log, _) = LedgerFolder.Open(replica, level: 1, static () => [], RandomAccess.Write);
            log.Dispose();
            vote.Dispose();
        }

        await cluster.StartAsync(1, 2, 3);
        Assert.Equal(3, cluster.Nodes.Count);
    }

    /// <summary>The rest of its data directory still says that it has every committed record.</summary>
    [Fact]
    public async Task A_broker_whose_logs_were_deleted_registers_with_another_directory()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        Guid DirectoryId() => cluster.Nodes[3].Metadata.Image.Brokers[3].DirectoryId;
        var first = DirectoryId();
        await cluster.StopAsync(3);
        await cluster.StartAsync(3);
        Assert.Equal(first, DirectoryId());

        await cluster.StopAsync(3);
        Directory.Delete(Path.Combine(cluster.FolderOf(3), "logs"), recursive: true);
        await cluster.StartAsync(3);
        Assert.NotEqual(first, DirectoryId());
    }

    /// <summary>As after the start of a copy of its data directory on another machine.</summary>
    [Fact]
    public async Task A_broker_stops_when_another_process_has_registered_with_its_node_id()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var metadata = cluster.Nodes[1].Metadata;
        var copy = Clusters.Registration(2, metadata.Image.Brokers[2].DirectoryId) with { ClusterId = BrokerCluster.Id };
        var reply = (ClusterReply.Registered)await metadata.ExecuteAsync(
            new ClusterCommand.RegisterBroker(copy, KeptRecords: true, IsOtherAlive: false, metadata.Image.Brokers[2].BrokerEpoch));
        Assert.Equal(ErrorCode.None, reply.Error);

        Assert.Contains("Another process has registered with node id 2", await cluster.Nodes[2].StoppedItself.WaitAsync(Limit), StringComparison.Ordinal);
        Assert.Contains("broker 2 has stopped", Assert.Single(cluster.Nodes[2].Troubles()), StringComparison.Ordinal);
        Assert.StartsWith("broker 2 has stopped: Another process", await ClusterPart.UntilOneStopsAsync([cluster.Nodes[1], cluster.Nodes[2]]), StringComparison.Ordinal);
        Assert.Equal(copy.IncarnationId, metadata.Image.Brokers[2].IncarnationId);
    }

    [Fact]
    public async Task Directories_of_others_are_refused()
    {
        await using var cluster = new BrokerCluster(1);
        await cluster.StartAsync(1);
        await cluster.StopAsync(1);
        var options = cluster.OptionsOf(1);
        var other = await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(options with { ClusterId = "other" }));
        Assert.Contains($"belongs to cluster {BrokerCluster.Id}, not to other", other.Message, StringComparison.Ordinal);
        var node = await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(options with { NodeId = 5 }));
        Assert.Contains("belongs to broker 1, not to 5", node.Message, StringComparison.Ordinal);
        var nameless = options with { DataDirectory = cluster.FolderOf(9), ClusterId = null };
        Assert.Contains("--cluster-id", (await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(nameless))).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("quorum-state")]
    [InlineData("00000000000000000001.log")]
    public async Task A_damaged_file_of_the_quorum_is_named(string file)
    {
        await using var cluster = new BrokerCluster(1);
        await cluster.StartAsync(1);
        await cluster.StopAsync(1);
        var path = Path.Combine(cluster.FolderOf(1), "quorum", file);
        await File.WriteAllBytesAsync(path, new byte[100]);
        var refused = await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(cluster.OptionsOf(1)));
        Assert.Contains(path, refused.Message, StringComparison.Ordinal);
    }
}
