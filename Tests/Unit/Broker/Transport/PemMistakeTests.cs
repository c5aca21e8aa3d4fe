using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Protocol.Transport;

namespace Tests.Unit.Transport;

/// <summary>A key that belongs to its certificate, but cannot be used, is refused with the real cause.</summary>
public sealed class PemMistakeTests
{
    [Fact]
    public void A_chain_that_begins_with_the_authority_is_in_the_wrong_order()
    {
        using ECDsa authority = ECDsa.Create(), own = ECDsa.Create();
        var chain = CertificateOf("ca", new(authority), authority) + CertificateOf("eu", new(own), authority);
        Assert.Contains("move CN=eu to the top", ErrorOf(chain, own.ExportPkcs8PrivateKeyPem()), StringComparison.Ordinal);
    }

    [Fact]
    public void An_Ed25519_key_is_not_supported()
    {
        // The first test vector of RFC 8032.
        var key = Convert.FromHexString("302e020100300506032b6570042204209d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60");
        var info = Convert.FromHexString("302a300506032b6570032100d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a");
        using var authority = ECDsa.Create();
        var certificate = CertificateOf("eu", PublicKey.CreateFromSubjectPublicKeyInfo(info, out _), authority);
        Assert.Contains("Ed25519", ErrorOf(certificate, PemEncoding.WriteString("PRIVATE KEY", key)), StringComparison.Ordinal);
    }

    private static string ErrorOf(string chain, string key) =>
        Assert.Throws<CryptographicException>(() => PemFiles.ParseCertificate(chain, key, "key.pem")).Message;

    private static string CertificateOf(string name, PublicKey key, ECDsa authority)
    {
        var (request, from) = (new CertificateRequest(new($"CN={name}"), key, HashAlgorithmName.SHA256), DateTimeOffset.UnixEpoch);
        using var certificate = request.Create(
            new("CN=ca"), X509SignatureGenerator.CreateForECDsa(authority), from, from.AddYears(99), [1]);
        return certificate.ExportCertificatePem() + "\n";
    }
}
