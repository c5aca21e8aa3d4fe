using System.Collections.Concurrent;
using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Wire;

namespace Tests.Unit.Transport;

/// <summary>Requests of one connection take effect in the order in which they were sent.</summary>
public class RequestOrderTests
{
    [Theory]
    [InlineData(ApiKey.Produce, ApiKey.ListOffsets)]
    [InlineData(ApiKey.Produce, ApiKey.Fetch)]
    [InlineData(ApiKey.Produce, ApiKey.DeleteRecords)]
    [InlineData(ApiKey.ListOffsets, ApiKey.Produce)]
    [InlineData(ApiKey.CreateTopics, ApiKey.Metadata)]
    [InlineData(ApiKey.CreateTopics, ApiKey.Produce)]
    [InlineData(ApiKey.CreatePartitions, ApiKey.Metadata)]
    [InlineData(ApiKey.DeleteTopics, ApiKey.Metadata)]
    [InlineData(ApiKey.AlterConfigs, ApiKey.DescribeConfigs)]
    [InlineData(ApiKey.IncrementalAlterConfigs, ApiKey.DescribeConfigs)]
    [InlineData(ApiKey.OffsetCommit, ApiKey.OffsetFetch)]
    [InlineData(ApiKey.SaslAuthenticate, ApiKey.Metadata)]
    [InlineData(ApiKey.MirrorOpen, ApiKey.MirrorAppend)]
    public async Task A_request_waits_for_what_an_earlier_one_does(ApiKey first, ApiKey second)
    {
        await using var server = new OrderServer();
        using var peer = new RawPeer(server.Server);
        peer.Send([.. Request(first, 1), .. Request(second, 2), .. Request(ApiKey.ApiVersions, 3)]);
        await server.BeginsAsync(first);
        server.DoWhatCanBeDone();
        Assert.Empty(server.Begun);

        server.Answer(first);
        Assert.Equal(Request(first, 1)[4..], peer.ReadFrame());
        await server.BeginsAsync(second);
        server.Answer(second);
        Assert.Equal(Request(second, 2)[4..], peer.ReadFrame());
        await server.BeginsAsync(ApiKey.ApiVersions);
    }

    [Theory]
    [InlineData(ApiKey.Produce, ApiKey.Produce)]
    [InlineData(ApiKey.MirrorAppend, ApiKey.MirrorAppend)]
    [InlineData(ApiKey.OffsetCommit, ApiKey.OffsetCommit)]
    [InlineData(ApiKey.Produce, ApiKey.ApiVersions)]
    [InlineData(ApiKey.Fetch, ApiKey.Metadata)]
    [InlineData(ApiKey.Fetch, ApiKey.Produce)]
    [InlineData(ApiKey.JoinGroup, ApiKey.LeaveGroup)]
    public async Task Appends_share_a_sync_and_nobody_waits_for_a_long_poll(ApiKey first, ApiKey second)
    {
        await using var server = new OrderServer();
        using var peer = new RawPeer(server.Server);
        peer.Send([.. Request(first, 1), .. Request(second, 2)]);
        await server.BeginsAsync(first);
        await server.BeginsAsync(second);
        server.Answer(second);
        server.Answer(first);
        Assert.Equal(Request(first, 1)[4..], peer.ReadFrame());
        Assert.Equal(Request(second, 2)[4..], peer.ReadFrame());
    }

    [Fact]
    public async Task A_request_that_waited_is_answered_though_its_client_sends_nothing_more()
    {
        await using var server = new OrderServer();
        using var peer = new RawPeer(server.Server);
        peer.Send([.. Request(ApiKey.Produce, 1), .. Request(ApiKey.ListOffsets, 2), .. Request(ApiKey.Metadata, 3)]);
        peer.Socket.Shutdown(SocketShutdown.Send);
        foreach (var (key, number) in ((ApiKey, int)[])[(ApiKey.Produce, 1), (ApiKey.ListOffsets, 2), (ApiKey.Metadata, 3)])
        {
            await server.BeginsAsync(key);
            server.Answer(key);
            Assert.Equal(Request(key, number)[4..], peer.ReadFrame());
        }

        Assert.True(peer.IsAtEnd());
    }

    [Fact]
    public async Task A_request_that_waited_begins_when_a_large_answer_has_been_taken()
    {
        const int Large = 40_000_000;
        await using var server = new OrderServer(answerBytes: Large);
        using var peer = new RawPeer(server.Server, receiveBufferBytes: 4096);
        peer.Send([.. Request(ApiKey.Metadata, 1), .. Request(ApiKey.DescribeConfigs, 2)]);
        await server.BeginsAsync(ApiKey.Metadata);
        server.Answer(ApiKey.Metadata);
        Assert.Equal(Large, peer.ReadFrame().Length);
        await server.BeginsAsync(ApiKey.DescribeConfigs);
    }

    /// <summary>A frame with its length: an API key, and a number.</summary>
    private static byte[] Request(ApiKey key, int number) => Frames.Bytes(((short)key << 16) | (ushort)number);

    /// <summary>Records which requests begin. Echoes a request when the test calls Answer.</summary>
    private sealed class OrderServer : IAsyncDisposable
    {
        private readonly TestServer _server;
        private readonly ConcurrentDictionary<ApiKey, ConcurrentQueue<(int Number, TaskCompletionSource<Answer> Answer)>> _waiting = new();
        private readonly SemaphoreSlim _begins = new(0);
        private readonly int _answerBytes;

        public OrderServer(int answerBytes = 0)
        {
            _answerBytes = answerBytes;
            _server = new TestServer(Handle, threads: 1);
        }

        public FrameServer Server => _server.Server;

        /// <summary>Requests that began since the last <see cref="BeginsAsync"/>.</summary>
        public ConcurrentQueue<ApiKey> Begun { get; } = new();

        public async Task BeginsAsync(ApiKey key)
        {
            Assert.True(await _begins.WaitAsync(Frames.Patience), $"{key} does not begin");
            Assert.True(Begun.TryDequeue(out var begun));
            Assert.Equal(key, begun);
        }

        public void Answer(ApiKey key)
        {
            Assert.True(_waiting[key].TryDequeue(out var waiting));
            waiting.Answer.SetResult(new Answer(Frames.Writer(waiting.Number, Math.Max(0, _answerBytes - 4))));
        }

        /// <summary>Waits until the server has done all it can for the first connection: its only event loop answers another connection after that.</summary>
        public void DoWhatCanBeDone()
        {
            using var other = new RawPeer(Server);
            for (var i = 1; i <= 10; i++)
            {
                other.Send(Request(ApiKey.Heartbeat, i));
                other.ReadFrame();
            }
        }

        public async ValueTask DisposeAsync()
        {
            await _server.DisposeAsync();
            _begins.Dispose();
        }

        private ValueTask<Answer> Handle(ReceivedFrame frame, CancellationToken closed)
        {
            var number = Frames.Number(frame.Bytes.Span);
            frame.Dispose();
            var key = (ApiKey)(number >> 16);
            if (key == ApiKey.Heartbeat)
            {
                return new(new Answer(Frames.Writer(number)));
            }

            var answer = new TaskCompletionSource<Answer>(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.GetOrAdd(key, _ => new()).Enqueue((number, answer));
            Begun.Enqueue(key);
            _begins.Release();
            return new(answer.Task);
        }
    }
}
