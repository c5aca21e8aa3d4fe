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
    public static SslStreamCertificateContext ReadCertificate(TlsCertificateFiles files) =>
        Read(files.Certificate, path => ParseCertificate(key: File.ReadAllText(files.Key), keySource: files.Key, certificate: File.ReadAllText(path)));

    /// <summary>The same from the texts of such files. Throws <see cref="CryptographicException"/> or <see cref="ArgumentException"/>.</summary>
    /// <param name="keySource">Where the key comes from, for messages.</param>
    public static SslStreamCertificateContext ParseCertificate(string certificate, string key, string keySource)
    {
        if (PemText.WhyNoKey(key) is { } why)
        {
            throw new CryptographicException($"{keySource} {why}");
        }

        var all = new X509Certificate2Collection();
        all.ImportFromPem(certificate);
        return SslStreamCertificateContext.Create(PemText.Open(certificate, key), all, offline: true);
    }

    /// <summary>The file's CA certificates, at least one.</summary>
    public static X509Certificate2Collection ReadAuthority(string file) => Read(file, static path => ParseAuthority(File.ReadAllText(path)));

    /// <summary>The same from the text of such a file. Throws <see cref="CryptographicException"/>.</summary>
    public static X509Certificate2Collection ParseAuthority(string text)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(text);
        return certificates.Count > 0 ? certificates : throw new CryptographicException("there is no certificate in it");
    }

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
