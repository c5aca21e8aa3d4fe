using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Federation.Core.Tenancy.Accounts;
using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Peers;

/// <summary>
/// Asks one other gateway whether it serves clients. The connection stays open: its end is the first sign of a killed process, and a TLS
/// handshake costs far more than a request. One call at a time.
/// </summary>
/// <param name="check">See <see cref="GatewayPeer.Check"/>.</param>
internal sealed class PeerProbe(Uri check) : IDisposable
{
    /// <summary>It does not sign in, so its requests are limited. New connections also show that the listener still works.</summary>
    public const int RequestsPerConnection = TenantLimits.MaxUnauthenticatedRequests / 2;

    private Stream? _stream;
    private int _requests;

    public Uri Check => check;

    public bool IsConnected => _stream is not null;

    /// <summary>Returns whether the gateway serves clients; null if the wait was cancelled.</summary>
    public async Task<bool?> AskAsync(CancellationToken cancel)
    {
        if (_requests >= RequestsPerConnection || check.Scheme == GatewayPeer.Closed)
        {
            Dispose();
        }

        // A gateway that serves may close an old connection because it has not signed in. So only a new one proves the opposite.
        var isOld = IsConnected;
        var serves = await AskOnceAsync(cancel).ConfigureAwait(false);
        return isOld && serves == false ? await AskOnceAsync(cancel).ConfigureAwait(false) : serves;
    }

    /// <summary>Returns when the open connection has ended, or when the wait is cancelled.</summary>
    public async Task UntilEndAsync(CancellationToken cancel)
    {
        try
        {
            // Nothing was asked, so a byte that arrives makes the connection useless too.
            _ = await _stream!.ReadAsync(new byte[1], cancel).ConfigureAwait(false);
            Dispose();
        }
        catch (IOException)
        {
            Dispose();
        }
        catch (OperationCanceledException)
        {
            // The next request uses the connection.
        }
    }

    /// <summary>Closes the connection. The next request opens another one.</summary>
    public void Dispose()
    {
        _stream?.Dispose();
        (_stream, _requests) = (null, 0);
    }

    private async Task<bool?> AskOnceAsync(CancellationToken cancel)
    {
        try
        {
            var frames = new FrameStream(_stream ?? await ConnectAsync(cancel).ConfigureAwait(false), PeerWatch.ClientId);
            if (check.Scheme != GatewayPeer.Closed)
            {
                _requests++;
                await frames.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0, cancel).ConfigureAwait(false);
            }

            return true;
        }
        catch (Exception e)
            when (e is SocketException or IOException or AuthenticationException or WireFormatException or OperationCanceledException)
        {
            Dispose();
            return e is OperationCanceledException ? null : false;
        }
    }

    private async Task<Stream> ConnectAsync(CancellationToken cancel)
    {
        var socket = await HostNames.ConnectAsync(check.IdnHost, check.Port, cancel).ConfigureAwait(false);
        _stream = new NetworkStream(socket, ownsSocket: true);
        if (check.Scheme == GatewayPeer.Tls)
        {
            var tls = new SslStream(_stream);
            _stream = tls;

            // The request contains nothing secret, so any certificate is accepted. Searching for its issuer would only take time.
            var accept = new SslClientAuthenticationOptions
            {
                TargetHost = check.IdnHost,
                RemoteCertificateValidationCallback = static (_, _, _, _) => true,
                CertificateChainPolicy = new()
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    RevocationMode = X509RevocationMode.NoCheck,
                    DisableCertificateDownloads = true,
                },
            };
            await tls.AuthenticateAsClientAsync(accept, cancel).ConfigureAwait(false);
        }

        return _stream;
    }
}
