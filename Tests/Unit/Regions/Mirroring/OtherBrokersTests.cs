using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Mirror;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Cluster;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

/// <summary>Regions whose clusters have several brokers. A hung broker only delays mirroring, and each partition's records go to its leader.</summary>
public sealed class OtherBrokersTests
{
    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();

    [Fact]
    public async Task A_hung_broker_is_passed_over_on_both_sides()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var hung = new FakeBroker { Awake = new TaskCompletionSource().Task };
        var first = new DnsEndPoint("127.0.0.1", hung.EndPoint.Port);
        await using var eu = await TestRegion.StartAsync("eu", _view, _links, null, first);
        await using var us = await TestRegion.StartAsync("us", _view, _links, null, first);
        var id = await MirrorAsync(eu, partitions: 1);
        Assert.Equal(0, (await eu.ProduceAsync(id, 0, TestRegion.Batch(3, 10, 1))).ErrorCode);
        await us.StatusAsync(status => status.Any(s => s.CopyLogEnd == 3), limit.Token);
    }

    [Fact]
    public async Task Each_partition_is_written_to_the_broker_that_leads_it_and_to_the_next_one_when_that_ends()
    {
        await using var cluster = new BrokerCluster(3, replicas: 3);
        await cluster.StartAsync(1, 2, 3);
        await using var eu = await TestRegion.StartAsync("eu", _view, _links);
        await using var us = await MirrorToAsync(cluster);
        var id = await MirrorAsync(eu, partitions: 6);
        await ProduceAsync(eu, us, id, end: 3, mirrored: 6);
        var leaders = cluster.Nodes.Values.Where(n => n.Partitions.FindTopic(id)!.Partitions.Any(p => p.IsLeader)).ToList();
        Assert.True(leaders.Count > 1, "all partitions have the same leader");
        await cluster.StopAsync(1);
        await ProduceAsync(eu, us, id, end: 6, mirrored: 6);
    }

    [Fact]
    public async Task A_partition_whose_only_replica_is_down_does_not_stop_the_others()
    {
        await using var cluster = new BrokerCluster(3, replicas: 1);
        await cluster.StartAsync(1, 2, 3);
        await using var eu = await TestRegion.StartAsync("eu", _view, _links);
        await using var us = await MirrorToAsync(cluster);
        var id = await MirrorAsync(eu, partitions: 6);
        await ProduceAsync(eu, us, id, end: 3, mirrored: 6);
        var down = cluster.Nodes[1].Partitions.FindTopic(id)!.Partitions.Count(p => p.IsLeader);
        Assert.InRange(down, 1, 5);
        await cluster.StopAsync(1);

        // The first records may arrive before the link notices that a leader is missing.
        await ProduceAsync(eu, us, id, end: 6, mirrored: 6 - down);
        await UntilAsync(us, status => status.Any(s => s is { Region: "us", Error: not null }));
        await ProduceAsync(eu, us, id, end: 9, mirrored: 6 - down);
    }

    private Task<MirrorNode> MirrorToAsync(BrokerCluster cluster) => MirrorNode.StartAsync(new MirrorOptions
    {
        Region = new("us"),
        Bootstrap = [.. cluster.Controllers.Select(c => new DnsEndPoint(c.Host, c.Port))],
        LinkBind = new IPEndPoint(IPAddress.Loopback, 0),
        LinkOf = region => _links.GetValueOrDefault(region.Name),
        View = _view,
    });

    /// <summary>Writes three records to each of the six partitions. Returns when the mirrors of so many partitions have this end.</summary>
    private static async Task ProduceAsync(TestRegion eu, MirrorNode us, Guid id, long end, int mirrored)
    {
        for (var partition = 0; partition < 6; partition++)
        {
            Assert.Equal(0, (await eu.ProduceAsync(id, partition, TestRegion.Batch(3, 10, partition))).ErrorCode);
        }

        await UntilAsync(us, status => status.Count(s => s.Region == "us" && s.CopyLogEnd == end) >= mirrored);
    }

    private static async Task UntilAsync(MirrorNode us, Func<IReadOnlyList<PartitionMirrorStatus>, bool> condition)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        while (!condition(us.Status()))
        {
            Assert.False(limit.IsCancellationRequested, string.Join('\n', us.Status()));
            await Task.Delay(20, CancellationToken.None);
        }
    }

    private async Task<Guid> MirrorAsync(TestRegion home, int partitions)
    {
        var topic = new FederatedTopic(new TenantId("demo"), "orders", partitions, home.Id, [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        await home.CreateTopicAsync(topic.ClusterName, partitions);
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, topic) });
        return await home.TopicIdAsync(topic.ClusterName);
    }
}
