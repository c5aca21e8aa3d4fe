using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;

namespace Tests.Unit.Transport;

/// <summary>Certificates of intermediate CAs. The clients that are admitted are those that Apache Kafka 4.3.1 admits with the same truststore.</summary>
public sealed class IntermediateAuthorityTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly Dictionary<string, X509Certificate2> _named = [];

    public IntermediateAuthorityTests()
    {
        var root = _named["root"] = _authority.Issue("root", null, isCa: true);
        var a = _named["a"] = _authority.Issue("a", root, isCa: true);
        _named["b"] = _authority.Issue("b", root, isCa: true);
        _named["of-a"] = _authority.Issue("localhost", a);
        _named["of-b"] = _authority.Issue("localhost", _named["b"]);
        _named["below-a"] = _authority.Issue("below-a", a, isCa: true);
        _named["of-below-a"] = _authority.Issue("localhost", _named["below-a"]);
        _named["renewed-a"] = _authority.Issue("a", root, isCa: true, sameKey: a);
        _named["expired-a"] = _authority.Issue("a", root, isCa: true, isExpired: true, sameKey: a);
        _named["namesake"] = _authority.Issue("a", root, isCa: true);
        _named["of-namesake"] = _authority.Issue("localhost", _named["namesake"]);
        _named["of-no-ca"] = _authority.Issue("other", _named["of-a"]);
        _named["expired"] = _authority.Issue("localhost", a, isExpired: true);
        _named["for-servers"] = _authority.Issue("localhost", a, usage: "1.3.6.1.5.5.7.3.1");
    }

    [Theory]
    [InlineData("a", "of-a", null)]
    [InlineData("a", "of-a a", null)]
    [InlineData("a", "of-a a root", null)]
    [InlineData("a", "of-a renewed-a", null)]
    [InlineData("a", "of-below-a below-a", null)]
    [InlineData("root", "of-a a", null)]
    [InlineData("a root", "of-b b", null)]
    [InlineData("root", "of-a", "not signed by an authority in ")]
    [InlineData("a", "of-b b root", "not signed by an authority in ")]
    [InlineData("a", "of-namesake", "not signed by an authority in ")]
    [InlineData("a", "of-namesake namesake root", "not signed by an authority in ")]
    [InlineData("a", "of-no-ca of-a", "not signed by an authority in ")]
    [InlineData("a", "expired a", "the other side's certificate is valid from ")]
    [InlineData("expired-a", "of-a a", "the certificate of the authority CN=a is valid from ")]
    [InlineData("a", "for-servers a", "is not for clients")]
    public async Task A_server_admits_the_clients_of_its_authorities_and_no_others(string trusted, string sent, string? refusal)
    {
        var reason = await ShakeAsync(Server("of-b b", trusted), new TlsClient(Files(sent), Files("root").Certificate).CreateOptions("localhost"));
        Assert.True(refusal is null ? reason is null : reason?.Contains(refusal, StringComparison.Ordinal), reason ?? "admitted");
    }

    [Theory]
    [InlineData("of-a", true)]
    [InlineData("of-a a root", true)]
    [InlineData("of-b b root", false)]
    [InlineData("of-namesake", false)]
    public async Task A_client_trusts_the_servers_of_an_intermediate_authority_and_no_others(string sent, bool isTrusted) =>
        Assert.Equal(isTrusted, await ShakeAsync(Server(sent, trusted: null), new TlsClient(null, Files("a").Certificate).CreateOptions("localhost")) is null);

    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
    public async Task A_client_that_offers_to_resume_its_session_connects_again(SslProtocols protocol)
    {
        var server = Server("of-b b", "root");
        var client = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            EnabledSslProtocols = protocol,
            ClientCertificateContext = PemFiles.ReadCertificate(Files("of-a a")),
            CertificateChainPolicy = TrustedAuthorities.Read(Files("root").Certificate).CreatePolicy(),
        };
        for (var i = 0; i < 3; i++)
        {
            Assert.Null(await ShakeAsync(server, client));
        }
    }

    public void Dispose() => _authority.Dispose();

    /// <summary>Connects, and sends a byte to the client, which then also has the server's session tickets. Returns why a side refused the other; null if none did.</summary>
    private static async Task<string?> ShakeAsync(TlsServer server, SslClientAuthenticationOptions options)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var near = new TcpClient();
        await near.ConnectAsync((IPEndPoint)listener.LocalEndpoint, limit.Token);
        using var far = await listener.AcceptTcpClientAsync(limit.Token);
        var reasons = await Task.WhenAll(
            RunAsync(far, async stream =>
            {
                await stream.AuthenticateAsServerAsync(server.Select, null, limit.Token);
                await stream.WriteAsync(new byte[1], limit.Token);
            }),
            RunAsync(near, async stream =>
            {
                await stream.AuthenticateAsClientAsync(options, limit.Token);
                await stream.ReadExactlyAsync(new byte[1], limit.Token);
            }));
        return reasons[0] ?? reasons[1];

        static async Task<string?> RunAsync(TcpClient socket, Func<SslStream, Task> side)
        {
            await using var stream = new SslStream(socket.GetStream());
            try
            {
                await side(stream);
                await stream.ShutdownAsync();
                return null;
            }
            catch (Exception e) when (e is AuthenticationException or IOException)
            {
                return e.GetBaseException().Message;
            }
        }
    }

    private TlsServer Server(string sent, string? trusted) => new(new()
    {
        Certificates = [Files(sent)], ClientCa = trusted is null ? null : Files(trusted).Certificate, RequiresClientCertificate = true, Logger = NullLogger.Instance,
    });

    private TlsCertificateFiles Files(string names) => _authority.Write([.. names.Split(' ').Select(name => _named[name])]);
}
