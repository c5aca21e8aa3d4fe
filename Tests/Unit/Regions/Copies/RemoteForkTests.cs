using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Broker.Stores;
using Federation.Control.Moves;
using Federation.Core.Homes;
using Hosting;
using Protocol.Wire;
using Tests.Unit.Cluster;
using Tests.Unit.Homes;
using Tests.Unit.Metadata;
using Tests.Unit.Partitions;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Copies;

/// <summary>A former home returns after its local retention. Only its bucket has the records that the new home lacks.</summary>
public sealed class RemoteForkTests : IDisposable
{
    private const string Name = "demo.orders";
    private readonly DirectoryInfo _bucket = Directory.CreateTempSubdirectory("bucket-");

    public void Dispose() => _bucket.Delete(recursive: true);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task The_region_keeps_these_records_as_a_fork_and_follows_again(short brokers)
    {
        using var store = new FolderStore(_bucket.FullName, Clock.System);
        await using var cluster = new BrokerCluster(brokers, replicas: brokers) { Tiering = new(store) };
        await UploadFiveRecordsAsync(cluster);
        var replicas = ReplicasOf(cluster);
        var topic = new OrdersLedger().Orders with { HomeId = replicas.First()!.Topic.Id, Home = Us, Partitions = 1, FencingEpoch = 2 };
        var (task, fork) = (new HomeTask(Us, 2, HomeStep.None, []), new TopicFork(Eu, 2, "orders.fork-2", [new(0, 2, 5)]));
        var home = new KafkaHomeCluster([new("127.0.0.1", cluster.Controllers[0].Port)], Clock.System);
        await RepeatAsync(async () => (await home.AlterHomeAsync(topic.HomeId!.Value, task, [], default)).Ends is [5]);
        await RepeatAsync(async () => await home.KeepAsync(topic, fork, default) is null);
        await RepeatAsync(async () => (await home.AlterHomeAsync(topic.HomeId!.Value, task, fork.Ranges, default)).Ends is [2]);

        var next = PartitionWorld.Batch(baseOffset: 2, leaderEpoch: 2 << 16);
        await RepeatAsync(async () => (await home.AppendAsync(new(topic, 0, next, 0, 2), default)).Error == ErrorCode.None);
        await Wait.UntilAsync(() => replicas.All(static log => log is { LogStartOffset: 0, LogEndOffset: 3 }), "a replica does not follow");
        Assert.NotEmpty((await home.ReadAsync(Name, 0, 0, 1, default)).Records);
        Assert.Equal(next, (await home.ReadAsync(Name, 0, 2, 1, default)).Records);
        Assert.Equal([5L], (await home.ReadReplicasAsync([fork.IdOf(topic)], default))![0].Ends);
    }

