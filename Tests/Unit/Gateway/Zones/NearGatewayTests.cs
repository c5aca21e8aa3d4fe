using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using Broker.Core.Metadata;
using Federation.Gateway;
using Federation.Gateway.Peers;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Cluster;
using Tests.Unit.Gateway;
using Tests.Unit.Metadata;

namespace Tests.Unit.Zones;

/// <summary>Two zones have a real broker and a gateway each. A gateway's id is that of its broker plus 100.</summary>
public sealed class NearGatewayTests
{
    private readonly ConcurrentDictionary<int, GatewayNode> _gateways = new();

    [Fact]
    public async Task Clients_are_served_beside_the_leader_or_in_their_zone()
    {
        await using var cluster = new BrokerCluster(2, replicas: 2) { IsRackAware = true };
        await cluster.StartAsync(1, 2);

        // The producer's timestamps are from 1970.
        var topic = Ledgers.Topic("demo.t", 1, ("min.insync.replicas", "2"), ("retention.ms", "-1")) with { ReplicationFactor = 2 };
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([topic], false, 7));
        await using var producer = new ClusterProducer(cluster.Controllers.Select(static one => one.Port), "demo.t", producerId: 5);
        await producer.SendAsync(TimeSpan.FromSeconds(30));
        await using var first = await StartAsync(cluster, 1);
        await using var second = await StartAsync(cluster, 2);
        var leader = cluster.Nodes[1].Metadata.Image.Find("demo.t")!.Partitions[0].Leader;
        var (follower, rack) = (3 - leader, $"rack-{3 - leader}");
        foreach (var gateway in (int[])[1, 2])
        {
            await Wait.UntilAsync(async () => await DescribeAsync(gateway, "app")
                is { Brokers: [{ Rack: "rack-1" }, { Rack: "rack-2" }], Topics: [{ Partitions: [{ IsrNodes.Count: 2 }] }] });
            Assert.Equal([100 + leader, 100 + follower], (await DescribeAsync(gateway, "app")).Topics[0].Partitions[0].ReplicaNodes);
            Assert.Equal(100 + follower, (await DescribeAsync(gateway, $"zone={rack}")).Topics[0].Partitions[0].LeaderId);
            var sizes = await CallAsync<DescribeLogDirsResponse>(gateway, "app", 2, new DescribeLogDirsRequest { Topics = null });
            Assert.Equal(gateway == leader ? 1 : 0, sizes.Results[0].Topics.Count);
        }

        Assert.Equal((100 + follower, 0), await FetchAsync(leader, "app", 12, rack));
        var (redirect, bytes) = await FetchAsync(follower, "app", 12, rack);
        Assert.Equal((-1, true), (redirect, bytes > 0));
        Assert.Equal((-1, bytes), await FetchAsync(follower, $"zone={rack}", version: 4));
        Assert.Equal(0, BetweenZones(follower));

        // A client of an unknown zone reads from the leader.
        Assert.Equal((-1, bytes), await FetchAsync(follower, "app", 12));
        Assert.Equal(bytes, BetweenZones(follower));

        // The leader's follower is in the other zone.
        await using var writer = await FrameClient.ConnectAsync("127.0.0.1", _gateways[leader].EndPoint.Port, "app");
        Assert.Equal(ErrorCode.None, await ProduceOrderTests.WriteAsync(writer, partition: 0, sequence: -1));
        Assert.InRange(BetweenZones(leader), 61, 100);
    }

    private long BetweenZones(int gateway)
    {
        using var text = new StringWriter();
        _gateways[gateway].WriteMetrics(text, "region=\"eu\"");
        return text.ToString().Split('\n').Where(static line => line.Contains("zone", StringComparison.Ordinal) && line[0] != '#')
            .Sum(static line => long.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }

    private Task<MetadataResponse> DescribeAsync(int gateway, string clientId) =>
        CallAsync<MetadataResponse>(gateway, clientId, 12, new MetadataRequest { Topics = [new() { Name = "t" }] });

    private async Task<(int Redirect, int Bytes)> FetchAsync(int gateway, string clientId, short version, string rack = "")
    {
        var request = new FetchRequest { MaxWaitMs = 30_000, MinBytes = 1, RackId = rack };
        request.Topics.Add(new() { Topic = "t", Partitions = [new() { PartitionMaxBytes = 1_000_000 }] });
        var partition = (await CallAsync<FetchResponse>(gateway, clientId, version, request)).Responses[0].Partitions[0];
        return (partition.PreferredReadReplica, partition.Records.LengthBytes);
    }

    private async Task<T> CallAsync<T>(int gateway, string clientId, short version, IWireMessage request)
        where T : IWireMessage<T>, new()
    {
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", _gateways[gateway].EndPoint.Port, clientId);
        return await Door.CallAsync<T>(client, version, request);
    }

    private async Task<GatewayNode> StartAsync(BrokerCluster cluster, int id)
    {
        var broker = new DnsEndPoint("127.0.0.1", cluster.Controllers[id - 1].Port);
        var node = await GatewayNode.StartAsync(new()
        {
            Region = new("eu"), Bind = new(IPAddress.Loopback, 0), Bootstrap = [broker], Secret = Door.Secret, Drain = TimeSpan.Zero,
            NodeId = 100 + id, Zone = $"rack-{id}", OwnBroker = broker,
            Peers = () => [.. _gateways.Where(other => other.Key != id).Select(static other => PeerOf(other.Value))],
        });
        await Wait.UntilAsync(() => node.IsReady);
        return _gateways[id] = node;
    }

    private static GatewayPeer PeerOf(GatewayNode node)
    {
        var listeners = new Dictionary<string, DnsEndPoint> { ["clients"] = new("127.0.0.1", node.EndPoint.Port) };
        return new(node.Options.NodeId, new($"kafka://{node.EndPoint}"), listeners)
        {
            Zone = node.Options.Zone, Broker = node.Options.OwnBroker,
        };
    }
}
