using Federation.Cli.Machines;
using Federation.Standalone.Parts;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;

namespace Tests.Unit.Operations;

/// <summary>What a region reports about its certificates.</summary>
public sealed class CertificatePartTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("certificates-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_certificate_is_reported_from_some_days_before_it_expires_until_it_is_renewed()
    {
        var file = Path.Combine(_folder, "eu", "certificate.pem");
        var files = new TlsCertificateFiles(file, Path.Combine(_folder, "eu", "key.pem"));
        using var authority = DevelopmentAuthority.OpenOrCreate(_folder);
        var until = authority.Issue(Path.Combine(_folder, "eu"), "eu.example", TimeSpan.FromDays(30));
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var part = new CertificatePart([files, files], new Clock(time));
        Assert.Empty(part.Findings());
        time.Advance(TimeSpan.FromDays(25));
        Assert.StartsWith($"the certificate {file} expires on ", Assert.Single(part.Findings()).Evidence, StringComparison.Ordinal);
        time.Advance(TimeSpan.FromDays(6));
        Assert.StartsWith($"the certificate {file} expired on ", Assert.Single(part.Findings()).Evidence, StringComparison.Ordinal);
        using var metrics = new StringWriter();
        part.WriteMetrics(metrics, "region=\"eu\"");
        Assert.Contains($"{{region=\"eu\",file=\"{file}\"}} {until.ToUnixTimeSeconds()}\n", metrics.ToString(), StringComparison.Ordinal);

        // The listeners use the new certificate when its key is there too.
        authority.Issue(Path.Combine(_folder, "new"), "eu.example", TimeSpan.FromDays(365));
        foreach (var (name, troubles) in new[] { ("certificate.pem", 1), ("key.pem", 0) })
        {
            File.Copy(Path.Combine(_folder, "new", name), Path.Combine(_folder, "eu", name), overwrite: true);
            time.Advance(TimeSpan.FromSeconds(2));
            Assert.Equal(troubles, part.Findings().Count);
        }
    }
}