    /// <summary>The truncation has deleted the objects of the offsets 2 to 4, which the old disks still take for their history.</summary>
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, true)]
    public async Task Disks_from_before_the_truncation_keep_their_local_records_and_follow_again(short brokers, bool hasUploadedOthers)
    {
        using var store = new FolderStore(_bucket.FullName, Clock.System);
        await using var cluster = new BrokerCluster(brokers, replicas: brokers) { Tiering = new(store) };
        await UploadFiveRecordsAsync(cluster);
        var (id, folder) = (ReplicasOf(cluster).First()!.Topic.Id, Path.GetDirectoryName(cluster.FolderOf(1))!);
        var topic = new OrdersLedger().Orders with { HomeId = id, Home = Us, Partitions = 1, FencingEpoch = 2 };
        var home = new KafkaHomeCluster([new("127.0.0.1", cluster.Controllers[0].Port)], Clock.System);
        var (task, next) = (new HomeTask(Us, 2, HomeStep.None, []), PartitionWorld.Batch(baseOffset: 2, leaderEpoch: 2 << 16));
        await SetLocalRetentionAsync(cluster, "-2");
        await using (var producer = new ClusterProducer(cluster.Controllers.Select(static node => node.Port), Name, producerId: 6))
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
        }

        var oldDisks = new Dictionary<string, byte[]>();
        await RestartAsync(cluster, () =>
            oldDisks = Directory.GetFiles(folder, "*", SearchOption.AllDirectories).ToDictionary(static file => file, File.ReadAllBytes));
        await RepeatAsync(async () => (await home.AlterHomeAsync(id, task, [new(0, 2, 6)], default)).Ends is [2]);
        await SetLocalRetentionAsync(cluster, "0");
        if (hasUploadedOthers)
        {
            await RepeatAsync(async () => (await home.AppendAsync(new(topic, 0, next, 0, 2), default)).Error == ErrorCode.None);
            await Wait.UntilAsync(() => ReplicasOf(cluster).All(static log => log?.LocalStartOffset == 3), "the record is not uploaded");
        }

        await Wait.UntilAsync(() => _bucket.GetFiles("*04-*.log", SearchOption.AllDirectories) is [], "the objects stay");
        await RestartAsync(cluster, () =>
        {
            Array.ForEach(Directory.GetDirectories(folder), static disk => Directory.Delete(disk, recursive: true));
            foreach (var (file, content) in oldDisks)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(file)!);
                File.WriteAllBytes(file, content);
            }
        });

        await RepeatAsync(async () => (await home.AlterHomeAsync(id, task, [], default)).Error == ErrorCode.None);
        await Wait.UntilAsync(() => ReplicasOf(cluster).All(static log => log?.LogEndOffset == 2), "a replica is not truncated");
        await RepeatAsync(async () => (await home.AppendAsync(new(topic, 0, next, 0, 2), default)).Error == ErrorCode.None);
        Assert.NotEmpty((await home.ReadAsync(Name, 0, 0, 1, default)).Records);
        Assert.Equal(next, (await home.ReadAsync(Name, 0, 2, 1, default)).Records);
        Assert.NotEmpty(Directory.GetDirectories(folder, "*.5-5-kept", SearchOption.AllDirectories));
        Assert.All(ReplicasOf(cluster), static log => Assert.Empty(log!.History.Tier!.Status.Manifest?.Abandoned ?? []));
    }

    private static IEnumerable<Partition?> ReplicasOf(BrokerCluster cluster) =>
        cluster.Nodes.Values.Select(static node => node.Partitions.Find(Name, 0));

    /// <summary>Each record gets an object of its own.</summary>
    private static async Task UploadFiveRecordsAsync(BrokerCluster cluster)
    {
        cluster.Properties["remote.log.manager.task.interval.ms"] = "50";
        await cluster.StartAsync([.. cluster.Controllers.Select(static node => node.NodeId)]);
        var tiered = Ledgers.Topic(Name, 1, ("remote.storage.enable", "true"), ("local.retention.bytes", "0"), ("retention.ms", "-1"));
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([tiered with { ReplicationFactor = (short)cluster.Nodes.Count }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(static node => node.Port), Name, producerId: 5);
        for (var end = 1; end <= 5; end++)
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
            await Wait.UntilAsync(() => ReplicasOf(cluster).All(log => log?.LocalStartOffset == end), "the disks still have records");
        }
    }

    private static async Task SetLocalRetentionAsync(BrokerCluster cluster, string bytes)
    {
        ConfigChanges changes = new((sbyte)ConfigResourceType.Topic, Name, [new ConfigChange("local.retention.bytes", 0, bytes)]);
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.AlterConfigs([changes], false));
        await Wait.UntilAsync(() => ReplicasOf(cluster).All(log => log!.Topic.Image.Configs["local.retention.bytes"] == bytes));
    }

    private static async Task RestartAsync(BrokerCluster cluster, Action whileStopped)
    {
        int[] ids = [.. cluster.Nodes.Keys];
        await Task.WhenAll(ids.Select(cluster.StopAsync));
        whileStopped();
        await cluster.StartAsync(ids);
    }

    /// <summary>Control repeats each step, because brokers learn of a change one after the other.</summary>
    private static Task RepeatAsync(Func<Task<bool>> step) => Wait.UntilAsync(async () =>
    {
        try
        {
            return await step();
        }
        catch (IOException)
        {
            return false;
        }
    });
}
