using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Cluster;
using Hosting;
using Tests.Unit.Metadata;

namespace Tests.Unit.Cluster;

/// <summary>All brokers stop, and some return with older copies of their disks.</summary>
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

    /// <summary>The disk is copied while its broker runs. The third broker keeps the metadata, and has no replica.</summary>
    [Theory]
    [InlineData("1")]
    [InlineData("2")]
    public async Task A_broker_with_an_old_disk_waits_for_the_intact_replica_that_returns_later(string minInSync)
    {
        await using var cluster = new BrokerCluster(3) { SessionTimeoutMs = 3000 };
        await cluster.StartAsync(1, 2, 3);
        var topic = new NewTopic("t", -1, -1, [new(0, [1, 2])], [new("min.insync.replicas", minInSync), new("retention.ms", "-1")]);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([topic], false, 7));
        await Wait.UntilAsync(
            () => cluster.Nodes[3].Metadata.Image.Stamps.Count == 3 && cluster.Nodes[3].Cluster!.Host!.Status.Voters.Count == 3,
            "a broker has no stamp, or does not vote");
        var (folder, backup) = (Path.Combine(cluster.FolderOf(1), "logs"), Path.Combine(cluster.FolderOf(1), "backup"));
        Copy(folder, backup);
        var copied = DiskReports.ReadStamp(backup);
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5);
        await producer.SendAsync(TimeSpan.FromSeconds(30));
        await Wait.UntilAsync(() => copied.IsBehind(cluster.Nodes[3].Metadata.Image.Stamps[1]), "the stamp does not advance");

        await cluster.StopAsync(2);
        await cluster.StopAsync(1);
        Directory.Delete(folder, recursive: true);
        Directory.Move(backup, folder);
        await cluster.StartAsync(1);
        await Wait.UntilAsync(() => cluster.Nodes[1].Metadata.Image.IsActive(1), "the broker is not unfenced");
        Assert.Equal(PartitionImage.NoLeader, cluster.Nodes[1].Metadata.Image.Find("t")!.Partitions[0].Leader);

        await cluster.StartAsync(2);
        await Wait.UntilAsync(() => cluster.Nodes[1].Metadata.Image.Find("t")!.Partitions[0].InSync.Count == 2, "a replica is not in sync");
        Assert.All([1, 2], id => Assert.Equal(1, cluster.Nodes[id].Partitions.Find("t", 0)!.LogEndOffset));
    }

    [Fact]
    public async Task A_broker_that_appends_nothing_stamps_its_disk_only_once()
    {
        await using var cluster = new BrokerCluster(1);
        await cluster.StartAsync(1);
        var (node, folder) = (cluster.Nodes[1], Path.Combine(cluster.FolderOf(1), "logs"));
        await Wait.UntilAsync(() => node.Metadata.Image.Stamps.Count == 1, "the broker has no stamp");
        var reports = new DiskReports(node.Metadata, node.Partitions, folder);
        for (var i = 0; i < 3; i++)
        {
            await reports.ReportAsync(TestContext.Current.CancellationToken);
        }

        Assert.Equal(new(node.Metadata.IncarnationId, 2), node.Metadata.Image.Stamps[1]);
        Assert.Equal(node.Metadata.Image.Stamps[1], DiskReports.ReadStamp(folder));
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

    [Fact]
    public async Task Two_brokers_with_old_disks_follow_the_intact_one_that_starts_with_them()
    {
        await using var cluster = new BrokerCluster(3);
        await LeaveTopicOnlyOnBroker3Async(cluster);
        await cluster.StartAsync(1, 2, 3);
        await AssertTopicIsBackAsync(cluster);
    }

    /// <summary>The steps of "Most brokers have old disks" in docs/runbooks/old-disks.md.</summary>
    /// <param name="changes">How much metadata the two brokers write without the intact one. With 60 changes, a snapshot replaces their logs.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(25)]
    [InlineData(60)]
    public async Task The_intact_broker_does_not_follow_two_with_old_disks_and_brings_its_topic_back(int changes)
    {
        await using var cluster = new BrokerCluster(3);
        await LeaveTopicOnlyOnBroker3Async(cluster);
        cluster.SessionTimeoutMs = 1000;
        await cluster.StartAsync(1, 2);
        for (var i = 0; i < changes; i++)
        {
            var large = string.Join(',', Enumerable.Range(10_000, 2500).Select(static partition => $"{partition}:1"));
            var reply = await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics(
                [Ledgers.Topic($"later-{i}", 1, ("leader.replication.throttled.replicas", large)) with { ReplicationFactor = -1 }], false, (ulong)(100 + i)));
            Assert.NotNull(Assert.Single(((ClusterReply.Topics)reply).Results).Topic);
        }

        if (changes == 60)
        {
            // A controller keeps entries from before its snapshot in memory until it stops.
            await StopAllAsync(cluster);
            await cluster.StartAsync(1, 2);
        }

        var refusal = await Assert.ThrowsAsync<BrokerStartException>(() => cluster.StartAsync(3));
        Assert.Contains("rename the folder `quorum` in this one to `metadata`", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(changes == 60, refusal.Message.Contains("snapshot lacks partitions of t", StringComparison.Ordinal));

        await StopAllAsync(cluster);
        Directory.Move(cluster.FolderOf(1), $"{cluster.FolderOf(1)}-aside");
        Directory.Move(cluster.FolderOf(2), $"{cluster.FolderOf(2)}-aside");
        Directory.Move(Path.Combine(cluster.FolderOf(3), "quorum"), Path.Combine(cluster.FolderOf(3), "metadata"));
        cluster.SessionTimeoutMs = 10_000;
        await cluster.StartAsync(1, 2, 3);
        await AssertTopicIsBackAsync(cluster);
    }

    /// <summary>Topic t gets one record. Then all brokers stop, and an hour later brokers 1 and 2 have disks from before the topic.</summary>
    private static async Task LeaveTopicOnlyOnBroker3Async(BrokerCluster cluster)
    {
        await cluster.StartAsync(1, 2, 3);
        await Wait.UntilAsync(() => cluster.Nodes.Values.All(static node => node.Cluster!.Host!.Status.Voters.Count == 3), "a broker does not vote");
        await StopAllAsync(cluster);
        string[] old = [cluster.FolderOf(1), cluster.FolderOf(2)];
        Array.ForEach(old, static folder => Copy(folder, $"{folder}-old"));
        await cluster.StartAsync(1, 2, 3);
        await cluster.Nodes[3].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([Ledgers.Topic("t", 1, ("min.insync.replicas", "2"), ("retention.ms", "-1")) with { ReplicationFactor = 3 }], false, 7));
        await UntilInSyncAsync(cluster);
        await using (var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 5))
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
        }

        await StopAllAsync(cluster);
        foreach (var folder in old)
        {
            Directory.Delete(folder, recursive: true);
            Directory.Move($"{folder}-old", folder);
        }

        cluster.Clock = new Clock(new AnHourLater());
    }

    private static async Task AssertTopicIsBackAsync(BrokerCluster cluster)
    {
        await UntilInSyncAsync(cluster);
        Assert.All(cluster.Nodes.Values, static node => Assert.Equal(1, node.Partitions.Find("t", 0)!.LogEndOffset));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(c => c.Port), "t", producerId: 6);
        await producer.SendAsync(TimeSpan.FromSeconds(30));
        Assert.Equal([1L], producer.Offsets);
    }

    /// <summary>The controller is the last one, so that no election uses another epoch.</summary>
    private static async Task StopAllAsync(BrokerCluster cluster)
    {
        foreach (var node in cluster.Nodes.Values.OrderBy(static node => node.Metadata.ControllerId == node.Options.NodeId).ToList())
        {
            await cluster.StopAsync(node.Options.NodeId);
        }
    }

    private static Task UntilInSyncAsync(BrokerCluster cluster) => Wait.UntilAsync(
        () => cluster.Nodes.Values.All(node => node.Metadata.Image.Find("t")?.Partitions[0].InSync.Count == 3), "a replica is not back in the ISR");

    private static void Copy(string from, string to)
    {
        foreach (var file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    private sealed class AnHourLater : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddHours(1);
    }
}
