using System.Buffers.Text;
using System.Collections;
using System.Net.Http.Json;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Federation.Cli.Machines;
using Federation.Control.Onboarding;
using Federation.Core.Regions;
using Federation.Standalone;
using Federation.Standalone.Run;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Tests.Unit.Operations;

/// <summary>Gateway listeners with `security: sasl`, on which tenants' clients authenticate over TLS.</summary>
public sealed class TenantListenerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("listeners-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Clients_get_the_advertised_address_and_the_CA_and_other_regions_an_address_that_they_reach()
    {
        var (options, mistakes) = Read(Region("eu.example", "127.0.0.1:9193") + Tls("eu.example", "127.0.0.1"));
        Assert.Empty(mistakes);
        var signIn = options!.Regions[0].Addresses.SignIn!;
        Assert.Equal(("127.0.0.1:9193", "SASL_SSL", "eu.example:9093"), (signIn.Address, signIn.SecurityProtocol, signIn.Inside));
        Assert.Equal(File.ReadAllText(Path.Combine(_folder, "authority.pem")).Trim(), signIn.Ca?.Trim());
    }

    [Theory]
    [InlineData(", tenant: Legacy", "is not a tenant's name")]
    [InlineData(", tenant: a, tenant-hosts: {b: [b.example]}", "and no `tenant`")]
    [InlineData(", tenant-hosts: {a: [b.example], b: [B.example]}", "uses already")]
    [InlineData(", tenant-hosts: {a: [eu.example]}", "uses already")]
    [InlineData(", tenant-hosts: {a: [c.example]}", "no certificate")]
    [InlineData(", tenant-hosts: {a: [127.0.0.1]}", "is not a host name")]
    [InlineData(", tenant-hosts: {a: []}", "has no host name")]
    [InlineData(", principal-rules: DEFAULT", "only for listeners with")]
    public void Mistakes_in_the_tenants_of_a_listener_are_reported(string more, string message)
    {
        var (_, mistakes) = Read(Region("eu.example", "eu.example", more) + Tls("eu.example", "b.example"));
        Assert.Contains(message, $"{Assert.Single(mistakes)}", StringComparison.Ordinal);
    }

    [Fact]
    public void The_listener_of_one_tenant_is_not_offered_to_others() =>
        Assert.Null(Read(Region("eu.example", "eu.example", ", tenant: a") + Tls("eu.example")).Options!.Regions[0].Addresses.SignIn);

    [Fact]
    public void A_listener_has_a_certificate_of_its_own_if_it_names_one()
    {
        var own = Issue("own", "kafka.example");
        var text = Region("eu.example", "kafka.example:9093", $", certificate: {own}/certificate.pem, key: {own}/key.pem") + Tls("eu.example");
        var (options, mistakes) = Read(text);
        Assert.Empty(mistakes);
        var listener = options!.Regions[0].Gateways[0].Listeners[0];
        Assert.Equal((Path.Combine(own, "certificate.pem"), null, null), (listener.Certificate?.Files.Certificate, listener.Certificate?.Ca, listener.Inside));
    }

    [Fact]
    public void A_certificate_for_another_name_or_another_key_is_a_mistake()
    {
        var text = Region("eu.example", "127.0.0.1:9193");
        Assert.Contains("region.yaml:6: gateway.listeners.tenants.advertise is 127.0.0.1, but ", Assert.Single(Read(text + Tls("eu.example")).Mistakes).ToString(), StringComparison.Ordinal);
        var tls = Tls("eu.example", "127.0.0.1");
        File.Copy(Path.Combine(Issue("other", "eu.example"), "key.pem"), Path.Combine(_folder, "machine", "key.pem"), overwrite: true);
        Assert.Contains("region.yaml:11: tls.key is ", Assert.Single(Read(text + tls).Mistakes).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_listener_with_several_certificates_needs_one_for_the_advertised_name()
    {
        string[] folders = [Issue("old", "old.example"), Issue("new", "kafka.example")];
        var text = Region("eu.example", "kafka.example:9093", $", certificates: [{string.Join(", ", folders.Select(PairIn))}]") + Tls("eu.example");
        var (options, mistakes) = Read(text);
        Assert.Empty(mistakes);
        var certificate = options!.Regions[0].Gateways[0].Listeners[0].Certificate!;
        Assert.Equal(folders, certificate.Others.Prepend(certificate.Files).Select(static files => Path.GetDirectoryName(files.Certificate)));
    }

    [Fact]
    public async Task A_new_tenants_client_writes_over_TLS_to_a_listener_with_several_certificates()
    {
        var port = Ports.Free();
        var (federation, credential) = await StartAsync(
            $"listeners: {{tenants: {{bind: \"127.0.0.1:{port}\", security: sasl, authority: {_folder}/authority.pem, "
            + $"certificates: [{PairIn($"{_folder}/machine")}, {PairIn(Issue("other", "other.example"))}]}} }}");
        await using (federation)
        {
            Assert.Equal("SASL_SSL", credential.SecurityProtocol);
            using var socket = new TcpClient("127.0.0.1", port);
            await using var other = new SslStream(socket.GetStream());
            await other.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "other.example", RemoteCertificateValidationCallback = (_, _, _, _) => true });
            Assert.Equal("CN=other.example", other.RemoteCertificate!.Subject);

            // Another machine connects to the inside address, and checks the certificate for the name that clients use.
            var elsewhere = new SignInAddress("localhost:1", "SASL_SSL") { Inside = credential.Bootstrap["eu"] };
            await RegionCheck.RunAsync(credential, "eu", elsewhere, isAllowed: true, TimeSpan.FromSeconds(60), default);
            await WriteAsync(new ProducerBuilder<Null, string>(PasswordOf(credential)), credential);
        }
    }

    [Fact]
    public async Task Clients_sign_in_with_certificates_and_with_tokens()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var jwks = Path.Combine(_folder, "jwks.json");
        var q = key.ExportParameters(includePrivateParameters: false).Q;
        await File.WriteAllTextAsync(
            jwks, JsonSerializer.Serialize(new { keys = new[] { new { kty = "EC", crv = "P-256", x = Base64Url.EncodeToString(q.X), y = Base64Url.EncodeToString(q.Y) } } }));
        var services = Ports.Free();
        var (federation, credential) = await StartAsync(
            $"listeners: {{tenants: {{bind: \"127.0.0.1:{Ports.Free()}\", security: sasl}}, services: {{bind: \"127.0.0.1:{services}\", security: mtls, client-authority: {_folder}/authority.pem}} }}, "
            + $"oauth: {{keys: {jwks}, audience: federation}}");
        await using (federation)
        {
            // The certificate's common name is the user name of a credential.
            var files = Issue("client", credential.Username);
            var byCertificate = new ProducerConfig
            {
                BootstrapServers = $"127.0.0.1:{services}",
                SecurityProtocol = SecurityProtocol.Ssl,
                SslCaPem = credential.Ca,
                SslCertificatePem = await File.ReadAllTextAsync(Path.Combine(files, "certificate.pem")),
                SslKeyPem = await File.ReadAllTextAsync(Path.Combine(files, "key.pem")),
            };
            await WriteAsync(new ProducerBuilder<Null, string>(byCertificate), credential);

            var expires = DateTimeOffset.UtcNow.AddMinutes(10);
            var claims = new { tenant = "acme", sub = "service-7", aud = "federation", exp = expires.ToUnixTimeSeconds() };
            var head = Base64Url.EncodeToString("""{"alg":"ES256"}"""u8);
            var signed = $"{head}.{Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(claims))}";
            var token = $"{signed}.{Base64Url.EncodeToString(key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256))}";
            var byToken = new ProducerConfig
            {
                BootstrapServers = credential.Bootstrap["eu"], SecurityProtocol = SecurityProtocol.SaslSsl, SaslMechanism = SaslMechanism.OAuthBearer, SslCaPem = credential.Ca,
            };
            var builder = new ProducerBuilder<Null, string>(byToken)
                .SetOAuthBearerTokenRefreshHandler((client, _) => client.OAuthBearerSetToken(token, expires.ToUnixTimeMilliseconds(), "service-7"));
            await WriteAsync(builder, credential);
        }
    }

    /// <summary>The tenant is created without a load balancer at the advertised address, so the control node has used the other one, and has sent no header.</summary>
    [Theory]
    [InlineData("sasl")]
    [InlineData("sasl-plaintext")]
    public async Task Behind_a_load_balancer_ACLs_see_the_client_and_the_federation_connects_directly(string security)
    {
        var (port, balancer) = (Ports.Free(), Ports.Free());
        var (federation, credential) = await StartAsync(
            $"listeners: {{tenants: {{bind: \"127.0.0.1:{port}\", advertise: \"127.0.0.1:{balancer}\", advertise-inside: 127.0.0.1, security: {security}, "
            + "proxy-protocol: true, proxy-networks: [127.0.0.0/8]} }", restrictsAdmin: true);
        await using (federation)
        {
            Assert.Equal($"127.0.0.1:{balancer}", credential.Bootstrap["eu"]);
            var acl = new CreateAclsRequest.AclCreation
            {
                ResourceType = 2, ResourceName = "*", ResourcePatternType = 3, Principal = "User:*", Host = "192.0.2.7", Operation = 2, PermissionType = 3,
            };
            var created = await CallAsync<CreateAclsRequest, CreateAclsResponse>("192.0.2.7", new() { Creations = [acl] }, 1);
            Assert.Equal(0, Assert.Single(created.Results).ErrorCode);
            await Wait.UntilAsync(async () => await DescribeAsync("192.0.2.8") == Protocol.Wire.ErrorCode.TopicAuthorizationFailed);
            Assert.Equal(Protocol.Wire.ErrorCode.UnknownTopicOrPartition, await DescribeAsync("192.0.2.7"));
        }

        async Task<Protocol.Wire.ErrorCode> DescribeAsync(string client) => (Protocol.Wire.ErrorCode)Assert.Single(
            (await CallAsync<MetadataRequest, MetadataResponse>(client, new() { Topics = [new() { Name = "t" }], AllowAutoTopicCreation = false }, 4)).Topics).ErrorCode;

        async Task<TResponse> CallAsync<TRequest, TResponse>(string client, TRequest request, short version)
            where TRequest : IWireMessage<TRequest>, new()
            where TResponse : IWireMessage<TResponse>, new()
        {
            using var socket = new TcpClient("127.0.0.1", port);
            Stream stream = socket.GetStream();
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"PROXY TCP4 {client} 127.0.0.1 4711 {balancer}\r\n"));
            await using var encrypted = new SslStream(stream);
            if (security == "sasl")
            {
                await encrypted.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = static (_, _, _, _) => true });
                stream = encrypted;
            }

            var calls = new FrameStream(stream, "test");
            await new BrokerAccess { User = credential.Username, Password = credential.Password, Mechanism = credential.Mechanism }.SignInAsync(calls, default);
            return await calls.CallAsync<TRequest, TResponse>(request, version, default);
        }
    }

    private static ProducerConfig PasswordOf(IssuedCredential credential) => new()
    {
        BootstrapServers = credential.Bootstrap["eu"],
        SecurityProtocol = SecurityProtocol.SaslSsl,
        SaslMechanism = SaslMechanism.ScramSha512,
        SaslUsername = credential.Username,
        SaslPassword = credential.Password,
        SslCaPem = credential.Ca,
    };

    /// <summary>Creates a topic with the tenant's credential, and writes its first record with another client.</summary>
    private static async Task WriteAsync(ProducerBuilder<Null, string> client, IssuedCredential credential)
    {
        var topic = $"t-{Guid.NewGuid():N}";
        using var admin = new AdminClientBuilder(PasswordOf(credential)).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = 1 }]);
        using var producer = client.Build();
        Assert.Equal(0, (await producer.ProduceAsync(topic, new() { Value = "one" }).WaitAsync(TimeSpan.FromSeconds(60))).Offset.Value);
    }

    /// <summary>Starts a region and creates the tenant acme. The caller disposes the region.</summary>
    /// <param name="gateway">The gateway's settings.</param>
    private async Task<(FederationHost Federation, IssuedCredential Credential)> StartAsync(string gateway, bool restrictsAdmin = false)
    {
        var api = Ports.Free();
        var text = $$$$"""
            region: eu
            roles: [broker, gateway, control, link]
            data: {{{{_folder}}}}/data
            broker: {listeners: {internal: {bind: "127.0.0.1:{{{{Ports.Free()}}}}"}}}
            link: {listeners: {link: {bind: "127.0.0.1:{{{{Ports.Free()}}}}"}}}
            control: {listeners: {api: {bind: "127.0.0.1:{{{{api}}}}"}, peers: {bind: "127.0.0.1:{{{{Ports.Free()}}}}"}}}
            gateway: { {{{{gateway}}}} }

            """;
        var (options, mistakes) = Read(text + Tls("127.0.0.1", "localhost"));
        Assert.Empty(mistakes);
        var federation = await FederationHost.StartAsync(options!, NullLoggerFactory.Instance, default);
        using var http = new HttpClient();
        using var answer = await http.PostAsJsonAsync($"http://127.0.0.1:{api}/v1/onboardings", new { name = "acme" });
        var tenant = (await answer.Content.ReadFromJsonAsync(OnboardingJson.Default.OnboardingResource))!;
        Assert.True(tenant.IsComplete, tenant.Problem);
        Assert.Null(tenant.Steps);
        if (restrictsAdmin)
        {
            // With the default deny, admin would keep all rights.
            using var set = await http.PostAsJsonAsync($"http://127.0.0.1:{api}/v1/tenants/acme/acls/default", new { @default = "allow" });
            set.EnsureSuccessStatusCode();
        }

        return (federation, tenant.Credential!);
    }

    private static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string text) => RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable()));

    /// <summary>An entry of `certificates` with the files in a folder.</summary>
    private static string PairIn(string folder) => $"{{certificate: {folder}/certificate.pem, key: {folder}/key.pem}}";

    private static string Region(string host, string advertise, string more = "") =>
        $"region: eu\nhost: {host}\nbind: '*'\ngateway:\n  listeners:\n"
        + $"    tenants: {{bind: '*:9093', advertise: '{advertise}', security: sasl{more}}}\n"
        + "control: {admin-token: secret, listeners: {api: {security: open}}}\nbroker: {listeners: {internal: {security: open}}}\n"
        + "http: {listeners: {http: {security: open}}}\nregistry: {listeners: {registry: {security: open}}}\n";

    private string Tls(params string[] names)
    {
        var files = Issue("machine", names);
        return $"tls: {{certificate: {files}/certificate.pem, key: {files}/key.pem, authority: {files}/authority.pem}}\n";
    }

    /// <summary>Creates a certificate for some names. Returns its folder.</summary>
    private string Issue(string folder, params string[] names)
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(_folder);
        var path = Path.Combine(_folder, folder);
        authority.Issue(path, names[0], TimeSpan.FromDays(1), names[1..]);
        return path;
    }
}
