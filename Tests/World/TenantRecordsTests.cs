using System.Text.Json;
using Xunit;

namespace Tests.World;

/// <summary>`fed produce` and `fed consume` with a tenant's credential, over TLS.</summary>
public sealed class TenantRecordsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("tenant-records-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_credential_is_enough_and_its_ACLs_apply()
    {
        await using var federation = new TestFederation(RegionPlan.Single("eu"));
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync();
        await tenant.FedAsync("eu", "topic", "create", "orders", "--home", "eu");
        var (credential, schema) = (Path.Combine(_folder, "app.json"), Path.Combine(_folder, "order.avsc"));
        await File.WriteAllTextAsync(credential, JsonSerializer.Serialize(tenant.Credential, JsonSerializerOptions.Web));
        await File.WriteAllTextAsync(schema, """{"type":"record","name":"Order","fields":[{"name":"cents","type":"int"}]}""");
        Assert.Equal(new Run.Ended(0, "", "fed: wrote 1 record to orders in eu, at partition 0, offset 0\n"), await FedAsync("{\"cents\":5}\n", "produce", "orders", "--schema", schema));
        Assert.Equal(new Run.Ended(0, "{\"cents\":5}\n", ""), await FedAsync(null, "consume", "orders", "--format", "value"));

        // Reading without a group needs no permission for one.
        await tenant.FedAsync("eu", "acl", "add", "--principal", "app", "--operation", "read", "--topic", "orders", "--yes");
        Assert.Equal(new Run.Ended(0, "0\n", ""), await FedAsync(null, "consume", "orders", "--format", "%o%k\\n"));
        Assert.Equal(4, (await FedAsync(null, "consume", "orders", "--group", "billing")).ExitCode);
        var denied = await FedAsync("x\n", "produce", "orders");
        Assert.Equal(4, denied.ExitCode);
        Assert.EndsWith("Nothing was written\n", denied.Errors, StringComparison.Ordinal);

        var wrong = await FedAsync(null, "consume", "orders", "-X", "sasl.password=wrong");
        Assert.Equal(4, wrong.ExitCode);
        Assert.StartsWith("fed: cannot use the gateway of eu: SASL authentication error", wrong.Errors, StringComparison.Ordinal);

        Task<Run.Ended> FedAsync(string? input, params string[] arguments) =>
            Run.AsyncToEnd("dotnet", [Run.Fed, .. arguments, "--credential", credential, "--url", federation.Url("eu")], Run.Limit, input);
    }
}
