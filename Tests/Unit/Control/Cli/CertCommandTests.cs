using System.Security.Cryptography.X509Certificates;

namespace Tests.Unit.Cli;

public sealed class CertCommandTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("cert-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Only_a_certificate_from_now_on_is_as_new_as_a_tenant_that_was_just_created()
    {
        var tenant = new Federation.Core.Tenancy.Accounts.TenantAccount(new("acme")) { CreatedMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() };
        Assert.NotNull(tenant.WhyOutdated(await IssueAsync()));
        Assert.Null(tenant.WhyOutdated(await IssueAsync("--from-now")));
    }

    /// <summary>Returns the time from which the certificate is valid.</summary>
    private async Task<long> IssueAsync(params string[] options)
    {
        Assert.Equal(0, (await Fed.RunAsync(["cert", "--out", _folder, .. options, "acme.alice"])).Code);
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(_folder, "acme.alice", "certificate.pem"));
        return new DateTimeOffset(certificate.NotBefore).ToUnixTimeMilliseconds();
    }
}
