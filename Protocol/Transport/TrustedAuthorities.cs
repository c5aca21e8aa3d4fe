using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Protocol.Transport;

/// <summary>
/// The CA certificates that must have signed the certificate of the other side. As in a Java truststore, each of them is trusted by itself: an intermediate CA needs no
/// root, and admits only its own certificates. The checks throw <see cref="AuthenticationException"/> with a reason for operators, which the platform's messages
/// lack. Immutable.
/// </summary>
/// <param name="certificates">Null: the root certificates of the operating system.</param>
/// <param name="source">Where the certificates come from, for messages.</param>
public sealed class TrustedAuthorities(X509Certificate2Collection? certificates, string? source)
{
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    /// <summary>Reads a PEM file. Throws <see cref="InvalidDataException"/> with the reason if it cannot be used.</summary>
    /// <param name="file">Null: the root certificates of the operating system.</param>
    public static TrustedAuthorities Read(string? file) => new(file is null ? null : PemFiles.ReadAuthority(file), file);

    /// <summary>A policy for the chain that the platform builds in a handshake. It downloads nothing, because few threads do all handshakes.</summary>
    public X509ChainPolicy CreatePolicy()
    {
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (certificates is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(certificates);
        }

        return policy;
    }

    /// <summary>Lets a client accept only servers whose certificates these authorities have signed.</summary>
    public void ApplyTo(SslClientAuthenticationOptions options) =>
        (options.CertificateChainPolicy, options.RemoteCertificateValidationCallback) = (CreatePolicy(), CheckServer);

    /// <summary>A client's validation callback for a handshake with <see cref="CreatePolicy"/>.</summary>
    public bool CheckServer(object sender, X509Certificate? server, X509Chain? sent, SslPolicyErrors errors) =>
        server is not null && errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
            ? throw new AuthenticationException($"the other side's certificate is for another host: {server.Subject}")
            : Check(server, sent, errors, usage: null);

    /// <summary>A server's validation callback for a handshake with <see cref="CreatePolicy"/>.</summary>
    public bool CheckClient(X509Certificate? client, X509Chain? sent, SslPolicyErrors errors) => Check(client, sent, errors, ClientAuthentication);

    /// <summary>OpenSSL does not check the validity of the last certificate of a chain without a root.</summary>
    private static X509ChainStatusFlags FlagsOf(X509ChainElement element) => element.ChainElementStatus.Aggregate(
        DateTime.Now is var now && now >= element.Certificate.NotBefore && now <= element.Certificate.NotAfter ? X509ChainStatusFlags.NoError : X509ChainStatusFlags.NotTimeValid,
        static (flags, status) => flags | status.Status);

    private bool Check(X509Certificate? other, X509Chain? sent, SslPolicyErrors errors, string? usage)
    {
        if (other is not X509Certificate2 certificate)
        {
            throw new AuthenticationException("the other side has no certificate");
        }

        if (errors == SslPolicyErrors.None)
        {
            return true;
        }

        using var chain = new X509Chain { ChainPolicy = CreatePolicy() };
        if (usage is not null)
        {
            chain.ChainPolicy.ApplicationPolicy.Add(new Oid(usage));
        }

        // The other side may send another issue of a trusted CA's certificate. Only the validity and the constraints of ours count.
        chain.ChainPolicy.ExtraStore.AddRange(sent?.ChainPolicy.ExtraStore.Where(issuer => !IsOfTrustedCa(issuer)).ToArray() ?? []);
        if (chain.Build(certificate))
        {
            return true;
        }

        // The platform accepts only chains that end at a trusted root. So the links up to the first trusted certificate decide.
        var problems = X509ChainStatusFlags.NoError;
        foreach (var element in chain.ChainElements)
        {
            problems |= FlagsOf(element);
            if ((problems & ~NoRoot) == 0 && certificates?.Any(trusted => trusted.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span)) == true)
            {
                return true;
            }
        }

        var expired = chain.ChainElements.FirstOrDefault(static element => FlagsOf(element).HasFlag(X509ChainStatusFlags.NotTimeValid))?.Certificate;
        throw new AuthenticationException(expired is not null
            ? $"{(expired.Equals(certificate) ? "the other side's certificate" : $"the certificate of the authority {expired.Subject}")} is valid from "
                + $"{expired.NotBefore:yyyy-MM-dd HH:mm} to {expired.NotAfter:yyyy-MM-dd HH:mm}: renew it, or correct a clock"
            : problems.HasFlag(X509ChainStatusFlags.NotValidForUsage) ? "the other side's certificate is not for clients: its extended key usage lacks client authentication"
            : $"the other side's certificate is not signed by an authority {(source is null ? "that this machine trusts" : $"in {source}")}");
    }

    private bool IsOfTrustedCa(X509Certificate2 issuer) =>
        certificates?.Any(trusted => trusted.Subject == issuer.Subject && trusted.GetPublicKey().AsSpan().SequenceEqual(issuer.GetPublicKey())) == true;
}
