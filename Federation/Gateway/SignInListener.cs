using System.Collections.Immutable;
using System.Net;
using Federation.Core.Tenancy.Authentication;
using Federation.Gateway.SignIn;
using Protocol.Transport;

namespace Federation.Gateway;

/// <summary>A listener on which clients sign in, with SASL or a certificate, and then belong to the tenant of their credential. Or an open listener with TLS.</summary>
public sealed record SignInListener
{
    /// <summary>See <see cref="GatewayOptions.ListenerName"/>.</summary>
    public string Name { get; init; } = "sign-in";

    /// <summary>The address on which to listen; port 0 takes a free one.</summary>
    public required IPEndPoint Bind { get; init; }

    /// <summary>The advertised host; null: the bound address.</summary>
    public string? AdvertisedHost { get; init; }

    /// <summary>The advertised port; null: the bound port.</summary>
    public int? AdvertisedPort { get; init; }

    /// <summary>The listener's certificates; null: connections are not encrypted.</summary>
    public TlsServer? Tls { get; init; }

    /// <summary>How the listener accepts the PROXY protocol; null: it does not.</summary>
    public ProxyProtocol? Proxy { get; init; }

    /// <summary>
    /// Clients sign in with the certificate of their TLS connection instead of SASL (Kafka's security.protocol=SSL): its common name is the user name.
    /// <see cref="Tls"/> must then require certificates.
    /// </summary>
    public bool ByCertificate { get; init; }

    /// <summary>Clients do not sign in: all of them belong to <see cref="GatewayOptions.Tenant"/>.</summary>
    public bool IsOpen { get; init; }

    /// <summary>The tenants whose clients need not name them here. With <see cref="IsOpen"/>, it replaces the gateway's tenant.</summary>
    internal ImpliedTenants Implies { get; init; } = ImpliedTenants.None;

    /// <summary>
    /// Whether clients may sign in with tokens (SASL/OAUTHBEARER). An attacker who reads a token on the network can use it. So the listener has to use TLS, or
    /// accept only connections from this machine.
    /// </summary>
    internal bool TakesTokens => !ByCertificate && (Tls is not null || IPAddress.IsLoopback(Bind.Address));

    /// <summary>The mechanisms that clients may choose, of <see cref="SaslMechanisms"/>.</summary>
    public ImmutableArray<string> Mechanisms { get; init; } = SaslMechanisms.All;
}
