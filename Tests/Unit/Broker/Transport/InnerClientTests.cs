using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Transport.Connections;

namespace Tests.Unit.Transport;

/// <summary>A client connects to the port of a server in its own process, and gets a connection in memory that works like a socket.</summary>
public sealed class InnerClientTests : IDisposable
{
    private readonly EventLoops _loops = new(threads: 1);
    private readonly LogLines _log = new();
    private readonly ConcurrentQueue<(AcceptedConnection Connection, FunctionHandler Handler)> _accepted = new();

    public void Dispose() => _loops.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_server_decides_and_sees_the_same_address(bool inMemory)
    {
        await using var server = FrameServer.Start(Options(Frames.Echo) with { AcceptsInMemory = inMemory });
        await using var client = await ConnectAsync(server);

        using var answer = await client.SendAsync(Frames.Writer(1, 3_000_000), 1);

        Frames.Check(answer.Bytes.Span, 1, 3_000_000);
        Assert.Equal(inMemory, client.LocalPort == 0);
        Assert.Equal(IPAddress.Loopback, Assert.Single(_accepted).Connection.Remote.Address);
    }

    [Theory]
    [InlineData("10.0.0.1", "any.example", "10.0.0.1", true)]
    [InlineData("10.0.0.1", "own.example", "10.0.0.2", false)]
    [InlineData("0.0.0.0", "localhost", "127.0.0.1", true)]
    [InlineData("0.0.0.0", "localhost", "::1", false)]
    [InlineData("0.0.0.0", "OWN.example", "10.0.0.1", true)]
    [InlineData("0.0.0.0", "other.example", "10.0.0.2", false)]
    [InlineData("::", "own.example", "10.0.0.1", true)]
    [InlineData("::", "10.0.0.2", "10.0.0.2", false)]
    public void The_same_port_on_another_machine_is_another_server(string bind, string host, string address, bool isMeant) => Assert.Equal(
        isMeant, InnerClients.IsMeant(Options(Frames.Echo) with { Bind = new(IPAddress.Parse(bind), 9092), OwnHost = "own.example" }, host, IPAddress.Parse(address)));

