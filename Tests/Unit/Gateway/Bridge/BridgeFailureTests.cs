using System.Net;
using System.Net.Sockets;
using System.Text;
using Federation.Bridge.Reading;
using Grpc.Core;
using Tests.Unit.Gateway;

namespace Tests.Unit.Bridge;

/// <summary>Clients that do not read, gateways that fail or stop, and logs that have lost records.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class BridgeFailureTests(BridgeWorld world)
{
    private static readonly (string, string) Events = ("Accept", "text/event-stream");

    [Fact]
    public async Task Readers_that_never_read_hold_one_page_each_and_are_cut_off()
    {
        var topic = await world.TopicAsync();
        for (var n = 0; n < 40; n++)
        {
            await world.Eu.WriteAsync(topic, new string('x', 500_000));
        }

        await using var own = await OwnBridge.StartAsync(world.Port(19092), static options => options with { SendTimeout = TimeSpan.FromSeconds(1) });
        using var socket = new TcpClient { ReceiveBufferSize = 4096 };
        await socket.ConnectAsync(IPAddress.Loopback, own.Client.Http.BaseAddress!.Port);
        await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"GET /kafka/topics/{topic}/records HTTP/1.1\r\nHost: here\r\nAccept: text/event-stream\r\n\r\n"));
        using var call = own.Client.Grpc.Read(new() { Topic = topic, Follow = true });

        await Wait.UntilAsync(() =>
        {
            // Each stream has one page, and the answer that is made of it.
            Assert.InRange(own.UsedBytes, 0, 7 * ReadOptions.DefaultMaxBytes);
            using var metrics = new StringWriter();
            own.Node.WriteMetrics(metrics);
            return metrics.ToString().Split("federation_bridge_requests_total{").Length == 3;
        });
        Assert.Equal(0, own.UsedBytes);
    }

    [Fact]
    public async Task Without_a_gateway_every_route_says_to_try_again()
    {
        var topic = await world.TopicAsync();
        await using var own = await OwnBridge.StartAsync(world.Port(19092), static options => options with { RetryTime = TimeSpan.FromMilliseconds(100) });
        await Wait.UntilAsync(async () => (await own.Client.PostAsync($"topics/{topic}/records", "a")).Status == 200);
        await own.Gateway.StopAsync();
        await Wait.UntilAsync(async () => (await own.Client.GetAsync("topics")).Status == 503);

        foreach (var answer in (Reply[])[
            await own.Client.PostAsync($"topics/{topic}/records", "b"), await own.Client.V2Async(topic, "json", """{"records":[{}]}"""),
            await own.Client.PostAsync($"v3/clusters/c/topics/{topic}/records", "{}"), await own.Client.ReadAsync(topic)])
        {
            Assert.Equal(("503 503 unavailable", TimeSpan.FromSeconds(1)), (answer.Error, answer.Headers.RetryAfter?.Delta));
        }

        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(async () =>
            await own.Client.Grpc.ProduceAsync(new() { Topic = topic, Records = { GrpcRecord.Of("c") } }))).StatusCode);

        // A browser would not connect again after an error status.
        var stream = await own.Client.GetAsync($"topics/{topic}/records", Events);
        Assert.Equal((200, true), (stream.Status, stream.Text.Contains("event: problem\ndata: {\"error_code\":503", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Streams_end_with_a_reason_when_the_bridge_stops()
    {
        var topic = await world.TopicAsync();
        await using var own = await OwnBridge.StartAsync(world.Port(19092), static options => options);
        await using var events = HttpReadTests.EventsAsync(own.Client, $"topics/{topic}/records", null).GetAsyncEnumerator();
        using var read = own.Client.Grpc.Read(new() { Topic = topic, Follow = true });
        using var produce = own.Client.Grpc.ProduceStream();
        Assert.True(await events.MoveNextAsync() && await read.ResponseStream.MoveNext());
        await produce.RequestStream.WriteAsync(new() { Topic = world.NewName("topic"), Records = { GrpcRecord.Of("a") } });
        Assert.True(await produce.ResponseStream.MoveNext());

        await own.Node.EndStreamsAsync();

        Assert.True(await events.MoveNextAsync());
        Assert.Contains("this gateway is stopping", events.Current.Data, StringComparison.Ordinal);
        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(() => read.ResponseStream.MoveNext())).StatusCode);
        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(() => produce.ResponseStream.MoveNext())).StatusCode);
    }

    [Fact]
    public async Task A_cursor_beyond_the_end_waits_at_a_mirror_and_is_truncated_at_the_home()
    {
        var (topic, isMirror) = (await world.TopicAsync(), true);
        await using var own = await OwnBridge.StartAsync(world.Port(19092), options => options with { IsMirror = (_, _) => Volatile.Read(ref isMirror) });
        await own.Client.WriteAsync(topic, "a", "b");
        var codec = new CursorCodec(Door.Secret);
        var cursor = codec.Read((await own.Client.ReadAsync(topic)).Cursor, "demo", topic);
        cursor.Move(0, 5, cursor.Positions[0].Epoch);
        var from = $"from={codec.Write(cursor, "demo", topic)}";

        Assert.Empty((await own.Client.ReadAsync(topic, from)).Values);
        Volatile.Write(ref isMirror, false);
        var truncated = await own.Client.ReadAsync(topic, from);
        Assert.Equal("409 409 truncated", truncated.Error);
        await own.Client.WriteAsync(topic, "c");
        Assert.Equal(["c"], (await own.Client.ReadAsync(topic, $"from={truncated.Cursor}")).Values);
    }

    [Fact]
    public async Task Without_an_open_listener_at_the_same_address_a_request_needs_a_credential()
    {
        await using var own = await OwnBridge.StartAsync(world.Port(19092), static options => options with { OpenAddresses = [IPAddress.Parse("192.0.2.1")] });
        var answer = await own.Client.GetAsync("topics");
        Assert.Equal(("401 40101 unauthenticated", "Basic"), (answer.Error, answer.Headers.WwwAuthenticate.Single().Scheme));
        Assert.Equal(StatusCode.Unauthenticated, (await Assert.ThrowsAsync<RpcException>(async () => await own.Client.Grpc.ProduceAsync(new()))).StatusCode);
    }
}
