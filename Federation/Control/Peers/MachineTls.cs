using System.Net.Security;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using Protocol.Channels;
using Protocol.Transport;

namespace Federation.Control.Peers;

/// <summary>The PEM files with which the machines of a federation authenticate each other.</summary>
/// <param name="Certificate">This machine's certificate, for its host name, as server and as client.</param>
/// <param name="Authority">The CA certificates that sign the certificates of all machines.</param>
public sealed record TlsFiles(string Certificate, string Key, string Authority);

/// <summary>Mutual TLS for the listeners and connections between machines. Both sides reload changed files.</summary>
public sealed class MachineTls
{
    private readonly TlsServer _server;
    private readonly TlsClient _client;

    /// <summary>Throws <see cref="InvalidDataException"/> when the files cannot be used.</summary>
    public MachineTls(TlsFiles files, ILogger logger)
    {
        Files = files;
        var own = new TlsCertificateFiles(files.Certificate, files.Key);
        _server = new(new TlsServerOptions { Certificates = [own], ClientCa = files.Authority, RequiresClientCertificate = true, Logger = logger });
        _client = new(own, files.Authority, logger);
    }

    public TlsFiles Files { get; }

    /// <summary>The machine's certificate for connections that it opens.</summary>
    public TlsClient Client => _client;

    /// <summary>Makes a listener accept only machines of the federation.</summary>
    public void Listen(ListenOptions listen) => Encrypt(listen, _server);

    /// <summary>Makes an HTTP listener use these certificates.</summary>
    public static void Encrypt(ListenOptions listen, TlsServer server) => listen.UseHttps(new TlsHandshakeCallbackOptions
    {
        OnConnection = async context =>
        {
            // Kestrel adds the listener's application protocols.
            var options = await server.SelectAsync(context.SslStream, context.ClientHelloInfo, context.CancellationToken).ConfigureAwait(false);
            return new SslServerAuthenticationOptions
            {
                ServerCertificateContext = options.ServerCertificateContext,
                EnabledSslProtocols = options.EnabledSslProtocols,
                AllowRenegotiation = false,
                AllowTlsResume = options.AllowTlsResume,
                ClientCertificateRequired = options.ClientCertificateRequired,
                CertificateChainPolicy = options.CertificateChainPolicy,
                RemoteCertificateValidationCallback = options.RemoteCertificateValidationCallback,
            };
        },
    });

    /// <summary>Makes connections to https addresses present this machine's certificate, and accept only machines of the federation. Other addresses have no TLS.</summary>
    /// <param name="handler">Its time limit for connecting includes the TLS handshake.</param>
    public void Connect(SocketsHttpHandler handler)
    {
        var open = handler.ConnectCallback ?? ServiceChannel.ConnectAsync;

        // The callback would begin the TLS handshake with a proxy instead of the machine.
        handler.UseProxy = false;

        // The handler copies its TLS options only once. So it would never use renewed certificates.
        handler.ConnectCallback = async (connection, cancel) =>
        {
            var stream = await open(connection, cancel).ConfigureAwait(false);
            var request = connection.InitialRequestMessage;
            var protocol = request.Version.Major >= 2 ? SslApplicationProtocol.Http2 : SslApplicationProtocol.Http11;
            return request.RequestUri!.Scheme == Uri.UriSchemeHttps ? await EncryptAsync(stream, request.RequestUri.IdnHost, protocol, cancel).ConfigureAwait(false) : stream;
        };
    }

    private async Task<Stream> EncryptAsync(Stream connection, string host, SslApplicationProtocol protocol, CancellationToken cancel)
    {
        var stream = new SslStream(connection);
        try
        {
            var options = _client.CreateOptions(host);
            options.ApplicationProtocols = [protocol];
            await stream.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
