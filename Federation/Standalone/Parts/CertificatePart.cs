using System.Globalization;
using System.Security.Cryptography;
using Federation.Control.Peers;
using Federation.Core.Health;
using Federation.Standalone.Regions;
using Hosting;
using Protocol.Transport;

namespace Federation.Standalone.Parts;

/// <summary>Reports when the certificates of this process expire. Changed files count without a restart, as they do for the listeners.</summary>
internal sealed class CertificatePart : IRegionPart
{
    private readonly Clock _clock;
    private readonly List<(string File, WatchedFiles<Validity> Validity)> _certificates;

    /// <summary>Throws <see cref="InvalidDataException"/> or <see cref="IOException"/> if a file cannot be read.</summary>
    /// <param name="certificates">PEM files. The first certificate in each counts.</param>
    public CertificatePart(IEnumerable<TlsCertificateFiles> certificates, Clock clock)
    {
        _clock = clock;

        // A new certificate counts when its key has been replaced too, as for the listeners, which log it if changed files cannot be used.
        _certificates = [.. certificates.DistinctBy(static files => files.Certificate).Select(files =>
            (files.Certificate, new WatchedFiles<Validity>([files.Certificate, files.Key], () => Read(files), renewed: null, static _ => { }, clock.Provider)))];
    }

    /// <summary>The certificates of a region's listeners and of the machine, and the one with which this process connects to the region's cluster.</summary>
    public static IReadOnlyList<TlsCertificateFiles> FilesOf(RegionOptions region, TlsFiles? machine) =>
    [
        .. region.Listeners.Select(static pair => pair.Listener.Certificate).OfType<ListenerCertificate>().SelectMany(static certificate => certificate.Others.Prepend(certificate.Files)),
        .. new[] { machine is null ? null : new TlsCertificateFiles(machine.Certificate, machine.Key), region.Access?.Certificate }.OfType<TlsCertificateFiles>(),
    ];

    public IReadOnlyList<Finding> Findings()
    {
        var now = _clock.Provider.GetUtcNow();
        return
        [
            .. _certificates.Select(static certificate => (certificate.File, Validity: certificate.Validity.Newest)).Where(certificate => now >= certificate.Validity.WarnFrom)
                .Select(certificate => (now < certificate.Validity.Until ? FindingKind.CertificateExpiring : FindingKind.CertificateExpired).About(FindingSubject.Certificate(certificate.File), string.Create(
                    CultureInfo.InvariantCulture,
                    $"the certificate {certificate.File} {(now < certificate.Validity.Until ? "expires" : "expired")} on {certificate.Validity.Until:yyyy-MM-dd HH:mm} UTC"))),
        ];
    }

    public void WriteMetrics(TextWriter writer, string labels)
    {
        var metrics = new MetricWriter(writer, labels);
        metrics.Begin("federation_certificate_expires_seconds", "gauge", "When the certificate expires, in seconds since the Unix epoch.");
        foreach (var (file, validity) in _certificates)
        {
            metrics.Sample(validity.Newest.Until.ToUnixTimeSeconds(), ("file", file));
        }
    }

    public ValueTask DisposeAsync() => default;

    private static Validity Read(TlsCertificateFiles files)
    {
        try
        {
            using var certificate = Kernel.PemText.Open(File.ReadAllText(files.Certificate), File.ReadAllText(files.Key));
            return new(new DateTimeOffset(certificate.NotBefore).ToUniversalTime(), new DateTimeOffset(certificate.NotAfter).ToUniversalTime());
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new InvalidDataException($"{files.Certificate} cannot be used: {e.Message}", e);
        }
    }

    private sealed record Validity(DateTimeOffset From, DateTimeOffset Until)
    {
        /// <summary>Two weeks before the certificate expires. If it is valid for a short time only, it is renewed later.</summary>
        public DateTimeOffset WarnFrom { get; } = Until - TimeSpan.FromTicks(Math.Min(TimeSpan.FromDays(14).Ticks, (Until - From).Ticks / 5));
    }
}
