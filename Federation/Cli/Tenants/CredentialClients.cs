using System.Security.Cryptography.X509Certificates;
using Confluent.Kafka;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>The settings with which this product's own clients use a credential.</summary>
internal static class CredentialClients
{
    /// <param name="region">One of the credential's regions.</param>
    public static ClientConfig ConfigOf(IssuedCredential credential, string region) => new()
    {
        BootstrapServers = credential.Bootstrap[region],
        SecurityProtocol = credential.SecurityProtocol == "SASL_SSL" ? SecurityProtocol.SaslSsl : SecurityProtocol.SaslPlaintext,
        SaslMechanism = credential.Mechanism == "SCRAM-SHA-512" ? SaslMechanism.ScramSha512 : SaslMechanism.ScramSha256,
        SaslUsername = credential.Username,
        SaslPassword = credential.Password,
        SslCaPem = credential.Ca,
    };

    /// <summary>Lets an HTTP client trust a credential's CA certificates, unless FED_AUTHORITY has named others.</summary>
    /// <param name="authority">PEM; null if the system's CA certificates are enough.</param>
    public static void Trust(SocketsHttpHandler handler, string? authority)
    {
        if (authority is not null && handler.SslOptions.CertificateChainPolicy is null)
        {
            handler.SslOptions.CertificateChainPolicy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPem(authority);
        }
    }
}
