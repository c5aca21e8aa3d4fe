using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Federation.Cli.Machines;
using Federation.Control.Peers;
using Federation.Core.Tenancy.Authentication;
using Federation.Standalone.Regions;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Tests.Unit.Transport;

namespace Tests.Unit.HttpDoor;

/// <summary>The second address, for clients that connect with TLS.</summary>
public sealed class HttpsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("https-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Clients_get_the_same_answers_with_and_without_TLS()
    {
        var files = TestCertificates.NewFiles(_folder, "localhost");
        var certificates = new TlsServer(new TlsServerOptions { Certificates = [files], Logger = NullLogger.Instance });
        var bind = new IPEndPoint(IPAddress.Loopback, Ports.Free());
        await using var world = await DoorWorld.OpenAsync(options => options with { Https = (bind, listen => MachineTls.Encrypt(listen, certificates)) });
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = new TlsClient(own: null, files.Certificate).CreateOptions("localhost"), UseProxy = false });
        Assert.Equal("control", await http.GetStringAsync(new Uri($"https://localhost:{bind.Port}/v1/topics")));
        Assert.Equal((200, "control"), await world.SendAsync("GET", "/v1/topics"));
    }

    /// <summary>Confluent's .NET registry client compares its `SslCaLocation` with the second certificate of the chain.</summary>
    [Fact]
    public async Task Clients_get_the_authority_that_has_signed_the_certificate()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems choose the chain themselves");
        using var former = DevelopmentAuthority.OpenOrCreate(Path.Combine(_folder, "former"));
        using var authority = DevelopmentAuthority.OpenOrCreate(_folder);
        var own = Path.Combine(_folder, "own");
        authority.Issue(own, "localhost", TimeSpan.FromDays(1));
        var (other, signer) = (File.ReadAllText($"{_folder}/former/authority.pem"), File.ReadAllText($"{own}/authority.pem"));
        var listener = ListenerOptions.Loopback("https", Ports.Free()) with
        {
            Security = ListenerSecurity.Tls, Certificate = new(new($"{own}/certificate.pem", $"{own}/key.pem"), other + signer),
        };
        await using var world = await DoorWorld.OpenAsync(
            options => options with { Https = (listener.Bind, listener.Secure(NullLogger.Instance)!) });

        using var expected = X509Certificate2.CreateFromPem(signer);
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback =
            (_, _, chain, _) => chain?.ChainElements is [_, var second] && second.Certificate.Thumbprint == expected.Thumbprint;
        using var http = new HttpClient(handler);
        Assert.Equal("control", await http.GetStringAsync(new Uri($"https://localhost:{listener.Bind.Port}/v1/topics")));
    }

    [Fact]
    public async Task The_control_API_learns_the_certificate_of_an_operator()
    {
        var (server, client) = (TestCertificates.NewFiles(_folder, "localhost"), TestCertificates.NewFiles(_folder, "vera"));
        var certificates = new TlsServer(new TlsServerOptions { Certificates = [server], ClientCa = client.Certificate, Logger = NullLogger.Instance });
        var bind = new IPEndPoint(IPAddress.Loopback, Ports.Free());
        byte[] secret = [1, 2, 3];
        await using var world = await DoorWorld.OpenAsync(options => options with { Https = (bind, listen => MachineTls.Encrypt(listen, certificates)), Secret = secret });
        foreach (var own in new[] { client, null })
        {
            using var http = new HttpClient(new SocketsHttpHandler { SslOptions = new TlsClient(own, server.Certificate).CreateOptions("localhost"), UseProxy = false });
            Assert.Equal("control", await http.GetStringAsync(new Uri($"https://localhost:{bind.Port}/v1/topics")));
        }

        using var certificate = X509Certificate2.CreateFromPemFile(client.Certificate, client.Key);
        var header = CertificatePass.HeaderOf(secret, Convert.ToHexStringLower(certificate.GetCertHash(HashAlgorithmName.SHA256)));
        Assert.Equal([header, null], world.Control.Requests.Select(static request => request.Headers.GetValueOrDefault("Authorization")));
    }
}
