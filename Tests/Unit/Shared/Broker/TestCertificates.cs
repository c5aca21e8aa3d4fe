using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Protocol.Transport;

namespace Tests.Unit.Transport;

/// <summary>Writes certificates and their keys to a folder.</summary>
internal static class TestCertificates
{
    /// <summary>Makes a self-signed certificate and its key.</summary>
    public static TlsCertificateFiles NewFiles(string folder, string host, TlsCertificateFiles? replaced = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={host}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var files = replaced ?? new(Path.Combine(folder, $"{host}.crt"), Path.Combine(folder, $"{host}.key"));
        File.WriteAllText(files.Key, key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(files.Certificate, certificate.ExportCertificatePem());
        return files;
    }

    /// <summary>A certificate that an intermediate one has signed, with both in its file, and the file of the root certificate.</summary>
    public static (TlsCertificateFiles Files, string Root) NewChain(string folder)
    {
        var today = new DateTimeOffset(DateTime.UtcNow.Date, TimeSpan.Zero);
        using var root = Issue("root", issuer: null);
        using var intermediate = Issue("intermediate", root);
        using var client = Issue("client", intermediate);
        using var key = client.GetECDsaPrivateKey()!;
        var files = new TlsCertificateFiles(Path.Combine(folder, "client.crt"), Path.Combine(folder, "client.key"));
        var rootFile = Path.Combine(folder, "root.crt");
        File.WriteAllText(files.Key, key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(files.Certificate, $"{client.ExportCertificatePem()}\n{intermediate.ExportCertificatePem()}\n");
        File.WriteAllText(rootFile, root.ExportCertificatePem());
        return (files, rootFile);

        X509Certificate2 Issue(string name, X509Certificate2? issuer)
        {
            using var pair = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var request = new CertificateRequest($"CN={name}", pair, HashAlgorithmName.SHA256);
            request.CertificateExtensions.Add(
                new X509BasicConstraintsExtension(name != "client", hasPathLengthConstraint: false, 0, critical: true));
            if (issuer is null)
            {
                return request.CreateSelfSigned(today.AddDays(-1), today.AddDays(2));
            }

            using var issued = request.Create(issuer, today.AddDays(-1), today.AddDays(2), RandomNumberGenerator.GetBytes(16));
            return issued.CopyWithPrivateKey(pair);
        }
    }
}
