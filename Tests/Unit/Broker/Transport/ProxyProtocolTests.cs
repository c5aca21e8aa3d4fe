using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Transport.Connections;
using Protocol.Transport.Sockets;
using Protocol.Transport.Sockets.Portable;

namespace Tests.Unit.Transport;

/// <summary>A frame server behind a load balancer. The addresses in headers are only data: nothing connects to them.</summary>
public sealed class ProxyProtocolTests : IDisposable
{
    private static readonly IPEndPoint Client = IPEndPoint.Parse("192.0.2.7:4711");
    private static readonly ProxyProtocol FromAll = new() { MaxWait = TimeSpan.FromMinutes(10) };
    private readonly ConcurrentQueue<IPEndPoint> _clients = new();
    private readonly LogLines _log = new();
    private readonly TestAuthority _authority = new();
    private EventLoops? _loops;

    public void Dispose()
    {
        _loops?.Dispose();
        _authority.Dispose();
    }

    [Theory]
    [InlineData(Kind.Native)]
    [InlineData(Kind.Portable)]
    public async Task The_handler_gets_the_client_of_the_header_and_every_byte_behind_it(Kind kind)
    {
        await using var server = Start(FromAll, kind);
        byte[][] headers = [ProxyHeaderTests.TextOf(Client), ProxyHeaderTests.BinaryOf(Client, []), ProxyHeaderTests.BinaryOf(Client, new byte[ProxyHeader.MaxBytes - 28])];
        foreach (var header in headers)
        {
            foreach (var split in new[] { 0, 1, 15, header.Length - 1, header.Length })
            {
                using var peer = new RawPeer(server);
                peer.Send(header.AsSpan(0, split));

                // The server has seen the first part when it has answered a later connection.
                using var direct = new RawPeer(server);
                Call(direct, []);
                Assert.Contains((IPEndPoint)direct.Socket.LocalEndPoint!, _clients);
                Call(peer, header[split..]);
                Assert.Contains(Client, _clients);
                _clients.Clear();
            }
        }

        Assert.Empty(_log.Lines);
    }

    [Fact]
    public async Task The_header_comes_before_TLS_and_health_checks_leave_no_line_in_the_log()
    {
        var tls = new TlsServer(new() { Certificates = [_authority.Write(_authority.Issue("localhost", issuer: null))], Logger = _log });
        await using var server = Start(FromAll, tls: tls);
        new RawPeer(server).Dispose();
        using var check = new RawPeer(server);
        check.Send(ProxyHeaderTests.Local);
        check.Socket.Shutdown(SocketShutdown.Send);
        Assert.True(check.IsAtEnd());
        Assert.Equal(check.Socket.LocalEndPoint, Assert.Single(_clients));

        using var peer = new RawPeer(server);
        peer.Send(ProxyHeaderTests.BinaryOf(Client, []));
        await using var stream = new SslStream(new NetworkStream(peer.Socket));
        await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "localhost", RemoteCertificateValidationCallback = static (_, _, _, _) => true });
        var frame = Frames.Bytes(7, 100);
        await stream.WriteAsync(frame);
        var answer = new byte[frame.Length];
        await stream.ReadExactlyAsync(answer).AsTask().WaitAsync(Frames.Patience);
        Assert.Equal(frame, answer);
        Assert.Equal(Client, _clients.Last());
        Assert.Empty(_log.Lines);
    }

    [Theory]
    [InlineData("127.0.0.0/8", true)]
    [InlineData("192.0.2.0/24", false)]
    [InlineData(null, false)]
    public async Task Only_the_named_networks_may_send_a_header(string? network, bool isAccepted)
    {
        await using var server = Start(network is null ? null : FromAll with { Networks = [IPNetwork.Parse("fd00::/8"), IPNetwork.Parse(network)] });
        using var peer = new RawPeer(server);
        peer.Send([.. ProxyHeaderTests.TextOf(Client), .. Frames.Bytes(1)]);
        Assert.Equal(isAccepted, !peer.IsAtEnd());
        Assert.Equal(isAccepted, _clients.Contains(Client));
        Assert.Equal(isAccepted, !_log.Lines.Any(static line => line.Contains("a PROXY header, which the listener does not accept", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task An_invalid_header_closes_the_connection()
    {
        await using var server = Start(FromAll);
        using var peer = new RawPeer(server);
        peer.Send("PROXY TCP4 somewhere\r\n"u8);
        Assert.True(peer.IsAtEnd());
        Assert.Empty(_clients);
        Assert.Contains("two addresses and two ports", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connections_without_a_complete_header_are_closed_after_the_time_limit()
    {
        await using var server = Start(new() { MaxWait = TimeSpan.FromMilliseconds(100) });
        using var silent = new RawPeer(server);
        using var slow = new RawPeer(server);
        slow.Send("PROXY "u8);
        Assert.True(silent.IsAtEnd() && slow.IsAtEnd());
        Assert.Empty(_clients);
    }

    [Fact]
    public async Task Too_many_connections_without_a_header_close_the_oldest_and_a_stop_closes_all()
    {
        await using var server = Start(FromAll with { MaxWaiting = 2 });
        using var first = new RawPeer(server);
        using var second = new RawPeer(server);
        using var third = new RawPeer(server);
        Assert.True(first.IsAtEnd());
        Call(third, ProxyHeaderTests.TextOf(Client));
        await server.StopAsync(TimeSpan.Zero);
        Assert.True(second.IsAtEnd());
    }

    /// <summary>If the limit applied to the load balancer, the other client would wait behind the flood, for longer than a test may take.</summary>
    [Fact]
    public async Task The_limit_of_new_connections_applies_to_each_client()
    {
        await using var server = Start(FromAll, rates: new(1000, 1, 1));
        var flood = Enumerable.Range(0, 100).Select(_ => new RawPeer(server)).ToList();
        flood.ForEach(static peer => peer.Send(ProxyHeaderTests.TextOf(IPEndPoint.Parse("192.0.2.66:1"))));
        await Wait.UntilAsync(() => _log.Lines.Any(static line => line.StartsWith("Connection 192.0.2.66:1 refused", StringComparison.Ordinal)));
        using var other = new RawPeer(server);
        Call(other, ProxyHeaderTests.TextOf(Client));
        flood.ForEach(static peer => peer.Dispose());
    }

    private static void Call(RawPeer peer, byte[] before)
    {
        peer.Send([.. before, .. Frames.Bytes(7, 100)]);
        Frames.Check(peer.ReadFrame(), 7, 100);
    }

    private FrameServer Start(ProxyProtocol? proxy, Kind kind = Kind.Native, TlsServer? tls = null, ConnectionRates? rates = null) => FrameServer.Start(new()
    {
        Bind = new(IPAddress.Loopback, 0),
        Proxy = proxy,
        Tls = tls,
        NewConnections = rates,
        Accept = accepted =>
        {
            _clients.Enqueue(accepted.Remote);
            return new FunctionHandler(Frames.Echo);
        },
        Logger = _log,
        Loops = _loops = new(1, kind == Kind.Native ? SocketPlatform.Native : new PortableSockets()),
    });
}
