using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Codec;

namespace Tests.Unit.Transport;

/// <summary>Encrypted connections of a frame server, through the runtime's own TLS client.</summary>
public sealed class TlsTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly string _folder = Directory.CreateTempSubdirectory("tls-").FullName;

    [Theory]
    [InlineData(1, 1)]
    [InlineData(100, 5)]
    [InlineData(300_000, 20)]
    [InlineData(4_000_000, 3)]
    public async Task Frames_of_any_size_come_back_in_order(int bytes, int count)
    {
        await using var server = Start(NewFiles("localhost"));
        await using var client = await ConnectAsync(server, "localhost");
        var frames = Enumerable.Range(0, count).Select(i => RandomNumberGenerator.GetBytes(bytes)).ToList();
        var sending = Task.Run(async () =>
        {
            foreach (var frame in frames)
            {
                await client.WriteAsync((byte[])[.. Length(frame.Length), .. frame]);
            }
        });
        foreach (var frame in frames)
        {
            Assert.Equal(frame, await ReceiveAsync(client));
        }

        await sending.WaitAsync(Patience);
    }

    [Fact]
    public async Task The_last_answer_arrives_before_the_connection_is_closed_and_the_end_is_signed()
    {
        await using var server = Start(NewFiles("localhost"), closeAfter: true);
        await using var client = await ConnectAsync(server, "localhost");
        var frame = RandomNumberGenerator.GetBytes(3_000_000);
        await client.WriteAsync((byte[])[.. Length(frame.Length), .. frame]);
        Assert.Equal(frame, await ReceiveAsync(client));
        Assert.Equal(0, await client.ReadAsync(new byte[1]).AsTask().WaitAsync(Patience));
    }

    [Theory]
    [InlineData("b.example", "b.example")]
    [InlineData("c.example", "*.example")]
    [InlineData("d.c.example", "a.test")]
    [InlineData("127.0.0.1", "a.test")]
    public async Task A_client_gets_the_certificate_for_the_server_name_that_it_sends_or_else_the_first(string host, string subject)
    {
        var wildcard = new TlsCertificateFiles(Path.Combine(_folder, "wildcard.crt"), Path.Combine(_folder, "wildcard.key"));
        await using var server = Start(NewFiles("a.test"), NewFiles("*.example", wildcard), NewFiles("b.example"));
        Assert.Equal($"CN={subject}", await SubjectAsync(server, host));
    }

    [Fact]
    public async Task A_replaced_certificate_is_used_without_a_restart_and_a_broken_one_is_not()
    {
        var files = NewFiles("old.example");
        var log = new LogLines();
        await using var server = Start(new TlsServer(new() { Certificates = [files], Logger = log }));
        await File.WriteAllTextAsync(files.Certificate, "no certificate");
        await Wait.UntilAsync(async () =>
        {
            // The server looks for changed files when a client connects, at most once a second.
            Assert.Equal("CN=old.example", await SubjectAsync(server));
            return log.Lines.Any(line => line.Contains("the changed files are not used", StringComparison.Ordinal));
        });

        NewFiles("new.example", files);
        await Wait.UntilAsync(async () => await SubjectAsync(server) == "CN=new.example");
    }

    [Fact]
    public async Task A_certificate_is_replaced_although_another_one_is_broken()
    {
        var (broken, renewed) = (NewFiles("a.example"), NewFiles("b.example"));
        await using var server = Start(broken, renewed);
        await File.WriteAllTextAsync(broken.Certificate, "no certificate");
        NewFiles("new.example", renewed);
        await Wait.UntilAsync(async () => await SubjectAsync(server, "new.example") == "CN=new.example");
        Assert.Equal("CN=a.example", await SubjectAsync(server, "a.example"));
    }

    [Fact]
    public async Task A_client_logs_that_its_renewed_files_cannot_be_used()
    {
        var files = NewFiles("localhost");
        var log = new LogLines();
        var client = new TlsClient(files, files.Certificate, log);
        await File.WriteAllTextAsync(files.Key, "no key");
        await Wait.UntilAsync(() =>
        {
            // The client looks for changed files when it connects, at most once a second.
            Assert.NotNull(client.CreateOptions("localhost").ClientCertificateContext);
            return log.Lines.Any(line => line.Contains("the changed files are not used", StringComparison.Ordinal));
        });
    }

    [Fact]
    public async Task Each_cluster_has_its_own_certificates_which_may_be_texts()
    {
        var (client, root) = TestCertificates.NewChain(_folder);
        await using var server = Start(Requiring(root));
        ClusterAddress Trusting(string authority) =>
            new([]) { Access = new() { Tls = TlsClient.FromPem(File.ReadAllText(authority), File.ReadAllText(client.Certificate), File.ReadAllText(client.Key)) } };

        var (cluster, other) = (Trusting(Path.Combine(_folder, "localhost.crt")), Trusting(root));
        await using var connection = await FrameClient.ConnectAsync("localhost", server.EndPoint.Port, cluster.OptionsFor("test"));
        using var answer = await connection.SendAsync(Frames.Writer(1), 1);
        Frames.Check(answer.Bytes.Span, 1, 0);
        await Assert.ThrowsAnyAsync<IOException>(() => FrameClient.ConnectAsync("localhost", server.EndPoint.Port, other.OptionsFor("test")));
        Assert.Equal(Trusting(root), other);
        Assert.NotEqual(cluster, other);
        Assert.Throws<InvalidDataException>(() => TlsClient.FromPem("no certificate"));
        Assert.Throws<InvalidDataException>(() => TlsClient.FromPem(null, File.ReadAllText(client.Certificate)));
    }

    [Fact]
    public async Task A_client_sends_the_intermediate_certificates_of_its_file()
    {
        var (client, root) = TestCertificates.NewChain(_folder);
        await using var server = Start(Requiring(root));
        await using var connection = await ConnectAsync(server, client);
        using var answer = await connection.SendAsync(Frames.Writer(1), 1);
        Frames.Check(answer.Bytes.Span, 1, 0);
    }

    [Theory]
    [InlineData(false, "the TLS handshake failed: the other side has no certificate")]
    [InlineData(true, "the TLS handshake failed: the other side's certificate is not signed by an authority in ")]
    public async Task The_log_says_why_a_client_is_refused(bool hasCertificate, string reason)
    {
        var log = new LogLines();
        await using var server = Start(Requiring(NewFiles("authority").Certificate), log: log);

        // In TLS 1.3, the client has connected before the server checks its certificate.
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            await using var connection = await ConnectAsync(server, hasCertificate ? NewFiles("stranger") : null);
            using var answer = await connection.SendAsync(Frames.Writer(1), 1);
        });
        await Wait.UntilAsync(() => log.Lines.Any(line => line.Contains(reason, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_client_that_does_not_complete_the_handshake_is_closed()
    {
        var log = new LogLines();
        await using var server = FrameServer.Start(new FrameServerOptions
        {
            Bind = new IPEndPoint(IPAddress.Loopback, 0),
            Tls = new TlsServer(new() { Certificates = [NewFiles("localhost")], Logger = NullLogger.Instance }),
            Accept = _ => new Echo(closeAfter: false),
            MaxIdle = Timeout.InfiniteTimeSpan,
            MaxHandshake = TimeSpan.FromMilliseconds(100),
            Logger = log,
        });
        using var client = new RawPeer(server);
        client.Send([0x16, 3, 1]);
        Assert.True(client.IsAtEnd());
        await Wait.UntilAsync(() => log.Lines.Any(static line => line.EndsWith("the TLS handshake failed: the client did not complete it within 0.1 s", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_client_that_does_not_speak_TLS_is_closed_and_others_are_served()
    {
        await using var server = Start(NewFiles("localhost"));
        using var plain = new TcpClient();
        await plain.ConnectAsync(server.EndPoint);
        await plain.GetStream().WriteAsync("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
        try
        {
            var buffer = new byte[1000];
            while (await plain.GetStream().ReadAsync(buffer).AsTask().WaitAsync(Patience) > 0)
            {
            }
        }
        catch (IOException)
        {
            // A reset also closes the connection.
        }

        await using var client = await ConnectAsync(server, "localhost");
        await client.WriteAsync((byte[])[.. Length(1), 7]);
        Assert.Equal([7], await ReceiveAsync(client));
    }

    [Fact]
    public void Files_that_cannot_be_used_are_named()
    {
        var files = NewFiles("localhost");
        File.WriteAllText(files.Key, "no key");
        var e = Assert.Throws<InvalidDataException>(() => new TlsServer(new() { Certificates = [files], Logger = NullLogger.Instance }));
        Assert.Contains(files.Certificate, e.Message, StringComparison.Ordinal);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>The subject of the certificate that a new connection gets.</summary>
    private static async Task<string> SubjectAsync(FrameServer server, string host = "any.example")
    {
        await using var client = await ConnectAsync(server, host);
        return client.RemoteCertificate!.Subject;
    }

    private static byte[] Length(int length) => [(byte)(length >> 24), (byte)(length >> 16), (byte)(length >> 8), (byte)length];

    private static async Task<byte[]> ReceiveAsync(Stream stream)
    {
        using var cancel = new CancellationTokenSource(Patience);
        var length = new byte[4];
        await stream.ReadExactlyAsync(length, cancel.Token);
        var frame = new byte[(length[0] << 24) | (length[1] << 16) | (length[2] << 8) | length[3]];
        await stream.ReadExactlyAsync(frame, cancel.Token);
        return frame;
    }

    private static async Task<SslStream> ConnectAsync(FrameServer server, string host)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(server.EndPoint);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = host, RemoteCertificateValidationCallback = (_, _, _, _) => true }).WaitAsync(Patience);
        return stream;
    }

    private static FrameServer Start(params TlsCertificateFiles[] files) => Start(closeAfter: false, files);

    private static FrameServer Start(TlsCertificateFiles files, bool closeAfter) => Start(closeAfter, files);

    private static FrameServer Start(bool closeAfter, params TlsCertificateFiles[] files) =>
        Start(new TlsServer(new() { Certificates = files, Logger = NullLogger.Instance }), closeAfter);

    private static FrameServer Start(TlsServer tls, bool closeAfter = false, ILogger? log = null) => FrameServer.Start(new FrameServerOptions
    {
        Bind = new IPEndPoint(IPAddress.Loopback, 0),
        Tls = tls,
        Accept = _ => new Echo(closeAfter),
        Logger = log ?? NullLogger.Instance,
    });

    /// <summary>The certificates of a server for localhost, whose clients need a certificate.</summary>
    /// <param name="authority">The file with the certificate that must have signed those of the clients.</param>
    private TlsServer Requiring(string authority) =>
        new(new() { Certificates = [NewFiles("localhost")], ClientCa = authority, RequiresClientCertificate = true, Logger = NullLogger.Instance });

    /// <summary>Connects to a server that uses <see cref="Requiring"/>.</summary>
    private Task<FrameClient> ConnectAsync(FrameServer server, TlsCertificateFiles? own)
    {
        var access = new BrokerAccess { Tls = new TlsClient(own, Path.Combine(_folder, "localhost.crt")) };
        return FrameClient.ConnectAsync("localhost", server.EndPoint.Port, new FrameClientOptions { ClientId = "test", Access = access });
    }

    private TlsCertificateFiles NewFiles(string host, TlsCertificateFiles? replaced = null) =>
        TestCertificates.NewFiles(_folder, host, replaced);

    private sealed class Echo(bool closeAfter) : IConnectionHandler
    {
        public ValueTask<Answer> HandleAsync(ReceivedFrame frame, CancellationToken closed)
        {
            using (frame)
            {
                var writer = new FrameWriter();
                writer.BeginFrame();
                writer.WriteRaw(frame.Bytes.Span);
                writer.EndFrame();
                return new(new Answer(writer, closeAfter));
            }
        }

        public void OnClosed()
        {
        }
    }
}
