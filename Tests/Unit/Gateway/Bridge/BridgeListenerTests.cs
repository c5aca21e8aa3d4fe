using System.Collections;
using System.Security.Cryptography.X509Certificates;
using Federation.Cli.Machines;
using Federation.Standalone;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Bridge;

/// <summary>The settings of `fed run` for records over HTTP and gRPC.</summary>
public sealed class BridgeListenerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("bridge-listeners-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void GRPC_has_a_port_only_if_the_file_asks_for_it()
    {
        Assert.Null(Read("region: eu").Options!.Regions[0].Http!.Grpc);
        var http = Read("region: eu\nhttp: {listeners: {grpc: {}}, origins: ['HTTPS://Shop.example:443/'], anonymous: false}").Options!.Regions[0].Http!;
        Assert.Equal((8084, ListenerSecurity.Open, "https://shop.example", false), (http.Grpc!.Bind.Port, http.Grpc.Security, Assert.Single(http.Origins), http.AllowsAnonymous));
    }

    [Theory]
    [InlineData("http: {origins: ['*']}", "'*' is not an origin")]
    [InlineData("http: {origins: ['https://shop.example/cart']}", "is not an origin")]
    [InlineData("http: {listeners: {grpc: {bind: '127.0.0.1:8080'}}}", "uses port 8080")]
    [InlineData("http: {listeners: {grpc: {security: tls}}}", "needs a certificate")]
    [InlineData("roles: [broker, control, link, http]\nhttp: {listeners: {grpc: {}}}", "lacks gateway")]
    public void A_wrong_setting_is_named(string text, string mistake) => Assert.Contains(mistake, Assert.Single(Read($"region: eu\n{text}").Mistakes).ToString(), StringComparison.Ordinal);

    [Fact]
    public async Task Passwords_tokens_and_certificates_work_over_TLS()
    {
        using var issuer = new TestIssuer("key");
        await File.WriteAllTextAsync(Path.Combine(_folder, "jwks.json"), TestIssuer.KeySet(issuer.PublicKey));
        var (machine, api, https, grpc) = (Issue("127.0.0.1"), Ports.Free(), Ports.Free(), Ports.Free());
        var (options, mistakes) = Read($$"""
            region: eu
            roles: [broker, gateway, control, link, http]
            data: {{_folder}}/data
            tls: {certificate: {{machine}}/certificate.pem, key: {{machine}}/key.pem, authority: {{machine}}/authority.pem}
            broker: {listeners: {internal: { {{Bind()}} } } }
            link: {listeners: {link: { {{Bind()}} } } }
            control: {listeners: {api: { {{Bind(api)}} }, peers: { {{Bind()}} } } }
            gateway:
              oauth: {keys: {{_folder}}/jwks.json, audience: federation}
              listeners:
                tenants: { {{Bind()}}, security: sasl }
                services: { {{Bind()}}, security: mtls, client-authority: {{_folder}}/authority.pem }
            http:
              listeners:
                http: { {{Bind()}} }
                https: { {{Bind(https)}}, client-authority: {{_folder}}/authority.pem }
                grpc: { {{Bind(grpc)}}, security: tls }
            """);
        Assert.Empty(mistakes);
        await using var federation = await FederationHost.StartAsync(options!, NullLoggerFactory.Instance, default);
        using var control = new Caller($"http://127.0.0.1:{api}", "http://127.0.0.1:1");
        await control.ControlAsync("/v1/tenants", new { name = "acme" });
        var credential = await control.ControlAsync("/v1/tenants/acme/credentials", new { name = "app" });
        var expires = DateTimeOffset.UtcNow.AddMinutes(10).ToUnixTimeSeconds();

        using var password = Connect(Caller.Basic((string)credential["username"]!, (string)credential["password"]!));
        using var token = Connect($"Bearer {issuer.Token(expires)}");
        using var certificate = Connect(null, (string)credential["username"]!);
        await password.WriteAsync("orders", "password");
        await token.Grpc.ProduceAsync(new() { Topic = "orders", Records = { GrpcRecord.Of("token") } });
        Assert.Equal(["password", "token"], (await certificate.ReadAsync("orders")).Values);

        using var expired = Connect($"Bearer {issuer.Token(expires - 7200)}");
        using var stranger = Connect(null, "acme.nobody");
        using var anonymous = Connect(null);
        Assert.Contains("expired", (await expired.GetAsync("topics")).Message, StringComparison.Ordinal);
        Assert.Contains("no credential has the user name", (await stranger.GetAsync("topics")).Message, StringComparison.Ordinal);
        Assert.Equal("401 40101 unauthenticated", (await anonymous.GetAsync("topics")).Error);
        Assert.Equal(StatusCode.Unauthenticated, (await Assert.ThrowsAsync<RpcException>(async () => await certificate.Grpc.ProduceAsync(new()))).StatusCode);

        static string Bind(int? port = null) => $"bind: \"127.0.0.1:{port ?? Ports.Free()}\"";

        Caller Connect(string? authorization, string? user = null) => new($"https://127.0.0.1:{https}", $"https://127.0.0.1:{grpc}", authorization, () =>
        {
            var handler = new SocketsHttpHandler { UseProxy = false };
            handler.SslOptions.CertificateChainPolicy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPemFile(Path.Combine(_folder, "authority.pem"));
            if (user is not null && Issue(user) is var files)
            {
                handler.SslOptions.ClientCertificates = [X509Certificate2.CreateFromPemFile(Path.Combine(files, "certificate.pem"), Path.Combine(files, "key.pem"))];
            }

            return handler;
        });
    }

    private static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string text) => RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable()));

    /// <summary>Creates a certificate. Returns its folder.</summary>
    private string Issue(string name)
    {
        using var authority = DevelopmentAuthority.OpenOrCreate(_folder);
        var path = Path.Combine(_folder, name);
        authority.Issue(path, name, TimeSpan.FromDays(1), []);
        return path;
    }
}
