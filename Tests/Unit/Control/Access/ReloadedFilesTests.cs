using System.Net.Security;
using System.Security.Authentication;
using Federation.Cli.Machines;
using Federation.Control.Http;
using Federation.Gateway.Tokens;
using Hosting;
using Kernel;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;
using SchemaRegistry.Service.Tenants;
using Tests.Unit.Transport;

namespace Tests.Unit.Access;

/// <summary>A mistake in a file that is read again keeps nothing in use that the same change has revoked.</summary>
public sealed class ReloadedFilesTests : IDisposable
{
    private static readonly TimeSpan AfterGrace = TimeSpan.FromMilliseconds(Limits.UnusableFileGraceMs + 1000);

    private readonly string _folder = Directory.CreateTempSubdirectory("reloaded-").FullName;
    private readonly FakeTimeProvider _time = new();
    private readonly LogLines _log = new();

    private string Watched => Path.Combine(_folder, "file");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Operators_in_doubt_are_refused_and_logged_once()
    {
        File.WriteAllText(Watched, $"adam admin {Operators.HashOf("a")}\nbob admin {Operators.HashOf("b")}\n");
        var operators = new Operators(Watched, "root", _log, new Clock(_time));
        File.AppendAllText(Watched, $"bob viewer {Operators.HashOf("b")} Acme\n");
        Assert.Equal(("adam", null), (operators.Find("a")?.Name, operators.Find("b")));
        Assert.Contains("file:3: expected", Assert.Single(_log.Lines), StringComparison.Ordinal);

        File.Move(Watched, Watched + ".old");
        Assert.NotNull(operators.Find("a"));
        _time.Advance(AfterGrace);
        Assert.Equal((null, "admin"), (operators.Find("a"), operators.Find("root")?.Name));
        File.Move(Watched + ".old", Watched);
        Assert.NotNull(operators.Find("a"));
    }

    [Theory]
    [InlineData("""{"tenants":[{"name":"Wrong"},{"name":"acme","tokens":[KEPT]}]}""", 200)]
    [InlineData("""{"tenants":[{"name":"acme","tokens":[{"sha256":"short"},KEPT]}]}""", 200)]
    [InlineData("""{"tenants":[{"name":"acme","tokens":[KEPT]},{"name":"acme"}]}""", 401)]
    [InlineData("""{"tenants":[{"name":"Acme","tokens":[KEPT]}]}""", 401)]
    [InlineData("""{"tenants":[{"name":"acme","tokens":[KEPT,]}]}""", 401)]
    public void The_registry_refuses_a_revoked_token(string changed, int ofKept)
    {
        File.WriteAllText(Watched, $$"""{"tenants":[{"name":"acme","tokens":[{{Token("kept")}},{{Token("revoked")}}]}]}""");
        using var tenants = WatchedTenantDirectory.Open(Watched, new Clock(_time), _log);
        Assert.Equal(200, StatusOf("revoked"));
        File.WriteAllText(Watched, changed.Replace("KEPT", Token("kept"), StringComparison.Ordinal));
        _time.Advance(AfterGrace);
        Assert.Equal((401, ofKept, "acme"), (StatusOf("revoked"), StatusOf("kept"), Assert.Single(tenants.Names)));

        int StatusOf(string token) => tenants.Find(new("", "acme", $"Bearer {token}")).Status;
        static string Token(string text) => $$"""{"sha256":"{{Operators.HashOf(text)}}","permissions":[]}""";
    }

    [Fact]
    public async Task A_removed_CA_and_damaged_files_of_CAs_and_keys_are_not_trusted()
    {
        var (old, renewed) = (Issue("old"), Issue("new"));
        var (files, authority) = (new TlsCertificateFiles($"{old}/certificate.pem", $"{old}/key.pem"), $"{old}/authority.pem");
        var server = new TlsServer(new() { Certificates = [files], ClientCa = authority, Logger = _log });
        var before = Assert.Single(await TrustedAsync());
        File.WriteAllText(files.Key, "damaged");
        File.WriteAllText(authority, File.ReadAllText($"{renewed}/authority.pem"));
        await Wait.UntilAsync(async () => Assert.Single(await TrustedAsync()) != before);

        File.WriteAllText(Watched, $$"""{"keys":[{"kty":"RSA","e":"AQAB","n":"{{new string('x', 344)}}"}]}""");
        var keys = new FileTokenKeys(Watched, _log);
        Assert.Null(keys.Current().WhyUseless);
        Array.ForEach([Watched, authority], static (string file) => File.WriteAllText(file, ""));
        await Wait.UntilAsync(async () => keys.Current().WhyUseless is not null && await TrustedAsync() is []);

        async Task<string[]> TrustedAsync()
        {
            var options = await server.SelectAsync(null!, new SslClientHelloInfo("", SslProtocols.None), CancellationToken.None);
            return [.. options.CertificateChainPolicy!.CustomTrustStore.Select(static trusted => trusted.Thumbprint)];
        }
    }

    private string Issue(string name)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;
        using var authority = DevelopmentAuthority.OpenOrCreate(folder);
        authority.Issue($"{folder}/machine", "localhost", TimeSpan.FromDays(1));
        return $"{folder}/machine";
    }
}
