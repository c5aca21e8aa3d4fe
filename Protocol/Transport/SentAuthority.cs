using System.Collections.ObjectModel;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;

namespace Protocol.Transport;

/// <summary>
/// Makes a server send the root that has signed its certificate. TLS does not need it, but Confluent's .NET client for the schema registry
/// compares its `SslCaLocation` with the second certificate that it gets.
/// </summary>
internal static class SentAuthority
{
    /// <summary>Returns the same context unless one of the authorities has signed the certificate directly.</summary>
    public static SslStreamCertificateContext AddTo(SslStreamCertificateContext context, X509Certificate2Collection authorities)
    {
        // Other systems build the chain from their own stores.
        if (!OperatingSystem.IsLinux() || context.IntermediateCertificates.Count > 0)
        {
            return context;
        }

        // While an authority is replaced, two have the same name.
        using var chain = new X509Chain();
        chain.ChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true,
        };
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);
        chain.Build(context.TargetCertificate);
        return chain.ChainElements is [_, var issuer, ..]
            ? WithChain(context.TargetCertificate, new([issuer.Certificate]), trust: null)
            : context;
    }

    /// <summary>The public way to create a context always leaves a root out.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    private static extern SslStreamCertificateContext WithChain(
        X509Certificate2 target, ReadOnlyCollection<X509Certificate2> intermediates, SslCertificateTrust? trust);
}
