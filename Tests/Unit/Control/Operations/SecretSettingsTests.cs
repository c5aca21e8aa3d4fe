using System.Reflection;
using System.Security.Cryptography;
using Federation.Cli.Machines;
using Federation.Standalone;
using Federation.Standalone.Run;
using Protocol.Transport;
using Tests.Unit.Transport;

namespace Tests.Unit.Operations;

/// <summary>Secrets and private keys in the forms in which other tools provide them.</summary>
public sealed class SecretSettingsTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly TlsCertificateFiles _files;

    public SecretSettingsTests()
    {
        var intermediate = _authority.Issue("intermediate", _authority.Issue("root", null, isCa: true), isCa: true);
        _files = _authority.Write(_authority.Issue("localhost", intermediate), intermediate);
    }

    [Theory]
    [InlineData("", "abc\n")]
    [InlineData("", "abc\r\n")]
    [InlineData("control:\n  admin-token: |\n    abc\n", "\n")]
    public void A_line_break_at_the_end_is_not_part_of_a_secret(string yaml, string variable) =>
        Assert.Equal("abc", Read(yaml, new() { ["FED_CONTROL_ADMIN_TOKEN"] = variable }).Options?.AdminToken);

    [Theory]
    [InlineData("a\nb")]
    [InlineData(" ")]
    public void A_secret_that_cannot_work_is_a_mistake(string variable) =>
        Assert.Contains("is blank or has several lines", Assert.Single(Read("", new() { ["FED_CONTROL_ADMIN_TOKEN"] = variable }).Mistakes).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("pkcs8", "is encrypted; remove its password")]
    [InlineData("openssl", "is encrypted; remove its password")]
    [InlineData("public", "has no private key in PEM format")]
    public void The_reason_why_a_key_cannot_be_used_is_named(string form, string reason)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(_files.Key));
        File.WriteAllText(_files.Key, form switch
        {
            "pkcs8" => key.ExportEncryptedPkcs8PrivateKeyPem("password", new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1)),
            "openssl" => key.ExportECPrivateKeyPem().Replace("KEY-----\n", "KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n", StringComparison.Ordinal),
            _ => key.ExportSubjectPublicKeyInfoPem(),
        });
        Assert.Contains($"tls.key is {_files.Key}, which {reason}", MachineMistake(_files), StringComparison.Ordinal);
        Assert.Contains(reason, Assert.Throws<InvalidDataException>(() => new TlsClient(_files, null)).Message, StringComparison.Ordinal);
        Assert.Contains(reason, Assert.Throws<InvalidDataException>(NewOperatorHandler).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Files_that_are_exchanged_are_not_called_a_wrong_pair() =>
        Assert.Contains("which has no certificate in PEM format", MachineMistake(new(_files.Key, _files.Certificate)), StringComparison.Ordinal);

    [Fact]
    public void An_operator_sends_the_intermediate_certificates_of_its_file()
    {
        using var handler = NewOperatorHandler();
        Assert.Equal("CN=intermediate", Assert.Single(handler.SslOptions.ClientCertificateContext!.IntermediateCertificates).Subject);
    }

    public void Dispose() => _authority.Dispose();

    /// <summary>Both programs compile OperatorToken, so its name is ambiguous here.</summary>
    private SocketsHttpHandler NewOperatorHandler() => typeof(DevelopmentAuthority).Assembly.GetType("Federation.Cli.OperatorToken")!
        .GetMethod("NewHandler", BindingFlags.Static | BindingFlags.NonPublic)!.CreateDelegate<Func<string, string, SocketsHttpHandler>>()(_files.Certificate, _files.Key);

    private string MachineMistake(TlsCertificateFiles files) =>
        Assert.Single(Read($"tls: {{certificate: '{files.Certificate}', key: '{files.Key}', authority: '{_files.Certificate}'}}", []).Mistakes).Message;

    private (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string yaml, Dictionary<string, string> variables)
    {
        var file = Path.ChangeExtension(_files.Key, "yaml");
        File.WriteAllText(file, $"region: eu\n{yaml}");
        return RegionFile.Read(file, variables);
    }
}
