using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Federation.Control.Peers;
using Federation.Core.Regions;
using Federation.Standalone.Regions;
using Hosting;
using Kernel;
using Protocol.Transport;

namespace Federation.Standalone.Run;

/// <summary>Reads the certificates of a listener with TLS for Kafka clients: from files of its own, or else from those of the machine.</summary>
/// <param name="machine">The machine's files; null if it has none.</param>
internal sealed class CertificateReader(TlsFiles? machine)
{
    /// <summary>The mistake of a setting `security: mtls` between machines, if the machine has no certificate.</summary>
    public const string NoMachine = "is mtls, " + NeedsMachine;

    private const string NeedsMachine = "which needs a certificate; name the machine's files under `tls`";

    /// <summary>The listener's certificates; null for a listener without TLS, and after a mistake.</summary>
    /// <param name="host">The advertised host, for which clients must get a valid certificate.</param>
    public ListenerCertificate? Read(ConfigNode listener, bool isEncrypted, string host)
    {
        var (own, authority) = (ReadPair(listener), listener.ExistingFile("authority"));
        var list = listener.Sections("certificates", "{certificate: a.pem, key: a.key}, {certificate: b.pem, key: b.key}")?.Select(ReadPair).ToList();
        if (!isEncrypted)
        {
            foreach (var (name, value) in new (string, object?)[] { ("certificate", own.Certificate), ("key", own.Key), ("certificates", list), ("authority", authority) })
            {
                if (value is not null)
                {
                    listener.Mistake(name, $"is only for listeners with TLS; write `security: {(listener.Place.EndsWith(".grpc", StringComparison.Ordinal) ? "tls" : "sasl")}`, or remove the line");
                }
            }

            return null;
        }

        if (list is null && own.Certificate is null && own.Key is null)
        {
            if (machine is null)
            {
                listener.Mistake("security", $"is {listener.Text("security") ?? "tls"}, which needs a certificate; name the files `certificate` and `key` here, or the machine's files under `tls`");
                return null;
            }

            // CheckMachine reports files under `tls` that cannot be used.
            return Load(listener, [(null, new(machine.Certificate, machine.Key))], authority ?? machine.Authority, host);
        }

        if (list is not null && (own.Certificate ?? own.Key) is not null)
        {
            listener.Mistake(own.Certificate is null ? "key" : "certificate", "has no effect beside `certificates`; move `certificate` and `key` into the first entry of that list");
            return null;
        }

        var pairs = new List<(ConfigNode?, TlsCertificateFiles)>();
        foreach (var (section, certificate, key) in list ?? [own])
        {
            if (certificate is null || key is null)
            {
                var otherwise = list is null ? ", or neither to use those under `tls`" : "";
                section.Mistake(certificate is null ? "certificate" : "key", $"is missing; name both files, `certificate` and `key`{otherwise}");
            }

            // Load also finds the mistakes in the other pairs.
            pairs.Add((section, new(certificate ?? "", key ?? "")));
        }

        return pairs.Count == 0 ? null : Load(listener, pairs, authority, host);
    }

    /// <summary>The machine's certificate, for a listener to which machines of the federation connect; null after a mistake.</summary>
    /// <param name="host">The advertised host, for which the certificate must be valid.</param>
    public ListenerCertificate? ReadMachine(ConfigNode listener, string host)
    {
        if (machine is null)
        {
            listener.Mistake("security", $"is {listener.Text("security")}, {NeedsMachine}");
            return null;
        }

        var certificate = Load(listener, [(null, new(machine.Certificate, machine.Key))], authority: null, host);
        return certificate is null ? null : certificate with { ClientAuthority = machine.Authority };
    }

    /// <summary>Whether a client that asks for a host name gets a certificate that is valid for it.</summary>
    public static bool IsValidFor(ListenerCertificate certificates, string host) =>
        certificates.Others.Prepend(certificates.Files).Any(files =>
        {
            using var certificate = Open(section: null, files);
            return certificate?.MatchesHostname(host, allowCommonName: certificates.Others.Count == 0) == true;
        });

