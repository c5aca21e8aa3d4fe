using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Cli;

/// <summary>An ACL that cannot match is refused, because a denial of this kind would deny nothing.</summary>
public sealed class UnmatchableAclTests
{
    [Theory]
    [InlineData("billing", "--topic", "refunds ", "U+0020")]
    [InlineData("billing", "--topic", "refunds\u00A0", "U+00A0")]
    [InlineData("billing", "--topic", "r\u0435funds", "U+0435")]
    [InlineData("billing", "--topic", "refunds*", "prefixed")]
    [InlineData("billing", "--topic", "shop/refunds", "'/'")]
    [InlineData("billing", "--topic", "orders,refunds", "one ACL for each")]
    [InlineData("billing", "--group", " billing", "U+0020")]
    [InlineData("billing", "--group", "a,b", "one ACL for each")]
    [InlineData("billing", "--transactional-id", "a\u200Bb", "U+200B")]
    [InlineData("acme.billing", "--topic", "refunds", "write billing")]
    [InlineData("billing-2", "--topic", "refunds", "write billing")]
    [InlineData("Billing", "--topic", "refunds", "write billing")]
    [InlineData("user:billing", "--topic", "refunds", "User:")]
    [InlineData("billing ", "--topic", "refunds", "U+0020")]
    [InlineData("billing*", "--topic", "refunds", "one ACL for each")]
    [InlineData("billing,shop", "--topic", "refunds", "one ACL for each")]
    [InlineData("User:", "--topic", "refunds", "needs a principal")]
    public async Task A_name_that_cannot_match_is_refused(string principal, string option, string name, string hint) =>
        await RefusesAsync(hint, "--principal", principal, "--operation", "all", option, name);

    [Theory]
    [InlineData("--topic t --operation read --host 10.0.0.0/8", "one IP address")]
    [InlineData("--topic t --operation read --host app.example", "one IP address")]
    [InlineData("--topic t --operation read --host 10.1", "one IP address")]
    [InlineData("--topic * --prefixed --operation read", "prefixed")]
    [InlineData("--group g --operation write", "Read")]
    [InlineData("--cluster --operation read", "Alter")]
    public async Task Other_parts_that_cannot_match_are_refused(string words, string hint) =>
        await RefusesAsync(hint, ["--principal", "billing", .. words.Split(' ')]);

    [Theory]
    [InlineData("CN=billing, O=Acme Inc", "--topic", "acme.orders_v2-eu")]
    [InlineData("operator:bob", "--topic", "common/money.proto")]
    [InlineData("not-yet-created", "--group", "night shift")]
    [InlineData("*", "--transactional-id", "*")]
    public async Task Unusual_names_that_can_match_are_accepted(string principal, string option, string name)
    {
        await using var api = await ControlApi.StartAsync();
        Assert.Equal(0, (await DenyAsync(api, "--principal", principal, "--operation", "all", option, name)).Code);
    }

    [Fact]
    public async Task A_file_and_a_new_tenant_are_checked_too()
    {
        await using var api = await ControlApi.StartAsync();
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "tenant: acme\nacls:\n- { principal: a, operation: read, deny: true, topic: refunds\u00A0 }");
        var applied = await api.FedAsync($"apply -f {file}");
        File.Delete(file);
        Assert.Matches(":3: .*U\\+00A0", applied.Errors);
        var created = await Fed.RunAsync(
            "tenant", "create", "shop", "--acl", "principal: shop.app, operation: read, topic: t", "--url", $"{api.Url}");
        Assert.Equal((2, 2), (applied.Code, created.Code));
    }

    [Fact]
    public async Task A_stored_one_is_named_and_can_be_removed()
    {
        await using var api = await ControlApi.StartAsync();
        var acl = new Acl(AclResource.Topic, "t", AclPattern.Literal, "User:acme.app", "*", AclOperation.Read, AclPermission.Deny);
        api.Ledger.Execute(new FederationCommand.ChangeAcls("acme", [acl], []));
        Assert.Contains("write app", (await api.FedAsync("acl list --tenant acme")).Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await api.FedAsync("acl remove --tenant acme --principal acme.app --operation read --topic t --deny")).Code);
    }

    [Theory]
    [InlineData("acme.billing", 2)]
    [InlineData("User:billing", 2)]
    [InlineData("billing", 0)]
    public async Task A_quota_names_a_principal_too(string application, int code)
    {
        await using var api = await ControlApi.StartAsync();
        Assert.Equal(code, (await api.FedAsync($"quota set acme/{application} produce=1MB/s")).Code);
    }

    private static async Task RefusesAsync(string hint, params string[] words)
    {
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.CreateCredential("acme", "billing-2", "billing", Accounts.Secrets("x")));
        var run = await DenyAsync(api, words);
        Assert.Equal(2, run.Code);
        Assert.Contains(hint, run.Errors, StringComparison.Ordinal);
        Assert.Empty(api.Ledger.Image.Tenants.Find("acme")!.Acls.All);
    }

    private static Task<FedRun> DenyAsync(ControlApi api, params string[] words) =>
        Fed.RunAsync(["acl", "add", "--tenant", "acme", "--deny", .. words, "--url", $"{api.Url}"]);
}
