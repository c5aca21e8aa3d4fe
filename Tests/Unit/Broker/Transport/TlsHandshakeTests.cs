using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Kernel;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Tests.Unit.Transport;

/// <summary>Where TLS handshakes run, when they are shortened, and how many a server holds.</summary>
public sealed class TlsHandshakeTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("handshakes-").FullName;
    private readonly LogLines _log = new();

    // The runtime keeps one session for each host name.
    private readonly string _host = $"{Guid.NewGuid():N}.example";
    private volatile string _tenant = LoopTenants.NotSignedIn;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_event_loop_serves_other_clients_during_a_step_of_a_handshake()
    {
        var log = new BlockingLog();
        var files = TestCertificates.NewFiles(_folder, _host);
        using var loops = new EventLoops(1);
        await using var server = FrameServer.Start(Options(new() { Certificates = [files], Logger = log }) with { Loops = loops });
        await using var connected = await ConnectAsync(server);
        await EchoAsync(connected);

        // The server looks for changed files in a handshake, at most once a second, and logs that it has found some.
        TestCertificates.NewFiles(_folder, _host, files);
        var connecting = Task.CompletedTask;
        try
        {
            await Wait.UntilAsync(() =>
            {
                connecting = connecting.IsCompleted ? BytesOfNewConnectionAsync(server) : connecting;
                return log.IsBlocking;
            });
            await EchoAsync(connected);
        }
        finally
        {
            log.Released.SetResult();
        }

        await connecting;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_session_is_resumed_unless_the_server_asks_for_client_certificates(bool asks)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "whether the runtime's client resumes a session depends on the system");
        var files = TestCertificates.NewFiles(_folder, _host);
        await using var server = FrameServer.Start(Options(new() { Certificates = [files], ClientCa = asks ? files.Certificate : null, Logger = _log }));

        // In a resumed session, the server does not send its certificate, which has more than 300 bytes.
        var saved = await BytesOfNewConnectionAsync(server) - await BytesOfNewConnectionAsync(server);
        Assert.Equal(!asks, saved > 300);
    }

    [Fact]
    public async Task If_too_many_clients_have_not_signed_in_only_their_address_gets_no_more_connections()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux has more than one loopback address by default");
        const int Limit = Limits.ManyConnectionsPerAddress + 2;
        await using var server = FrameServer.Start(
            Options(new() { Certificates = [TestCertificates.NewFiles(_folder, _host)], Logger = _log })
                with { ExpectsFloods = true, MaxTlsBeforeSignIn = Limit });
        await using var signingIn = await ConnectAsync(server);
        List<RawPeer> flood = [.. Enumerable.Range(1, Limit - 1).Select(_ => new RawPeer(server))];
        try
        {
            using var refused = new RawPeer(server);
            Assert.True(refused.IsAtEnd());
            Assert.Contains(_log.Lines, static line => line.Contains("have not signed in yet", StringComparison.Ordinal));
            await (await ConnectAsync(server, from: "127.0.0.2")).DisposeAsync();

            // A connection that is closed, or whose client signs in, makes room.
            await Wait.UntilAsync(() => server.ConnectionCount == Limit);
            _tenant = "acme";
            await EchoAsync(signingIn);
            await BytesOfNewConnectionAsync(server);
        }
        finally
        {
            flood.ForEach(static peer => peer.Dispose());
        }
    }

    [Fact]
    public async Task A_server_that_stops_closes_the_connections_in_a_handshake()
    {
        await using var server = FrameServer.Start(
            Options(new() { Certificates = [TestCertificates.NewFiles(_folder, _host)], Logger = _log }));
        using RawPeer silent = new(server), slow = new(server);
        await Wait.UntilAsync(() => server.ConnectionCount == 2);
        slow.Send([0x16, 3, 1]);
        await server.StopAsync(Frames.Patience * 2).WaitAsync(Frames.Patience);
        Assert.True(silent.IsAtEnd() && slow.IsAtEnd());
        Assert.Empty(_log.Lines);
    }

    private static async Task EchoAsync(SslStream client)
    {
        var (request, answer) = (Frames.Bytes(1), new byte[8]);
        await client.WriteAsync(request);
        await client.ReadExactlyAsync(answer).AsTask().WaitAsync(Frames.Patience);
        Assert.Equal(request, answer);
    }

    private FrameServerOptions Options(TlsServerOptions tls) => new()
    {
        Bind = new IPEndPoint(IPAddress.Loopback, 0),
        Tls = new TlsServer(tls),
        Accept = _ => NewHandler(),
        MaxHandshake = Frames.Patience * 2,
        Logger = _log,
    };

    /// <summary>A handler whose client belongs to <see cref="_tenant"/> after its next request.</summary>
    private FunctionHandler NewHandler()
    {
        FunctionHandler? handler = null;
        return handler = new((frame, closed) =>
        {
            handler!.TenantName = _tenant;
            return Frames.Echo(frame, closed);
        })
        { TenantName = LoopTenants.NotSignedIn };
    }

    /// <summary>How many bytes the server sends for a handshake and one answer.</summary>
    private async Task<int> BytesOfNewConnectionAsync(FrameServer server)
    {
        await using var client = await ConnectAsync(server);
        await EchoAsync(client);
        return client.Received;
    }

    private async Task<Client> ConnectAsync(FrameServer server, string from = "127.0.0.1")
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
        await socket.ConnectAsync(server.EndPoint);
        var client = new Client(new CountingStream(socket));
        var options = new SslClientAuthenticationOptions { TargetHost = _host, RemoteCertificateValidationCallback = static (_, _, _, _) => true };
        await client.AuthenticateAsClientAsync(options).WaitAsync(Frames.Patience);
        return client;
    }

    private sealed class Client(CountingStream stream) : SslStream(stream)
    {
        public int Received => ((CountingStream)InnerStream).Received;
    }

    private sealed class CountingStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public int Received { get; private set; }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await base.ReadAsync(buffer, cancellationToken);
            Received += count;
            return count;
        }
    }

    private sealed class BlockingLog : ILogger
    {
        private volatile bool _isBlocking;

        public bool IsBlocking => _isBlocking;

        public TaskCompletionSource Released { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            _isBlocking = true;
            Released.Task.Wait();
        }
    }
}