    [Fact]
    public async Task A_server_with_TLS_serves_no_client_without_it()
    {
        var folder = Directory.CreateTempSubdirectory("inner-");
        var tls = new TlsServer(new() { Certificates = [TestCertificates.NewFiles(folder.FullName, "localhost")], Logger = _log });
        await using (var server = FrameServer.Start(Options(Frames.Echo) with { Tls = tls }))
        {
            await using var client = await ConnectAsync(server);
            await Assert.ThrowsAsync<IOException>(() => client.SendAsync(Frames.Writer(1, 100), 1).AsTask());
        }

        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task With_TLS_both_sides_check_certificates_as_over_a_socket()
    {
        var folder = Directory.CreateTempSubdirectory("inner-");
        TlsCertificateFiles New(string name) => TestCertificates.NewFiles(folder.FullName, name);
        var (own, known, stranger) = (New("localhost"), New("known"), New("stranger"));
        var tls = new TlsServer(
            new() { Certificates = [own], ClientCa = known.Certificate, RequiresClientCertificate = true, Logger = _log });
        await using var server = FrameServer.Start(Options(Frames.Echo) with { Tls = tls });
        var trusted = new TlsClient(known, own.Certificate);

        Assert.Equal(0, await LocalPortAsync(trusted));
        await Assert.ThrowsAnyAsync<IOException>(() => LocalPortAsync(trusted, host: "127.0.0.1"));
        await Assert.ThrowsAnyAsync<IOException>(() => LocalPortAsync(new(stranger, own.Certificate)));
        await Assert.ThrowsAnyAsync<IOException>(() => LocalPortAsync(new(own: null, own.Certificate)));
        await Assert.ThrowsAnyAsync<IOException>(() => LocalPortAsync(new(known, stranger.Certificate)));
        folder.Delete(recursive: true);

        async Task<int> LocalPortAsync(TlsClient access, string host = "localhost")
        {
            var options = new FrameClientOptions { ClientId = "test", Loops = _loops, Access = new() { Tls = access } };
            await using var client = await FrameClient.ConnectAsync(host, server.EndPoint.Port, options);
            (await client.SendAsync(Frames.Writer(1, 100), 1)).Dispose();
            return client.LocalPort;
        }
    }

    [Fact]
    public async Task The_limits_for_connections_and_frames_apply()
    {
        await using var server = FrameServer.Start(Options(Frames.Echo) with { MaxConnections = 1, MaxFrameBytes = 1000 });
        await using var client = await ConnectAsync(server);
        await using var second = await ConnectAsync(server);
        await second.Ended.WaitAsync(Frames.Patience);

        (await client.SendAsync(Frames.Writer(1, 996), 1)).Dispose();
        await Assert.ThrowsAsync<IOException>(() => client.SendAsync(Frames.Writer(2, 997), 2).AsTask());

        Assert.Single(_accepted);
        Assert.Equal(2, _log.Lines.Count);
    }

    [Fact]
    public async Task A_server_that_has_stopped_refuses_the_connection()
    {
        await using var server = FrameServer.Start(Options(Frames.Echo));
        await using var client = await ConnectAsync(server);

        await server.StopAsync(Frames.Patience);

        await client.Ended.WaitAsync(Frames.Patience);
        await Assert.ThrowsAsync<SocketException>(() => ConnectAsync(server));
    }

    [Fact]
    public async Task The_last_answer_arrives_although_the_client_still_sends()
    {
        FrameClient? client = null;
        Task? late = null;
        await using var server = FrameServer.Start(Options((frame, _) =>
        {
            frame.Dispose();
            late = client!.SendAsync(Frames.Writer(2), 2).AsTask();
            return new(new Answer(Frames.Writer(1, 2_000_000), CloseAfter: true));
        }));
        client = await ConnectAsync(server);

        using var answer = await client.SendAsync(Frames.Writer(1), 1);

        Frames.Check(answer.Bytes.Span, 1, 2_000_000);
        await Assert.ThrowsAsync<IOException>(() => late!);
    }

    [Fact]
    public async Task Requests_wait_while_the_server_does_not_read_and_are_released_when_the_client_closes()
    {
        var (handled, released) = (0, 0);
        await using var server = FrameServer.Start(Options((frame, _) =>
        {
            handled++;
            frame.Dispose();
            return new(new Answer(Frames.Writer(0), Mute: TimeSpan.FromHours(1)));
        }));
        var client = await ConnectAsync(server);
        (await client.SendAsync(Frames.Writer(0), 0)).Dispose();
        var calls = Enumerable.Range(1, 20).Select(number =>
        {
            var frame = Frames.Writer(number, 100_000);
            frame.Own(new Callback(() => released++));
            return client.SendAsync(frame, number).AsTask();
        }).ToList();

        // Another connection of the loop is served meanwhile.
        await using var other = await ConnectAsync(server);
        (await other.SendAsync(Frames.Writer(0), 0)).Dispose();
        Assert.Equal(0, released);
        await client.DisposeAsync();

        Assert.Equal(calls.Count, released);
        await Assert.ThrowsAsync<IOException>(() => Task.WhenAll(calls));
        await _accepted.First().Handler.Closed.WaitAsync(Frames.Patience);
        Assert.Equal(2, handled);
    }

    private FrameServerOptions Options(Func<ReceivedFrame, CancellationToken, ValueTask<Answer>> handle) => new()
    {
        Bind = new(IPAddress.Loopback, 0),
        AcceptsInMemory = true,
        Accept = connection =>
        {
            var handler = new FunctionHandler(handle);
            _accepted.Enqueue((connection, handler));
            return handler;
        },
        Logger = _log,
        Loops = _loops,
    };

    private Task<FrameClient> ConnectAsync(FrameServer server) =>
        FrameClient.ConnectAsync("127.0.0.1", server.EndPoint.Port, new FrameClientOptions { ClientId = "test", Loops = _loops });

    private sealed class Callback(Action disposed) : IDisposable
    {
        public void Dispose() => disposed();
    }
}
