using System.Net.Http.Json;
using Tests.Unit.Cli;

namespace Tests.Unit.Bridge;

/// <summary>At its usual registry address, the reader of a shared topic never finds another schema for one of the owner's ids.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class SharedSchemaIdsTests(BridgeWorld world)
{
    [Fact]
    public async Task New_tenants_have_different_ids_and_attach_without_a_confirmation()
    {
        var (owner, reader) = (await NewTenantAsync(countsFromOne: false), await NewTenantAsync(countsFromOne: false));
        var item = await RegisterAsync(owner, "orders-value", "item");
        Assert.NotEqual(item, await RegisterAsync(reader, "bills-value", "customer"));
        Assert.Equal(0, (await AttachAsync(owner, reader)).Code);

        Assert.Equal(404, (await reader.Caller.GetAsync($"/registry/schemas/ids/{item}")).Status);
        var named = await reader.Caller.GetAsync($"/registry/schemas/ids/{item}?subject={owner.Name}-value");
        Assert.Contains("item", named.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ids_that_collide_need_a_confirmation_and_later_ones_do_not_collide()
    {
        var (owner, reader) = (await NewTenantAsync(countsFromOne: true), await NewTenantAsync(countsFromOne: true));
        Assert.Equal((2, 2), (await RegisterAsync(owner, "orders-value", "item"), await RegisterAsync(reader, "bills-value", "customer")));

        var refused = await AttachAsync(owner, reader);
        Assert.Equal(5, refused.Code);
        Assert.Matches(@"the same schema ids \(1, 2\).*--uses-context", refused.Errors);
        Assert.Equal(404, (await reader.Caller.ReadAsync(owner.Name)).Status);

        Assert.Equal(0, (await AttachAsync(owner, reader, "--uses-context")).Code);
        Assert.NotEqual(await RegisterAsync(owner, "orders-key", "shop"), await RegisterAsync(reader, "bills-key", "bank"));
    }

    [Fact]
    public async Task The_ids_of_two_owners_are_compared_too()
    {
        var reader = await NewTenantAsync(countsFromOne: false);
        Assert.Equal(0, (await AttachAsync(await NewTenantAsync(countsFromOne: true), reader)).Code);
        Assert.Equal(5, (await AttachAsync(await NewTenantAsync(countsFromOne: true), reader)).Code);
    }

    /// <summary>The tenant then counts from 1, like one of an earlier release.</summary>
    internal static async Task ImportFirstIdAsync(Caller caller)
    {
        (await caller.SendAsync(HttpMethod.Put, "/registry/mode/first", JsonContent.Create(new { mode = "IMPORT" }))).Ok();
        await caller.ControlAsync("/registry/subjects/first/versions", new { schema = "\"int\"", id = 1, version = 1 });
    }

    private static async Task<int> RegisterAsync(Party tenant, string subject, string field)
    {
        var schema = $$"""{"type":"record","name":"Row","fields":[{"name":"{{field}}","type":"string"}]}""";
        return (int)(await tenant.Caller.ControlAsync($"/registry/subjects/{subject}/versions", new { schema }))["id"]!;
    }

    private async Task<Party> NewTenantAsync(bool countsFromOne)
    {
        var name = await world.TenantAsync();
        var caller = world.Connect(await world.CredentialAsync(name));
        await (countsFromOne ? ImportFirstIdAsync(caller) : Task.CompletedTask);
        await world.FedAsync("topic", "create", "orders", "--tenant", name, "--partitions", "1", "--home", "eu");
        return new(name, caller);
    }

    /// <summary>The alias is the owner's name.</summary>
    private async Task<FedRun> AttachAsync(Party owner, Party reader, params string[] more)
    {
        await world.FedAsync("topic", "grant", "orders", "--tenant", owner.Name, "--to", reader.Name);
        string[] attach = ["topic", "attach", $"{owner.Name}/orders", "--tenant", reader.Name, "--as", owner.Name];
        return await Fed.RunAsync([.. attach, .. more, "--url", $"http://127.0.0.1:{world.Port(8080)}"]);
    }

    private sealed record Party(string Name, Caller Caller);
}
