using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using Protocol.Transport;
using Protocol.Wire.Codec;

namespace Tests.Unit.Transport;

/// <summary>Connections without a socket.</summary>
public sealed class MemoryConnectionTests
{
    private static readonly MemoryClient Client = new(IPAddress.Parse("192.0.2.7"), "test");

    [Fact]
    public async Task Frames_of_all_sizes_come_back_in_their_order()
    {
        await using var server = new TestServer(static (frame, _) => new(Echo(frame)));
        await using var client = server.Server.ConnectInMemory(Client).Client;
        int[] sizes = [0, 1, 5000, 256 * 1024, (256 * 1024) - 8, 3_000_000, 7, 70_000, 1];
        var bodies = sizes.Select(static size => Enumerable.Range(size, size).Select(static n => (byte)(n % 251)).ToArray()).ToList();

        var answers = await Task.WhenAll(bodies.ConvertAll(body => SendAsync(client, body)));

        Assert.All(bodies.Zip(answers), static pair => Assert.True(pair.First.AsSpan().SequenceEqual(pair.Second)));
        Assert.Equal(1, server.Server.ConnectionCount);
    }

    [Fact]
    public async Task A_muted_client_waits()
    {
        var mute = TimeSpan.FromMilliseconds(100);
        await using var server = new TestServer((frame, _) => new(Echo(frame) with { Mute = mute }));
        await using var client = server.Server.ConnectInMemory(Client).Client;
        var since = Stopwatch.GetTimestamp();

        await SendAsync(client, [1]);
        Assert.Equal(new byte[400_000], await SendAsync(client, new byte[400_000]));

        // The loop's clock is coarser than this one.
        Assert.True(Stopwatch.GetElapsedTime(since) >= mute / 2);
    }

    [Fact]
    public async Task Each_end_notices_that_the_other_one_has_closed()
    {
        await using var server = new TestServer(static (frame, _) => new(Echo(frame) with { CloseAfter = true }));
        await server.Server.ConnectInMemory(Client).Client.DisposeAsync();
        await server.Handlers[0].Closed;

        var client = server.Server.ConnectInMemory(Client).Client;
        Assert.Equal([7], await SendAsync(client, [7]));
        await client.Ended;
        await Assert.ThrowsAsync<IOException>(() => SendAsync(client, [8]));
    }

    [Fact]
    public async Task A_server_that_stops_closes_them_and_accepts_no_more()
    {
        await using var server = new TestServer(static (frame, _) => new(Echo(frame)));
        var client = server.Server.ConnectInMemory(Client).Client;

        await server.Server.StopAsync(TimeSpan.FromMinutes(1));

        await client.Ended;
        Assert.Throws<IOException>(() => server.Server.ConnectInMemory(Client));
        await Task.WhenAll(server.Handlers.Select(static handler => handler.Closed));
    }

    private static Answer Echo(ReceivedFrame frame)
    {
        using (frame)
        {
            var writer = new FrameWriter();
            writer.BeginFrame();
            writer.WriteRaw(frame.Bytes.Span);
            writer.EndFrame();
            return new(writer);
        }
    }

    private static async Task<byte[]> SendAsync(FrameClient client, byte[] body)
    {
        var (writer, id) = (new FrameWriter(), client.NextCorrelationId());
        writer.BeginFrame();
        writer.WriteInt32(id);
        writer.WriteRaw(body);
        writer.EndFrame();
        using var answer = await client.SendAsync(writer, id);
        Assert.Equal(id, BinaryPrimitives.ReadInt32BigEndian(answer.Bytes.Span));
        return answer.Bytes[sizeof(int)..].ToArray();
    }
}
