using System.Security.Cryptography;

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

    private static IEnumerable<string> LabelsOf(string text)
    {
        for (var at = 0; PemEncoding.TryFind(text.AsSpan(at), out var found); at += found.Location.End.Value)
        {
            yield return text.AsSpan(at)[found.Label].ToString();
        }
    }
}