    /// <summary>The file with the CA certificates that sign clients' certificates; null for a listener that asks for none, and after a mistake.</summary>
    /// <param name="isRequired">Whether all clients of the listener need a certificate.</param>
    /// <param name="isPossible">Whether clients of the listener can have a certificate.</param>
    public static string? ReadClientAuthority(ConfigNode listener, bool isRequired, bool isPossible)
    {
        const string name = "client-authority";
        var file = listener.ExistingFile(name);
        if (isRequired && file is null)
        {
            listener.Mistake(name, "is missing; name the file with the CA certificates that sign the clients' certificates");
        }
        else if (!isPossible && file is not null)
        {
            listener.Mistake(name, "is only for listeners with `security: mtls`; remove the line");
        }

        if (!isPossible || !File.Exists(file) || ReadAuthority(listener, file, int.MaxValue, name) is not { } authorities)
        {
            return null;
        }

        if (CertificatesIn(authorities).Max(static authority => authority.NotAfter) is var last && last < Clock.System.Provider.GetUtcNow())
        {
            listener.Mistake(name, $"is {file}, whose last certificate expired on {last.ToUniversalTime():yyyy-MM-dd}, so all clients are refused; renew it", preventsStart: false);
        }

        return file;
    }

    /// <summary>Checks the certificate files for mutual TLS between the machines of the federation.</summary>
    /// <param name="tls">The section that names them.</param>
    /// <param name="hosts">The names under which other machines connect to this one.</param>
    public static void CheckMachine(ConfigNode tls, TlsFiles files, IEnumerable<string> hosts)
    {
        using var certificate = Open(tls, new(files.Certificate, files.Key));
        foreach (var host in hosts.Where(host => certificate?.MatchesHostname(host) == false))
        {
            tls.Mistake(
                "certificate",
                $"is {files.Certificate}, which is not valid for {host}, so other machines refuse this one; add the name with `fed cert --also {host}`",
                preventsStart: false);
        }

        if (File.Exists(files.Authority) && ReadAuthority(tls, files.Authority, int.MaxValue) is { } authorities && certificate is not null)
        {
            CheckChain(tls, files.Certificate, files.Authority, authorities);
        }
    }

    /// <summary>Checks a certificate file as the other side of a connection does, which trusts only the authorities. <see cref="Open"/> reports an expired certificate.</summary>
    /// <param name="section">The section with the setting `authority`.</param>
    private static void CheckChain(ConfigNode section, string file, string authorityFile, string authorities)
    {
        try
        {
            using var sent = new X509Chain();
            sent.ChainPolicy.ExtraStore.ImportFromPemFile(file);
            if (sent.ChainPolicy.ExtraStore is [var own, ..] && own.NotAfter >= Clock.System.Provider.GetUtcNow())
            {
                new TrustedAuthorities(CertificatesIn(authorities), authorityFile).CheckServer(section, own, sent, SslPolicyErrors.RemoteCertificateChainErrors);
            }
        }
        catch (Exception e) when (e is AuthenticationException or CryptographicException or IOException)
        {
            section.Mistake(
                "authority",
                $"is {authorityFile}, but {file} has no valid chain to it, so connections would be refused; add the intermediate certificates to that file, and renew expired ones",
                preventsStart: false);
        }
    }

