using Broker.Core.Metadata;
using Broker.Node;
using Tests.Unit.Metadata;

namespace Tests.Unit.Cluster;

/// <summary>All brokers stop, and the one that the controller would elect returns with an older copy of its disk.</summary>
public class OldDiskTests
{
    [Theory]
    [InlineData("1")]
    [InlineData("2")]
    public async Task A_broker_with_an_old_disk_is_not_elected(string minInSync)
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("min.insync.replicas", minInSync), ("retention.ms", "-1")) with { ReplicationFactor = 3 }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        await producer.SendAsync(TimeSpan.FromSeconds(30));
        var (folder, backup) = (Path.Combine(cluster.FolderOf(3), "logs"), Path.Combine(cluster.FolderOf(3), "backup"));
        await cluster.StopAsync(3);
        Copy(folder, backup);
        await cluster.StartAsync(3);
        await UntilInSyncAsync(cluster);
        for (var i = 0; i < 3; i++)
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
        }

        // Broker 3 is the last one in the ISR.
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);
        await cluster.StopAsync(3);
        Directory.Delete(folder, recursive: true);
        Directory.Move(backup, folder);

        await cluster.StartAsync(3, 1, 2);
        await UntilInSyncAsync(cluster);
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(4, node.Partitions.Find("t", 0)!.LogEndOffset));
    }

    /// <summary>The steps of the finding replica-diverged.</summary>
    [Fact]
    public async Task A_replica_with_records_that_the_leader_lacks_says_so_and_follows_once_its_folder_is_moved_away()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("retention.ms", "-1")) with { ReplicationFactor = 3 }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        await producer.SendAsync(TimeSpan.FromSeconds(30));
        await Wait.UntilAsync(() => cluster.Nodes.Values.All(node => node.Partitions.Find("t", 0)?.HighWatermark == 1), "a replica does not know that the record is committed");

        // All brokers lose the record and elect a leader. Then broker 3 gets its earlier disk back.
        await cluster.StopAsync(3);
        await cluster.StopAsync(2);
        await cluster.StopAsync(1);
        var (logs, saved) = (Path.Combine(cluster.FolderOf(3), "logs"), Path.Combine(cluster.FolderOf(3), "saved"));
        Copy(logs, saved);
        for (var id = 1; id <= 3; id++)
        {
            Directory.Delete(Path.Combine(cluster.FolderOf(id), "logs", "t-0"), recursive: true);
        }

        await cluster.StartAsync(1, 2, 3);
        await UntilInSyncAsync(cluster);
        await cluster.StopAsync(3);
        Directory.Delete(logs, recursive: true);
        Directory.Move(saved, logs);
        await cluster.StartAsync(3);
        await Wait.UntilAsync(() => cluster.Nodes[3].Problems().Any(problem => problem is { Kind: BrokerProblemKind.Diverged, Topic: "t" }), "the broker reports no problem");
        Assert.Equal(1, cluster.Nodes[3].Partitions.Find("t", 0)!.LogEndOffset);

        await cluster.StopAsync(3);
        Directory.Move(Path.Combine(logs, "t-0"), saved);
        await cluster.StartAsync(3);
        await Wait.UntilAsync(() => cluster.Nodes[3].IsReady, "the broker does not become ready");
        Assert.DoesNotContain(cluster.Nodes[3].Problems(), problem => problem.Kind == BrokerProblemKind.Diverged);
    }

    private static Task UntilInSyncAsync(BrokerCluster cluster) => Wait.UntilAsync(
        () => cluster.Nodes.Values.All(node => node.Metadata.Image.Find("t")!.Partitions[0].InSync.Count == 3), "a replica is not back in the ISR");

    private static void Copy(string from, string to)
    {
        foreach (var file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }
}
