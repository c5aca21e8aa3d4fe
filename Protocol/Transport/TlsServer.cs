using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;

namespace Protocol.Transport;

/// <summary>The PEM files of a certificate and its key. The certificate's file may also have the intermediate certificates.</summary>
public sealed record TlsCertificateFiles(string Certificate, string Key);

/// <summary>A server's certificates, and whether clients need one too.</summary>
public sealed record TlsServerOptions
{
    /// <summary>
    /// At least one. A client gets the certificate with the server name that the client sends (SNI), else one with a wildcard for that name, else the first one.
    /// </summary>
    public required IReadOnlyList<TlsCertificateFiles> Certificates { get; init; }

    /// <summary>A PEM file with the CA certificates that must have signed the clients' certificates, roots or intermediate ones; null: clients are not asked for a certificate.</summary>
    public string? ClientCa { get; init; }

    /// <summary>CA certificates as PEM text. Clients also get the one that has signed the server's; null: they get no root.</summary>
    public string? SentAuthorities { get; init; }

    /// <summary>Whether a client without a certificate is refused.</summary>
    public bool RequiresClientCertificate { get; init; }

    /// <summary>Logs an error if changed files cannot be used.</summary>
    public required ILogger Logger { get; init; }
}

/// <summary>
/// A server's certificates. New connections use changed files after at most a second. If the changed files of a certificate are not usable, the server logs an
/// error and keeps the old certificate. While the file of the clients' CA is not usable, no client certificate is accepted. Thread-safe.
/// </summary>
public sealed partial class TlsServer
{
    private readonly WatchedFiles<Entry>[] _certificates;
    private readonly WatchedFiles<TrustedAuthorities>? _clientCa;
    private readonly bool _requiresClientCertificate;

    /// <summary>Reads the files. Throws <see cref="InvalidDataException"/> with the unusable file and the reason.</summary>
    public TlsServer(TlsServerOptions options)
    {
        _certificates = [.. options.Certificates.Select(files => new WatchedFiles<Entry>(
            [files.Certificate, files.Key],
            () => new Entry(files, options.SentAuthorities),
            renewed => LogReloaded(options.Logger, renewed.Certificate.Subject, renewed.Certificate.NotAfter),
            problem => LogUnusable(options.Logger, problem)))];
        _requiresClientCertificate = options.RequiresClientCertificate;

        // It is watched by itself, so that a mistake in the server's certificate does not keep a removed CA trusted.
        if (options.ClientCa is { } file)
        {
            _clientCa = new([file], () => TrustedAuthorities.Read(file), renewed: null, problem => LogNoClientCa(options.Logger, problem));
        }
    }

    /// <inheritdoc cref="TlsClient.Contents"/>
    internal object?[] Contents => [_clientCa?.Trusted, .. _certificates.Select(static files => files.Newest)];

    /// <summary>Chooses the options for a client. For servers outside this library, such as Kestrel.</summary>
    public ValueTask<SslServerAuthenticationOptions> SelectAsync(SslStream stream, SslClientHelloInfo hello, CancellationToken cancel) => Select(stream, hello, null, cancel);

    /// <summary>Chooses the options for a client.</summary>
    internal ValueTask<SslServerAuthenticationOptions> Select(SslStream stream, SslClientHelloInfo hello, object? state, CancellationToken cancel)
    {
        var entries = Array.ConvertAll(_certificates, static files => files.Newest);

        // Empty if the client sends none, as with an IP address.
        var name = hello.ServerName;
        var wildcard = $"*{name[Math.Max(name.IndexOf('.', StringComparison.Ordinal), 0)..]}";
        var chosen = Array.Find(entries, entry => entry.Names.Contains(name)) ?? Array.Find(entries, entry => entry.Names.Contains(wildcard)) ?? entries[0];
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = chosen.Context,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            AllowRenegotiation = false,
            ClientCertificateRequired = _clientCa is not null,
        };
        if (_clientCa is not null)
        {
            var authorities = _clientCa.Trusted ?? new([], "the file of the clients' CA, which cannot be used");
            options.CertificateChainPolicy = authorities.CreatePolicy();
            options.RemoteCertificateValidationCallback = (_, client, chain, errors) =>
                (client is null && !_requiresClientCertificate) || authorities.CheckClient(client, chain, errors);

            // A resumed session lacks the client's intermediate certificates, so it could not be checked. Clients do a full handshake.
            options.AllowTlsResume = false;
        }

        return new(options);
    }

    [LoggerMessage(1, LogLevel.Information, "TLS: new certificate of {Subject}, valid until {Until}")]
    private static partial void LogReloaded(ILogger logger, string subject, DateTime until);

    [LoggerMessage(2, LogLevel.Error, "TLS: the changed files are not used: {Problem}")]
    private static partial void LogUnusable(ILogger logger, string problem);

    [LoggerMessage(4, LogLevel.Error, "TLS: client certificates are refused until this is corrected: {Problem}")]
    private static partial void LogNoClientCa(ILogger logger, string problem);

    private sealed class Entry
    {
        /// <summary>Throws <see cref="InvalidDataException"/> with the unusable file and the reason.</summary>
        public Entry(TlsCertificateFiles files, string? authorities)
        {
            var own = PemFiles.ReadCertificate(files);
            Context = authorities is null ? own
                : PemFiles.Read(files.Certificate, _ => SentAuthority.AddTo(own, PemFiles.ParseAuthority(authorities)));
            Certificate = Context.TargetCertificate;
            Names = PemFiles.Read(files.Certificate, _ => Certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(static names => names.EnumerateDnsNames()).ToHashSet(StringComparer.OrdinalIgnoreCase));
        }

        public X509Certificate2 Certificate { get; }

        /// <summary>Its host names, some with a wildcard for the first label, as `*.example`.</summary>
        public HashSet<string> Names { get; }

        public SslStreamCertificateContext Context { get; }
    }
}
