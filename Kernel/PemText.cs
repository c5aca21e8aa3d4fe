using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kernel;

/// <summary>Explains why PEM files cannot be used. The platform reports all these cases as a key that does not match its certificate.</summary>
public static class PemText
{
    /// <summary>What is wrong with a file that should have a private key, and what to do, as "is encrypted; …". Null if it has an unencrypted one.</summary>
    public static string? WhyNoKey(string text) =>
        LabelsOf(text).Any(static label => label is "PRIVATE KEY" or "RSA PRIVATE KEY" or "EC PRIVATE KEY") ? null

        // Keys in OpenSSL's older format have headers, which are not valid PEM.
        : LabelsOf(text).Contains("ENCRYPTED PRIVATE KEY") || text.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal)
            ? "is encrypted; remove its password with `openssl pkey -in OLD -out NEW`, and let only its owner read the new file"
        : "has no private key in PEM format; name the file with `BEGIN PRIVATE KEY`";

    /// <summary>The same for a file that should have a certificate.</summary>
    public static string? WhyNoCertificate(string text) =>
        LabelsOf(text).Contains("CERTIFICATE") ? null : "has no certificate in PEM format; name the file with `BEGIN CERTIFICATE`";

    /// <summary>
    /// The first certificate of a text with its key. Throws <see cref="CryptographicException"/> or <see cref="ArgumentException"/>.
    /// </summary>
    public static X509Certificate2 Open(string certificates, string key) => WhyUnusable(certificates, key) is { } why
        ? throw new CryptographicException($"the file of the certificate {why}")
        : X509Certificate2.CreateFromPem(certificates, key);

    /// <summary>Why a file with certificates cannot be used even with its own key; null if it can, or if the key is another one.</summary>
    public static string? WhyUnusable(string certificates, string key)
    {
        var chain = new X509Certificate2Collection();
        try
        {
            chain.ImportFromPem(certificates);
            var own = chain.FirstOrDefault(certificate => IsPair(certificate, key));
            if (own is not null)
            {
                return own == chain[0] ? null
                    : $"begins with {chain[0].Subject}, but the key belongs to a later one; move {own.Subject} to the top";
            }

            var algorithm = chain.FirstOrDefault()?.GetKeyAlgorithm() switch
            {
                "1.3.101.112" => "Ed25519",
                "1.3.101.113" => "Ed448",
                "1.2.840.113549.1.1.10" => "RSA-PSS",
                _ => null,
            };
            return algorithm is null ? null
                : $"is for an {algorithm} key, and .NET has no TLS with these; create one with ECDSA (P-256) or RSA";
        }
        catch (CryptographicException)
        {
            return "has a damaged certificate; copy the file again";
        }
        finally
        {
            chain.ToList().ForEach(static certificate => certificate.Dispose());
        }
    }

    private static bool IsPair(X509Certificate2 certificate, string key)
    {
        try
        {
            X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key).Dispose();
            return true;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return false;
        }
    }

    private static IEnumerable<string> LabelsOf(string text)
    {
        for (var at = 0; PemEncoding.TryFind(text.AsSpan(at), out var found); at += found.Location.End.Value)
        {
            yield return text.AsSpan(at)[found.Label].ToString();
        }
    }
}
