using System.Net.Security;
using System.Security.Authentication;
using Microsoft.Extensions.Logging;

namespace Protocol.Transport;

/// <summary>
/// A client's certificate and the CA certificates that it trusts, from PEM files. New connections use changed files after at most a second. While changed files
/// are not usable, the old certificates stay in use. Two clients are equal if they have the same files, or the same texts. Thread-safe.
/// </summary>
public sealed partial class TlsClient
{
    // Each is watched by itself, so that a mistake in the client's certificate does not keep a removed CA trusted.
    private readonly WatchedFiles<SslStreamCertificateContext>? _own;
    private readonly WatchedFiles<TrustedAuthorities> _authorities;
    private readonly (bool IsText, string? Authority, string? Certificate, string? Key) _source;

    /// <summary>Reads the files. Throws <see cref="InvalidDataException"/> with the unusable file and the reason.</summary>
    /// <param name="own">The client's certificate; null if the servers ask for none.</param>
    /// <param name="authority">A PEM file with the CA certificates that must have signed the servers' certificates; null: the operating system's.</param>
    /// <param name="log">Logs an error if changed files cannot be used; null for no log.</param>
    public TlsClient(TlsCertificateFiles? own, string? authority, ILogger? log = null)
    {
        _source = (false, authority, own?.Certificate, own?.Key);
        _own = own is null ? null : new([own.Certificate, own.Key], () => PemFiles.ReadCertificate(own), renewed: null, Report);
        _authorities = new(authority is null ? [] : [authority], () => TrustedAuthorities.Read(authority), renewed: null, Report);

        void Report(string problem)
        {
            if (log is not null)
            {
                LogUnusable(log, problem);
            }
        }
    }

    private TlsClient(SslStreamCertificateContext? own, TrustedAuthorities authorities, (bool, string?, string?, string?) source)
    {
        _own = own is null ? null : new([], () => own, renewed: null, static _ => { });
        (_authorities, _source) = (new([], () => authorities, renewed: null, static _ => { }), source);
    }

    /// <summary>Uses PEM texts instead of files. Throws <see cref="InvalidDataException"/> with the unusable text and the reason.</summary>
    /// <param name="authority">The CA certificates that must have signed the servers' certificates; null: the operating system's.</param>
    /// <param name="certificate">The client's certificate; null if the servers ask for none.</param>
    /// <param name="key">The private key of the certificate.</param>
    public static TlsClient FromPem(string? authority, string? certificate = null, string? key = null)
    {
        var own = certificate is null && key is null ? null
            : PemFiles.Read("the client's certificate", _ => PemFiles.ParseCertificate(certificate ?? "", key ?? "", "its key"));
        var trusted = authority is null ? null : PemFiles.Read("the CA certificate", _ => PemFiles.ParseAuthority(authority));
        return new(own, new(trusted, authority is null ? null : "the cluster's CA certificates"), (true, authority, certificate, key));
    }

    /// <summary>Other objects whenever a file has changed.</summary>
    internal object?[] Contents => [_own?.Newest, _authorities.Newest];

    public override bool Equals(object? obj) => obj is TlsClient other && _source == other._source;

    public override int GetHashCode() => _source.GetHashCode();

    /// <summary>
    /// Options for one connection to a host, with the newest files. The handshake never waits for other machines than this host, because few threads do all
    /// handshakes.
    /// </summary>
    public SslClientAuthenticationOptions CreateOptions(string host)
    {
        var (own, authorities) = (_own?.Newest, _authorities.Newest);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = host,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,

            // A callback could return only one certificate, and SslStream would download missing intermediate certificates.
            ClientCertificateContext = own,

            // In a resumed session, the server does not have the intermediate certificates.
            AllowTlsResume = own is null,
        };
        authorities.ApplyTo(options);
        return options;
    }

    /// <summary>Encrypts a connection to a server. The result owns the stream. Throws <see cref="IOException"/> with the reason if the server is not trusted.</summary>
    public async Task<Stream> OpenAsync(Stream connection, string host, CancellationToken cancel)
    {
        var stream = new SslStream(connection);
        try
        {
            await stream.AuthenticateAsClientAsync(CreateOptions(host), cancel).ConfigureAwait(false);
            return stream;
        }
        catch (AuthenticationException e)
        {
            throw new IOException(e.GetBaseException().Message, e);
        }
    }

    [LoggerMessage(3, LogLevel.Error, "TLS: the changed files are not used for connections to others: {Problem}")]
    private static partial void LogUnusable(ILogger logger, string problem);
}
