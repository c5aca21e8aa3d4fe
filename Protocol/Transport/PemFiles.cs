using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kernel;

namespace Protocol.Transport;

/// <summary>Reads certificates from PEM files. Throws <see cref="InvalidDataException"/> with the unusable file and the reason.</summary>
internal static class PemFiles
{
    /// <summary>
    /// A certificate with its key, and with the intermediate certificates of its file. No other certificates are downloaded: few threads do all handshakes, so they must
    /// not wait.
    /// </summary>
    public static SslStreamCertificateContext ReadCertificate(TlsCertificateFiles files) => Read(files.Certificate, path =>
    {
        if (PemText.WhyNoKey(File.ReadAllText(files.Key)) is { } why)
        {
            throw new CryptographicException($"{files.Key} {why}");
        }

        var all = new X509Certificate2Collection();
        all.ImportFromPemFile(path);
        return SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(path, files.Key), all, offline: true);
    });

    /// <summary>The file's CA certificates, at least one.</summary>
    public static X509Certificate2Collection ReadAuthority(string file) => Read(file, static path =>
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(path);
        return certificates.Count > 0 ? certificates : throw new CryptographicException("there is no certificate in it");
    });

    /// <summary>Reads something from a file.</summary>
    public static T Read<T>(string path, Func<string, T> read)
    {
        try
        {
            return read(path);
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InvalidDataException($"{path} cannot be used for TLS: {e.Message}", e);
        }
    }
}
