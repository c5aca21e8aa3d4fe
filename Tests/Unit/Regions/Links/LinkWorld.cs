using System.Collections.Concurrent;
using System.Net;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Mirror;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using Tests.Unit.Mirroring;

namespace Tests.Unit.Links;

/// <summary>Clusters of one real broker each, and real link processes, in this process. The first letter of a cluster's name gives its producer ids.</summary>
internal sealed class LinkWorld : IAsyncDisposable
{
    public static readonly MirrorSettings Settings = new() { MinBackoff = TimeSpan.FromMilliseconds(10), MaxBackoff = TimeSpan.FromMilliseconds(200) };

    private readonly Stack<IAsyncDisposable> _parts = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();

    public LinkLedger Ledger { get; } = new();

    public ConcurrentDictionary<string, ClusterAddress> Clusters { get; } = new();

    public static async Task CommitAsync(TestRegion cluster, string group, string topic, long offset) => await Wait.UntilAsync(async () =>
    {
        await cluster.AskAsync<FindCoordinatorRequest, FindCoordinatorResponse>(new() { CoordinatorKeys = [group] });
        var request = new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = topic, Partitions = [new() { CommittedOffset = offset }] }] };
        return (await cluster.AskAsync<OffsetCommitRequest, OffsetCommitResponse>(request, 9)).Topics[0].Partitions[0].ErrorCode == 0;
    });

    /// <summary>Waits until a group has this offset in a topic's first partition.</summary>
    public static Task UntilCommittedAsync(TestRegion cluster, string group, string topic, long offset) => Wait.UntilAsync(async () =>
        (await cluster.AskAsync<OffsetFetchRequest, OffsetFetchResponse>(new() { Groups = [new() { GroupId = group, Topics = null }] }, 9)).Groups[0].Topics
            .Exists(found => found.Name == topic && found.Partitions[0].CommittedOffset == offset));

    /// <summary>Appends three records to each partition.</summary>
    public static async Task WriteAsync(TestRegion cluster, FederatedTopic topic, int valueBytes = 10)
    {
        for (var partition = 0; partition < topic.Partitions; partition++)
        {
            Assert.Equal(0, (await cluster.ProduceAsync(topic.HomeId!.Value, partition, TestRegion.Batch(3, valueBytes, partition))).ErrorCode);
        }
    }

    public static async Task<FederatedTopic> CreateAsync(TestRegion cluster, string tenant, string name, int partitions)
    {
        var topic = LinkLedger.Topic(tenant, name, partitions);
        await cluster.CreateTopicAsync(topic.ClusterName, partitions);
        topic = topic with { HomeId = await cluster.TopicIdAsync(topic.ClusterName) };
        await WriteAsync(cluster, topic);
        return topic;
    }

    /// <summary>Waits until all partitions of a topic are reported to have this many records, and compares the bytes.</summary>
    public static async Task UntilEqualAsync(TestRegion home, TestRegion mirror, FederatedTopic topic, long end, Func<IEnumerable<PartitionMirrorStatus>> status)
    {
        await Wait.UntilAsync(
            () => status().Count(s => s.Topic == topic.ClusterName && s is { State: MirrorState.Following } && s.CopyLogEnd == end) == topic.Partitions,
            $"the mirror of {topic.ClusterName} does not reach offset {end}");
        for (var partition = 0; partition < topic.Partitions; partition++)
        {
            Assert.Equal(
                (await home.ReadAllAsync(topic.HomeId!.Value, topic.ClusterName, partition)).Bytes, (await mirror.ReadAllAsync(topic.HomeId.Value, topic.ClusterName, partition)).Bytes);
        }
    }

    public async Task<TestRegion> StartClusterAsync(string name)
    {
        var cluster = await TestRegion.StartBrokerAsync(name);
        _parts.Push(cluster);
        Clusters[name] = new([cluster.Address]);
        return cluster;
    }

    /// <summary>The process with the region's name is its active control node.</summary>
    public async Task<MirrorNode> StartLinkAsync(string region, string name)
    {
        var node = await MirrorNode.StartAsync(new MirrorOptions
        {
            Region = new(region),
            Node = name,
            Cluster = Clusters[region],
            ClusterOf = Clusters.GetValueOrDefault,
            LinkBind = new(IPAddress.Loopback, Ports.Free()),
            LinkOf = other => _links.GetValueOrDefault(other.Name),
            View = Ledger,
            IsActive = () => name == region,
            Execute = (command, _) => new(Ledger.Try(command)),
            Settings = Settings,
        });
        _parts.Push(node);
        _links[name] = new($"http://{node.LinkEndPoint}");
        Ledger.Announce(region, name, node.LinkEndPoint.Port);
        return node;
    }

    public async ValueTask DisposeAsync()
    {
        while (_parts.TryPop(out var part))
        {
            await part.DisposeAsync();
        }
    }
}
