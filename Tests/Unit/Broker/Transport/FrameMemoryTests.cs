using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;

namespace Tests.Unit.Transport;

public class FrameMemoryTests
{
    [Fact]
    public async Task A_large_request_waits_until_others_have_given_back_memory_and_small_ones_do_not()
    {
        var handler = new Holding();
        await using var server = FrameServer.Start(new FrameServerOptions { Bind = new IPEndPoint(IPAddress.Loopback, 0), Accept = _ => handler, Logger = NullLogger.Instance });
        using var first = Send(server, 60_000);
        await Wait.UntilAsync(() => handler.Frames.Count == 1);
        using var second = Send(server, 60_001);
        using var small = Send(server, 100);
        await Wait.UntilAsync(() => handler.Frames.Count == 2);
        Assert.Equal([60_000, 100], handler.Frames.Select(frame => frame.Bytes.Length));
        handler.Frames.First().Dispose();
        await Wait.UntilAsync(() => handler.Frames.Count == 3);
        Assert.Equal(60_001, handler.Frames.Last().Bytes.Length);
    }

    [Fact]
    public void A_part_cannot_take_what_the_whole_does_not_have()
    {
        var whole = new FrameMemory(100);
        var (one, other) = (new FrameMemory(80, whole), new FrameMemory(80, whole));
        Assert.True(one.TryTake(70));
        Assert.True(other.TryTake(20));
        Assert.False(other.TryTake(20));
        one.Give(70);
        Assert.True(other.TryTake(20));
        Assert.Equal((60, 40), (one.Left, other.Left));
    }

    [Fact]
    public void A_part_that_uses_nothing_gets_one_frame_although_others_have_filled_the_whole()
    {
        var whole = new FrameMemory(100);
        var parts = Enumerable.Range(0, 4).Select(_ => new FrameMemory(80, whole)).ToList();
        Assert.True(parts[0].TryTake(80));
        Assert.True(parts[1].TryTake(20));
        Assert.False(parts[1].TryTake(1));
        Assert.True(parts[2].TryTake(60));
        Assert.False(parts[2].TryTake(1));

        // However many parts there are, the whole uses at most twice its limit.
        Assert.False(parts[3].TryTake(41));
        Assert.True(parts[3].TryTake(40));
    }

    private static RawPeer Send(FrameServer server, int bytes)
    {
        var client = new RawPeer(server);
        client.Send(Frames.Bytes(0, bytes - sizeof(int)));
        return client;
    }

    /// <summary>Keeps all frames, and answers nothing.</summary>
    private sealed class Holding : IConnectionHandler
    {
        public ConcurrentQueue<ReceivedFrame> Frames { get; } = new();

        public FrameMemory Memory { get; } = new(100_000);

        public ValueTask<Answer> HandleAsync(ReceivedFrame frame, CancellationToken closed)
        {
            Frames.Enqueue(frame);
            return new(new TaskCompletionSource<Answer>().Task);
        }

        public void OnClosed()
        {
        }
    }
}
