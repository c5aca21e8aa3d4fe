using System.Net.Http.Json;
using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Protocol.Contracts.Control;
using Tests.Unit.Control;

namespace Tests.Unit.Cli;

/// <summary>A tenant begins to deny by default only if that locks out no connected application, or an operator confirms it.</summary>
public sealed class FirstAclTests : IDisposable
{
    private const string Add = "acl add --tenant acme --principal billing --operation read --topic orders";

    private static readonly ClientApplication Billing =
        new("acme", "billing", "b-1", ClientSoftware.Unknown) { Connections = 1, ReadTopics = ["orders"] };

    private readonly string _file = Path.GetTempFileName();

    [Fact]
    public async Task The_first_ACL_names_the_applications_that_it_locks_out()
    {
        await using var api = await StartAsync(
            Billing with { Groups = ["invoices"] }, Billing with { Principal = "idle", ReadTopics = [] },
            Billing with { Principal = "admin" }, Billing with { Principal = "gone", Connections = 0 });
        var refused = await api.FedAsync(Add);
        Assert.Equal(5, refused.Code);
        Assert.Contains("locks out billing (Read on Group 'invoices'), idle (no ACL). ", refused.Errors, StringComparison.Ordinal);
        Assert.True(AclsOf(api).AllowsAll);

        Assert.Equal(0, (await api.FedAsync($"{Add} --yes")).Code);
        Assert.Equal(AclDefault.Deny, AclsOf(api).Default);
        Assert.Equal(0, (await api.FedAsync($"{Add}2")).Code);
    }

    [Fact]
    public async Task A_client_that_has_only_signed_in_is_named_too()
    {
        await using var api = await StartAsync();
        api.Regions["us"] = new FakeRegion("us") { Connected = [new("acme", ClientSoftware.Unknown, 1) { Principals = ["User:quiet"] }] };
        Assert.Contains("locks out quiet (no ACL). ", (await api.FedAsync(Add)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_needs_no_confirmation_if_it_allows_all_that_they_do()
    {
        await using var api = await StartAsync(Billing);
        Assert.Equal(0, (await api.FedAsync(Add)).Code);
    }

    [Fact]
    public async Task If_a_region_does_not_answer_the_last_uses_count()
    {
        await using var api = await ControlApi.StartAsync();
        var today = UseRules.DayOf(Hosting.Clock.System.WallMs);
        api.Ledger.Execute(new FederationCommand.NoteUses(today, [new("acme", UseKind.Write, "User:shop")]));
        api.Ledger.Execute(new FederationCommand.NoteUses(today - 5, [new("acme", UseKind.Write, "User:old")]));
        Assert.Contains("locks out shop (no ACL). ", (await api.FedAsync(Add)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_default_is_a_visible_setting()
    {
        await using var api = await StartAsync(Billing with { Groups = ["invoices"] });
        Assert.Equal(2, (await api.FedAsync("acl default 1 --tenant acme")).Code);
        Assert.Equal(0, (await api.FedAsync("acl default allow --tenant acme")).Code);
        Assert.Equal(0, (await api.FedAsync($"{Add}2")).Code);
        Assert.Equal(0, (await api.FedAsync($"{Add}2".Replace("add", "remove", StringComparison.Ordinal))).Code);
        var listed = await api.FedAsync("acl list --tenant acme");
        Assert.EndsWith("open to all principals, except Topic orders2.\n", listed.Errors, StringComparison.Ordinal);
        using var http = new HttpClient();
        var tenant = await http.GetFromJsonAsync(new Uri(api.Url, "/v1/tenants/acme"), TenantJson.Default.TenantResource);
        Assert.Equal("allow", tenant!.AclDefault);

        Assert.Equal(5, (await api.FedAsync("acl default deny --tenant acme")).Code);
        Assert.Contains("Default: deny", (await api.FedAsync("acl default deny --tenant acme --yes")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_open_resources_an_ACL_for_one_application_names_the_others_that_use_its_topic()
    {
        await using var api = await StartAsync(Billing, Billing with { Principal = "idle", ReadTopics = [] });
        Assert.Equal(0, (await api.FedAsync("acl default allow --tenant acme")).Code);
        const string ForShop = "acl add --tenant acme --principal shop --operation write --topic orders";
        var refused = await api.FedAsync(ForShop);
        Assert.Equal(5, refused.Code);
        Assert.Contains("locks out billing (Read on Topic 'orders'). ", refused.Errors, StringComparison.Ordinal);

        Assert.Equal(0, (await api.FedAsync(Add)).Code);
        Assert.Equal(0, (await api.FedAsync(ForShop)).Code);
    }

    [Fact]
    public async Task A_file_needs_the_same_confirmation()
    {
        await using var api = await StartAsync(Billing);
        await File.WriteAllTextAsync(_file, "tenant: acme\nacls:\n- { principal: shop, operation: all, topic: orders }");
        var (dryRun, refused) = (await api.FedAsync($"apply -f {_file} --dry-run"), await api.FedAsync($"apply -f {_file}"));
        Assert.Equal((0, 2), (dryRun.Code, refused.Code));
        Assert.All([dryRun, refused], static run => Assert.Contains("billing (Read on Topic", run.Errors, StringComparison.Ordinal));
        Assert.True(AclsOf(api).AllowsAll);
        Assert.Equal(0, (await api.FedAsync($"apply -f {_file} --yes")).Code);

        await File.WriteAllTextAsync(_file, "tenant: acme\nacls: []");
        Assert.Equal(0, (await api.FedAsync($"apply -f {_file}")).Code);
        Assert.Equal((0, AclDefault.Deny), (AclsOf(api).All.Count, AclsOf(api).Default));

        await File.WriteAllTextAsync(_file, "tenant: acme\nacl-default: allow");
        Assert.Equal(0, (await api.FedAsync($"apply -f {_file}")).Code);
        Assert.Equal((true, AclDefault.Allow), (AclsOf(api).AllowsAll, AclsOf(api).Default));
    }

    public void Dispose() => File.Delete(_file);

    /// <summary>A control API whose region us has these applications.</summary>
    internal static async Task<ControlApi> StartAsync(params ClientApplication[] applications)
    {
        var api = await ControlApi.StartAsync();
        api.Regions["eu"] = new FakeRegion("eu") { Measure = static _ => new() { Clients = new([], 1, [], []) } };
        api.Regions["us"] = new FakeRegion("us") { Measure = _ => new() { Clients = new(applications, 1, [], []) } };
        return api;
    }

    private static AclSet AclsOf(ControlApi api) => api.Ledger.Image.Tenants.Find("acme")!.Acls;
}
