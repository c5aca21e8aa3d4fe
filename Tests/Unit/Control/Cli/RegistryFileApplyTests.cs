namespace Tests.Unit.Cli;

/// <summary>`fed apply` of a tenants file of the schema registry, whose users have rights only to schemas.</summary>
public sealed class RegistryFileApplyTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("SUBJECT_WRITE")]
    [InlineData("SUBJECT_DELETE")]
    [InlineData("*")]
    public async Task Its_users_get_rights_to_topics_only_on_request(string operation)
    {
        await using var api = await ControlApi.StartAsync();
        await File.WriteAllTextAsync(_file, $$"""
            { "tenants": [ { "name": "acme", "users": [ { "name": "ci", "permissions": [ { "operations": ["{{operation}}"] } ] } ] } ] }
            """);
        var version = api.Ledger.Image.Version;
        var refused = await api.FedAsync($"apply -f {_file} --yes");
        Assert.Equal(version, api.Ledger.Image.Version);
        Assert.NotEqual(0, refused.Code);
        Assert.Contains("--with-topics", refused.Errors, StringComparison.Ordinal);

        Assert.Equal(0, (await api.FedAsync($"apply -f {_file} --yes --with-topics")).Code);
        Assert.Contains("ci", api.Ledger.Image.Tenants.Find("acme")!.Credentials.Keys);
    }
}
