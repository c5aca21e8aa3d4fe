using System.Net;
using System.Net.Sockets;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Mirror;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Contracts.Tunnel;
using Protocol.Wire;
using static Tests.Unit.Links.LinkLedger;
using static Tests.Unit.Links.LinkWorld;

namespace Tests.Unit.Links;

/// <summary>Links with several processes and clusters, between real brokers.</summary>
public sealed class SharedLinkTests : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private readonly LinkWorld _world = new();

    private LinkLedger Ledger => _world.Ledger;

    [Fact]
    public async Task Processes_share_a_topic_and_a_limit_and_the_control_node_sees_all_partitions()
    {
        var (eu, us) = (await _world.StartClusterAsync("eu"), await _world.StartClusterAsync("us"));
        MirrorNode[] senders = [await _world.StartLinkAsync("eu", "eu"), await _world.StartLinkAsync("eu", "eu-2")];
        MirrorNode[] receivers = [await _world.StartLinkAsync("us", "us"), await _world.StartLinkAsync("us", "us-2")];
        var topic = await CreateAsync(eu, "demo", "t", 6);
        await Wait.UntilAsync(() => LinkRules.SharersOf(Ledger.Image, "eu").Length + LinkRules.SharersOf(Ledger.Image, "us").Length == 4);
        Ledger.Change(image => image.WithTopic(topic));
        await receivers[0].WaitUntilMirroredAsync(topic.ClusterName).WaitAsync(Limit);
        await UntilEqualAsync(eu, us, topic, end: 3, receivers[0].RegionStatus);
        await Wait.UntilAsync(() => senders.Concat(receivers).All(static node => node.Status().Count == 3));
        await CommitAsync(eu, "demo.g", topic.ClusterName, 2);
        await UntilCommittedAsync(us, "demo.g", topic.ClusterName, 2);

        // These records would take half an hour. Their lag is known all the same.
        Ledger.Do(new FederationCommand.SetLinkLimit("eu", "us", 1000));
        await Wait.UntilAsync(() => senders.All(static node => MetricsOf(node).Contains("federation_link_limit_bytes_per_second{destination=\"us\"} 1000", StringComparison.Ordinal)));
        for (var i = 0; i < 5; i++)
        {
            await WriteAsync(eu, topic, valueBytes: 20_000);
        }

        await Wait.UntilAsync(() => receivers[0].RegionStatus().All(static status => status.SourceLogEnd == 18));
        Assert.All(receivers[0].RegionStatus(), static status => Assert.True(status.LagRecords > 0));

        await receivers[1].StopAsync();
        await senders[1].StopAsync();
        Ledger.Do(new FederationCommand.SetLinkLimit("eu", "us", null));
        await UntilEqualAsync(eu, us, topic, end: 18, receivers[0].Status);
        await CommitAsync(eu, "demo.g", topic.ClusterName, 17);
        await UntilCommittedAsync(us, "demo.g", topic.ClusterName, 17);
    }

    [Fact]
    public async Task Each_tenant_is_mirrored_between_its_own_clusters_also_while_others_hang_and_after_it_has_moved()
    {
        var (eu, euB) = (await _world.StartClusterAsync("eu"), await _world.StartClusterAsync("a-eu"));
        var (us, usB) = (await _world.StartClusterAsync("us"), await _world.StartClusterAsync("b-us"));
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        _world.Clusters["hangs"] = new([new DnsEndPoint("127.0.0.1", ((IPEndPoint)silent.LocalEndpoint).Port)]);
        Ledger.Place(Eu, "b", "a-eu");
        Ledger.Place(Us, "b", "b-us");
        Ledger.Place(Eu, "c", "hangs");
        Ledger.Place(Us, "d", "hangs");
        var (a, b, d) = (await CreateAsync(eu, "a", "t", 2), await CreateAsync(euB, "b", "t", 1), await CreateAsync(eu, "d", "t", 1));
        Ledger.Change(image => image.WithTopic(Topic("c", "t", 1)).WithTopic(d).WithTopic(a).WithTopic(b));
        var (sender, receiver) = (await _world.StartLinkAsync("eu", "eu"), await _world.StartLinkAsync("us", "us"));
        await UntilEqualAsync(eu, us, a, end: 3, receiver.RegionStatus);
        await UntilEqualAsync(euB, usB, b, end: 3, receiver.RegionStatus);
        await CommitAsync(euB, "b.g", "b.t", 2);
        await CommitAsync(eu, "a.g", "a.t", 1);
        await UntilCommittedAsync(usB, "b.g", "b.t", 2);
        Assert.Equal((Guid.Empty, Guid.Empty), (await us.TopicIdAsync("b.t"), await usB.TopicIdAsync("a.t")));

        // Tenant a moves in us. Its mirror and offsets are copied to the new cluster, and the old one keeps what it has.
        Ledger.Place(Us, "a", "b-us");
        await receiver.WaitUntilMirroredAsync("a.t").WaitAsync(Limit);
        await WriteAsync(eu, a);
        await UntilEqualAsync(eu, usB, a, end: 6, receiver.RegionStatus);
        await UntilCommittedAsync(usB, "a.g", "a.t", 1);
        Assert.Equal(3, await us.OffsetAsync("a.t", 0, -1));

        // Then it moves in eu, to a cluster that has got its records from a mirror. Only that cluster gets the next ones.
        var options = new ClusterMirrorOptions("move-a", Eu, _world.Clusters["eu"], _world.Clusters["a-eu"]) { Settings = Settings };
        await WriteAsync(eu, a);
        await using (var move = await ClusterMirror.StartAsync(options))
        {
            move.SetTopics([a]);
            await UntilEqualAsync(eu, euB, a, end: 9, move.Status);
        }

        Ledger.Place(Eu, "a", "a-eu");
        await eu.Broker.StopAsync();
        await receiver.WaitUntilMirroredAsync("a.t").WaitAsync(Limit);
        await UntilEqualAsync(euB, usB, a, end: 9, receiver.RegionStatus);

        Assert.Null(await OpenTunnelAsync(sender, "a-eu"));
        Assert.Equal(StatusCode.Unavailable, await OpenTunnelAsync(sender, ""));
        Assert.Equal(StatusCode.FailedPrecondition, await OpenTunnelAsync(sender, "unknown"));
    }

    [Fact]
    public async Task A_changing_set_of_topics_is_mirrored_with_its_offsets_to_another_cluster_of_the_region()
    {
        var (from, to) = (await _world.StartClusterAsync("eu"), await _world.StartClusterAsync("a-eu"));
        var (first, second) = (await CreateAsync(from, "demo", "first", 2), await CreateAsync(from, "demo", "second", 1));
        await CommitAsync(from, "demo.g", "demo.first", 2);
        await CommitAsync(from, "demo.g", "demo.second", 1);
        var options = new ClusterMirrorOptions("move-demo", Eu, _world.Clusters["eu"], _world.Clusters["a-eu"]) { Settings = Settings };
        await using (var mirror = await ClusterMirror.StartAsync(options))
        {
            mirror.SetTopics([first with { Partitions = 1, HomeId = null }]);
            await mirror.WaitUntilMirroredAsync("demo.first", default).WaitAsync(Limit);
            await UntilEqualAsync(from, to, first, end: 3, mirror.Status);
            await UntilCommittedAsync(to, "demo.g", "demo.first", 2);
            Assert.Equal(Guid.Empty, await to.TopicIdAsync("demo.second"));

            mirror.SetTopics([second]);
            await UntilEqualAsync(from, to, second, end: 3, mirror.Status);
            await UntilCommittedAsync(to, "demo.g", "demo.second", 1);
            Assert.Equal("demo.second", Assert.Single(mirror.Status()).Topic);
            Assert.True(mirror.MirroredBytes > 0);
        }

        // Another process continues.
        await WriteAsync(from, first);
        await CommitAsync(from, "demo.g", "demo.first", 5);
        await using var next = await ClusterMirror.StartAsync(options);
        next.SetTopics([first, second]);
        await UntilEqualAsync(from, to, first, end: 6, next.Status);
        await UntilCommittedAsync(to, "demo.g", "demo.first", 5);
        Assert.Equal((short)ErrorCode.PolicyViolation, (await to.ProduceAsync(first.HomeId!.Value, 0, Mirroring.TestRegion.Batch(1, 1, 1))).ErrorCode);
    }

    [Fact]
    public async Task The_listener_of_a_mirror_within_a_region_admits_no_other_program()
    {
        var own = new Federation.Mirror.Source.OwnConnections();
        await using var node = await MirrorNode.StartAsync(
            new() { Region = Eu, LinkBind = new(IPAddress.Loopback, 0), LinkOf = static _ => null, View = Ledger, SecureListener = own.Admit });
        Assert.Equal(StatusCode.FailedPrecondition, await OpenTunnelAsync(node, "unknown", own.Connect));
        Assert.NotEqual(StatusCode.FailedPrecondition, await OpenTunnelAsync(node, "unknown"));
    }

    [Fact]
    public async Task The_stream_of_a_frozen_process_ends_when_others_have_taken_over()
    {
        await _world.StartClusterAsync("eu");
        Ledger.Share("us", "us-2");
        var sender = await _world.StartLinkAsync("eu", "eu");
        using var channel = Protocol.Channels.ServiceChannel.Open(new($"http://{sender.LinkEndPoint}"), null);
        using var call = new Protocol.Contracts.Link.Link.LinkClient(channel).Follow();
        await call.RequestStream.WriteAsync(new() { Hello = new() { Version = 2, Lanes = 1, SourceRegion = "eu", DestinationRegion = "us", DestinationProcess = "us-2" } });

        // The greeting, and the first heartbeat.
        Assert.True(await call.ResponseStream.MoveNext() && await call.ResponseStream.MoveNext());
        Ledger.Do(new FederationCommand.ChangeLinkProcesses("us", "us", [], ["us-2"]));
        var end = await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.ReadAllAsync().CountAsync().AsTask().WaitAsync(Limit));
        Assert.Equal(StatusCode.Unavailable, end.StatusCode);
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    private static string MetricsOf(MirrorNode node)
    {
        using var text = new StringWriter();
        node.WriteMetrics(text);
        return text.ToString();
    }

    /// <summary>Null if the tunnel has connected to a broker.</summary>
    private static async Task<StatusCode?> OpenTunnelAsync(MirrorNode node, string cluster, Action<SocketsHttpHandler>? secure = null)
    {
        using GrpcChannel channel = Protocol.Channels.ServiceChannel.Open(new($"http://{node.LinkEndPoint}"), secure);
        using var call = new BrokerTunnel.BrokerTunnelClient(channel).Open();
        try
        {
            await call.RequestStream.WriteAsync(new() { Cluster = cluster });
            await call.RequestStream.CompleteAsync();
            await call.ResponseStream.MoveNext().WaitAsync(Limit);
            return null;
        }
        catch (RpcException e)
        {
            return e.StatusCode;
        }
        catch (IOException)
        {
            // gRPC reports a closed connection in this way if it closes during the write.
            return StatusCode.Unavailable;
        }
    }
}
