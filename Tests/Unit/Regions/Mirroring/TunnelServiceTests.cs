using System.Net;
using System.Net.Sockets;
using Federation.Core.Homes;
using Federation.Mirror;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kernel.Ids;
using Protocol.Contracts.Tunnel;
using Tests.Unit.Gateway;
using Tests.Unit.WriteGuards;

namespace Tests.Unit.Mirroring;

public class TunnelServiceTests
{
    // Together, this is more than the buffers of the operating system hold.
    private const int Chunks = 512;
    private const int ChunkBytes = 64 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_gateway_sees_that_the_broker_closed_the_connection()
    {
        await using var broker = new FakeBroker(port: Ports.Free());
        await using var eu = await StartAsync(broker.EndPoint.Port);
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        using var call = new BrokerTunnel.BrokerTunnelClient(channel).Open();
        await call.RequestStream.WriteAsync(new());
        await call.ResponseHeadersAsync.WaitAsync(Patience);
        await broker.DieAsync();
        Assert.False(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Patience));
    }

    /// <summary>Several clients of a gateway share one connection to the link.</summary>
    [Fact]
    public async Task Clients_whose_broker_does_not_read_delay_no_others()
    {
        using var listener = new TcpListener(IPAddress.Loopback, Ports.Free());
        listener.Start();
        await using var eu = await StartAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        var client = new BrokerTunnel.BrokerTunnelClient(channel);

        // These writes never end.
        using var first = client.Open();
        using var firstBroker = await ConnectAsync(first, listener);
        _ = WriteAsync(first);
        using var second = client.Open();
        using var secondBroker = await ConnectAsync(second, listener);
        _ = WriteAsync(second);

        using var other = client.Open();
        using var otherBroker = await ConnectAsync(other, listener);
        var reading = ReadAsync(otherBroker);
        await WriteAsync(other).WaitAsync(Patience);
        await reading.WaitAsync(Patience);
    }

    [Fact]
    public async Task The_gateways_own_connection_decides_that_a_link_is_lost()
    {
        using var listener = new TcpListener(IPAddress.Loopback, Ports.Free());
        listener.Start();
        await using var eu = await StartAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        using var proxy = new ConnectionProxy(eu.LinkEndPoint.Port);
        using var link = new Federation.Gateway.Upstream.HomeLink(
            new("eu"), new() { Region = new("us"), Bind = null, Secret = new byte[32], LinkOf = _ => proxy.Address });
        await using var own = await link.ConnectAsync(broker: null, "gateway", names: null, isOfTenant: false, CancellationToken.None);
        await using var client = await link.ConnectAsync(broker: null, "acme", names: null, isOfTenant: true, CancellationToken.None);
        proxy.Open[0].IsStalled = true;
        await Wait.UntilAsync(() => !own.IsOpen && !client.IsOpen);
        await using var next = await link.ConnectAsync(broker: null, "acme", names: null, isOfTenant: true, CancellationToken.None);
    }

    [Fact]
    public async Task A_clients_requests_are_compressed_and_counted_for_its_tenant()
    {
        using var listener = new TcpListener(IPAddress.Loopback, Ports.Free());
        listener.Start();
        await using var eu = await StartAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        var counted = new System.Collections.Concurrent.ConcurrentQueue<(string Tenant, long Bytes)>();
        var options = new Federation.Gateway.GatewayOptions
        {
            Region = new("us"), Bind = null, Secret = new byte[32], LinkOf = _ => new($"http://{eu.LinkEndPoint}"),
            CountLinkBytes = (tenant, bytes) => counted.Enqueue((tenant, bytes)),
        };
        using var link = new Federation.Gateway.Upstream.HomeLink(new("eu"), options);
        await using var client = await link.ConnectAsync(broker: null, "acme", names: null, isOfTenant: true, CancellationToken.None);
        using var broker = await listener.AcceptSocketAsync().WaitAsync(Patience);
        var text = new string('x', 30_000);
        var request = new Protocol.Wire.Messages.MetadataRequest { Topics = [new() { Name = text }] };
        _ = client.CallAsync<Protocol.Wire.Messages.MetadataRequest, Protocol.Wire.Messages.MetadataResponse>(request, 12).AsTask();

        var received = new byte[text.Length];
        await new NetworkStream(broker).ReadExactlyAsync(received).AsTask().WaitAsync(Patience);
        Assert.True(received.AsSpan(100).IndexOfAnyExcept((byte)'x') < 0);
        await Wait.UntilAsync(() => !counted.IsEmpty);
        Assert.All(counted, static one => Assert.Equal("acme", one.Tenant));
        Assert.InRange(counted.Sum(static one => one.Bytes), 1, text.Length / 10);
    }

    [Fact]
    public async Task A_damaged_compressed_message_ends_its_connection_before_the_broker_gets_anything()
    {
        using var listener = new TcpListener(IPAddress.Loopback, Ports.Free());
        listener.Start();
        await using var eu = await StartAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        using var call = new BrokerTunnel.BrokerTunnelClient(channel).Open();
        using var broker = await ConnectAsync(call, listener);
        await call.RequestStream.WriteAsync(new() { Data = ByteString.CopyFrom(1, 2, 3), PlainBytes = 100 });
        Assert.Equal(0, await broker.ReceiveAsync(new byte[1]).WaitAsync(Patience));
    }

    /// <summary>A broker may accept connections without answering. Only the gateway notices that.</summary>
    [Fact]
    public async Task A_gateway_that_asks_for_any_broker_again_gets_another_one()
    {
        using var hung = new TcpListener(IPAddress.Loopback, Ports.Free());
        hung.Start();
        using var next = new TcpListener(IPAddress.Loopback, Ports.Free());
        next.Start();
        await using var eu = await StartAsync(((IPEndPoint)hung.LocalEndpoint).Port, ((IPEndPoint)next.LocalEndpoint).Port);
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        var client = new BrokerTunnel.BrokerTunnelClient(channel);
        using var first = client.Open();
        using var firstBroker = await ConnectAsync(first, hung);
        using var second = client.Open();
        using var secondBroker = await ConnectAsync(second, next);
    }

    /// <summary>It would forward writes to Apache Kafka after a move that has not waited for it.</summary>
    [Fact]
    public async Task A_gateway_that_has_missed_the_removal_of_its_mirror_reaches_no_broker()
    {
        using var listener = new TcpListener(IPAddress.Loopback, Ports.Free());
        listener.Start();
        var (present, old) = (new KafkaLedger(), new KafkaLedger());
        present.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));
        await using var eu = await StartAsync(present, ((IPEndPoint)listener.LocalEndpoint).Port);
        using var link = new Federation.Gateway.Upstream.HomeLink(
            new("eu"), new() { Region = new("us"), Bind = null, Secret = new byte[32], LinkOf = LinkOf, Directory = old });

        await using var refused = await link.ConnectAsync(broker: null, "demo", names: null, isOfTenant: true, CancellationToken.None);
        await Wait.UntilAsync(() => !refused.IsOpen);
        Assert.False(listener.Pending());

        old.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));
        present.Do(new FederationCommand.CreateTopic("demo", "later", 1, "eu", [], new Dictionary<string, string>()));
        await using var accepted = await link.ConnectAsync(broker: null, "demo", names: null, isOfTenant: true, CancellationToken.None);
        using var broker = await listener.AcceptSocketAsync().WaitAsync(Patience);

        Uri LinkOf(RegionId region) => new($"http://{eu.LinkEndPoint}");
    }

    private static Task<MirrorNode> StartAsync(params int[] brokerPorts) => StartAsync(new TestView(), brokerPorts);

    private static Task<MirrorNode> StartAsync(IFederationView view, params int[] brokerPorts) => MirrorNode.StartAsync(new MirrorOptions
    {
        Region = new("eu"),
        Bootstrap = [.. brokerPorts.Select(static port => new DnsEndPoint("127.0.0.1", port))],
        LinkBind = new IPEndPoint(IPAddress.Loopback, Ports.Free()),
        LinkOf = _ => null,
        View = view,
    });

    private static async Task<Socket> ConnectAsync(AsyncDuplexStreamingCall<TunnelBytes, TunnelBytes> call, TcpListener listener)
    {
        await call.RequestStream.WriteAsync(new()).WaitAsync(Patience);
        var broker = await listener.AcceptSocketAsync().WaitAsync(Patience);
        await call.ResponseHeadersAsync.WaitAsync(Patience);
        return broker;
    }

    private static async Task WriteAsync(AsyncDuplexStreamingCall<TunnelBytes, TunnelBytes> call)
    {
        var chunk = new TunnelBytes { Data = ByteString.CopyFrom(new byte[ChunkBytes]) };
        for (var i = 0; i < Chunks; i++)
        {
            await call.RequestStream.WriteAsync(chunk);
        }
    }

    private static async Task ReadAsync(Socket broker)
    {
        var buffer = new byte[ChunkBytes];
        for (var left = (long)Chunks * ChunkBytes; left > 0;)
        {
            var count = await broker.ReceiveAsync(buffer);
            Assert.NotEqual(0, count);
            left -= count;
        }
    }
}
