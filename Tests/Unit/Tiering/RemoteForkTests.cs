using Broker.Core.Metadata;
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

namespace Tests.Unit.Tiering;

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
        cluster.Properties["remote.log.manager.task.interval.ms"] = "50";
        await cluster.StartAsync([.. Enumerable.Range(1, brokers)]);
        var tiered = Ledgers.Topic(Name, 1, ("remote.storage.enable", "true"), ("local.retention.bytes", "0"), ("retention.ms", "-1"));
        await cluster.Nodes[1].Metadata.ExecuteAsync(
            new ClusterCommand.CreateTopics([tiered with { ReplicationFactor = brokers }], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(static node => node.Port), Name, producerId: 5);
        for (var i = 0; i < 5; i++)
        {
            await producer.SendAsync(TimeSpan.FromSeconds(30));
        }

        var replicas = cluster.Nodes.Values.Select(static node => node.Partitions.Find(Name, 0));
        await Wait.UntilAsync(() => replicas.All(static log => log?.LocalStartOffset == 5), "the disks still have records");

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
