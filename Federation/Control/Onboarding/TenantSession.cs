using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Federation.Core.Regions;
using Protocol.Contracts.Control;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Onboarding;

/// <summary>
/// A connection of a tenant's client: it signs in with a credential exactly as the tenant's own clients will, with TLS where the listener has it. One request at
/// a time. Everything throws <see cref="IOException"/> or <see cref="SocketException"/> when the gateway refuses or goes away.
/// </summary>
internal sealed class TenantSession : IAsyncDisposable
{
    private readonly TcpClient _client;
    private readonly Stream _stream;
    private readonly FrameStream _calls;
    private List<ApiVersionsResponse.ApiVersion>? _versions;

    private TenantSession(TcpClient client, Stream stream)
    {
        _client = client;
        _stream = stream;
        _calls = new FrameStream(stream, "federation-onboarding");
    }

    /// <summary>Connects and signs in. The certificate must be valid for the address that clients use, even if this machine connects to another one.</summary>
    public static async Task<TenantSession> SignInAsync(IssuedCredential credential, SignInAddress signIn, CancellationToken cancel)
    {
        var session = await ConnectAsync(signIn, credential.SecurityProtocol, credential.Ca, cancel).ConfigureAwait(false);
        try
        {
            await session.AuthenticateAsync(credential, cancel).ConfigureAwait(false);
            return session;
        }
        catch
        {
            await session.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Connects, and does not sign in.</summary>
    /// <param name="protocol">The client's security.protocol.</param>
    /// <param name="ca">The CA certificates that the client trusts, as PEM; null: those of the system.</param>
    public static async Task<TenantSession> ConnectAsync(SignInAddress signIn, string protocol, string? ca, CancellationToken cancel)
    {
        var address = new Uri($"kafka://{signIn.Inside ?? signIn.Address}");
        var client = new TcpClient { NoDelay = true };
        try
        {
            await client.ConnectAsync(address.IdnHost, address.Port, cancel).ConfigureAwait(false);
            Stream stream = client.GetStream();
            if (protocol == "SASL_SSL")
            {
                stream = await SecureAsync(stream, new Uri($"kafka://{signIn.Address}").IdnHost, ca, cancel).ConfigureAwait(false);
            }

            return new TenantSession(client, stream);
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    /// <summary>Sends a request and reads its answer, whose bytes stay valid.</summary>
    /// <param name="maxVersion">The highest version that has the fields of the request. A gateway serves only the versions of its cluster.</param>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(TRequest request, short maxVersion, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        _versions ??= (await _calls.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0, cancel).ConfigureAwait(false)).ApiKeys;
        return await _calls.CallAsync<TRequest, TResponse>(request, BrokerVersions.Choose<TRequest>(_versions, maxVersion: maxVersion), cancel).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync().ConfigureAwait(false);
        _client.Dispose();
    }

    private static async Task<SslStream> SecureAsync(Stream stream, string host, string? ca, CancellationToken cancel)
    {
        var secure = new SslStream(stream);
        var options = new SslClientAuthenticationOptions { TargetHost = host };
        if (ca is not null)
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPem(ca);
            new TrustedAuthorities(certificates, "the listener's `authority`").ApplyTo(options);
        }

        try
        {
            await secure.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
            return secure;
        }
        catch (System.Security.Authentication.AuthenticationException e)
        {
            await secure.DisposeAsync().ConfigureAwait(false);
            throw new IOException(string.Create(CultureInfo.InvariantCulture, $"the certificate of {host} is not accepted: {e.Message}"), e);
        }
    }

    private Task AuthenticateAsync(IssuedCredential credential, CancellationToken cancel) =>
        new BrokerAccess { User = credential.Username, Password = credential.Password, Mechanism = credential.Mechanism }.SignInAsync(_calls, cancel);
}
