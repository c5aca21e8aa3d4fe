using System.Diagnostics;
using Protocol.Transport;

namespace Tests.Unit.Transport;

/// <summary>With a maximum rate, connections and requests wait for their turn, and nothing is lost.</summary>
public class PaceTests
{
    [Fact]
    public void A_burst_begins_at_once_and_further_turns_at_the_rate()
    {
        var pace = new Pace(perSecond: 10, burst: 2);
        Assert.Equal([0, 0, 100, 200], WaitsMs(pace, turns: 4, now: 0));

        // A quiet time gives one burst, however long it is.
        Assert.Equal([0, 0, 100], WaitsMs(pace, turns: 3, now: 3600 * Stopwatch.Frequency));
    }

    [Theory]
    [InlineData(Kind.Native)]
    [InlineData(Kind.Portable)]
    public async Task Clients_that_wait_for_their_turn_are_served_in_order(Kind kind)
    {
        const int Requests = 5;
        var requests = new Pace(perSecond: 200, burst: 1);
        await using var server = new TestServer(Frames.Echo, kind, newConnections: new(PerSecond: 1000, PerSecondAndAddress: 100, Burst: 1), paceOfConnection: () => requests);
        List<RawPeer> peers = [.. Enumerable.Range(0, 5).Select(_ => new RawPeer(server.Server))];
        peers.ForEach(static peer => peer.Send([.. Enumerable.Range(0, Requests).SelectMany(static n => Frames.Bytes(n))]));
        foreach (var peer in peers)
        {
            using (peer)
            {
                Assert.Equal(Enumerable.Range(0, Requests), Enumerable.Range(0, Requests).Select(_ => Frames.Number(peer.ReadFrame())));
            }
        }
    }

    [Fact]
    public async Task A_request_that_waits_for_its_turn_does_not_hold_back_other_clients()
    {
        var busy = new Pace(perSecond: 1, burst: 1);
        _ = WaitsMs(busy, turns: 3600, Stopwatch.GetTimestamp());
        var paces = new Queue<Pace?>([busy, null]);
        var handled = 0;
        await using var server = new TestServer(Count, threads: 1, paceOfConnection: paces.Dequeue);
        using var waiting = new RawPeer(server.Server);
        waiting.Send(Frames.Bytes(1));
        using var other = new RawPeer(server.Server);

        // With the second request, the loop has certainly read the other connection, too.
        foreach (var number in (int[])[2, 3])
        {
            other.Send(Frames.Bytes(number));
            Assert.Equal(number, Frames.Number(other.ReadFrame()));
        }

        Assert.Equal(2, Volatile.Read(ref handled));

        ValueTask<Answer> Count(ReceivedFrame frame, CancellationToken closed)
        {
            Interlocked.Increment(ref handled);
            return Frames.Echo(frame, closed);
        }
    }

    [Fact]
    public async Task A_server_that_stops_closes_the_connections_that_wait()
    {
        await using var server = new TestServer(Frames.Echo, newConnections: new(PerSecond: 1, PerSecondAndAddress: 1, Burst: 1));
        List<RawPeer> peers = [.. Enumerable.Range(0, 20).Select(_ => new RawPeer(server.Server))];

        // After the second client's turn, the server has accepted all of them.
        peers[1].Send(Frames.Bytes(1));
        Assert.Equal(1, Frames.Number(peers[1].ReadFrame()));
        await server.Server.StopAsync(TimeSpan.Zero);
        foreach (var peer in peers)
        {
            using (peer)
            {
                Assert.True(peer.IsAtEnd());
            }
        }
    }

    [Fact]
    public async Task Clients_that_gave_up_while_they_waited_get_no_handler()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux tells that a peer has closed a connection with unread bytes");
        var handlers = 0;
        await using var server = new TestServer(Frames.Echo, newConnections: new(PerSecond: 1, PerSecondAndAddress: 1, Burst: 1), paceOfConnection: CountHandler);

        // These get the turns of the first two seconds, so the others wait for long.
        using RawPeer first = new(server.Server), second = new(server.Server), third = new(server.Server);
        for (var i = 0; i < 20; i++)
        {
            using var gone = new RawPeer(server.Server);
            gone.Send(Frames.Bytes(i));
        }

        using var last = new RawPeer(server.Server);
        last.Send(Frames.Bytes(1));
        Assert.Equal(1, Frames.Number(last.ReadFrame()));
        Assert.Equal(4, Volatile.Read(ref handlers));

        Pace? CountHandler()
        {
            Interlocked.Increment(ref handlers);
            return null;
        }
    }

    private static List<double> WaitsMs(Pace pace, int turns, long now) => [.. Enumerable.Range(0, turns).Select(_ => Math.Round(pace.TakeTurn(now).TotalMilliseconds))];
}
