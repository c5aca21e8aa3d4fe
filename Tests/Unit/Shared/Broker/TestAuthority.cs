using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Protocol.Transport;

namespace Tests.Unit.Transport;

/// <summary>Issues certificates for tests, and writes them to PEM files.</summary>
internal sealed class TestAuthority : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("authority-").FullName;
    private readonly List<X509Certificate2> _issued = [];

    /// <summary>A certificate with its key.</summary>
    /// <param name="issuer">Null for a self-signed certificate.</param>
    /// <param name="usage">The only extended key usage; null: any.</param>
    /// <param name="sameKey">A certificate whose key the new one has too.</param>
    public X509Certificate2 Issue(string name, X509Certificate2? issuer, bool isCa = false, bool isExpired = false, string? usage = null, X509Certificate2? sameKey = null)
    {
        using var key = sameKey?.GetECDsaPrivateKey() ?? ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var issuerKey = issuer?.GetECDsaPrivateKey();
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isCa, hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        if (usage is not null)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false));
        }

        var now = DateTimeOffset.UtcNow;
        using var signed = request.Create(
            issuer?.SubjectName ?? request.SubjectName, X509SignatureGenerator.CreateForECDsa(issuerKey ?? key), now.AddDays(-2), now.AddDays(isExpired ? -1 : 1), RandomNumberGenerator.GetBytes(16));
        _issued.Add(signed.CopyWithPrivateKey(key));
        return _issued[^1];
    }

    /// <summary>Writes certificates to a new file, and the key of the first one to another.</summary>
    public TlsCertificateFiles Write(params X509Certificate2[] certificates)
    {
        var path = Path.Combine(_folder, Path.GetRandomFileName());
        var files = new TlsCertificateFiles($"{path}.pem", $"{path}.key");
        using var key = certificates[0].GetECDsaPrivateKey()!;
        File.WriteAllText(files.Key, key.ExportPkcs8PrivateKeyPem());
        File.WriteAllLines(files.Certificate, certificates.Select(static certificate => certificate.ExportCertificatePem()));
        return files;
    }

    public void Dispose()
    {
        _issued.ForEach(static certificate => certificate.Dispose());
        Directory.Delete(_folder, recursive: true);
    }
}
