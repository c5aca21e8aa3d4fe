using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kernel;

namespace Federation.Cli;

/// <summary>
/// What proves to the control API who the operator is: the token from FED_TOKEN or from the file that FED_TOKEN_FILE names, or the certificate in the files that FED_CERTIFICATE and
/// FED_KEY name. The parameter `settings` looks up these variables; if it is null, they come from the environment.
/// </summary>
internal static class OperatorToken
{
    /// <summary>Whether the environment has a token or a certificate.</summary>
    public static bool IsIn(Func<string, string?> settings) =>
        Read(settings) is { Length: > 0 } || settings("FED_CERTIFICATE") is { Length: > 0 };

    /// <summary>Adds the token, if there is one, to a client's requests. Throws <see cref="InvalidDataException"/> if the file cannot be read, or has more than a token.</summary>
    public static HttpClient Add(HttpClient client, Func<string, string?>? settings = null)
    {
        if (Read(settings ?? Environment.GetEnvironmentVariable) is { Length: > 0 } token)
        {
            if (token.Contains('\n', StringComparison.Ordinal))
            {
                throw new InvalidDataException(
                    "the operator's token has several lines: write only what `fed operator` printed into FED_TOKEN, or into the file that FED_TOKEN_FILE names");
            }

            client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }

        return client;
    }

    /// <summary>
    /// A handler with the operator's certificate, if there is one, for servers that ask for it. If FED_AUTHORITY names a file, it trusts only the CA certificates in that file.
    /// Throws <see cref="InvalidDataException"/> if the files cannot be used.
    /// </summary>
    public static SocketsHttpHandler NewHandler(Func<string, string?>? settings = null)
    {
        settings ??= Environment.GetEnvironmentVariable;
        var trust = settings("FED_AUTHORITY") is { Length: > 0 } authority ? TrustIn(authority) : null;
        var handler = settings("FED_CERTIFICATE") is { Length: > 0 } file
            ? NewHandler(file, settings("FED_KEY") is { Length: > 0 } key ? key : file)
            : new();
        handler.SslOptions.CertificateChainPolicy = trust;
        return handler;
    }

    /// <summary>A handler with a certificate and the intermediate certificates in its file. Throws <see cref="InvalidDataException"/> if the files cannot be used.</summary>
    /// <param name="key">The file with the key, which may be the certificate's file.</param>
    internal static SocketsHttpHandler NewHandler(string file, string key)
    {
        try
        {
            using var certificate = PemText.WhyNoKey(File.ReadAllText(key)) is { } why ? throw new CryptographicException($"{key} {why}")
                : PemText.Open(File.ReadAllText(file), File.ReadAllText(key));
            var all = new X509Certificate2Collection();
            all.ImportFromPemFile(file);

            // Windows cannot use a key from a PEM file for TLS.
            var own = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
            return new() { SslOptions = { ClientCertificateContext = SslStreamCertificateContext.Create(own, all, offline: true) } };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new InvalidDataException($"FED_CERTIFICATE names {file}, which cannot be used with the key in FED_KEY: {e.Message}", e);
        }
    }

    private static X509ChainPolicy TrustIn(string file)
    {
        try
        {
            var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            trust.CustomTrustStore.ImportFromPemFile(file);
            return trust.CustomTrustStore.Count > 0 ? trust : throw new CryptographicException("it has no certificate in PEM format");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new InvalidDataException($"FED_AUTHORITY names {file}, which cannot be used: {e.Message}", e);
        }
    }

    private static string? Read(Func<string, string?> settings)
    {
        if (settings("FED_TOKEN") is { Length: > 0 } token)
        {
            return token.Trim();
        }

        if (settings("FED_TOKEN_FILE") is not { Length: > 0 } file)
        {
            return null;
        }

        try
        {
            return File.ReadAllText(file).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"FED_TOKEN_FILE names {file}, which cannot be read: {e.Message}", e);
        }
    }
}
