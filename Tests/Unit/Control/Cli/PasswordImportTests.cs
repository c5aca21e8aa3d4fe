using Tests.Unit.Control;

namespace Tests.Unit.Cli;

public sealed class PasswordImportTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    [Fact]
    public async Task The_name_with_which_a_credential_signs_in_creates_no_second_user()
    {
        await using var api = await ControlApi.StartAsync();
        await File.WriteAllTextAsync(_file, "reports=first");
        var imported = await api.FedAsync($"credential import --tenant acme --file {_file}");
        Assert.Equal(0, imported.Code);
        Assert.Contains("only at the tenant's own listeners", imported.Errors, StringComparison.Ordinal);

        await File.WriteAllTextAsync(_file, "acme.reports=second");
        var refused = await api.FedAsync($"credential import --tenant acme --file {_file}");
        Assert.NotEqual(0, refused.Code);
        Assert.Contains("write reports, without the tenant", refused.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("acme.reports", api.Ledger.Image.Tenants.Find("acme")!.Credentials.Keys);
    }

    public void Dispose() => File.Delete(_file);
}
