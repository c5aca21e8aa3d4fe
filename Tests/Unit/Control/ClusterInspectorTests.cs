using System.Globalization;
using System.Net;
using Broker.Core.Metadata;
using Federation.Control.Clusters;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Tests.Unit.Cluster;
using Tests.Unit.Metadata;

namespace Tests.Unit.Control;

public class ClusterInspectorTests
{
    [Fact]
    public async Task A_lost_broker_shows_in_brokers_and_partitions()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var inspector = new ClusterInspector([.. cluster.Controllers.Select(c => new DnsEndPoint(c.Host, c.Port))], Clock.System);
        NewTopic[] topics =
        [
            new("all", -1, -1, [new PartitionAssignment(0, [1, 2, 3])], [new("min.insync.replicas", "3")]),
            new("one", -1, -1, [new PartitionAssignment(0, [1])], []),
        ];
        await cluster.Nodes[3].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics(topics, false, 1));

        // The inspector asks another broker, which may learn of the topics later.
        await Wait.UntilAsync(() => cluster.Nodes.Values.All(n => n.Metadata.Image.Find("one") is not null), "a broker does not know the new topics");
        var well = await inspector.DescribeAsync(CancellationToken.None);
        Assert.Equal((3, 2, 0, 0, 0), (well.Brokers.Length, well.Partitions, well.Offline.Count, well.UnderMinIsr.Count, well.UnderReplicated.Count));

        var (findings, names) = await inspector.ExamineWithIdsAsync(isMirror: null, CancellationToken.None);
        Assert.Empty(findings);
        Assert.Equal(["all", "one"], names!.Keys.Order());

        await cluster.StopAsync(1);
        await Wait.UntilAsync(() => !cluster.Nodes[2].Metadata.Image.IsActive(1) && cluster.Nodes[2].Metadata.Image.Brokers[1].IsFenced, "broker 1 is not fenced");
        var after = await inspector.DescribeAsync(CancellationToken.None);
        Assert.Equal(["fenced", "running", "running"], after.Brokers.Select(b => b.State));
        Assert.Equal(["one-0"], after.Offline.First);
        Assert.Equal(["all-0", "one-0"], after.UnderMinIsr.First);
        Assert.Equal(["all-0", "one-0"], after.UnderReplicated.First);
        Assert.NotEqual(1, after.Controller);
        Assert.Equal(
            ["broker-down 1", "partitions-offline one", "partitions-under-min-isr all"],
            (await inspector.ExamineWithIdsAsync(isMirror: null, CancellationToken.None)).Findings
                .Select(finding => $"{finding.Code} {finding.Subject.Name}").Order());

        // The metrics of all brokers together count each partition and broker once.
        string[] ones =
            ["broker_under_min_isr_partitions", "broker_under_replicated_partitions", "broker_offline_partitions", "broker_fenced_brokers", "broker_active_controller"];
        await Wait.UntilAsync(() => ones.All(metric => Sum(cluster, metric) == 1), "the sum of a metric over all brokers is not 1");
    }

    /// <summary>The last broker's metadata still shows the second one as running, because no controller can fence it.</summary>
    [Fact]
    public async Task A_cluster_that_has_lost_most_controllers_does_not_look_healthy()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var inspector = new ClusterInspector([.. cluster.Controllers.Select(c => new DnsEndPoint(c.Host, c.Port))], Clock.System);
        var last = cluster.Nodes[3];
        await Wait.UntilAsync(() => last.IsReady && Sum(cluster, "broker_has_controller") == 3, "a broker has no controller");

        await cluster.StopAsync(1);
        await cluster.StopAsync(2);
        await Wait.UntilAsync(() => !last.IsReady, "the last broker stays ready");
        Assert.Equal("broker 3: reaches no controller", last.NotReadyReason);
        Assert.Equal(0, Sum(cluster, "broker_has_controller"));
        Assert.Contains(last.Troubles(), static text => text.Contains("reaches no controller", StringComparison.Ordinal));

        var finding = Assert.Single((await inspector.ExamineWithIdsAsync(isMirror: null, CancellationToken.None)).Findings);
        Assert.Equal(("cluster-without-controller", Severity.Critical), (finding.Code, finding.Severity));
        Assert.Contains("brokers that do not answer: 1, 2", finding.Evidence, StringComparison.Ordinal);
        var described = await inspector.DescribeAsync(CancellationToken.None);
        Assert.Equal(-1, described.Controller);
        Assert.Equal(["unreachable", "unreachable", "no-controller"], described.Brokers.Select(b => b.State));
        Assert.StartsWith("the cluster has no controller", (await Assert.ThrowsAnyAsync<IOException>(() => inspector.PartitionsAsync("t", CancellationToken.None))).Message, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<IOException>(() => new ReplicaMover(inspector).ElectAsync(null, CancellationToken.None));
    }

    [Fact]
    public async Task Bytes_move_although_all_brokers_have_equally_many_replicas()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var mover = new ReplicaMover(new([.. cluster.Controllers.Select(c => new DnsEndPoint(c.Host, c.Port))], Clock.System));
        var first = cluster.Nodes[1];
        await first.Metadata.ExecuteAsync(new ClusterCommand.CreateTopics(
            [new("t", -1, -1, [.. Enumerable.Range(0, 9).Select(i => new PartitionAssignment(i, [1 + (i / 3)]))], [])], false, 1));
        foreach (var index in Enumerable.Range(0, 3))
        {
            await Wait.UntilAsync(() => first.Partitions.FindTopic("t")?.Partitions[index].IsWritable == true);
            var batch = new Protocol.Wire.Records.RecordBatchBuilder();
            batch.Append(Clock.System.WallMs, (byte[]?)null, new byte[1_010_000]);
            Assert.Equal(Protocol.Wire.ErrorCode.None, first.Partitions.FindTopic("t")!.Partitions[index].Append(batch.Build(), 9).Error);
        }

        await Wait.UntilAsync(() => cluster.Nodes.Values.All(node => node.Metadata.Image.Find("t") is not null));
        var plan = await mover.MoveAsync(new(), null, CancellationToken.None);
        Assert.Equal([(3L, 1L), (0L, 1L), (0L, 1L)], plan.Brokers!.Select(b => (b.Bytes / 1_000_000, b.PlannedBytes / 1_000_000)));
        Assert.Equal(2, plan.Moves.Sum(move => move.LeftBytes) / 1_000_000);
        await Wait.UntilAsync(async () => await mover.MoveAsync(new() { DryRun = true }, null, CancellationToken.None)
            is { Moves: [], Brokers: { } brokers } && brokers.All(broker => broker.Bytes / 1_000_000 == 1));
    }

    [Fact]
    public async Task Replicas_and_leaders_move_until_all_brokers_have_equally_many()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var inspector = new ClusterInspector([.. cluster.Controllers.Select(c => new DnsEndPoint(c.Host, c.Port))], Clock.System);
        var mover = new ReplicaMover(inspector);
        var metadata = cluster.Nodes[1].Metadata;
        await metadata.ExecuteAsync(new ClusterCommand.CreateTopics(
            [new("t", -1, -1, [.. Enumerable.Range(0, 3).Select(i => new PartitionAssignment(i, [1, 2]))], [])], false, 1));

        var refused = await mover.MoveAsync(new() { Without = [9] }, null, CancellationToken.None);
        Assert.Equal((FederationError.Invalid, "there is no broker 9; the cluster has 1, 2, 3"), (refused.Error, refused.Message));
        Assert.Equal(FederationError.Invalid, (await mover.MoveAsync(new() { Without = [3], Replicas = 3 }, "t", CancellationToken.None)).Error);
        Assert.Equal(FederationError.NotFound, (await mover.MoveAsync(new(), "none", CancellationToken.None)).Error);
        var plan = await mover.MoveAsync(new() { DryRun = true }, null, CancellationToken.None);
        Assert.Equal([3, 3], plan.Moves.SelectMany(m => m.Adding));
        Assert.Equal("[1, 2]", $"{metadata.Image.Find("t")!.Partitions[0].Replicas}");

        var first = await mover.MoveAsync(new(), null, CancellationToken.None, atMost: 1);
        Assert.Equal(1, first.Begun);
        Assert.Equal(plan.Moves.Length, first.Moves.Length);
        await Wait.UntilAsync(() => !metadata.Image.Find("t")!.Partitions.Any(p => p.IsReassigning), "the first replica does not move");
        Assert.Single(metadata.Image.Find("t")!.Partitions, p => p.Replicas.Contains(3));
        Assert.Null((await mover.MoveAsync(new(), null, CancellationToken.None)).Begun);
        await Wait.UntilAsync(() => !metadata.Image.Find("t")!.Partitions.Any(p => p.IsReassigning), "the replicas do not move");
        await mover.ElectAsync("t", CancellationToken.None);
        var after = await inspector.DescribeAsync(CancellationToken.None);
        Assert.Equal([(1, 2), (1, 2), (1, 2)], after.Brokers.Select(b => (b.Leads, b.Replicas)));
        Assert.Null(after.Moves);
        Assert.Equal(FederationError.Invalid, (await mover.RequireInSyncAsync(0, CancellationToken.None))?.Error);
        Assert.Equal(FederationError.Conflict, (await mover.RequireInSyncAsync(3, CancellationToken.None))?.Error);
        Assert.Equal(1, metadata.Settings.Int("min.insync.replicas"));
        Assert.Null(await mover.RequireInSyncAsync(2, CancellationToken.None));
        await Wait.UntilAsync(() => metadata.Settings.Int("min.insync.replicas") == 2, "min.insync.replicas does not change");
        Assert.Equal([0, 1, 2], (await inspector.PartitionsAsync("t", CancellationToken.None))!.Partitions.Select(p => p.Partition));
    }

    private static long Sum(BrokerCluster cluster, string metric) => cluster.Nodes.Values.Sum(node =>
    {
        using var text = new StringWriter();
        node.WriteMetrics(text);
        return long.Parse(text.ToString().Split('\n').Single(line => line.StartsWith($"{metric} ", StringComparison.Ordinal)).Split(' ')[1], CultureInfo.InvariantCulture);
    });
}
