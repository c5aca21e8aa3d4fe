using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Federation.Cli.Machines;

/// <summary>A certificate authority in two files, which signs the certificates of machines. If you have a certificate authority already, use that one.</summary>
internal sealed class DevelopmentAuthority : IDisposable
{
    public const string KeyFile = "authority.key";
    private const string CertificateFile = "authority.pem";
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    // Certificates are valid from some time before their creation, because the clocks of machines may differ.
    private static readonly TimeSpan Before = TimeSpan.FromHours(2);
    private readonly X509Certificate2 _certificate;

    private DevelopmentAuthority(X509Certificate2 certificate) => _certificate = certificate;

    /// <summary>For how long before their creation the next certificates are valid.</summary>
    public TimeSpan Backdating { get; set; } = Before;

    /// <summary>Reads the option --days. Throws <see cref="CliException"/> if certificates cannot be valid for that long.</summary>
    public static TimeSpan ValidityOf(int days) => days is < 1 or > 3650 ? throw new CliException("--days takes 1 to 3650", ExitCode.Usage) : TimeSpan.FromDays(days);

    public static DevelopmentAuthority OpenOrCreate(string folder)
    {
        var (certificate, key) = (Path.Combine(folder, CertificateFile), Path.Combine(folder, KeyFile));
        Directory.CreateDirectory(folder);
        if (!File.Exists(certificate))
        {
            using var pair = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var request = new CertificateRequest("CN=Federation development authority", pair, HashAlgorithmName.SHA256);
            request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
            request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
            request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
            using var created = request.CreateSelfSigned(DateTimeOffset.UtcNow - Before, DateTimeOffset.UtcNow.AddYears(10));
            SecretFile.Write(key, pair.ExportPkcs8PrivateKeyPem() + "\n");
            File.WriteAllText(certificate, created.ExportCertificatePem() + "\n");
        }

        return new(X509Certificate2.CreateFromPemFile(certificate, key));
    }

    /// <summary>Creates a machine's files in a folder. Returns when the certificate expires. Running servers use new files a second later.</summary>
    /// <param name="also">Further names and IP addresses for which the certificate is valid.</param>
    public DateTimeOffset Issue(string folder, string host, TimeSpan valid, params string[] also)
    {
        using var pair = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(new X500DistinguishedName($"CN={host}"), pair, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        foreach (var name in also.Prepend(host).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (IPAddress.TryParse(name, out var address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(name);
            }
        }

        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: false, hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ServerUse), new Oid(ClientUse)], critical: false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_certificate, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        var now = DateTimeOffset.UtcNow;
        var since = now - Backdating < _certificate.NotBefore ? new DateTimeOffset(_certificate.NotBefore) : now - Backdating;
        var wanted = now + valid;
        var until = wanted < _certificate.NotAfter ? wanted : new DateTimeOffset(_certificate.NotAfter);
        using var issued = request.Create(_certificate, since, until, RandomNumberGenerator.GetBytes(16));
        Directory.CreateDirectory(folder);
        SecretFile.Write(Path.Combine(folder, "key.pem"), pair.ExportPkcs8PrivateKeyPem() + "\n");
        File.WriteAllText(Path.Combine(folder, "certificate.pem"), issued.ExportCertificatePem() + "\n");
        File.WriteAllText(Path.Combine(folder, CertificateFile), _certificate.ExportCertificatePem() + "\n");
        return until;
    }

    public void Dispose() => _certificate.Dispose();
}