    private static X509Certificate2Collection CertificatesIn(string text)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(text);
        return certificates;
    }

    private static (ConfigNode Section, string? Certificate, string? Key) ReadPair(ConfigNode section) => (section, section.ExistingFile("certificate"), section.ExistingFile("key"));

    /// <summary>Opens a certificate with its key. Null if that is not possible: missing files are reported where the configuration names them, all else here.</summary>
    /// <param name="section">The section that gets the mistakes; null for none.</param>
    private static X509Certificate2? Open(ConfigNode? section, TlsCertificateFiles files)
    {
        if (!File.Exists(files.Certificate) || !File.Exists(files.Key))
        {
            return null;
        }

        try
        {
            var (certificateText, keyText) = (File.ReadAllText(files.Certificate), File.ReadAllText(files.Key));
            if ((PemText.WhyNoCertificate(certificateText) ?? PemText.WhyUnusable(certificateText, keyText)) is { } noCertificate)
            {
                section?.Mistake("certificate", $"is {files.Certificate}, which {noCertificate}");
                return null;
            }

            if (PemText.WhyNoKey(keyText) is { } noKey)
            {
                section?.Mistake("key", $"is {files.Key}, which {noKey}");
                return null;
            }

            var certificate = X509Certificate2.CreateFromPem(certificateText, keyText);
            if (certificate.NotAfter < Clock.System.Provider.GetUtcNow())
            {
                section?.Mistake("certificate", $"is {files.Certificate}, which expired on {certificate.NotAfter.ToUniversalTime():yyyy-MM-dd}; renew it", preventsStart: false);
            }

            return certificate;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            section?.Mistake("key", $"and certificate cannot be read: {e.Message}");
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            section?.Mistake("key", $"is {files.Key}, which does not belong to {files.Certificate}; name the two files that were created together");
        }

        return null;
    }

    /// <param name="pairs">The certificates, each with the section that gets its mistakes; null for none.</param>
    private ListenerCertificate? Load(ConfigNode listener, IReadOnlyList<(ConfigNode? Section, TlsCertificateFiles Files)> pairs, string? authority, string host)
    {
        // For each certificate whether it is valid for the host; null after a mistake. To choose among several, a listener uses only their alternative names.
        var matches = pairs.Select(pair =>
        {
            using var certificate = Open(pair.Section, pair.Files);
            return certificate?.MatchesHostname(host, allowCommonName: pairs.Count == 1);
        }).ToList();
        var isUsable = !matches.Contains(null);

        // Clients send no server name for an IP address, so they get the first certificate.
        if (isUsable && !(IPAddress.TryParse(host, out _) ? matches[0] == true : matches.Contains(true)))
        {
            var fix = matches.Contains(true)
                ? "write the certificate for this IP address first, because clients send no server name for it"
                : $"add the name with `fed cert --also {host}`";
            listener.Mistake("advertise", $"is {host}, but {pairs[0].Files.Certificate} is not valid for that name, so clients would refuse it; {fix}");
        }

        var ca = File.Exists(authority) ? ReadAuthority(listener, authority, RegionLimits.MaxAddressChars) : null;

        // Clients get the authority together with the advertised host. CheckMachine checks the machine's own files.
        var served = pairs[IPAddress.TryParse(host, out _) ? 0 : Math.Max(0, matches.IndexOf(true))].Files.Certificate;
        if (isUsable && ca is not null && (served, authority) != (machine?.Certificate, machine?.Authority))
        {
            CheckChain(listener, served, authority!, ca);
        }

        return isUsable ? new(pairs[0].Files, ca) { Others = [.. pairs.Skip(1).Select(static pair => pair.Files)] } : null;
    }

    /// <summary>The file's certificates without the comments and keys that it may have; null after a mistake.</summary>
    private static string? ReadAuthority(ConfigNode section, string path, int maxChars, string name = "authority")
    {
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPemFile(path);
            var text = string.Concat(certificates.Select(static certificate => certificate.ExportCertificatePem() + "\n"));
            if (text.Length > 0 && text.Length <= maxChars)
            {
                return text;
            }

            var signed = name == "authority" ? "this certificate" : "the clients' certificates";
            section.Mistake(name, $"is {path}, which has {certificates.Count} CA certificates; name a file with those that sign {signed}");
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            section.Mistake(name, $"is {path}, which cannot be read: {e.Message}");
        }

        return null;
    }
}
