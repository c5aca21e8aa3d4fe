using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;
using Protocol.Transport.Sockets.Portable;

namespace Tests.Unit.Transport;

/// <summary>
/// A tenant with much work does not delay another one by more than its share of a real event loop. The loop's clock advances only by what each piece of work costs, and
/// the loop is held until all work has arrived. So the results do not depend on the machine.
/// </summary>
public sealed class FairLoopTests
{
    private const int QuietPieces = 50;
    private static readonly TimeSpan Cost = TimeSpan.FromMicroseconds(100);

    /// <summary>The quiet tenant's own time, as much for the busy one, a round before its work is seen, and a round for the last turn of the busy one.</summary>
    private static readonly TimeSpan Share = (2 * QuietPieces * Cost) + (2 * EventLoop.Round);

    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource<TimeSpan> _quietEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _quietPieces;

    [Fact]
    public async Task Work_that_is_posted_during_a_flood_gets_half_of_the_time()
    {
        using var loops = new EventLoops(1, SocketPlatform.Native, _time);
        var loop = loops.Next();
        using (await HoldAsync(loop))
        {
            loop.Post(PostQuietWork, "busy");
            for (var i = 0; i < 5000; i++)
            {
                loop.Post(() => Work("busy"), "busy");
            }
        }

        Assert.InRange(await _quietEnd.Task.WaitAsync(Frames.Patience), Share - (3 * EventLoop.Round), Share);

        void PostQuietWork()
        {
            for (var i = 0; i < QuietPieces; i++)
            {
                loop.Post(() => Work("quiet"), "quiet");
            }
        }
    }

    /// <summary>600 sockets are more than the kernel reports in one call, and 3,000 requests arrive in one read.</summary>
    [Theory]
    [InlineData(Kind.Native, "busy", 600, 3)]
    [InlineData(Kind.Native, LoopTenants.NotSignedIn, 600, 3)]
    [InlineData(Kind.Native, "busy", 1, 3000)]
    [InlineData(Kind.Portable, "busy", 200, 3)]
    public async Task Requests_that_arrive_behind_a_flood_get_half_of_the_time(Kind kind, string busy, int connections, int requests)
    {
        var platform = kind == Kind.Native ? SocketPlatform.Native : new PortableSockets();
        using var loops = new EventLoops(1, platform, _time);
        var accepted = 0;
        await using var server = Start(loops, () => accepted++ < connections ? busy : "quiet");

        // The test accepts the sockets itself, so that it can see when their bytes have arrived.
        var port = platform.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        List<(RawPeer Peer, int Requests)> clients = [];
        try
        {
            using (await HoldAsync(loops.Next()))
            {
                foreach (var count in Enumerable.Repeat(requests, connections).Append(QuietPieces))
                {
                    clients.Add((new RawPeer(port.EndPoint), count));
                    await AdmitAsync(server, port, clients[^1].Peer, count);
                }
            }

            Assert.InRange(await _quietEnd.Task.WaitAsync(Frames.Patience), Share - (4 * EventLoop.Round), Share);

            // The flood loses nothing, and its connections are still read afterwards.
            foreach (var (peer, count) in clients)
            {
                peer.Send(Frames.Bytes(count));
                Assert.Equal(Enumerable.Range(0, count + 1), Enumerable.Range(0, count + 1).Select(_ => Frames.Number(peer.ReadFrame())));
            }
        }
        finally
        {
            clients.ForEach(static client => client.Peer.Dispose());
            port.Close();
        }
    }

    /// <summary>Clients over HTTP and gRPC have such connections.</summary>
    [Fact]
    public async Task Both_ends_of_a_connection_in_memory_use_the_time_of_its_tenant()
    {
        using var loops = new EventLoops(1, SocketPlatform.Native, _time);
        await using var server = Start(loops, static () => "acme");
        await using var client = server.ConnectInMemory(new(IPAddress.Loopback, "test")).Client;
        var tenant = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        loops.Next().Post(() => _ = CallAsync());
        Assert.Equal("acme", await tenant.Task.WaitAsync(Frames.Patience));

        async Task CallAsync()
        {
            using var answer = await client.SendAsync(Frames.Writer(1), 1).ConfigureAwait(false);
            tenant.SetResult(EventLoop.Current!.Tenant);
        }
    }

    /// <summary>Keeps the loop from working until the result is disposed.</summary>
    private static async Task<IDisposable> HoldAsync(EventLoop loop)
    {
        var hold = new Hold();
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(() =>
        {
            begun.SetResult();
            hold.Released.Task.Wait();
        });
        await begun.Task;
        return hold;
    }

    private static async Task AdmitAsync(FrameServer server, ListenSocket port, RawPeer peer, int requests)
    {
        byte[] bytes = [.. Enumerable.Range(0, requests).SelectMany(static number => Frames.Bytes(number))];
        peer.Send(bytes);
        StreamSocket? socket = null;
        await Wait.UntilAsync(() => port.TryAccept(out socket, out _) == AcceptResult.Accepted);
        await Wait.UntilAsync(() => socket!.Peek(bytes) == bytes.Length);
        server.Admit(socket!, port.EndPoint);
    }

    private FrameServer Start(EventLoops loops, Func<string> nextTenant) => FrameServer.Start(new()
    {
        Bind = new IPEndPoint(IPAddress.Loopback, 0),
        Accept = _ => NewHandler(nextTenant()),
        Loops = loops,
        Logger = NullLogger.Instance,
    });

    private FunctionHandler NewHandler(string tenant) => new((frame, closed) =>
    {
        Work(tenant);
        return Frames.Echo(frame, closed);
    })
    { TenantName = tenant };

    private void Work(string tenant)
    {
        _time.Advance(Cost);
        if (tenant == "quiet" && ++_quietPieces == QuietPieces)
        {
            _quietEnd.SetResult(_time.GetUtcNow() - _time.Start);
        }
    }

    private sealed class Hold : IDisposable
    {
        public TaskCompletionSource Released { get; } = new();

        public void Dispose() => Released.SetResult();
    }
}
